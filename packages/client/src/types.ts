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
