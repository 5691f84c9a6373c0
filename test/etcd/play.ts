// Plays random steps against one store, and returns all that it answered. The steps depend on the seed and on
// the revisions in the answers. So two stores that behave alike return equal transcripts.

import { setTimeout as sleep } from 'node:timers/promises'
import { Random } from '@quorate/testkit/internal/simulation'
import type { Root } from 'protobufjs'
import { type Call, type Interface, openGateway, openGrpc } from '../support/etcd/interfaces.ts'
import { type Message, Requests, type Revisions } from '../support/etcd/requests.ts'
import { waitUntil } from '../support/wait-until.ts'

export interface Exchange {
  readonly via: 'grpc' | 'gateway'
  readonly method: string
  readonly request: Message
  readonly response: Message
}

/** Highest number of watches on the lasting stream. */
const watchesMax = 8

/** @param count number of requests, at least */
export async function play(url: string, root: Root, seed: number, count: number): Promise<Exchange[]> {
  const player = new Player({ grpc: openGrpc(url, root), gateway: openGateway(url) }, new Random(seed))
  try {
    while (player.transcript.length < count && !player.isOver) await player.step()
    if (!player.isOver) await player.collectEvents()
    return player.transcript
  } finally {
    player.close()
  }
}

/** Returns whether an answer shows that the store hangs, or has died. */
export const isFailure = (response: Message | undefined): boolean =>
  /"hangs"|"failed"|"code":14/.test(JSON.stringify(response))

class Player {
  readonly transcript: Exchange[] = []
  /** True once the store has hung or died. */
  isOver = false
  readonly #interfaces: Readonly<Record<Exchange['via'], Interface>>
  readonly #random: Random
  readonly #revisions: Revisions = { compacted: 0, present: 1 }
  readonly #requests: Requests
  /** One stream of gRPC for many watches; `null` before the first. */
  #stream: Call | null = null
  /** The events of each open watch since they were last collected, by the watch's id. */
  readonly #events = new Map<string, Message[]>()

  constructor(interfaces: Readonly<Record<Exchange['via'], Interface>>, random: Random) {
    this.#interfaces = interfaces
    this.#random = random
    this.#requests = new Requests(random, this.#revisions)
  }

  async step(): Promise<void> {
    const via = this.#random.below(3) === 0 ? 'gateway' : 'grpc'
    const kind = this.#random.below(500)
    if (kind < 4) return this.#events.size < watchesMax ? this.#createWatch() : this.#cancelWatch()
    if (kind < 5) return this.#replay(via)
    const [method, request] = this.#requests.next()
    // etcd reads old events and previous values later. A compaction would race with that.
    if (method === 'KV/Compact') await this.collectEvents()
    const response = await this.#ask(via, method, request)
    if (method === 'KV/Compact' && response['header']) {
      this.#revisions.compacted = Math.max(0, Number(request['revision']))
    }
  }

  close(): void {
    this.#stream?.close()
    for (const each of Object.values(this.#interfaces)) each.close()
  }

  async #ask(via: Exchange['via'], method: string, request: Message): Promise<Message> {
    const call = this.#interfaces[via].open(method, request)
    const response = await call.next()
    if (method.endsWith('KeepAlive')) call.close()
    this.#revisions.present = Math.max(this.#revisions.present, Number(response['header']?.revision ?? 0))
    this.#note(via, method, request, response)
    return response
  }

  #note(via: Exchange['via'], method: string, request: Message, response: Message): void {
    this.isOver ||= isFailure(response)
    this.transcript.push({ via, method, request, response: normalize(method, response) })
  }

  /** Also learns the revision, which the answers of locks do not always show. */
  async #put(): Promise<void> {
    await this.#ask('grpc', 'KV/Put', this.#requests.plainPut())
  }

  async #createWatch(): Promise<void> {
    await this.#put()
    const { compacted, present } = this.#revisions
    const past = Math.max(1, compacted, present - this.#random.below(30))
    const start = [0, past, Math.max(1, compacted), present + 1, present + 300][
      this.#random.below(5)
    ] as number
    const chosen = this.#random.below(4) === 0 ? { watch_id: `${100 + this.#random.below(3)}` } : {}
    const request = { create_request: { ...this.#requests.watch(), ...chosen, start_revision: `${start}` } }
    if (this.#stream === null) this.#stream = this.#interfaces.grpc.open('Watch/Watch', request)
    else this.#stream.send(request)
    const response = await this.#readUntil(({ created }) => created)
    if (!response['canceled']) this.#events.set(response['watch_id'] ?? '0', [])
    this.#note('grpc', 'Watch/Watch', request, response)
  }

  async #cancelWatch(): Promise<void> {
    await this.collectEvents()
    const id = [...this.#events.keys()][this.#random.below(this.#events.size)] as string
    const request = { cancel_request: { watch_id: id } }
    this.#stream?.send(request)
    this.#note('grpc', 'Watch/Watch', request, await this.#readUntil(({ canceled }) => canceled))
    this.#events.delete(id)
  }

  /** Asks for progress. Its answer must come after all events up to its revision. */
  async collectEvents(): Promise<void> {
    if (this.#events.size === 0) return
    // etcd ignores the request while a watch is behind.
    await this.#put()
    const request = { progress_request: {} }
    const isProgress = ({ watch_id, header, created }: Message): boolean =>
      watch_id === '-1' && !created && Number(header.revision) >= this.#revisions.present
    const responded = this.#readUntil(isProgress)
    const response = await waitUntil(() => {
      this.#stream?.send(request)
      return Promise.race([responded, sleep(50, undefined)])
    })
    this.#note('grpc', 'Watch/Watch', request, { ...response, events: Object.fromEntries(this.#events) })
    for (const id of this.#events.keys()) this.#events.set(id, [])
  }

  /**
   * Keeps the events that come before the expected answer. How they are divided among messages is left open.
   */
  async #readUntil(isExpected: (response: Message) => boolean): Promise<Message> {
    for (;;) {
      const response = await (this.#stream as Call).next()
      if (response['header'] === undefined || isExpected(response)) return response
      const events = this.#events.get(response['watch_id'] ?? '0')
      const [first] = response['events'] ?? []
      if (first !== undefined && first.kv.mod_revision === events?.at(-1)?.['kv']?.mod_revision) {
        events?.push({ isSplit: true })
      }
      events?.push(...(response['events'] ?? []))
    }
  }

  /**
   * Watches all keys on a stream of its own, from an old revision up to the present. The revision may be
   * compacted.
   */
  async #replay(via: Exchange['via']): Promise<void> {
    await this.#put()
    const { compacted, present } = this.#revisions
    const start = Math.max(1, this.#random.below(2) === 0 ? compacted - 1 : present - this.#random.below(20))
    const all = { key: 'AA==', range_end: 'AA==', prev_kv: true }
    const request = { create_request: { ...all, start_revision: `${start}` } }
    const call = this.#interfaces[via].open('Watch/Watch', request)
    const created = await call.next()
    const events: Message[] = []
    let last = created
    while (last['header'] && !last['canceled'] && events.at(-1)?.['kv'].mod_revision !== `${present}`) {
      last = await call.next()
      events.push(...(last['events'] ?? []))
    }
    call.close()
    this.#note(via, 'Watch/Watch', request, { created, events, last: { ...last, events: undefined } })
  }
}

const ids = ['cluster_id', 'member_id', 'raft_term']

/** Leaves out what must differ: ids of members, remaining times, and the order of sets. */
function normalize(method: string, response: Message): Message {
  const plain: Message = JSON.parse(
    JSON.stringify(response, (name, value) => (ids.includes(name) ? undefined : value)),
  )
  if (method === 'Lease/LeaseTimeToLive' && plain['TTL'] > 0) {
    plain['TTL'] = plain['grantedTTL'] - plain['TTL'] < 3_000
  }
  plain['keys']?.sort()
  plain['leases']?.sort((a: Message, b: Message) => (a['ID'] < b['ID'] ? -1 : 1))
  return plain
}
