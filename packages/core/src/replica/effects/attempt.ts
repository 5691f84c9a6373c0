// A single attempt to perform an effect: runs the handler under a lease and determines the outcome.
//
// An attempt lasts until the handler and any background work that it registered have finished, so that the
// next attempt cannot overlap with them (R14.5). Aborting an attempt fixes its outcome, fires the handler's
// signal and starts a grace period, after which the attempt is over even if the work is still running.

import { type HeldLease, Lease } from '@quorate/lease'
import { reasonOf } from '@quorate/util'
import { messageOf, QuorateError, Rejection } from '../../errors.ts'
import { decode } from '../../machine/data/decode.ts'
import { frozenCopy } from '../../machine/data/frozen-copy.ts'
import type { EffectRules } from '../../machine/effects/definitions.ts'
import { deriveEffectId } from '../../machine/effects/effect-id.ts'
import type { Effect, EffectOutcome } from '../../machine/effects/effects.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'
import { leaseExpired } from '../calls/call-errors.ts'
import { windDownMs } from './worker-lease.ts'

/** The right to perform an effect. It is renewed for as long as the replica can reach its group. */
export interface EffectLease extends HeldLease {
  /**
   * Fires when this process must stop its work: the lease expired, the attempt timed out, the effect was
   * stopped, or the replica is closing. If the lease expired while the process was paused, `aborted` is true
   * even before the event is dispatched.
   */
  readonly signal: AbortSignal

  /**
   * Returns the time by which all work on the effect must stop, on the `process.hrtime.bigint()` clock, or 0
   * if that time has passed. Renewals move it later. Once `signal` has fired, at most five seconds remain.
   */
  expiresAtNs(): bigint

  /**
   * Keeps the attempt open until the promise settles, so that no other process starts the effect before then.
   * If the handler returns first, `signal` fires to stop the remaining work, and the attempt finishes within
   * five seconds even if the promise is still pending. `spawnLeased` calls this for its child process.
   */
  waitUntil(ended: Promise<unknown>): void

  /**
   * Declares that you have allowed a process that you cannot kill to work for another `ms` milliseconds,
   * which must not extend past `expiresAtNs()`. If `signal` fires during that time, the attempt waits for its
   * handler until the time is up, rather than for just five seconds (R14.5).
   */
  lend(ms: number): void
}

/** The second argument of an effect's handler. */
export interface EffectAttempt extends Pick<EffectLease, 'signal'> {
  /**
   * A UUID that is the same in every attempt, on any node, and differs for each call of `ctx.start`, also after a
   * restore. Send it as an idempotency key.
   */
  readonly id: string

  /** The key that the reducer passed to `ctx.start`. A later effect can have it again. */
  readonly key: string

  /**
   * Fencing token: a safe integer that increases with every attempt. A service that remembers the highest
   * token it has seen can reject requests from earlier attempts.
   */
  readonly token: number

  /** The number of this attempt, starting at 1. */
  readonly attempt: number

  /** The lease, for child processes that must not outlive it. */
  readonly lease: EffectLease
}

export type EffectHandler = (input: unknown, attempt: EffectAttempt) => unknown

interface AttemptOptions {
  readonly effect: Effect

  /** In a combined machine, the prefix that the effect's part does not see in its keys. */
  readonly keyPrefix: string

  readonly rules: EffectRules
  readonly handler: EffectHandler
  readonly clock: Clock

  /** Returns how much longer this process holds the lease; 0 or less once it has expired. */
  leaseLeftMs(): number

  /** Called if the handler is still running `graceMs` after its signal fired. */
  onSignalIgnored(): void
}

/** How long an aborted attempt waits for its handler. */
export const graceMs = 5000

export class Attempt {
  /** Resolves when the attempt is over. Never rejects. */
  readonly outcome: Promise<EffectOutcome>

  /** True if the effect must not be retried, because the handler succeeded or threw a `Rejection`. */
  isLast = false

  /** The error that made the attempt fail, if any. */
  thrown: unknown

  readonly #options: AttemptOptions
  readonly #lease: Lease
  #resolveOutcome: (outcome: EffectOutcome) => void = () => {}
  #isFinished = false

  /** The outcome that overrides the handler's result; `null` unless the attempt was aborted. */
  #abortOutcome: EffectOutcome | null = null

  /** The end of the longest loan made with `lend`, on the monotonic clock. */
  #lentUntilMs = 0

  /** The promises passed to `waitUntil` that are still pending. */
  readonly #backgroundWork = new Set<Promise<unknown>>()

  /** Cancels the effect's timeout or, after an abort, the grace period. */
  #cancelTimer: CancelTimer = () => {}

  /** Starts the attempt. */
  constructor(options: AttemptOptions) {
    const { clock, rules, leaseLeftMs } = options
    this.#options = options

    const leftMs = (): number => (this.#isFinished ? 0 : leaseLeftMs())
    const expiry = { leftMs, graceMs: windDownMs, reason: leaseExpired }
    this.#lease = new Lease({ expiry, stopMsMax: graceMs, clock })

    const outcome = new Promise<EffectOutcome>((resolve) => {
      this.#resolveOutcome = resolve
    })
    this.outcome = outcome.finally(() => this.#cleanUp())

    this.#lease.signal.addEventListener('abort', () => this.#startGracePeriod({ status: 'lost' }))
    if (rules.timeoutMs !== null) this.#startTimeout(rules.timeoutMs)

    // Defer the handler, because the replica may be in the middle of applying an entry.
    queueMicrotask(() => void this.#run())
  }

  /** Fires the handler's signal. The first abort decides the outcome, whatever the handler returns. */
  abort(outcome: EffectOutcome, reason: QuorateError): void {
    this.#startGracePeriod(outcome)
    this.#lease.end(reason)
  }

  async #run(): Promise<void> {
    const outcome: EffectOutcome = this.#lease.signal.aborted ? { status: 'lost' } : await this.#callHandler()

    if (this.#backgroundWork.size > 0) {
      this.abort(outcome, new QuorateError('Aborted', 'The handler has returned'))
    }

    // More work can be registered while we wait.
    while (this.#backgroundWork.size > 0) await Promise.allSettled(this.#backgroundWork)

    this.#resolveOutcome(this.#abortOutcome ?? outcome)
  }

  async #callHandler(): Promise<EffectOutcome> {
    const { effect, keyPrefix, handler } = this.#options
    const { token, attempt, name } = effect
    const id = deriveEffectId(effect)
    const key = effect.key.slice(keyPrefix.length)
    const lease = this.#createHandlerLease()

    let result: unknown
    try {
      result = await handler(decode(effect.input), { id, key, signal: lease.signal, token, attempt, lease })
    } catch (error) {
      this.thrown = error
      this.isLast = error instanceof Rejection && this.#abortOutcome === null
      return { status: 'failed', error: reasonOf(error) }
    }

    // The work is done, so it must not be repeated even if its result turns out to be unusable.
    this.isLast = this.#abortOutcome === null
    try {
      return { status: 'done', result: frozenCopy(result, `The result of the effect '${name}'`) }
    } catch (error) {
      this.thrown = error
      return unrecordableOutcome(error)
    }
  }

  #createHandlerLease(): EffectLease {
    return {
      signal: this.#lease.signal,
      expiresAtNs: () => this.#lease.expiresAtNs(),
      waitUntil: (work) => {
        this.#backgroundWork.add(work)
        const forget = () => this.#backgroundWork.delete(work)
        work.then(forget, forget)
      },
      lend: (ms) => {
        this.#lentUntilMs = Math.max(this.#lentUntilMs, this.#options.clock.monotonicMs() + ms)
      },
    }
  }

  #startTimeout(timeoutMs: number): void {
    this.#cancelTimer = this.#options.clock.setTimer(timeoutMs, () => {
      const reason = new QuorateError('DeadlineExceeded', `The effect took longer than ${timeoutMs} ms`)
      this.abort({ status: 'timed-out' }, reason)
    })
  }

  #startGracePeriod(outcome: EffectOutcome): void {
    if (this.#abortOutcome !== null || this.#isFinished) return

    this.#abortOutcome = outcome
    this.#cancelTimer()

    const { clock } = this.#options
    const waitMs = Math.max(graceMs, this.#lentUntilMs - clock.monotonicMs())
    const isExtendedByLoan = waitMs !== graceMs

    this.#cancelTimer = clock.setTimer(waitMs, () => {
      // A handler that has lent out its lease is not ignoring the signal, but waiting for the borrower.
      if (!isExtendedByLoan) this.#options.onSignalIgnored()
      this.#resolveOutcome(outcome)
    })
  }

  #cleanUp(): void {
    this.#isFinished = true
    this.#lease[Symbol.dispose]()
    this.#cancelTimer()
  }
}

/** Returns the outcome for a handler whose result cannot be stored or sent (R14.6). */
export function unrecordableOutcome(error: unknown): Extract<EffectOutcome, { status: 'failed' }> {
  return {
    status: 'failed',
    error:
      'The handler succeeded and will not run again, but it must return plain data of limited size. ' +
      messageOf(error),
  }
}
