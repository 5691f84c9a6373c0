// A reference model of etcd's key-value semantics, for the requests that the store's clients send. It shares
// no code with the store that it is used to check.
//
// Every write has a unique id, which is also the value that it puts. This lets the checker trace each
// revision back to the request that created it.

export interface KeyValue {
  readonly key: string

  /** Id of the request that put the key. */
  readonly value: number

  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
}

/** Prefix of the keys that have a lease. Such a key is only ever deleted by the expiry of its lease. */
export const leasedPrefix = 'k/leased/'

/** Reads all keys with a prefix. */
interface RangeRequest {
  readonly type: 'range'
  readonly prefix: string

  /** Defaults to the current revision. */
  readonly revision?: number
}

interface PutRequest {
  readonly type: 'put'
  readonly id: number
  readonly key: string
  readonly lease?: string

  /** Marks a put of a key that has never existed. */
  readonly isNew?: true
}

/** If `key` has this `modRevision`, deletes a prefix and puts keys outside it. Otherwise, reads `key`. */
interface TransactionRequest {
  readonly type: 'transaction'
  readonly id: number
  readonly key: string

  /** 0 if the key must not exist. */
  readonly modRevision: number

  readonly puts: readonly string[]
  readonly deletedPrefix: string
}

/** The expiry of a lease, which deletes its key. We model it as a request, although no client sends it. */
interface LeaseExpiry {
  readonly type: 'expire'

  /** The negated id of the put that created the key. */
  readonly id: number

  readonly key: string
}

/** A request that a client can send. */
export type SentRequest = RangeRequest | PutRequest | TransactionRequest

export type Request = SentRequest | LeaseExpiry

export interface StoreResponse {
  /** The revision in the response header. */
  readonly revision: number

  /** Whether the request changed the store. */
  readonly hasChanged: boolean

  /** The keys that the request replaced or deleted if it changed the store, and otherwise those it read. */
  readonly keys: readonly KeyValue[]
}

export interface Event {
  readonly revision: number
  readonly key: string

  /** `null` if the key was deleted. */
  readonly after: KeyValue | null

  /** `null` if the key was created. */
  readonly before: KeyValue | null
}

/** Either a batch of events, or the revision of a progress notification. */
export type WatchResponse = readonly Event[] | number

export function isProgressNotification(response: WatchResponse): response is number {
  return typeof response === 'number'
}

export function listEvents(responses: readonly WatchResponse[]): Event[] {
  return responses.flatMap((response) => (isProgressNotification(response) ? [] : response))
}

/** The contents of a store at every revision, starting from a base revision at which it is empty. */
export class Timeline {
  readonly baseRevision: number
  readonly events: Event[] = []

  /** The sorted keys at each revision, starting with the base revision. */
  readonly #snapshots: (readonly KeyValue[])[] = [[]]

  constructor(baseRevision: number) {
    this.baseRevision = baseRevision
  }

  get lastRevision(): number {
    return this.baseRevision + this.#snapshots.length - 1
  }

  /** Applies a request to the last revision. Returns false, and adds no revision, if nothing changes. */
  append(request: Request): boolean {
    const events = this.#predictEvents(request, this.lastRevision)
    if (events.length === 0) return false

    const changedKeys = new Set(events.map(({ key }) => key))
    const unchanged = this.#snapshotAt(this.lastRevision).filter(({ key }) => !changedKeys.has(key))
    const written = events.flatMap(({ after }) => after ?? [])
    const snapshot = [...unchanged, ...written].sort((a, b) => (a.key < b.key ? -1 : 1))

    this.#snapshots.push(snapshot)
    this.events.push(...events)
    return true
  }

  /** Returns the response that a request must get if it finds the store at `revision`. */
  respond(request: Request, revision: number): StoreResponse {
    if (request.type === 'range') {
      const keys = this.#readPrefix(request.prefix, request.revision ?? revision)
      return { revision, hasChanged: false, keys }
    }

    const events = this.#predictEvents(request, revision)
    if (events.length === 0) {
      const current = this.#readKey(request.key, revision)
      return { revision, hasChanged: false, keys: current === null ? [] : [current] }
    }

    return { revision: revision + 1, hasChanged: true, keys: events.flatMap(({ before }) => before ?? []) }
  }

  /** Returns the events that a request would cause if it found the store at `revision`. */
  #predictEvents(request: Request, revision: number): Event[] {
    if (request.type === 'range') return []

    const current = this.#readKey(request.key, revision)
    const nextRevision = revision + 1

    switch (request.type) {
      case 'put':
        return [createPutEvent(request.key, request.id, current, nextRevision)]

      case 'expire':
        return current === null ? [] : [createDeleteEvent(current, nextRevision)]

      case 'transaction': {
        const modRevision = current?.modRevision ?? 0
        if (modRevision !== request.modRevision) return []

        const deletedKeys = this.#readPrefix(request.deletedPrefix, revision)
        const deletions = deletedKeys.map((before) => createDeleteEvent(before, nextRevision))
        const puts = request.puts.map((key) =>
          createPutEvent(key, request.id, this.#readKey(key, revision), nextRevision),
        )
        return [...deletions, ...puts]
      }
    }
  }

  #readKey(key: string, revision: number): KeyValue | null {
    return this.#snapshotAt(revision).find((entry) => entry.key === key) ?? null
  }

  #readPrefix(prefix: string, revision: number): KeyValue[] {
    return this.#snapshotAt(revision).filter(({ key }) => key.startsWith(prefix))
  }

  #snapshotAt(revision: number): readonly KeyValue[] {
    return this.#snapshots[revision - this.baseRevision] ?? []
  }
}

function createPutEvent(key: string, value: number, before: KeyValue | null, revision: number): Event {
  const createRevision = before?.createRevision ?? revision
  const version = (before?.version ?? 0) + 1

  return { revision, key, after: { key, value, createRevision, modRevision: revision, version }, before }
}

function createDeleteEvent(before: KeyValue, revision: number): Event {
  return { revision, key: before.key, after: null, before }
}
