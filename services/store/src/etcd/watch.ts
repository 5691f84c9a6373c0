// The service Watch. One stream carries many watches. The stream makes a response only when its client can take one, so
// a slow client holds its watches back instead of filling the node's memory.

import { RequestError } from '@quorate/server'
import { Quota, type RpcCall, type RpcError, rpcCodes } from '@quorate/server/internal'
import { sizeOfChange } from '../machine/changes.ts'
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
  readonly isWanted: (event: KeyEvent) => boolean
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

export function watchMethods(etcd: Etcd): Methods {
  const quota = new Quota(
    () => etcd.store.node.limits.pollsPerClientMax,
    (client, most) =>
      new RequestError(429, 'too-many-watches', `'${client}' already has ${most} watches here`),
  )
  return {
    Watch: {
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
  #nextId = 0n
  #owesProgress = false
  #isIntervalOver = false

  constructor(etcd: Etcd, quota: Quota, call: RpcCall) {
    this.#etcd = etcd
    this.#quota = quota
    this.#call = call
    this.#wakeup = new Wakeup(call.hold())
  }

  /** Continues after the last request, until the call ends. */
  async *run(requests: AsyncIterable<WatchRequest>): AsyncIterable<object> {
    const reader = new Reader(requests, this.#wakeup, 1)
    const timer = setInterval(() => {
      this.#isIntervalOver = true
      this.#wakeup.ring()
    }, progressMs)
    try {
      for (;;) {
        const request = reader.take()
        if (request !== undefined) yield* this.#handle(request)
        const [watcher] = this.#due
        // `yield*` would await each step of these generators, even the last, empty one.
        if (watcher !== undefined) for (const response of this.#report(watcher)) yield response
        for (const response of this.#reportProgress()) yield response
        if (request === undefined && watcher === undefined) await this.#wakeup.wait()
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
    // Without this, a client that comes from another node could be told of an older revision than it has seen.
    await store.node.barrier()
    const range = toRange({
      key: request.key.length === 0 ? Uint8Array.of(0) : request.key,
      range_end: request.range_end,
    })
    if (!new KeyScope(identity).covers(range)) return this.#reject(describe(etcdError('permissionDenied')))
    if (range.below !== undefined && range.from >= range.below)
      return this.#reject('mvcc: watcher range is empty')
    const id = toBigInt(request.watch_id) || this.#chooseId()
    if (this.#watchers.has(id)) return this.#reject('mvcc: duplicate watch ID provided on the WatchStream')
    const giveBack = this.#quota.take(identity.name)
    const from = toNumber(request.start_revision) || store.watches.state.revision + 1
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
      watch: store.watches.open({ ranges: [range], from, withPrevious: request.prev_kv, wake }),
      isWanted: selectEvents(request.filters),
    }
    this.#watchers.set(id, watcher)
    wake()
    return this.#response(id, { created: true })
  }

  #reject(reason: string): object {
    return this.#response(noWatch, { created: true, canceled: true, cancel_reason: reason })
  }

  /** A limit rejects only the new watch. Other errors end the stream, so that its client tries another node. */
  #rejectAtLimit(error: unknown): object {
    const explained = explain(error, {})
    if (explained?.code !== rpcCodes.resourceExhausted) throw error
    return this.#reject(`${explained.message}: ${(error as Error).message}`)
  }

  #chooseId(): bigint {
    while (this.#watchers.has(this.#nextId)) this.#nextId += 1n
    return this.#nextId++
  }

  *#report(watcher: Watcher): Iterable<object> {
    const { id, watch } = watcher
    this.#due.delete(watcher)
    const news = watch.next()
    if (news === null) return
    if (news.type === 'compacted') {
      this.#remove(watcher)
      yield {
        header: this.#etcd.header(0),
        watch_id: `${id}`,
        canceled: true,
        compact_revision: news.compacted,
      }
      return
    }
    if (watch.progress === null) this.#due.add(watcher)
    const { requestBytesMax, responseBytesMax } = this.#etcd.store.watches.state.config
    const parts = split(
      news.events.filter(watcher.isWanted),
      watcher.mayFragment ? requestBytesMax : responseBytesMax,
    )
    if (parts.length > 1 && !watcher.mayFragment) {
      this.#remove(watcher)
      const reason = `One revision has more than ${responseBytesMax} bytes of events. Watch with fragments`
      yield this.#response(id, { canceled: true, cancel_reason: reason })
      return
    }
    for (const [place, events] of parts.entries()) {
      watcher.isQuiet = false
      yield this.#response(id, { events: events.map(showEvent), fragment: place < parts.length - 1 })
    }
  }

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
      if (watcher.wantsProgress && watcher.isQuiet && isUpToDate(watcher))
        yield this.#response(watcher.id, {})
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

/** Keeps only these two flags, because the request shares its memory with the bytes of others. */
function selectEvents(given: readonly number[]): Watcher['isWanted'] {
  const [noPut, noDelete] = [given.includes(filters.noPut), given.includes(filters.noDelete)]
  return ({ value }) => !(value === null ? noDelete : noPut)
}

/** Formats an error as etcd's client in Go does, which compares this text. */
const describe = ({ message }: RpcError): string => `rpc error: code = PermissionDenied desc = ${message}`

/** Divides events into parts of at most `bytesMax`. An event that is larger on its own gets a separate part. */
function split(events: readonly KeyEvent[], bytesMax: number): KeyEvent[][] {
  const parts: KeyEvent[][] = []
  let bytes = Number.POSITIVE_INFINITY
  for (const event of events) {
    const size = sizeOfChange(event) + (event.before === undefined ? 0 : sizeOfChange(event.before))
    bytes += size
    if (bytes > bytesMax) [bytes, parts[parts.length]] = [size, []]
    parts.at(-1)?.push(event)
  }
  return parts
}

const showEvent = (event: KeyEvent): object => ({
  type: event.value === null ? 1 : 0,
  kv: showKeyValue(event),
  prev_kv: event.before && showKeyValue(event.before),
})
