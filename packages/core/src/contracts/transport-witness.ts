// A *witness* is a group member under test, together with a record of everything that it has sent and
// received. Because the member may run in another process, its events have to be polled: the getters reflect
// the last call to `refresh`, and the `waitFor…` methods keep refreshing until their condition holds.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { sameRing } from '../model/identity.ts'
import type { Delivery, Member, TransportEvent, View } from '../ports/transport.ts'
import { type MemberLog, memberKey, membersKey, messageKey } from './transport-log.ts'
import type { ContractMember } from './transport-subject.ts'

const pollIntervalMs = 5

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

  /** The latest view. */
  get view(): View | undefined {
    return this.views.at(-1)
  }

  /** Whether the current ring has a quorum. `null` if no event has reported it yet. */
  get quorate(): boolean | null {
    const { view } = this
    if (view === undefined) return null

    const reports = this.events.filter((event) => event.type === 'view' || event.type === 'quorum')
    const currentReports = reports.filter(({ ring }) => sameRing(ring, view.ring))
    return currentReports.findLast(({ quorate }) => quorate !== null)?.quorate ?? null
  }

  /** Fetches and records the events that have arrived since the last call. */
  async refresh(): Promise<void> {
    const from = this.events.length
    const fetched = await this.member.events(from)

    // A concurrent call may have recorded some of these events while we were waiting.
    const alreadyRecorded = this.events.length - from
    for (const event of fetched.slice(alreadyRecorded)) {
      this.events.push(event)
      if (event.type === 'message') this.delivered.push(messageKey(event.bytes))
    }
  }

  /** Sends messages until one is rejected. Returns how many were accepted. */
  async trySend(messages: readonly Uint8Array[]): Promise<number> {
    const eventCount = this.events.length
    const accepted = await this.member.send(messages)

    for (const bytes of messages.slice(0, accepted)) {
      this.sent.push(messageKey(bytes))
      this.eventsBeforeSend.push(eventCount)
    }
    return accepted
  }

  /** Sends all messages, waiting for `drain` whenever one is rejected. */
  async sendAll(messages: readonly Uint8Array[]): Promise<void> {
    let remaining = messages

    while (remaining.length > 0) {
      await this.refresh()
      const eventCount = this.events.length
      const accepted = await this.trySend(remaining)
      remaining = remaining.slice(accepted)

      if (remaining.length > 0) {
        await this.waitFor('drain after a rejected send', () => this.hasReceived('drain', eventCount))
      }
    }
  }

  /** Whether an event of this type is in the log, at position `from` or later. */
  hasReceived(type: TransportEvent['type'], from = 0): boolean {
    return this.events.slice(from).some((event) => event.type === type)
  }

  /**
   * Polls until `condition` holds, and fails the test if that takes too long.
   *
   * @param description what we are waiting for, as the failure message should put it
   * @param watched the witnesses to refresh, which must include all those that `condition` reads
   */
  async waitFor(
    description: string,
    condition: () => boolean,
    watched: readonly Witness[] = [this],
  ): Promise<void> {
    const deadline = performance.now() + this.#waitMs
    const refreshAll = () => Promise.all(watched.map((witness) => witness.refresh()))

    await refreshAll()
    while (!condition()) {
      if (performance.now() > deadline) assert.fail(`${memberKey(this.self)} waits for ${description}`)
      await sleep(pollIntervalMs)
      await refreshAll()
    }
  }

  /** Waits until the latest view lists exactly these members. */
  waitForView(members: readonly { readonly self: Member }[]): Promise<void> {
    const expected = membersKey(members.map(({ self }) => self))
    const hasExpectedView = () => this.view !== undefined && membersKey(this.view.members) === expected
    return this.waitFor(`a view of [${expected}]`, hasExpectedView)
  }

  waitForMessages(count: number): Promise<void> {
    return this.waitFor(`${count} messages`, () => this.messages.length >= count)
  }

  /** Waits until the last message from `sender` has been delivered here. */
  waitForLastFrom(sender: Witness): Promise<void> {
    const last = sender.sent.at(-1)
    const hasArrived = () => last === undefined || this.delivered.includes(last)
    return this.waitFor(`the last message of ${memberKey(sender.self)}`, hasArrived)
  }
}
