// Acquires locks for a session. A request lists one or more wants, each of which names a lock and a mode. The
// service grants them all together, and the resulting `Lock` lets the holder use and release them.

import { type HeldLease, Lease } from '@quorate/lease'
import { throwIfAborted } from '../base/abort.ts'
import { ServiceRejection } from '../base/calls.ts'
import { checkDuration } from '../base/encode.ts'
import { inDoubt, ServiceError } from '../base/errors.ts'
import { checkNoOptions } from '../base/options.ts'
import type { RequestStatus, WantedLock } from '../types.ts'
import { type Commands, isUnapplied, longPollMs } from './commands.ts'

/** A lock to acquire. A plain name asks for the lock exclusively. */
export type Want = string | WantedLock

/** Asks for a lock that others may share at the same time. */
export const shared = (lock: string): Want => ({ mode: 'shared', lock })

/** Asks for `count` permits of a semaphore that has `of` permits. All users must give the same `of`. */
export const permits = (lock: string, count: number, of: number): Want => ({
  mode: 'permits',
  lock,
  count,
  of,
})

/** Returns the wants as an array, with plain names expanded to exclusive locks. */
export function normalizeWants(wants: Want | readonly Want[]): WantedLock[] {
  const list = Array.isArray(wants) ? wants : [wants as Want]
  return list.map((want) => (typeof want === 'object' ? want : { mode: 'exclusive', lock: want }))
}

export interface AcquireOptions {
  /** How long to wait, in milliseconds, up to a year. Default: `Infinity`. */
  readonly waitMs?: number

  /** Aborts the wait. The call then throws the signal's reason. */
  readonly signal?: AbortSignal

  /**
   * Name of the task that acquires the lock. If this owner would wait for itself, the call fails with
   * `deadlock` or `upgrade-rejected`. Default: each call has its own owner, so calls of one session wait for
   * each other.
   */
  readonly owner?: string

  /** Whether an owner may reacquire a lock that it already holds. Default: false. */
  readonly reentrant?: boolean

  /** Whether the service rejects a request that would cause a deadlock. Default: true. */
  readonly detectDeadlock?: boolean

  /** Text that describes the holder to others, such as its address. */
  readonly value?: string
}

export const tryAcquireOptionNames = {
  signal: true,
  owner: true,
  reentrant: true,
  detectDeadlock: true,
  value: true,
} as const

export const acquireOptionNames: typeof tryAcquireOptionNames & { readonly waitMs: true } = {
  waitMs: true,
  ...tryAcquireOptionNames,
}

interface Grant {
  /** Id of the request. */
  readonly id: string

  /** Fencing tokens by lock. */
  readonly tokens: Readonly<Record<string, number>>
}

/**
 * Acquires locks with one request, which waits in the service's queue. After an error, the request is
 * withdrawn in the background (C4.9 in docs/internals/calls.md).
 *
 * @returns `null` if they were not granted within `waitMs`
 * @throws {ServiceError} if the service rejects the request, or no node responds
 * @throws the signal's reason
 */
export async function acquire(
  commands: Commands,
  id: string,
  wants: Want | readonly Want[],
  options: AcquireOptions,
): Promise<Grant | null> {
  const { signal, waitMs = Number.POSITIVE_INFINITY, owner = id, ...requestOptions } = options
  checkDuration('waitMs', waitMs)
  const waitsForever = waitMs === Number.POSITIVE_INFINITY
  throwIfAborted(signal)

  // A malformed want, such as `null`, is tolerated here and left for the service to reject.
  const locks = normalizeWants(wants).map((want) => want?.lock)
  const endMs = performance.now() + waitMs

  // Combine the signals with a lease, because `AbortSignal.any` would hold on to memory until the session
  // ends, which may take years.
  const waitLease = signal && new Lease({ within: [commands.lease], signal })

  // A stall can delay a step until long after `endMs`. It still gets `deadlineMs`, and not just one attempt.
  const retry = () => commands.retryOptions(waitLease?.signal, Math.max(0, endMs - performance.now()))
  const longPoll = () => ({ ...retry(), holdMs: waitMs === 0 ? 0 : longPollMs })

  const createInput = () => {
    const remainingMs = waitsForever ? null : Math.max(0, Math.round(endMs - performance.now()))
    return { id, owner, waitMs: remainingMs, wants: normalizeWants(wants), ...requestOptions }
  }

  let isSent = false
  let isAccepted = false
  let response: RequestStatus
  try {
    // An abandoned request may still hold the lock, so that this one would find it busy or report a deadlock.
    const withdrawals = commands.listWithdrawals(locks)
    if (withdrawals.length > 0) await commands.finishWithdrawals(withdrawals, retry())

    isSent = true
    response = await commands.send('acquire', createInput, longPoll())
    isAccepted = true
    while (response.status === 'waiting') response = await commands.status(id, longPoll())
  } catch (error) {
    const mayExistAtService = isAccepted || (isSent && !isUnapplied(error))
    if (mayExistAtService) commands.withdraw(id, locks)
    throw withDeadlockUnapplied(error)
  } finally {
    waitLease?.dispose()
  }

  // If this process was paused before it could read the response, others may hold the locks by now.
  throwIfAborted(commands.lease.signal)

  if (response.status === 'none' && waitsForever) {
    throw new ServiceError('released-by-operator', 'An operator took the lock away as soon as it was granted')
  }
  return response.status === 'granted' ? { id, tokens: response.tokens } : null
}

/**
 * A node reports a deadlock after applying a command, but that command only accounted for the cost of the
 * search. The lock request itself had no effect.
 */
function withDeadlockUnapplied(error: unknown): unknown {
  if (error instanceof ServiceRejection && error.code === 'deadlock') {
    return new ServiceRejection(error.code, error.message, error.data, 'unapplied')
  }
  return error
}

/** A lock that a session holds, or several locks that it acquired with one request. */
export class Lock implements HeldLease, AsyncDisposable, Disposable {
  /** The fencing token of each lock, by name. */
  readonly tokens: Readonly<Record<string, number>>

  readonly #commands: Commands
  readonly #id: string
  readonly #firstLock: string
  readonly #onRelease: () => void

  /** Backs `signal`. It is created lazily, because most callers never read that property. */
  #lease: Lease | undefined

  /** Set when `release` is called, and cleared again if the release fails. */
  #releasing: Promise<void> | undefined

  /**
   * @param first the first lock in the request
   * @param onRelease called when `release` starts. After that, nobody needs to call `lose`
   */
  constructor(commands: Commands, { id, tokens }: Grant, first: string, onRelease: () => void) {
    this.tokens = tokens
    this.#commands = commands
    this.#id = id
    this.#firstLock = first
    this.#onRelease = onRelease
  }

  /**
   * Fencing token of the first lock in the request. Send it along with each write to what the lock protects;
   * see `Fence`.
   */
  get token(): number {
    return this.tokens[this.#firstLock] as number
  }

  /**
   * Fires when the lock is lost, or may be lost soon because no node has confirmed the session for too long.
   * Stop all work under the lock then. The reason is a `ServiceError`. It does not fire after `release`.
   */
  get signal(): AbortSignal {
    return this.#getOrCreateLease().signal
  }

  #getOrCreateLease(): Lease {
    if (this.#lease === undefined) {
      // A released lock is no longer tied to its session, so its signal never fires.
      const within = this.#releasing === undefined ? [this.#commands.lease] : []
      this.#lease = new Lease({ within })
    }
    return this.#lease
  }

  /**
   * Returns the time at which the group may give the lock to others, on the clock of
   * `process.hrtime.bigint()`. Each renewal of the session postpones this time.
   *
   * `spawnLeased` of `@quorate/lease/process` accepts the lock as its option `lease`, and calls this method.
   */
  expiresAtNs(): bigint {
    return this.#commands.lease.expiresAtNs()
  }

  /**
   * Changes the text that describes the holder to others. `null` removes it.
   *
   * @throws {ServiceError} `not-holder`, `session-ended`
   */
  async proclaim(value: string | null, ...extra: []): Promise<void> {
    checkNoOptions(extra)
    await this.#commands.send('proclaim', () => ({ id: this.#id, value }))
  }

  /**
   * Sets a named value of the lock, which persists after the lock is released. `null` removes it.
   *
   * @param lock default: the first lock in the request
   * @throws {ServiceError} `not-holder`, `session-ended`, `too-many-values`
   */
  async setValue(
    name: string,
    value: string | null,
    lock: string = this.#firstLock,
    ...extra: []
  ): Promise<void> {
    checkNoOptions(extra)
    await this.#commands.send('setValue', () => ({ id: this.#id, lock, name, value }))
  }

  /**
   * Releases the lock. If its owner has acquired it several times (`reentrant`), release each `Lock`. A lock
   * that was lost before causes no error. After an error, the client keeps trying until the session ends.
   */
  release(...extra: []): Promise<void> {
    checkNoOptions(extra)
    if (this.#releasing !== undefined) return this.#releasing
    this.#onRelease()

    // Record a loss now, because the holder may check `signal` later to see if it held the lock throughout.
    const { signal } = this.#commands.lease
    if (signal.aborted) this.lose(signal.reason)
    this.#lease?.dispose()

    this.#releasing = this.#commands.cancel(this.#id).catch((error) => {
      this.#releasing = undefined
      this.#commands.withdraw(this.#id, Object.keys(this.tokens))
      throw inDoubt(error)
    })
    return this.#releasing
  }

  /** Called at the end of a block with `await using lock = …`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  /**
   * Called at the end of a block with `using lock = …`. Does not wait. If the release fails, it is repeated
   * until it succeeds or the session ends.
   */
  [Symbol.dispose](): void {
    // `release` keeps trying, and nobody could receive its error.
    this.release().catch(() => {})
  }

  /** Records why the lock was lost. Called by the session. */
  lose(reason: Error): void {
    if (this.#releasing === undefined) this.#getOrCreateLease().end(reason)
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'Lock'
  }
}
