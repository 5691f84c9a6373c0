// Requests for locks, and the lock that a session holds once its request is granted.

import { type HeldLease, Lease } from '@quorate/lease'
import { throwIfAborted } from '../base/abort.ts'
import { ServiceRejection } from '../base/calls.ts'
import { checkDuration } from '../base/encode.ts'
import { inDoubt, ServiceError } from '../base/errors.ts'
import type { RequestStatus, WantedLock } from '../types.ts'
import { type Commands, holdMs, isUnapplied } from './commands.ts'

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

/** Turns plain names into requests for exclusive locks. */
export function wantsOf(given: Want | readonly Want[]): WantedLock[] {
  const wants = Array.isArray(given) ? given : [given as Want]
  return wants.map((want) => (typeof want === 'object' ? want : { mode: 'exclusive', lock: want }))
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
  /** Whether an owner may acquire again what it already holds. Default: false. */
  readonly reentrant?: boolean
  /** Whether the service rejects a request that would cause a deadlock. Default: true. */
  readonly detectDeadlock?: boolean
  /** Text that describes the holder to others, such as its address. */
  readonly value?: string
}

interface Grant {
  /** Id of the request. */
  readonly id: string
  /** Fencing tokens by lock. */
  readonly tokens: Readonly<Record<string, number>>
}

/**
 * Acquires locks with one request, which waits in the service's queue. After an error, the request is
 * withdrawn in the background (C4.9).
 *
 * @returns `null` if they were not granted within `waitMs`
 * @throws {ServiceError} the service rejects the request, or no node responds
 * @throws the signal's reason
 */
export async function acquire(
  commands: Commands,
  id: string,
  wants: Want | readonly Want[],
  options: AcquireOptions,
): Promise<Grant | null> {
  const { signal, waitMs = Number.POSITIVE_INFINITY, owner = id, ...rest } = options
  checkDuration('waitMs', waitMs)
  const isEndless = waitMs === Number.POSITIVE_INFINITY
  throwIfAborted(signal)
  // The service rejects a malformed want, such as `null`.
  const locks = wantsOf(wants).map((want) => want?.lock)
  const endMs = performance.now() + waitMs
  // `AbortSignal.any` would take memory until the session ends, which may be in years.
  const wanted = signal && new Lease({ within: [commands.lease], signal })
  const retry = commands.retryOptions(wanted?.signal, waitMs)
  const hold = { ...retry, holdMs: waitMs === 0 ? 0 : holdMs }
  const fields = () => {
    const leftMs = isEndless ? null : Math.max(0, Math.round(endMs - performance.now()))
    return { id, owner, waitMs: leftMs, wants: wantsOf(wants), ...rest }
  }

  let isSent = false
  let isAccepted = false
  let response: RequestStatus
  try {
    // An abandoned request may still hold the lock, so that this one would find it busy or report a deadlock.
    const withdrawals = commands.listWithdrawals(locks)
    if (withdrawals.length > 0) await commands.finishWithdrawals(withdrawals, retry)

    isSent = true
    response = await commands.send('acquire', fields, hold)
    isAccepted = true
    while (response.status === 'waiting') response = await commands.status(id, hold)
  } catch (error) {
    if (isAccepted || (isSent && !isUnapplied(error))) commands.withdraw(id, locks)
    // The node reports a deadlock after a command that has only counted the work of its search.
    if (error instanceof ServiceRejection && error.code === 'deadlock') {
      throw new ServiceRejection(error.code, error.message, error.data, 'unapplied')
    }
    throw error
  } finally {
    wanted?.dispose()
  }
  // If this process was paused before it could read the response, others may have got the locks since.
  throwIfAborted(commands.lease.signal)
  if (response.status === 'none' && isEndless) {
    throw new ServiceError('released-by-operator', 'An operator took the lock away as soon as it was granted')
  }
  return response.status === 'granted' ? { id, tokens: response.tokens } : null
}

/** A lock that a session holds, or several locks that it acquired with one request. */
export class Lock implements HeldLease, AsyncDisposable, Disposable {
  /** The fencing token of each lock, by name. */
  readonly tokens: Readonly<Record<string, number>>
  readonly #commands: Commands
  readonly #id: string
  readonly #first: string
  readonly #onRelease: () => void
  /** Created when it is first needed. Most callers never read `signal`. */
  #lease: Lease | undefined
  #releasing: Promise<void> | undefined

  /**
   * @param first the first lock in the request
   * @param onRelease called when `release` starts. After that, nobody needs to call `lose`
   */
  constructor(commands: Commands, { id, tokens }: Grant, first: string, onRelease: () => void) {
    this.tokens = tokens
    this.#commands = commands
    this.#id = id
    this.#first = first
    this.#onRelease = onRelease
  }

  /**
   * Fencing token of the first lock in the request. Send it along with each write to what the lock protects;
   * see `Fence`.
   */
  get token(): number {
    return this.tokens[this.#first] as number
  }

  /**
   * Fires when the lock is lost, or may be lost soon because no node has confirmed the session for too long.
   * Stop what you do under the lock. The reason is a `ServiceError`. It does not fire after `release`.
   */
  get signal(): AbortSignal {
    return this.#ownLease.signal
  }

  get #ownLease(): Lease {
    this.#lease ??= new Lease({ within: this.#releasing === undefined ? [this.#commands.lease] : [] })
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
  async proclaim(value: string | null): Promise<void> {
    await this.#commands.send('proclaim', () => ({ id: this.#id, value }))
  }

  /**
   * Sets a named value of the lock, which stays after the release. `null` removes it.
   *
   * @param lock default: the first lock in the request
   * @throws {ServiceError} `not-holder`, `session-ended`, `too-many-values`
   */
  async setValue(name: string, value: string | null, lock: string = this.#first): Promise<void> {
    await this.#commands.send('setValue', () => ({ id: this.#id, lock, name, value }))
  }

  /**
   * Releases the lock. If its owner has acquired it several times (`reentrant`), release each `Lock`. A lock
   * that was lost before causes no error. After an error, the client keeps trying until the session ends.
   */
  release(): Promise<void> {
    if (this.#releasing === undefined) {
      this.#onRelease()
      // A holder may ask afterwards whether it had the lock until the end.
      const { signal } = this.#commands.lease
      if (signal.aborted) this.lose(signal.reason)
      this.#lease?.dispose()
      this.#releasing = this.#commands.cancel(this.#id).catch((error) => {
        this.#releasing = undefined
        this.#commands.withdraw(this.#id, Object.keys(this.tokens))
        throw inDoubt(error)
      })
    }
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
    if (this.#releasing === undefined) this.#ownLease.end(reason)
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'Lock'
  }
}
