// Runs a test of the transport contract on a cluster. A `Witness` records the events of each member.

import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { messageOf } from '../errors.ts'
import { sameRing } from '../model/identity.ts'
import type { Delivery, Member, TransportEvent, View } from '../ports/transport.ts'
import type { ContractCluster, ContractMember, TransportContractSubject } from './transport.ts'
import { logViolations } from './transport-checks.ts'
import { describeEvent, type MemberLog, memberKey, messageKey } from './transport-log.ts'

const waitMsDefault = 60_000

export type Scenes = Readonly<Record<string, (stage: Stage) => Promise<void>>>

export class Stage {
  readonly cluster: ContractCluster
  readonly #group: string
  readonly #waitMs: number
  readonly #witnesses = new Map<string, Witness[]>()

  constructor(cluster: ContractCluster, group: string, waitMs: number) {
    this.cluster = cluster
    this.#group = group
    this.#waitMs = waitMs
  }

  /** Returns the id of a node by its place in the cluster. The first place is 1. */
  node(place: number): number {
    const nodeid = this.cluster.nodes[place - 1]
    assert.ok(nodeid !== undefined, `The cluster needs ${place} nodes (got ${this.cluster.nodes})`)
    return nodeid
  }

  /** Joins a group of this test on the node at this place. */
  async join(place: number, groupSuffix = ''): Promise<Witness> {
    const group = `${this.#group}${groupSuffix}`
    const witness = new Witness(await this.cluster.join(this.node(place), group), this.#waitMs)
    this.#witnesses.set(group, [...(this.#witnesses.get(group) ?? []), witness])
    return witness
  }

  /** Joins on the first three nodes, and waits until all see each other. */
  async joinThree(): Promise<[Witness, Witness, Witness]> {
    const three: [Witness, Witness, Witness] = [await this.join(1), await this.join(2), await this.join(3)]
    await Promise.all(three.map((witness) => witness.untilMembers(three)))
    return three
  }

  async checkLogs(): Promise<void> {
    for (const witnesses of this.#witnesses.values()) {
      await Promise.all(witnesses.map((witness) => witness.refresh()))
      const found = logViolations(witnesses).slice(0, 10).join('\n')
      assert.equal(found, '', `The logs violate the transport's guarantees:\n${found}`)
    }
  }

  describe(): string {
    const lines = [...this.#witnesses.values()]
      .flat()
      .flatMap(({ self, events }) => [
        `The last of ${events.length} events of ${memberKey(self)}:`,
        ...events.slice(-30).map((event) => `  ${describeEvent(event)}`),
      ])
    return lines.join('\n')
  }
}

let stages = 0

/** Runs a test on a new cluster, and then checks the events of all members. */
export async function play(
  subject: TransportContractSubject,
  scene: (stage: Stage) => Promise<void>,
): Promise<void> {
  const cluster = await subject.open(3)
  stages += 1
  const stage = new Stage(cluster, `contract-${process.pid}-${stages}`, subject.waitMs ?? waitMsDefault)
  try {
    await scene(stage)
    await stage.checkLogs()
  } catch (cause) {
    throw new Error(`${messageOf(cause)}\n\n${stage.describe()}`, { cause })
  } finally {
    await cluster.close()
  }
}

const pollMs = 5

/** A member with all events that it has received. */
export class Witness implements MemberLog {
  readonly member: ContractMember
  readonly events: TransportEvent[] = []
  readonly sent: string[] = []
  readonly eventsBeforeSend: number[] = []
  /** Keys of the messages that were delivered, in order. */
  readonly delivered: string[] = []
  readonly #waitMs: number

  constructor(member: ContractMember, waitMs: number) {
    this.member = member
    this.#waitMs = waitMs
  }

  get self(): Member {
    return this.member.self
  }

  get messages(): Delivery[] {
    return this.events.filter((event) => event.type === 'message')
  }

  get views(): View[] {
    return this.events.filter((event) => event.type === 'view')
  }

  get view(): View | undefined {
    return this.views.at(-1)
  }

  /** Whether the current ring has a quorum. `null` if no event has reported it yet. */
  get quorate(): boolean | null {
    const { view } = this
    const reports = this.events.filter((event) => event.type === 'view' || event.type === 'quorum')
    const ofRing = reports.filter(({ ring }) => view !== undefined && sameRing(ring, view.ring))
    return ofRing.findLast(({ quorate }) => quorate !== null)?.quorate ?? null
  }

  /** Fetches the events since the last call. A concurrent call may have added some of them meanwhile. */
  async refresh(): Promise<void> {
    const from = this.events.length
    const fresh = await this.member.events(from)
    for (const event of fresh.slice(this.events.length - from)) {
      this.events.push(event)
      if (event.type === 'message') this.delivered.push(messageKey(event.bytes))
    }
  }

  /** Sends messages until one is rejected. Returns how many were accepted. */
  async offer(messages: readonly Uint8Array[]): Promise<number> {
    const eventCount = this.events.length
    const accepted = await this.member.send(messages)

    for (const bytes of messages.slice(0, accepted)) {
      this.sent.push(messageKey(bytes))
      this.eventsBeforeSend.push(eventCount)
    }
    return accepted
  }

  /** Sends all messages. After a rejection, waits for `drain` and continues. */
  async sendAll(messages: readonly Uint8Array[]): Promise<void> {
    let rest = messages
    while (rest.length > 0) {
      await this.refresh()
      const seen = this.events.length
      const accepted = await this.offer(rest)
      rest = rest.slice(accepted)
      if (rest.length > 0) await this.until('drain after a rejected send', () => this.has('drain', seen))
    }
  }

  /** Whether an event of this type is in the log, at position `from` or later. */
  has(type: TransportEvent['type'], from = 0): boolean {
    return this.events.slice(from).some((event) => event.type === type)
  }

  /** @param watched the members whose events `holds` reads. Only their events are fetched meanwhile */
  async until(what: string, holds: () => boolean, watched: readonly Witness[] = [this]): Promise<void> {
    const deadline = performance.now() + this.#waitMs
    const refreshAll = () => Promise.all(watched.map((witness) => witness.refresh()))
    await refreshAll()
    while (!holds()) {
      if (performance.now() > deadline) assert.fail(`${memberKey(this.self)} waits for ${what}`)
      await pause(pollMs)
      await refreshAll()
    }
  }

  untilMembers(members: readonly { readonly self: Member }[]): Promise<void> {
    const wanted = membersKey(members.map(({ self }) => self))
    const isWanted = () => this.view !== undefined && membersKey(this.view.members) === wanted
    return this.until(`a view of [${wanted}]`, isWanted)
  }

  untilMessages(count: number): Promise<void> {
    return this.until(`${count} messages`, () => this.messages.length >= count)
  }

  /** Waits until the last message of `sender` was delivered here. */
  untilLastOf(sender: Witness): Promise<void> {
    const last = sender.sent.at(-1)
    const hasArrived = () => last === undefined || this.delivered.includes(last)
    return this.until(`the last message of ${memberKey(sender.self)}`, hasArrived)
  }
}

export function membersKey(members: readonly Member[]): string {
  return members.map(memberKey).sort().join()
}

/** Makes `count` different messages, each at least `messageBytes` long. */
export function numbered(label: string, count: number, messageBytes = 0): Uint8Array[] {
  return Array.from({ length: count }, (_, index) => patterned(`${label} ${index}`, messageBytes))
}

/** Makes a message of `text` and pseudo-random bytes. Repeated bytes would hide some kinds of damage. */
export function patterned(text: string, messageBytes: number): Uint8Array {
  const head = Buffer.from(`${text}\n`)
  const bytes = new Uint8Array(Math.max(messageBytes, head.length))
  for (let index = 0, value = head.length; index < bytes.length; index++) {
    value = (Math.imul(value, 1103515245) + 12345) & 0x7fffffff
    bytes[index] = value >>> 16
  }
  bytes.set(head)
  return bytes
}
