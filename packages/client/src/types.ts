// Generated from the services' schemas. To update it, run: npm run docs -- --reference

import type { Page } from './base/calls.ts'

/** The operations of the service with the namespace `locks`. */
export interface LocksOperations {
  readonly commands: {
    /** Opens a session. A repeated id returns the existing session. */
    openSession(input: {
      readonly id?: string | undefined
      readonly program?: string | undefined
      readonly ttlMs?: number | undefined
      readonly lockDelayMs?: number | undefined
    }): {
      readonly ttlMs: number
      /** Cluster time until which the session lasts at least. */
      readonly expiresAtMs: number
      readonly session: string
      /** TTL that survives the failure of another host. */
      readonly defaultTtlMs: number
      /** How long nobody can renew a session when a host dies; 0 if unknown. */
      readonly failureDetectionMs: number
      /** Present if `ttlMs` is too short to survive the failure of a host. */
      readonly warning?: string | undefined
    }
    /** Renews a session, so that it does not expire. */
    keepAlive(input: { readonly session: string }): {
      readonly ttlMs: number
      /** Cluster time until which the session lasts at least. */
      readonly expiresAtMs: number
    }
    /** Closes a session, which releases all its locks. */
    closeSession(input: { readonly session: string }): undefined
    /** Requests locks, which are granted in one step. A repeated id continues the existing request. */
    acquire(input: {
      readonly session: string
      readonly id: string
      readonly generation?: number | undefined
      readonly wants: readonly WantedLock[]
      readonly owner?: string | undefined
      readonly waitMs?: number | null | undefined
      readonly reentrant?: boolean | undefined
      readonly detectDeadlock?: boolean | undefined
      readonly value?: string | null | undefined
    }): RequestStatus
    /** Releases what the request holds, or ends its wait. */
    release(input: {
      readonly session: string
      readonly id: string
      readonly generation?: number | undefined
    }): { readonly released: boolean }
    /** Changes the string that describes the holder to others. */
    proclaim(input: {
      readonly session: string
      readonly id: string
      readonly generation?: number | undefined
      readonly value: string | null
    }): undefined
    /** Sets a named value of a lock that the request holds; `null` removes it. */
    setValue(input: {
      readonly session: string
      readonly id: string
      readonly generation?: number | undefined
      readonly lock: string
      readonly name: string
      readonly value: string | null
    }): undefined
    /** Takes a lock from its holders, and all locks that they acquired together with it. */
    forceRelease(input: { readonly lock: string }): {
      /** Number of requests that held it. */
      readonly requests: number
    }
    /** Ends a session of any client. */
    endSession(input: { readonly session: string }): undefined
    /** Pauses or resumes all grants. */
    pause(input: { readonly paused: boolean }): undefined
  }
  readonly queries: {
    /** Lists all sessions, sorted by name. */
    sessions(input: {
      readonly prefix?: string | undefined
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): Page<SessionInfo>
    /** Shows a session with the locks that it holds and waits for. */
    session(input: { readonly session: string }): SessionDetails
    /** Returns what became of a request. */
    request(input: {
      readonly session: string
      readonly id: string
      readonly until?: 'decided' | 'lost' | undefined
    }): RequestStatus
    /** Lists the locks in use, sorted by name, each with its first holders and waiters. */
    list(input: {
      readonly prefix?: string | undefined
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): Page<LockInfo>
    /** Shows the holders, waiters and values of a lock, even if nobody uses it. */
    get(input: { readonly lock: string; readonly seen?: string | undefined }): TaggedLock
    /** Returns whether a fencing token belongs to a current holder. */
    validate(input: { readonly lock: string; readonly token: number }): boolean
    /** Returns whether an operator has paused all grants. */
    isPaused(input: undefined): boolean
    /** Lists the actions of operators, the oldest first. */
    audit(input: { readonly cursor?: string | undefined; readonly limit?: number | undefined }): Page<{
      readonly number: number
      /** Cluster time. */
      readonly atMs: number
      readonly by: string
      readonly action: string
      readonly details: Readonly<Record<string, string | number | boolean>>
    }>
  }
  readonly watches: {
    /** Reports the locks that a session loses, and its end. After `check`, read the status of its requests. */
    losses(input: {
      readonly session: string
    }):
      | { readonly type: 'check' }
      | { readonly type: 'lost'; readonly id: string; readonly reason: 'session-ended' | 'forced' }
      | { readonly type: 'session-ended'; readonly reason: 'closed' | 'expired' | 'ended-by-operator' }
    /** Reports the names of the locks that have changed. After `null`, any lock may have changed. */
    changes(input: { readonly prefix?: string | undefined }): readonly string[] | null
  }
}

/** The operations of the service with the namespace `store`. */
export interface StoreOperations {
  readonly commands: {
    /** Sets the values of several keys, in one transaction. */
    putAll(input: { readonly keys: readonly KeyContent[] }): {
      /** Revision of the store at which the change was made. */
      readonly version: number
    }
    /** Deletes the keys that start with a prefix, as many as one request may change. */
    deletePrefix(input: { readonly prefix: string }): {
      readonly deleted: number
      /** Keys that still have the prefix. Send another request to delete them. */
      readonly remaining: number
    }
    /** Drops the history of all keys before a revision. */
    compact(input: { readonly revision: number }): {
      /** Oldest revision that the store keeps. */
      readonly compacted: number
    }
  }
  readonly queries: {
    /** Lists the keys that start with a prefix, sorted by their bytes. */
    list(input: {
      readonly prefix?: string | undefined
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): KeyPage
    /** Lists the changes of a key that were not compacted, the newest first. */
    history(input: {
      readonly key: string
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): Page<KeyRevision>
  }
  readonly watches: {
    /** Reports the current keys with a prefix, and then their changes. No transaction is split. */
    changes(input: {
      readonly prefix?: string | undefined
      readonly after?: number | undefined
    }): readonly KeyChange[]
  }
}

/**
 * The changes of one transaction have the same `version`. `current` means that all changes up to this revision of
 * the store were reported, and no later one. So it never comes in the middle of a transaction.
 */
export type KeyChange = KeyPut | KeyDeletion | { readonly type: 'current'; readonly revision: number }

/** A key with its value. */
export interface KeyContent {
  readonly key: string
  /** The exact key in base64. Present if it is not UTF-8: `key` then has replacement characters. */
  readonly keyBase64?: string | undefined
  readonly value: string
  /** Present if the value is not UTF-8. `value` is then in base64: see `decodeValue`. */
  readonly encoding?: 'base64' | undefined
}

export interface KeyDeletion {
  readonly type: 'delete'
  readonly key: string
  /** The exact key in base64. Present if it is not UTF-8: `key` then has replacement characters. */
  readonly keyBase64?: string | undefined
  /** Revision of the store at which the change was made. */
  readonly version: number
}

/** A part of a list of keys. */
export interface KeyPage {
  /** Revision of the store that all pages of this list show. */
  readonly revision: number
  readonly items: readonly KeyValue[]
  /** Selects the next page; `null` on the last one. */
  readonly cursor: string | null
}

export interface KeyPut extends KeyContent {
  readonly type: 'put'
  /** Revision of the store at which the change was made. */
  readonly version: number
}

/** A put or a deletion in the history of a key. */
export interface KeyRevision {
  /** Revision of the store at which the change was made. */
  readonly version: number
  /** `null` for a deletion. */
  readonly value: string | null
  /** Present if the value is not UTF-8. `value` is then in base64: see `decodeValue`. */
  readonly encoding?: 'base64' | undefined
  /** True if the key did not exist before. */
  readonly created: boolean
  /** Time of day in milliseconds since 1970. */
  readonly timeMs: number
  /** Name of the identity that made the change; `null` if the key has expired. */
  readonly by: string | null
}

/** A key as the store returns it. */
export interface KeyValue extends KeyContent {
  /** Revision of the store at which the change was made. */
  readonly version: number
  /** Cluster time at which the key expires, in milliseconds since 1970; `null` if it does not. */
  readonly expiresAtMs: number | null
}

/** A lock with its holders and waiters. */
export interface LockInfo {
  readonly lock: string
  /** Number of permits of a semaphore; 0 for an ordinary lock. */
  readonly permits: number
  /** Permits in use. For an ordinary lock, the number of exclusive holds: an owner can have several. */
  readonly used: number
  readonly sharers: number
  readonly waiting: number
  /** Cluster time until which the lock is blocked after a holder has lost its session; otherwise 0. */
  readonly delayedUntilMs: number
  /** Named values, which stay after the release. */
  readonly values: Readonly<Record<string, string>>
  /** The first holders, sorted by session and owner. */
  readonly holders: readonly RequestInfo[]
  /** The first waiters, in the order of the queue. */
  readonly waiters: readonly RequestInfo[]
}

/** A request that holds a lock or waits for it. */
export interface RequestInfo {
  readonly session: string
  /** Program and host that opened the session, as its client has stated them; `null` if it has not. */
  readonly program: string | null
  readonly id: string
  readonly owner: string
  readonly mode: 'exclusive' | 'shared' | 'permits'
  /** Number of permits; 1 for an ordinary lock. */
  readonly count: number
  /** String that describes the holder to others, such as its address. */
  readonly value: string | null
  /** Fencing token, or `null` while the request waits. */
  readonly token: number | null
  /** Cluster time at which the request was granted, or started to wait. */
  readonly sinceMs: number
}

/** With `none`, the request neither waits nor holds anything. */
export type RequestStatus =
  | { readonly status: 'granted'; readonly tokens: Readonly<Record<string, number>> }
  | {
      readonly status: 'waiting'
      /** Number of other requests in the longest of its queues. */
      readonly others: number
    }
  | { readonly status: 'none' }

/** A session with its requests. */
export interface SessionDetails extends SessionInfo {
  readonly requestList: readonly {
    readonly id: string
    readonly owner: string
    readonly wants: readonly WantedLock[]
    readonly value: string | null
    /** Fencing tokens by lock, or `null` while the request waits. */
    readonly tokens: Readonly<Record<string, number>> | null
  }[]
}

/** A session in a list. */
export interface SessionInfo {
  readonly session: string
  readonly client: string
  /** Program and host that opened the session, as its client has stated them; `null` if it has not. */
  readonly program: string | null
  readonly ttlMs: number
  /** Cluster time until which the session lasts at least. */
  readonly expiresAtMs: number
  readonly lockDelayMs: number
  /** Number of locks that are held or waited for. */
  readonly requests: number
}

/** A lock that is shown alone. */
export interface TaggedLock extends LockInfo {
  /** Changes with each change of the lock. */
  readonly tag: string
}

/** A lock of a request, and the mode in which it is wanted. */
export type WantedLock =
  | { readonly mode: 'exclusive' | 'shared'; readonly lock: string }
  | {
      readonly mode: 'permits'
      readonly lock: string
      readonly count: number
      /** Number of permits of the semaphore, the same in all requests. */
      readonly of: number
    }
