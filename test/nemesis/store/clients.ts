// The clients and watchers of the store. They all run in the nemesis' own process, and record what they see.

import { setTimeout as sleep } from 'node:timers/promises'
import { instantMs, mixSeeds } from '@quorate/testkit/internal/nemesis'
import { Random } from '@quorate/testkit/internal/simulation'
import type { Connection, WatchCall } from './connection.ts'
import { leasedPrefix, type SentRequest, type StoreResponse } from './model.ts'
import type { Recorded, RecordedWatch } from './verdict.ts'

/** All keys have this prefix. */
export const root = 'k/'

/** There are few keys, so that clients compete for them. */
const folders = ['a', 'b', 'c'].map((name) => `${root}${name}/`)
const names = ['1', '2', '3']
const clientsPerNode = 4
/** Pause in ms after a failure, and while a client has nothing to do. */
const failedPauseMs = 40
/** A watcher moves to another node after this time at the latest. */
const watchMsMax = 6000
const progressEveryMs = 100
const leaseSeconds = 4
/** gRPC's code for a put whose lease has expired. */
const notFound = 5

/**
 * gRPC's codes `CANCELLED`, `DEADLINE_EXCEEDED`, `INTERNAL` (a reset stream) and `UNAVAILABLE`, and ours.
 * Faults cause these.
 */
const isOutage = (error: unknown): boolean =>
  [1, 4, 13, 14, 'unavailable', 'command-expired'].includes((error as { code: number }).code)

export interface ClientOptions {
  readonly seed: number
  /** Present revision of the store, which has no keys. Earlier revisions may be compacted. */
  readonly first: number
  /** Longest pause of a client between two requests. */
  readonly pauseMsMax: number
}

export class Clients {
  readonly operations: Recorded[] = []
  readonly watches: RecordedWatch[] = []
  /** Highest revision in an answer. */
  revision: number
  /** Nodes whose clients send nothing at present. */
  resting: readonly number[] = []
  readonly #connections: readonly Connection[]
  readonly #options: ClientOptions
  readonly #running: Promise<void>[]
  readonly #stopping = new AbortController()
  #lastId = 0

  /**
   * @param connections one for each node, in the order of their ids
   * @param onFailure receives the errors that no fault explains
   */
  constructor(connections: readonly Connection[], options: ClientOptions, onFailure: (error: Error) => void) {
    const { seed, first } = options
    this.revision = first
    this.#options = options
    this.#connections = connections
    const clients = connections.flatMap((_, place) => Array<number>(clientsPerNode).fill(place + 1))
    const prefixes = [root, root, ...folders, `${folders[0]}${names[0]}`]
    this.#running = [
      ...clients.map((node, place) =>
        this.#work(`${node}.${place}`, node, new Random(mixSeeds(seed, place))),
      ),
      ...connections.map((_, place) => this.#holdLeases(place + 1, new Random(mixSeeds(seed + 1, place)))),
      ...prefixes.map((prefix, place) =>
        this.#follow(`watcher ${place}`, prefix, new Random(mixSeeds(~seed, place))),
      ),
    ].map((running) => running.catch(onFailure))
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    await Promise.all(this.#running)
  }

  /** Sends a request, and records it. Returns `undefined` if there is no answer. */
  async send(client: string, node: number, request: SentRequest): Promise<StoreResponse | undefined> {
    const recorded: Recorded = { client, request, invokedAt: instantMs(), outcome: null }
    this.operations.push(recorded)
    try {
      const response = await this.#at(node).send(request)
      recorded.outcome = { response, returnedAt: instantMs() }
      this.revision = Math.max(this.revision, response.revision)
      return response
    } catch (error) {
      if (isOutage(error) || ('lease' in request && (error as { code: number }).code === notFound)) {
        return undefined
      }
      throw new Error(`Node ${node} has refused ${JSON.stringify(request)}: ${(error as Error).message}`)
    }
  }

  /**
   * Watches at a node, and records it. Ends after `lastsMs`, at an outage, or when `isOver` says so. Returns
   * the revision from which to resume, as etcd's client does.
   */
  async watch(
    { name, prefix, from }: Omit<RecordedWatch, 'responses'>,
    node: number,
    lastsMs: number,
    isOver: (next: number) => boolean,
  ): Promise<number> {
    const responses: RecordedWatch['responses'] = []
    this.watches.push({ name: `${name} at node ${node}`, prefix, from, responses })
    const call: WatchCall = this.#at(node).watch(prefix, from)
    const endMs = instantMs() + lastsMs
    let next = from
    const timer = setInterval(
      () => (instantMs() > endMs || isOver(next) ? call.cancel() : call.requestProgress()),
      progressEveryMs,
    )
    try {
      for await (const response of call.responses()) {
        responses.push(response)
        next = Math.max(
          next,
          1 + (typeof response === 'number' ? response : (response.at(-1)?.revision ?? 0)),
        )
      }
    } catch (error) {
      if (!isOutage(error)) throw error
    } finally {
      clearInterval(timer)
      call.cancel()
    }
    return next
  }

  #at(node: number): Connection {
    return this.#connections[node - 1] as Connection
  }

  async #work(client: string, node: number, random: Random): Promise<void> {
    /** The `modRevision` of each key, as far as this client knows. */
    const seen = new Map<string, number>()
    while (!this.#stopping.signal.aborted) {
      const response = this.resting.includes(node)
        ? undefined
        : await this.send(client, node, this.#draw(random, seen))
      if (response?.hasChanged === false) {
        seen.clear()
        for (const { key, modRevision } of response.keys) seen.set(key, modRevision)
      }
      await sleep(response === undefined ? failedPauseMs : random.below(this.#options.pauseMsMax))
    }
  }

  /**
   * Puts keys with leases, renews each a few times, and abandons it. The expiry enters the history as an
   * operation that starts one TTL after the last confirmed renewal was sent. So an early expiry is not
   * linearizable.
   */
  async #holdLeases(node: number, random: Random): Promise<void> {
    const [client, { signal }] = [`${node}.leases`, this.#stopping]
    const ask = async (request: Parameters<Connection['lease']>[0]) => {
      const sentAt = instantMs()
      const lease = await this.#at(node)
        .lease(request)
        .catch((error) => (isOutage(error) ? undefined : Promise.reject(error)))
      return lease?.TTL ? { ID: lease.ID, endsAt: sentAt + lease.TTL * 1000 } : undefined
    }
    for (; !signal.aborted; await sleep(500)) {
      // The client chooses the id, so that it fits into a number.
      const wanted = { ID: `${Date.now()}${node}`, TTL: leaseSeconds }
      let lease = this.resting.includes(node) ? undefined : await ask(wanted)
      if (lease === undefined) continue
      const id = ++this.#lastId
      const key = `${leasedPrefix}${id}.`
      await this.send(client, node, { type: 'put', id, key, lease: lease.ID })
      for (let renewals = random.below(4); renewals > 0 && !signal.aborted; renewals--) {
        await sleep(random.below(leaseSeconds * 500))
        lease = (await ask({ ID: lease.ID })) ?? lease
      }
      const request = { type: 'expire', id: -id, key } as const
      this.operations.push({ client: `lease ${lease.ID}`, request, invokedAt: lease.endsAt, outcome: null })
    }
  }

  #draw(random: Random, seen: ReadonlyMap<string, number>): SentRequest {
    const chance = random.below(10)
    const prefix = random.pick([root, ...folders])
    if (chance < 3) return { type: 'range', prefix }
    const { first } = this.#options
    // Any node must know a revision that another node has reported.
    if (chance < 4) {
      return {
        type: 'range',
        prefix,
        revision: random.pick([this.revision, first + random.below(this.revision - first + 1)]),
      }
    }
    const id = ++this.#lastId
    const drawKey = (among = folders): string => random.pick(among) + random.pick(names)
    if (chance < 5) return { type: 'put', id, key: `${random.pick(folders)}new${id}`, isNew: true }
    if (chance < 7) return { type: 'put', id, key: drawKey() }
    const key = random.pick([drawKey(), ...seen.keys()])
    const deletedPrefix = random.pick(folders)
    const puts = folders.filter((each) => each !== deletedPrefix).map((each) => drawKey([each]))
    return { type: 'transaction', id, key, modRevision: seen.get(key) ?? 0, puts, deletedPrefix }
  }

  async #follow(name: string, prefix: string, random: Random): Promise<void> {
    const { signal } = this.#stopping
    for (let from = this.#options.first + 1; !signal.aborted; await sleep(failedPauseMs)) {
      const node = 1 + random.below(this.#connections.length)
      from = await this.watch({ name, prefix, from }, node, random.below(watchMsMax), () => signal.aborted)
    }
  }
}
