// The answers of the lock service. Times are milliseconds since 1970, in cluster time.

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
  /** Text that describes the holder to others, such as its address. */
  readonly value: string | null
  /** Fencing token, or `null` while the request waits. */
  readonly token: number | null
  /** When the request was granted or, while it waits, when it began to wait. */
  readonly sinceMs: number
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
  /** Time until which the lock is blocked after a holder has lost its session; 0 if it is not blocked. */
  readonly delayedUntilMs: number
  /** Named values, which stay after the release. */
  readonly values: Record<string, string>
  /** The first holders, sorted by session and owner. */
  readonly holders: RequestInfo[]
  /** The first waiters, in the order of the queue. */
  readonly waiters: RequestInfo[]
}

/** A session in a list. */
export interface SessionInfo {
  readonly session: string
  readonly client: string
  /** Program and host that opened the session, as its client has stated them; `null` if it has not. */
  readonly program: string | null
  readonly ttlMs: number
  readonly expiresAtMs: number
  readonly lockDelayMs: number
  /** Number of locks that are held or waited for. */
  readonly requests: number
}

/** A session with its requests. */
export interface SessionDetails extends SessionInfo {
  readonly requestList: {
    readonly id: string
    readonly owner: string
    readonly wants: (
      | { readonly mode: 'exclusive' | 'shared'; readonly lock: string }
      | { readonly mode: 'permits'; readonly lock: string; readonly count: number; readonly of: number }
    )[]
    readonly value: string | null
    /** Fencing tokens by lock, or `null` while the request waits. */
    readonly tokens: Record<string, number> | null
  }[]
}
