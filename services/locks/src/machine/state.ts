// The lock service's replicated state. A client opens a session and sends requests within it. Each request
// lists its wants, which are the locks that it needs and their modes. Once the request is granted, each want
// becomes a hold with a fencing token.
//
// Everything that can grow is a table, sorted by key. The functions at the end of this file build composite
// keys that keep related rows adjacent, so that a prefix scan finds them.

import { type ReadonlyState, Table, type WithSettings } from '@quorate/core'
import type { settings } from './settings.ts'

/** A client's lease on everything that it holds and waits for. */
export interface SessionRecord {
  readonly client: string

  /** The application and host that opened the session, as reported by the client, or `null`. */
  readonly application: string | null

  /** `ctx.revision` of the command that opened it. */
  readonly revision: number

  /** The TTL that was granted when the session was opened or last renewed. */
  readonly ttlMs: number

  /** Whether each renewal takes the group's default TTL, because the client did not specify one. */
  readonly hasDefaultTtl: boolean

  /** The earliest cluster time at which the session can expire. A group outage postpones its expiry. */
  readonly expiresAtMs: number

  /** How long its locks stay blocked if it expires or is ended by an operator; 0 frees them immediately. */
  readonly lockDelayMs: number

  /**
   * Number of requests that were taken away from it. Acquiring and releasing leave this record unchanged, so
   * a watch of the record wakes for losses, but not for every lock.
   */
  readonly losses: number

  /** Highest generation in its commands so far. A command with a lower one is rejected: see `RequestName`. */
  readonly generation: number
}

/** An ordinary lock: held by one owner, or shared by several. */
export interface LockWant {
  readonly mode: 'exclusive' | 'shared'
  readonly lock: string
}

/** Some of the permits of a semaphore. */
export interface PermitsWant {
  readonly mode: 'permits'
  readonly lock: string

  /** Number of permits to acquire. */
  readonly count: number

  /** Number of permits that the semaphore has. All requests for the semaphore must give the same number. */
  readonly of: number
}

export type Want = LockWant | PermitsWant

/** A request for one or more locks, which are granted together and released together. */
export interface Request {
  readonly session: string

  /** Chosen by the client, so that a command sent twice is one request. */
  readonly id: string

  /**
   * Name of the client's task that sent the request. A task can reenter only its own locks, and can deadlock
   * with other tasks of its session.
   */
  readonly owner: string

  readonly wants: readonly Want[]
  readonly isReentrant: boolean

  /** Describes the holder to others, such as the address of a leader. */
  readonly value: string | null

  /** Position in the queues: lower numbers came first. */
  readonly sequence: number

  /** Fencing token of each lock, in the order of `wants`; `null` while the request waits. */
  readonly tokens: readonly number[] | null

  /** Cluster time at which it was granted or, while it waits, at which it started to wait. */
  readonly sinceMs: number

  /** Estimated memory for which its client is charged: see `estimateRequestBytes`. */
  readonly bytes: number
}

/** Record of a lock that is in use: somebody holds it or waits for it, or it is blocked or has values. */
export interface Lock {
  /** Number of permits of a semaphore; 0 for an ordinary lock. */
  readonly permits: number

  /** Permits in use. An exclusive hold counts as one, a shared hold as none. */
  readonly used: number

  /** Number of requests that hold it. */
  readonly holders: number

  readonly waiters: number

  /** Time until which the lock is blocked after a holder has lost its session; 0 if it is not blocked. */
  readonly delayedUntilMs: number

  /**
   * Client that lost the lock. Its memory budget pays for this record during the delay. Empty if there is no
   * delay.
   */
  readonly delayedFor: string

  /** Number of named values. */
  readonly values: number

  /** `lastRevision` at the last change of the lock, its holders, its waiters or its values. */
  readonly revision: number
}

/** Stands in for the missing record of an unused lock. */
export const unusedLock: Lock = {
  permits: 0,
  used: 0,
  holders: 0,
  waiters: 0,
  delayedUntilMs: 0,
  delayedFor: '',
  values: 0,
  revision: 0,
}

/** A value that a holder has left at a lock for others to read. It stays when the lock is released. */
export interface NamedValue {
  readonly client: string
  readonly value: string
}

export interface AuditRecord {
  readonly atMs: number
  readonly by: string
  readonly action: string
  readonly details: Readonly<Record<string, string | number | boolean>>
}

/** Work done so far in the log entry `index`; see budgets.ts. */
export interface EntryWork {
  index: number
  served: number
  searched: number
}

export interface LockState {
  readonly work: EntryWork

  /** True while an operator has paused all grants. An owner can still reenter a lock that it holds. */
  paused: boolean

  /** Highest fencing token of all locks so far. Tokens keep growing even if a lock's record is deleted. */
  lastToken: number

  /** The `sequence` of the most recent request. */
  lastSequence: number

  /** Counts the changes to all locks. See `Lock.revision`. */
  lastRevision: number

  /** Number of waiting requests. */
  waiting: number

  readonly sessions: Table<SessionRecord>

  /** Sessions that have ended, but whose requests have not all been removed yet. */
  readonly ended: Table<SessionRecord>

  /** Number of each client's open sessions. */
  readonly sessionsByClient: Table<number>

  /** Estimated memory of everything that the service stores for each client. */
  readonly bytesByClient: Table<number>

  /** Estimated memory used by all clients together. */
  bytes: number

  readonly locks: Table<Lock>

  /** Named values by `valueKey`. */
  readonly values: Table<NamedValue>

  /** Requests by `requestKey`. */
  readonly requests: Table<Request>

  /** Keys of all requests, by `ownerKey`. */
  readonly owners: Table<string>

  /** Keys of waiting requests, by `queueKey`: one queue for each lock, in order. */
  readonly queues: Table<string>

  /** Keys of granted requests, by `holderKey`. */
  readonly holders: Table<string>

  /** Number of holds with each fencing token, by `tokenKey`. It exceeds 1 if an owner reentered the lock. */
  readonly tokens: Table<number>

  /** The latest records, by the `ordinal` of their number. */
  readonly audit: Table<AuditRecord>

  /** Number of the last audit record; 0 if there is none. */
  audited: number
}

/** The state for code that only reads, inside or outside of reducers. */
export type ReadonlyLockState = WithSettings<ReadonlyState<LockState>, typeof settings>

export const initialState = (): LockState => ({
  work: { index: 0, served: 0, searched: 0 },
  paused: false,
  lastToken: 0,
  lastSequence: 0,
  lastRevision: 0,
  waiting: 0,
  sessions: new Table<SessionRecord>(),
  ended: new Table<SessionRecord>(),
  sessionsByClient: new Table<number>(),
  bytesByClient: new Table<number>(),
  bytes: 0,
  locks: new Table<Lock>(),
  values: new Table<NamedValue>(),
  requests: new Table<Request>(),
  owners: new Table<string>(),
  queues: new Table<string>(),
  holders: new Table<string>(),
  tokens: new Table<number>(),
  audit: new Table<AuditRecord>(),
  audited: 0,
})

/** Adds to a counter. A counter at zero has no row. */
export function addToCounter(counters: Table<number>, key: string, delta: number): void {
  const count = (counters.get(key) ?? 0) + delta
  if (count === 0) {
    counters.delete(key)
  } else {
    counters.set(key, count)
  }
}

/** Separates the parts of a key. Names cannot contain it. */
export const separator = '\0'

/** Key of a request. Tables are sorted by key, so the requests of a session are adjacent. */
export const requestKey = (session: string, id: string): string => `${session}${separator}${id}`

/** Returns the number of a session's requests, both granted and waiting. */
export const countRequests = ({ requests }: Pick<ReadonlyLockState, 'requests'>, session: string): number =>
  requests.count({ from: requestKey(session, ''), below: keyAfter(session) })

/** Key of a request by owner. The requests of an owner are adjacent. */
export const ownerKey = ({ session, owner, id }: Pick<Request, 'session' | 'owner' | 'id'>): string =>
  `${session}${separator}${owner}${separator}${id}`

/** Key of a waiter in a lock's queue. A lock's waiters are adjacent, in order of arrival. */
export const queueKey = (lock: string, sequence: number): string => `${lockPrefix(lock)}${ordinal(sequence)}`

/**
 * Key of a hold. Keys sort by lock, then by owner, and then alphabetically by mode, so that an owner's
 * exclusive holds of a lock come first, and its shared ones last.
 */
export const holderKey = ({ lock, mode }: Want, { session, owner, sequence }: Request): string =>
  `${holdsPrefix(lock, { session, owner })}${mode}${separator}${ordinal(sequence)}`

/** Prefix of the keys for one owner's holds on a lock. */
export const holdsPrefix = (lock: string, { session, owner }: Pick<Request, 'session' | 'owner'>): string =>
  `${lockPrefix(lock)}${session}${separator}${owner}${separator}`

/** Key of a fencing token of a lock. */
export const tokenKey = (lock: string, token: number): string => `${lockPrefix(lock)}${token}`

/** Key of a named value. The values of a lock are adjacent. */
export const valueKey = (lock: string, name: string): string => `${lockPrefix(lock)}${name}`

/** Prefix of all keys that belong to a lock. */
export const lockPrefix = (lock: string): string => `${lock}${separator}`

/** First key after all keys whose first part is `name`, such as a lock or a session. */
export const keyAfter = (name: string): string => `${name}\x01`

/** Enough hexadecimal digits for any safe integer. */
const ordinalDigits = 14

/** Encodes a number as a string that sorts in numeric order. */
export const ordinal = (number: number): string => number.toString(16).padStart(ordinalDigits, '0')
