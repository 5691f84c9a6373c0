// etcd's Watch service. One stream multiplexes many *watchers*, each of which wraps a watch of the store.
//
// The stream builds a response only when its client is ready to receive one. A slow client therefore holds
// back its watchers instead of filling the node's memory, which keeps nothing but their positions.

import { RequestError } from '@quorate/server'
import { Quota, type RpcCall, rpcCodes, type StreamItem } from '@quorate/server/internal'
import type { KeyRange } from '../machine/state.ts'
import { KeyScope } from '../server/key-scope.ts'
import type { KeyEvent, Watch } from '../server/watches.ts'
import { etcdError, toRpcError } from './errors.ts'
import {
  type Etcd,
  formatId,
  formatKeyValue,
  type Int64,
  type Methods,
  type RangeFields,
  toBigInt,
  toNumber,
  toRange,
} from './messages.ts'
import { RequestReader, Wakeup } from './waiting.ts'

interface CreateRequest extends RangeFields {
  readonly start_revision: Int64
  readonly watch_id: Int64
  readonly filters: readonly number[]
  readonly progress_notify: boolean
  readonly prev_kv: boolean
  readonly fragment: boolean
}

interface WatchRequest {
  readonly create_request?: CreateRequest | null
  readonly cancel_request?: { readonly watch_id: Int64 } | null
  readonly progress_request?: object | null
}

interface Watcher {
  readonly id: bigint
  readonly watch: Watch

  /** First revision to report. */
  readonly from: number

  readonly wantsProgress: boolean

  /** True if the client accepts a large revision in several responses, called fragments. */
  readonly mayFragment: boolean

  /** Releases the quota and the memory that are reserved for the watcher. */
  readonly release: () => void

  /** True if the watcher has sent no events during the current progress interval. */
  isQuiet: boolean
}

const filterTypes = { noPut: 0, noDelete: 1 }
const eventTypes = { put: 0, delete: 1 }

/** The id in a response that does not refer to a particular watcher. */
const noWatchId = -1

/** How often a quiet watcher is notified of progress, if it has asked for that. */
const progressIntervalMs = 5_000

/** The memory of a watcher is estimated as a fixed amount plus several copies of its range. */
const watcherBaseBytes = 2_000
const rangeCopiesPerWatcher = 4

const bufferedRequestsMax = 1

export function watchMethods(etcd: Etcd): Methods {
  const quota = new Quota(
    () => etcd.store.node.limits.pollsPerClientMax,
    (client, limit) =>
      new RequestError(429, 'too-many-watches', `'${client}' already has ${limit} watches here`),
  )

  return {
    Watch: {
      role: 'reader',
      stream: (requests: AsyncIterable<WatchRequest>, call) =>
        new WatchStream(etcd, quota, call).run(requests),
    },
  }
}

class WatchStream {
  readonly #etcd: Etcd
  readonly #quota: Quota
  readonly #call: RpcCall
  readonly #wakeup: Wakeup
  readonly #watchers = new Map<bigint, Watcher>()

  /** The watchers that may have events. The set's insertion order makes it a round-robin queue. */
  readonly #ready = new Set<Watcher>()

  /**
   * True between the fragments of one revision. Clients expect them back to back, so their watcher stays at
   * the head of `#ready`, and no other response may come in between.
   */
  #isBetweenFragments = false

  #nextId = 0n

  /** True while the client is waiting for the response to a progress request. */
  #isProgressRequested = false

  #hasIntervalElapsed = false

  constructor(etcd: Etcd, quota: Quota, call: RpcCall) {
    this.#etcd = etcd
    this.#quota = quota
    this.#call = call
    this.#wakeup = new Wakeup(call)
  }

  /** Yields responses until the call is cancelled, even if the client has stopped sending requests. */
  async *run(requests: AsyncIterable<WatchRequest>): AsyncIterable<StreamItem> {
    const reader = new RequestReader(requests, this.#wakeup, bufferedRequestsMax)
    const timer = setInterval(() => {
      this.#hasIntervalElapsed = true
      this.#wakeup.notify()
    }, progressIntervalMs)

    try {
      for (;;) {
        const request = reader.poll()
        if (request !== undefined) yield* this.#handleRequest(request)

        // We yield the function itself, which the server calls before it resumes this generator.
        const hasReadyWatcher = this.#ready.size > 0
        if (hasReadyWatcher) {
          do {
            yield this.#serveNextWatcher
          } while (this.#isBetweenFragments)
        }

        // `yield*` would await every step of this synchronous generator, even when it yields nothing.
        for (const response of this.#reportProgress()) yield response

        if (request === undefined && !hasReadyWatcher) await this.#wakeup.wait()
      }
    } finally {
      clearInterval(timer)
      for (const watcher of this.#watchers.values()) this.#removeWatcher(watcher)
    }
  }

  async *#handleRequest({
    create_request,
    cancel_request,
    progress_request,
  }: WatchRequest): AsyncIterable<object> {
    if (progress_request) this.#isProgressRequested = this.#watchers.size > 0

    if (create_request) {
      yield await this.#handleCreate(create_request).catch((error) => this.#rejectOrRethrow(error))
    }

    if (cancel_request) {
      const watcher = this.#watchers.get(toBigInt(cancel_request.watch_id))
      if (watcher === undefined) return

      this.#removeWatcher(watcher)
      yield this.#response(watcher.id, { canceled: true })
    }
  }

  async #handleCreate(request: CreateRequest): Promise<object> {
    const { identity } = this.#call

    // Catch up first, or a client that fails over from another node could see the revision go backwards.
    await this.#etcd.store.node.read(() => undefined)

    // An empty key stands for the smallest possible key.
    const key = request.key.length === 0 ? Uint8Array.of(0) : request.key
    const range = toRange({ key, range_end: request.range_end })
    if (!new KeyScope(identity).covers(range)) return this.#rejection(permissionDeniedReason())
    if (range.below !== undefined && range.from >= range.below) {
      return this.#rejection('mvcc: watcher range is empty')
    }

    const requestedId = toBigInt(request.watch_id)
    const id = requestedId === 0n ? this.#allocateId() : requestedId
    if (this.#watchers.has(id)) return this.#rejection('mvcc: duplicate watch ID provided on the WatchStream')

    this.#addWatcher(id, range, request)
    return this.#response(id, { created: true })
  }

  /**
   * If the client has hit a limit, only its new watcher is rejected. Any other error closes the stream, so
   * that the client tries another node.
   */
  #rejectOrRethrow(error: unknown): object {
    const rpcError = toRpcError(error, {})
    if (rpcError?.code !== rpcCodes.resourceExhausted) throw error
    return this.#rejection(`${rpcError.message}: ${(error as Error).message}`)
  }

  #allocateId(): bigint {
    let id = this.#nextId
    while (this.#watchers.has(id)) id += 1n
    this.#nextId = id + 1n
    return id
  }

  #addWatcher(id: bigint, range: KeyRange, request: CreateRequest): void {
    const { watches } = this.#etcd.store
    const release = this.#reserve(watcherBaseBytes + rangeCopiesPerWatcher * JSON.stringify(range).length)

    const startRevision = toNumber(request.start_revision)
    const from = startRevision === 0 ? watches.state.revision + 1 : startRevision
    const skips = {
      puts: request.filters.includes(filterTypes.noPut),
      deletions: request.filters.includes(filterTypes.noDelete),
    }
    const wake = (): void => {
      this.#ready.add(watcher)
      this.#wakeup.notify()
    }

    const watcher: Watcher = {
      id,
      watch: watches.open({ ranges: [range], from, withPrevious: request.prev_kv, skips, wake }),
      from,
      wantsProgress: request.progress_notify,
      mayFragment: request.fragment,
      release,
      isQuiet: true,
    }
    this.#watchers.set(id, watcher)

    // A new watch must be read once before it starts to wake us.
    wake()
  }

  #removeWatcher(watcher: Watcher): void {
    watcher.watch.close()
    watcher.release()
    this.#watchers.delete(watcher.id)
    this.#ready.delete(watcher)
  }

  /** Counts a watcher against the client's limits until the returned function is called. */
  #reserve(bytes: number): () => void {
    const releaseQuota = this.#quota.take(this.#call.identity.name)
    try {
      const releaseMemory = this.#call.reserve(bytes)
      return () => {
        releaseMemory()
        releaseQuota()
      }
    } catch (error) {
      releaseQuota()
      throw error
    }
  }

  /** Advances the watcher at the head of `#ready`, and returns its response if it has one. */
  readonly #serveNextWatcher = (): object | null => {
    const watcher = this.#ready.values().next().value as Watcher
    const { id, watch, mayFragment } = watcher
    const { settings } = this.#etcd.store.watches.state
    const responseBytesMax = Math.min(settings.responseBytesMax, this.#etcd.responseBytesMax)

    // As in etcd, the size limit for requests also determines the size of fragments.
    const update = watch.next(mayFragment ? settings.requestBytesMax : responseBytesMax)
    this.#isBetweenFragments = mayFragment && update?.type === 'events' && update.isFragment
    if (!this.#isBetweenFragments) this.#ready.delete(watcher)
    if (update === null) return null

    if (update.type === 'compacted') {
      this.#removeWatcher(watcher)
      return {
        header: this.#etcd.header(0),
        watch_id: formatId(id),
        canceled: true,
        compact_revision: update.compacted,
      }
    }

    if (update.isFragment && !mayFragment) {
      this.#removeWatcher(watcher)
      const reason = `One revision has more than ${responseBytesMax} bytes of events. Watch with fragments`
      return this.#response(id, { canceled: true, cancel_reason: reason })
    }

    if (!isCaughtUp(watcher)) this.#ready.add(watcher)
    watcher.isQuiet = false
    return this.#response(id, { events: update.events.map(formatEvent), fragment: update.isFragment })
  };

  /**
   * Yields the progress notifications that are due. A notification promises that all events up to its
   * revision have been sent, so it is withheld while a watcher that it covers is behind.
   */
  *#reportProgress(): Iterable<object> {
    if (this.#isProgressRequested && this.#areAllCaughtUp()) {
      this.#isProgressRequested = false
      yield this.#response(noWatchId, {})
    }

    if (!this.#hasIntervalElapsed) return
    this.#hasIntervalElapsed = false

    for (const watcher of this.#watchers.values()) {
      if (needsPeriodicProgress(watcher)) yield this.#response(watcher.id, {})
      watcher.isQuiet = true
    }
  }

  /** As in etcd 3.5, a watcher that starts in the future does not hold up the whole stream's progress. */
  #areAllCaughtUp(): boolean {
    return this.#ready.size === 0 && [...this.#watchers.values()].every(isCaughtUp)
  }

  /** etcd reports a rejected watcher as both created and cancelled. */
  #rejection(reason: string): object {
    return this.#response(noWatchId, { created: true, canceled: true, cancel_reason: reason })
  }

  #response(id: bigint | number, fields: object): object {
    const { header, store } = this.#etcd
    return Object.assign(fields, { header: header(store.watches.state.revision), watch_id: formatId(id) })
  }
}

const isCaughtUp = ({ watch }: Watcher): boolean => watch.progress !== null

function needsPeriodicProgress({ watch, from, wantsProgress, isQuiet }: Watcher): boolean {
  if (!wantsProgress || !isQuiet) return false

  // A watcher that starts in the future is not notified until its first revision is the next one.
  const { progress } = watch
  return progress !== null && progress >= from - 1
}

/** etcd's Go client compares the reason with exactly this string. */
function permissionDeniedReason(): string {
  return `rpc error: code = PermissionDenied desc = ${etcdError('permissionDenied').message}`
}

function formatEvent(event: KeyEvent): object {
  return {
    type: event.value === null ? eventTypes.delete : eventTypes.put,
    kv: formatKeyValue(event),
    prev_kv: event.before && formatKeyValue(event.before),
  }
}
