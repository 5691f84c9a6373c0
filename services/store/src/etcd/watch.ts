// The service Watch. One stream carries many watches. The stream makes a response only when its client can
// take one, so a slow client holds its watches back instead of filling the node's memory. While it pauses, it
// keeps only their positions.

import { RequestError } from '@quorate/server'
import { Quota, type RpcCall, type RpcError, rpcCodes, type StreamItem } from '@quorate/server/internal'
import { KeyScope } from '../server/key-scope.ts'
import type { KeyEvent, Watch } from '../server/watches.ts'
import { etcdError, explain } from './errors.ts'
import {
  type Etcd,
  type Int64,
  type Methods,
  type RangeFields,
  showKeyValue,
  toBigInt,
  toNumber,
  toRange,
} from './messages.ts'
import { Reader, Wakeup } from './waiting.ts'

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
  /** First revision that it reports. */
  readonly from: number
  readonly wantsProgress: boolean
  readonly mayFragment: boolean
  readonly giveBack: () => void
  /** True if it has reported nothing since the last interval of progress started. */
  isQuiet: boolean
}

const filters = { noPut: 0, noDelete: 1 }

/** The id in a response that concerns no single watch. */
const noWatch = -1

/** Time between two notices of progress for a quiet watch that has asked for them, in milliseconds. */
const progressMs = 5_000

/** Estimated memory of a watcher, apart from the copies of its range. */
const watcherBytes = 2_000

export function watchMethods(etcd: Etcd): Methods {
  const quota = new Quota(
    () => etcd.store.node.limits.pollsPerClientMax,
    (client, most) =>
      new RequestError(429, 'too-many-watches', `'${client}' already has ${most} watches here`),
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
  /** Watchers that may have events. They take turns. */
  readonly #due = new Set<Watcher>()
  /**
   * True after a fragment. Clients expect its rest next, so the first due watcher continues, and nothing
   * comes between.
   */
  #isFragmented = false
  #nextId = 0n
  #owesProgress = false
  #isIntervalOver = false

  constructor(etcd: Etcd, quota: Quota, call: RpcCall) {
    this.#etcd = etcd
    this.#quota = quota
    this.#call = call
    this.#wakeup = new Wakeup(call)
  }

  /** Continues after the last request, until the call ends. */
  async *run(requests: AsyncIterable<WatchRequest>): AsyncIterable<StreamItem> {
    const reader = new Reader(requests, this.#wakeup, 1)
    const timer = setInterval(() => {
      this.#isIntervalOver = true
      this.#wakeup.ring()
    }, progressMs)
    try {
      for (;;) {
        const request = reader.take()
        if (request !== undefined) yield* this.#handle(request)
        const isDue = this.#due.size > 0
        if (isDue) {
          do yield this.#report
          while (this.#isFragmented)
        }
        // `yield*` would await each step of this generator, even the last, empty one.
        for (const response of this.#reportProgress()) yield response
        if (request === undefined && !isDue) await this.#wakeup.wait()
      }
    } finally {
      clearInterval(timer)
      for (const watcher of this.#watchers.values()) this.#remove(watcher)
    }
  }

  async *#handle({ create_request: create, cancel_request: cancel, progress_request }: WatchRequest) {
    if (progress_request) this.#owesProgress = this.#watchers.size > 0
    if (create) yield await this.#create(create).catch((error) => this.#rejectAtLimit(error))
    const watcher = cancel && this.#watchers.get(toBigInt(cancel.watch_id))
    if (!watcher) return
    this.#remove(watcher)
    yield this.#response(watcher.id, { canceled: true })
  }

  async #create(request: CreateRequest): Promise<object> {
    const { store } = this.#etcd
    const { identity } = this.#call
    // Without this, a client that comes from another node could be told of an older revision than it has
    // seen.
    await store.node.barrier()
    const range = toRange({
      key: request.key.length === 0 ? Uint8Array.of(0) : request.key,
      range_end: request.range_end,
    })
    if (!new KeyScope(identity).covers(range)) return this.#reject(describe(etcdError('permissionDenied')))
    if (range.below !== undefined && range.from >= range.below) {
      return this.#reject('mvcc: watcher range is empty')
    }
    const id = toBigInt(request.watch_id) || this.#chooseId()
    if (this.#watchers.has(id)) return this.#reject('mvcc: duplicate watch ID provided on the WatchStream')
    const giveBack = this.#count(watcherBytes + 4 * JSON.stringify(range).length)
    const from = toNumber(request.start_revision) || store.watches.state.revision + 1
    const skips = {
      puts: request.filters.includes(filters.noPut),
      deletions: request.filters.includes(filters.noDelete),
    }
    const wake = (): void => {
      this.#due.add(watcher)
      this.#wakeup.ring()
    }
    const watcher: Watcher = {
      ...{
        id,
        from,
        giveBack,
        isQuiet: true,
        wantsProgress: request.progress_notify,
        mayFragment: request.fragment,
      },
      watch: store.watches.open({ ranges: [range], from, withPrevious: request.prev_kv, skips, wake }),
    }
    this.#watchers.set(id, watcher)
    wake()
    return this.#response(id, { created: true })
  }

  /** Counts a watcher against the client's limits, until the returned function is called. */
  #count(bytes: number): () => void {
    const giveBack = this.#quota.take(this.#call.identity.name)
    try {
      const release = this.#call.reserve(bytes)
      return () => {
        release()
        giveBack()
      }
    } catch (error) {
      giveBack()
      throw error
    }
  }

  #reject(reason: string): object {
    return this.#response(noWatch, { created: true, canceled: true, cancel_reason: reason })
  }

  /**
   * A limit rejects only the new watch. Other errors end the stream, so that its client tries another node.
   */
  #rejectAtLimit(error: unknown): object {
    const explained = explain(error, {})
    if (explained?.code !== rpcCodes.resourceExhausted) throw error
    return this.#reject(`${explained.message}: ${(error as Error).message}`)
  }

  #chooseId(): bigint {
    while (this.#watchers.has(this.#nextId)) this.#nextId += 1n
    return this.#nextId++
  }

  /** Returns the next response of the first due watcher, if it has one. */
  readonly #report = (): object | null => {
    const watcher = this.#due.values().next().value as Watcher
    const { id, watch, mayFragment } = watcher
    const { settings } = this.#etcd.store.watches.state
    const responseBytesMax = Math.min(settings.responseBytesMax, this.#etcd.responseBytesMax)
    const news = watch.next(mayFragment ? settings.requestBytesMax : responseBytesMax)
    this.#isFragmented = mayFragment && news?.type === 'events' && news.isFragment
    if (!this.#isFragmented) this.#due.delete(watcher)
    if (news === null) return null
    if (news.type === 'compacted') {
      this.#remove(watcher)
      return {
        header: this.#etcd.header(0),
        watch_id: `${id}`,
        canceled: true,
        compact_revision: news.compacted,
      }
    }
    if (news.isFragment && !mayFragment) {
      this.#remove(watcher)
      const reason = `One revision has more than ${responseBytesMax} bytes of events. Watch with fragments`
      return this.#response(id, { canceled: true, cancel_reason: reason })
    }
    if (watch.progress === null) this.#due.add(watcher)
    watcher.isQuiet = false
    return this.#response(id, { events: news.events.map(showEvent), fragment: news.isFragment })
  };

  /** A notice of progress promises that all events up to its revision were sent. So it waits for them. */
  *#reportProgress(): Iterable<object> {
    const isUpToDate = ({ watch, from }: Watcher): boolean =>
      (watch.progress ?? Number.NEGATIVE_INFINITY) >= from - 1
    // As in etcd 3.5, a watch that starts in the future does not delay the response for the whole stream.
    const isIdle = ({ watch }: Watcher): boolean => watch.progress !== null
    if (this.#owesProgress && this.#due.size === 0 && [...this.#watchers.values()].every(isIdle)) {
      this.#owesProgress = false
      yield this.#response(noWatch, {})
    }
    if (!this.#isIntervalOver) return
    this.#isIntervalOver = false
    for (const watcher of this.#watchers.values()) {
      if (watcher.wantsProgress && watcher.isQuiet && isUpToDate(watcher)) {
        yield this.#response(watcher.id, {})
      }
      watcher.isQuiet = true
    }
  }

  #response(id: bigint | number, fields: object): object {
    const { header, store } = this.#etcd
    return Object.assign(fields, { header: header(store.watches.state.revision), watch_id: `${id}` })
  }

  #remove(watcher: Watcher): void {
    watcher.watch.close()
    watcher.giveBack()
    this.#watchers.delete(watcher.id)
    this.#due.delete(watcher)
  }
}

/** Formats an error as etcd's client in Go does, which compares this text. */
const describe = ({ message }: RpcError): string => `rpc error: code = PermissionDenied desc = ${message}`

const showEvent = (event: KeyEvent): object => ({
  type: event.value === null ? 1 : 0,
  kv: showKeyValue(event),
  prev_kv: event.before && showKeyValue(event.before),
})
