// Sends random requests to a store with etcd's API, over both gRPC and the JSON gateway, and returns a
// transcript of the requests and responses. The requests depend only on the seed and on the revisions in
// earlier responses, so two stores that behave alike produce equal transcripts.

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

/** Maximum number of watches on the shared stream. */
const watchesMax = 8

/** Out of `total` steps, this many create or cancel a watch, and this many replay the history. */
const stepWeights = { watch: 4, replay: 1, total: 500 }

/** How many revisions away from the current one a watch may start. */
const startDistances = { past: 30, future: 300, replay: 20 }

/** The ids that we sometimes request for a watch. There are few enough of them to collide. */
const explicitWatchIds = ['100', '101', '102']

/** The id in a progress response, which applies to all watches on the stream. */
const progressWatchId = '-1'

const progressRetryMs = 50

/** In etcd, the range from a zero byte to a zero byte (here in base64) means all keys. */
const allKeys = { key: 'AA==', range_end: 'AA==' }

/** Header fields that naturally differ between two stores. */
const ignoredFields = ['cluster_id', 'member_id', 'raft_term']

/** A transcript only says whether a lease's remaining TTL is within this many seconds of its granted TTL. */
const ttlToleranceSeconds = 3_000

/** Sends at least `count` requests, unless the store hangs or dies first. */
export async function play(url: string, root: Root, seed: number, count: number): Promise<Exchange[]> {
  const player = new Player({ grpc: openGrpc(url, root), gateway: openGateway(url) }, new Random(seed))

  try {
    while (player.transcript.length < count && !player.hasStoreFailed) await player.step()
    if (!player.hasStoreFailed) await player.collectEvents()
    return player.transcript
  } finally {
    player.close()
  }
}

/** Returns whether a response shows that the store hung or died. Code 14 is gRPC's UNAVAILABLE. */
export function isFailure(response: Message | undefined): boolean {
  return /"hangs"|"failed"|"code":14/.test(JSON.stringify(response))
}

class Player {
  readonly transcript: Exchange[] = []
  hasStoreFailed = false

  readonly #interfaces: Readonly<Record<Exchange['via'], Interface>>
  readonly #random: Random
  readonly #revisions: Revisions = { compacted: 0, present: 1 }
  readonly #requests: Requests

  /** The gRPC stream that all long-lived watches share; `null` until the first of them is created. */
  #stream: Call | null = null

  /** Maps the id of each open watch to its events since the last `collectEvents`. */
  readonly #watches = new Map<string, Message[]>()

  constructor(interfaces: Readonly<Record<Exchange['via'], Interface>>, random: Random) {
    this.#interfaces = interfaces
    this.#random = random
    this.#requests = new Requests(random, this.#revisions)
  }

  async step(): Promise<void> {
    const via = this.#random.oneIn(3) ? 'gateway' : 'grpc'
    const roll = this.#random.below(stepWeights.total)

    if (roll < stepWeights.watch) {
      return this.#watches.size < watchesMax ? this.#createWatch() : this.#cancelWatch()
    }
    if (roll < stepWeights.watch + stepWeights.replay) return this.#replayHistory(via)

    const [method, request] = this.#requests.next()
    const isCompaction = method === 'KV/Compact'

    // etcd reads old events and previous values lazily, and a compaction would race with that.
    if (isCompaction) await this.collectEvents()

    const response = await this.#call(via, method, request)
    if (isCompaction && response['header']) {
      this.#revisions.compacted = Math.max(0, Number(request['revision']))
    }
  }

  /**
   * Adds the events of all open watches to the transcript. To be sure that none are missing, we send a
   * progress request, whose response must come after all events up to its revision.
   */
  async collectEvents(): Promise<void> {
    if (this.#watches.size === 0) return
    await this.#advanceRevision()

    const request = { progress_request: {} }
    const isProgress = ({ watch_id, header, created }: Message): boolean =>
      watch_id === progressWatchId && !created && Number(header.revision) >= this.#revisions.present
    const progress = this.#readUntil(isProgress)

    // Keep asking, because etcd ignores the request while a watch is behind.
    const response = await waitUntil(() => {
      this.#stream?.send(request)
      return Promise.race([progress, sleep(progressRetryMs, undefined)])
    })

    this.#record('grpc', 'Watch/Watch', request, { ...response, events: Object.fromEntries(this.#watches) })
    for (const id of this.#watches.keys()) this.#watches.set(id, [])
  }

  close(): void {
    this.#stream?.close()
    for (const client of Object.values(this.#interfaces)) client.close()
  }

  async #call(via: Exchange['via'], method: string, request: Message): Promise<Message> {
    const call = this.#interfaces[via].open(method, request)
    const response = await call.next()
    if (method.endsWith('KeepAlive')) call.close()

    const revision = Number(response['header']?.revision ?? 0)
    this.#revisions.present = Math.max(this.#revisions.present, revision)

    this.#record(via, method, request, response)
    return response
  }

  #record(via: Exchange['via'], method: string, request: Message, response: Message): void {
    if (isFailure(response)) this.hasStoreFailed = true
    this.transcript.push({ via, method, request, response: normalize(method, response) })
  }

  /** Puts a key. This also tells us the current revision, which lock responses do not always include. */
  async #advanceRevision(): Promise<void> {
    await this.#call('grpc', 'KV/Put', this.#requests.plainPut())
  }

  async #createWatch(): Promise<void> {
    await this.#advanceRevision()

    const start = this.#drawStartRevision()
    const idField = this.#random.oneIn(4) ? { watch_id: this.#random.pick(explicitWatchIds) } : {}
    const request = { create_request: { ...this.#requests.watch(), ...idField, start_revision: `${start}` } }

    if (this.#stream === null) {
      this.#stream = this.#interfaces.grpc.open('Watch/Watch', request)
    } else {
      this.#stream.send(request)
    }

    const response = await this.#readUntil(({ created }) => created)
    if (!response['canceled']) this.#watches.set(watchIdOf(response), [])
    this.#record('grpc', 'Watch/Watch', request, response)
  }

  #drawStartRevision(): number {
    const { compacted, present } = this.#revisions
    const unspecified = 0
    const oldest = Math.max(1, compacted)
    const recent = Math.max(oldest, present - this.#random.below(startDistances.past))

    return this.#random.pick([unspecified, recent, oldest, present + 1, present + startDistances.future])
  }

  async #cancelWatch(): Promise<void> {
    await this.collectEvents()

    const id = this.#random.pick([...this.#watches.keys()])
    const request = { cancel_request: { watch_id: id } }
    this.#stream?.send(request)

    const response = await this.#readUntil(({ canceled }) => canceled)
    this.#record('grpc', 'Watch/Watch', request, response)
    this.#watches.delete(id)
  }

  /** Reads the shared stream up to the expected response or an error, and buffers the events on the way. */
  async #readUntil(isExpected: (response: Message) => boolean): Promise<Message> {
    for (;;) {
      const response = await (this.#stream as Call).next()
      if (response['header'] === undefined || isExpected(response)) return response

      this.#bufferEvents(response)
    }
  }

  /** A store may batch events as it likes, so we only mark a message boundary if it splits a revision. */
  #bufferEvents(response: Message): void {
    const buffered = this.#watches.get(watchIdOf(response))
    const events: Message[] = response['events'] ?? []
    if (buffered === undefined || events.length === 0) return

    if (revisionOf(events[0]) === revisionOf(buffered.at(-1))) buffered.push({ isSplit: true })
    buffered.push(...events)
  }

  /**
   * Watches all keys on a separate stream, from an old and possibly compacted revision to the current one.
   */
  async #replayHistory(via: Exchange['via']): Promise<void> {
    await this.#advanceRevision()

    const { compacted, present } = this.#revisions
    const start = this.#random.oneIn(2) ? compacted - 1 : present - this.#random.below(startDistances.replay)
    const request = { create_request: { ...allKeys, prev_kv: true, start_revision: `${Math.max(1, start)}` } }
    const call = this.#interfaces[via].open('Watch/Watch', request)
    const created = await call.next()

    const events: Message[] = []
    let last = created
    while (last['header'] && !last['canceled'] && revisionOf(events.at(-1)) !== `${present}`) {
      last = await call.next()
      events.push(...(last['events'] ?? []))
    }

    call.close()
    this.#record(via, 'Watch/Watch', request, { created, events, last: { ...last, events: undefined } })
  }
}

/** Protobuf omits a field that has its default value, so a missing id means 0. */
function watchIdOf(response: Message): string {
  return response['watch_id'] ?? '0'
}

function revisionOf(event: Message | undefined): string | undefined {
  return event?.['kv']?.mod_revision
}

/** Removes the details that are bound to differ: member ids, remaining TTLs and the order of sets. */
function normalize(method: string, response: Message): Message {
  const json = JSON.stringify(response, (name, value) => (ignoredFields.includes(name) ? undefined : value))
  const normalized: Message = JSON.parse(json)

  if (method === 'Lease/LeaseTimeToLive' && normalized['TTL'] > 0) {
    const elapsedSeconds = normalized['grantedTTL'] - normalized['TTL']
    normalized['TTL'] = elapsedSeconds < ttlToleranceSeconds
  }

  normalized['keys']?.sort()
  normalized['leases']?.sort((a: Message, b: Message) => (a['ID'] < b['ID'] ? -1 : 1))
  return normalized
}
