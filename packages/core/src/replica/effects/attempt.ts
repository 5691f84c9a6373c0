// One attempt to perform an effect. It runs the handler and determines the outcome.

import { type HeldLease, Lease } from '@quorate/lease'
import { reasonOf } from '@quorate/util'
import { messageOf, QuorateError, Rejection } from '../../errors.ts'
import { decode } from '../../machine/data/decode.ts'
import { frozenCopy } from '../../machine/data/frozen-copy.ts'
import type { EffectRules } from '../../machine/effects/definitions.ts'
import type { Effect, EffectOutcome } from '../../machine/effects/effects.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'
import { leaseEnded } from '../calls/call-errors.ts'

/** The right to perform an effect. It is renewed while the replica can reach its group. */
export interface EffectLease extends HeldLease {
  /**
   * Fires when this process must stop its work: the lease expired, the attempt took too long, the effect was
   * stopped, or the replica is being closed. If the lease expired while the process was paused, `aborted` is
   * true even before the event.
   */
  readonly signal: AbortSignal
  /**
   * Returns the time by which all work for the effect must stop, on the clock of `process.hrtime.bigint()`. 0
   * if that time has passed. Each renewal postpones this time. After `signal` has fired, at most five seconds
   * remain.
   */
  expiresAtNs(): bigint
  /**
   * Delays the end of the attempt until the promise is settled, so that no other process starts the effect
   * earlier. If the handler returns first, `signal` fires to stop the remaining work. The attempt then ends
   * after at most five seconds, even if the promise is still pending. `spawnLeased` calls this method for its
   * child process.
   */
  waitUntil(ended: Promise<unknown>): void
  /**
   * Call this when you let a process that you cannot kill work for `ms` more, at most until `expiresAtNs()`.
   * If `signal` fires meanwhile, the attempt waits for its handler until then, instead of for five seconds
   * (R14.5).
   */
  lend(ms: number): void
}

/** The second argument of an effect's handler. */
export interface EffectAttempt extends Pick<EffectLease, 'signal'> {
  /**
   * Fencing token: a safe integer that is higher for each later attempt. A service that remembers the highest
   * one can reject requests of earlier attempts.
   */
  readonly token: number
  /** Number of this attempt, from 1 on. */
  readonly attempt: number
  /** The lease, for child processes that must end with it. */
  readonly lease: EffectLease
}

export type EffectHandler = (input: unknown, attempt: EffectAttempt) => unknown

interface AttemptOptions {
  readonly effect: Effect
  readonly rules: EffectRules
  readonly handler: EffectHandler
  readonly clock: Clock
  /** Returns for how long this process holds the lease; 0 or less if it has expired. */
  leaseLeftMs(): number
  /** Called if the handler still runs `graceMs` after its signal has fired. */
  ignoredSignal(): void
}

/** How long an attempt waits for its handler after the signal has fired. */
export const graceMs = 5000
/** The signal fires this long before the end of a lease that is not renewed. */
export const endingMs = 2000

export class Attempt {
  readonly outcome: Promise<EffectOutcome>
  /** True if no attempt may follow: the handler has done its work, or has thrown a `Rejection`. */
  isLast = false
  /** The value that has made the attempt fail. */
  thrown: unknown
  readonly #options: AttemptOptions
  readonly #lease: Lease
  #end: (outcome: EffectOutcome) => void = () => {}
  /** The outcome of an aborted attempt, whatever its handler returns; `null` until it is aborted. */
  #abortedAs: EffectOutcome | null = null
  #hasEnded = false
  /** On the monotonic clock. */
  #lentUntilMs = 0
  /** Promises for which the attempt waits besides its handler. */
  readonly #awaited = new Set<Promise<unknown>>()
  #cancelTimer: CancelTimer = () => {}

  constructor(options: AttemptOptions) {
    this.#options = options
    const { clock, rules, leaseLeftMs } = options
    const leftMs = (): number => (this.#hasEnded ? 0 : leaseLeftMs())
    const expiry = { leftMs, graceMs: endingMs, reason: leaseEnded }
    this.#lease = new Lease({ expiry, stopMsMax: graceMs, clock })
    this.outcome = new Promise<EffectOutcome>((resolve) => {
      this.#end = (outcome) => resolve(this.#abortedAs ?? outcome)
    }).finally(() => {
      this.#hasEnded = true
      this.#lease[Symbol.dispose]()
      this.#cancelTimer()
    })
    this.#lease.signal.addEventListener('abort', () => this.#awaitHandler({ status: 'lost' }))
    const { timeoutMs } = rules
    if (timeoutMs !== null) {
      this.#cancelTimer = clock.setTimer(timeoutMs, () => {
        const reason = new QuorateError('DeadlineExceeded', `The effect took longer than ${timeoutMs} ms`)
        this.abort({ status: 'timed-out' }, reason)
      })
    }
    // Runs the handler later, because the replica may still be applying an entry.
    queueMicrotask(() => void this.#run())
  }

  /** Aborts the handler. The attempt then has this outcome, whatever the handler returns. */
  abort(outcome: EffectOutcome, reason: QuorateError): void {
    this.#awaitHandler(outcome)
    this.#lease.end(reason)
  }

  /** Gives an aborted handler some time to return. Only the first call counts. */
  #awaitHandler(outcome: EffectOutcome): void {
    if (this.#abortedAs !== null || this.#hasEnded) return
    this.#abortedAs = outcome
    this.#cancelTimer()
    const { clock } = this.#options
    const waitMs = Math.max(graceMs, this.#lentUntilMs - clock.monotonicMs())
    this.#cancelTimer = clock.setTimer(waitMs, () => {
      // A handler that has lent its lease waits for the borrower on purpose.
      if (waitMs === graceMs) this.#options.ignoredSignal()
      this.#end(outcome)
    })
  }

  async #run(): Promise<void> {
    const outcome: EffectOutcome = this.#lease.signal.aborted ? { status: 'lost' } : await this.#callHandler()
    if (this.#awaited.size > 0) this.abort(outcome, new QuorateError('Aborted', 'The handler has returned'))
    while (this.#awaited.size > 0) await Promise.allSettled(this.#awaited)
    this.#end(outcome)
  }

  async #callHandler(): Promise<EffectOutcome> {
    const { effect, handler } = this.#options
    const { signal } = this.#lease
    const { token, attempt, name } = effect
    const lease: EffectLease = {
      signal,
      expiresAtNs: () => this.#lease.expiresAtNs(),
      waitUntil: (ended) => {
        this.#awaited.add(ended)
        const remove = (): boolean => this.#awaited.delete(ended)
        ended.then(remove, remove)
      },
      lend: (ms) => {
        this.#lentUntilMs = Math.max(this.#lentUntilMs, this.#options.clock.monotonicMs() + ms)
      },
    }
    let hasReturned = false
    try {
      const result = await handler(decode(effect.input), { signal, token, attempt, lease })
      hasReturned = true
      this.isLast = this.#abortedAs === null
      return { status: 'done', result: frozenCopy(result, `The result of the effect '${name}'`) }
    } catch (error) {
      this.thrown = error
      if (hasReturned) return unrecordable(error)
      this.isLast = error instanceof Rejection && this.#abortedAs === null
      return { status: 'failed', error: reasonOf(error) }
    }
  }
}

/** Returns the outcome of a handler whose result cannot be stored or sent (R14.6). */
export const unrecordable = (error: unknown): Extract<EffectOutcome, { status: 'failed' }> => ({
  status: 'failed',
  error: `The handler has succeeded and is not repeated, but it must return plain data of limited size. ${messageOf(error)}`,
})
