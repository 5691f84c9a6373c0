// The requests of the store's clients, and what etcd's model says about them. This shares no code with the
// store.

export interface KeyValue {
  readonly key: string
  /** Id of the request that has put the key. */
  readonly value: number
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
}

/** Prefix of the keys that have a lease. Only its expiry deletes them. */
export const leasedPrefix = 'k/leased/'

/** A request that a client can send. */
export type SentRequest = Exclude<Request, { readonly type: 'expire' }>

/** Each request that changes the store puts its `id`, which is unique. So each revision names its request. */
export type Request =
  /** Reads all keys with a prefix, at present or at a past revision. */
  | { readonly type: 'range'; readonly prefix: string; readonly revision?: number }
  | {
      readonly type: 'put'
      readonly id: number
      readonly key: string
      readonly lease?: string
      readonly isNew?: true
    }
  /** No client sends this: the lease of the put `-id` expires, which deletes its key. */
  | { readonly type: 'expire'; readonly id: number; readonly key: string }
  /**
   * If `key` has this `modRevision`, deletes a prefix, and puts keys outside of it. Otherwise reads `key`.
   */
  | {
      readonly type: 'transaction'
      readonly id: number
      readonly key: string
      readonly modRevision: number
      readonly puts: readonly string[]
      readonly deletedPrefix: string
    }

export interface StoreResponse {
  /** Revision in the header. */
  readonly revision: number
  readonly hasChanged: boolean
  /** The keys that were read. After a change, the keys that it has replaced or deleted. */
  readonly keys: readonly KeyValue[]
}

export interface Event {
  readonly revision: number
  readonly key: string
  /** `null` after a deletion. */
  readonly after: KeyValue | null
  readonly before: KeyValue | null
}

/** All revisions of a store, from one at which it has no keys. */
export class Timeline {
  readonly events: Event[] = []
  readonly #first: number
  /** Sorted keys of each revision, from `#first` on. */
  readonly #keys: (readonly KeyValue[])[] = [[]]

  constructor(first: number) {
    this.#first = first
  }

  get revision(): number {
    return this.#first + this.#keys.length - 1
  }

  /** Applies a request to the last revision. Returns false if it changes nothing. */
  append(request: Request): boolean {
    const events = this.#listEvents(request, this.revision)
    if (events.length === 0) return false
    const kept = this.#readPrefix('', this.revision).filter(({ key }) =>
      events.every((event) => event.key !== key),
    )
    const keys = [...kept, ...events.flatMap(({ after }) => after ?? [])]
    this.#keys.push(keys.sort((a, b) => (a.key < b.key ? -1 : 1)))
    this.events.push(...events)
    return true
  }

  /** Returns the answer to a request that finds the store at this revision. */
  respond(request: Request, revision: number): StoreResponse {
    if (request.type === 'range') {
      return {
        revision,
        hasChanged: false,
        keys: this.#readPrefix(request.prefix, request.revision ?? revision),
      }
    }
    const events = this.#listEvents(request, revision)
    if (events.length === 0) {
      return { revision, hasChanged: false, keys: this.#readKey(request.key, revision) }
    }
    return { revision: revision + 1, hasChanged: true, keys: events.flatMap(({ before }) => before ?? []) }
  }

  #readKey(wanted: string, revision: number): KeyValue[] {
    return this.#readPrefix(wanted, revision).filter(({ key }) => key === wanted)
  }

  #readPrefix(prefix: string, revision: number): KeyValue[] {
    return (this.#keys[revision - this.#first] ?? []).filter(({ key }) => key.startsWith(prefix))
  }

  #listEvents(request: Request, present: number): Event[] {
    if (request.type === 'range') return []
    const revision = present + 1
    const put = (key: string): Event => {
      const [before = null] = this.#readKey(key, present)
      const [createRevision, version] = [before?.createRevision ?? revision, (before?.version ?? 0) + 1]
      return {
        revision,
        key,
        after: { key, value: request.id, createRevision, modRevision: revision, version },
        before,
      }
    }
    if (request.type === 'put') return [put(request.key)]
    const remove = (keys: readonly KeyValue[]): Event[] =>
      keys.map((before) => ({ revision, key: before.key, after: null, before }))
    if (request.type === 'expire') return remove(this.#readKey(request.key, present))
    if ((this.#readKey(request.key, present)[0]?.modRevision ?? 0) !== request.modRevision) return []
    return [...remove(this.#readPrefix(request.deletedPrefix, present)), ...request.puts.map(put)]
  }
}
