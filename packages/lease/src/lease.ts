// A lease as its holder sees it: the right to do something for a limited time. Effects, leadership, lock
// sessions and the handlers of jobs all use this class.
//
//   granted or renewed      `signal` fires      `expiresAtNs`: others may take over
//   |--- work --------------|--- graceMs -------|
//
// A timer is not enough to expire a lease, because after a pause of the process, the holder's code may resume
// before the timer fires. A lease therefore checks the clock whenever somebody reads its signal. Timers
// also stop while the host is suspended, so it checks at least once a second.

import { allowManyListeners, checkOptions } from '@quorate/util'
import { SuspendMeter } from './suspend-meter.ts'

/** A lease as its holder sees it. `spawnLeased` of `@quorate/lease/process` accepts it. */
export interface HeldLease {
  /**
   * Fires when the holder must stop its work. If the lease expired while the process was paused, `aborted` is
   * true even before any timer has run.
   */
  readonly signal: AbortSignal

  /**
   * Returns the time by which all work must have stopped, on the clock of `process.hrtime.bigint()`. 0 if
   * that time has passed. Each renewal postpones this time.
   */
  expiresAtNs(): bigint
}

/** When a lease expires. */
export interface Expiry {
  /** Returns the time until others may take over, in milliseconds; 0 or less if they already may. */
  leftMs(): number

  /** The signal fires this long before the lease expires, so that the holder has time to stop. */
  readonly graceMs: number

  /**
   * Returns the reason with which the signal fires if the lease runs out.
   *
   * @param lateMs how long ago the signal was due. A long time means that this process was not running
   */
  reason(lateMs: number): Error
}

/** The part of a replica's clock that a lease needs. */
interface Clock {
  /** Milliseconds since an arbitrary moment. */
  monotonicMs(): number

  /** Calls `fire` once after `delayMs`, or earlier. Returns a function that cancels this. */
  setTimer(delayMs: number, fire: () => void): () => void
}

/** The remaining time of a lease that does not expire: about 35 years. */
const endlessMs = 2 ** 40

const checkIntervalMs = 1000
const nsPerMs = 1e6

const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  setTimer(delayMs, fire) {
    const timer = setTimeout(fire, Math.ceil(delayMs))
    return () => clearTimeout(timer)
  },
}

/** Options of a {@link Lease}. */
export interface LeaseOptions {
  /** Default: the lease does not expire automatically. */
  readonly expiry?: Expiry

  /** Other leases. This one ends with the first of them, and with the same reason. */
  readonly within?: readonly HeldLease[]

  /** Ends the lease when it fires, with its reason. */
  readonly signal?: AbortSignal | undefined

  /** Longest time from the signal to `expiresAtNs`, in milliseconds. Default: no limit. */
  readonly stopMsMax?: number

  /** Default: the system's clock. */
  readonly clock?: Clock
}

/**
 * A lease that stays correct if the process pauses. Dispose of it, or call `end`, once the work is over.
 *
 * ```ts
 * using lease = new Lease({ within: [attempt.lease, lock] })
 * spawnLeased('backup', [], { lease })
 * ```
 */
export class Lease implements HeldLease, Disposable {
  readonly signal: AbortSignal
  readonly #controller = new AbortController()
  readonly #options: LeaseOptions
  readonly #clock: Clock

  /** Signals of the leases in `within`, and the option `signal`. */
  readonly #outerSignals: readonly AbortSignal[]

  /** False once the lease has ended, or was disposed of. */
  #isActive = true

  /** Time by which the holder must have stopped; infinite until the signal fires. */
  #stopByMs = Number.POSITIVE_INFINITY

  #cancelTimer = (): void => {}

  constructor(options: LeaseOptions) {
    checkOptions(options, { expiry: true, within: true, signal: true, stopMsMax: true, clock: true })

    this.#options = options
    this.#clock = options.clock ?? systemClock
    this.signal = checkBeforeReads(this.#controller.signal, this.#endIfLost)

    const { within = [] } = options

    // `options` joins the list because, like a lease, it may have a `signal`.
    this.#outerSignals = [...within, options].flatMap(({ signal }) => signal ?? [])
    if (options.signal !== undefined) allowManyListeners(options.signal)
    for (const signal of this.#outerSignals) signal.addEventListener('abort', this.#endIfLost)

    this.#watchExpiry()
  }

  expiresAtNs(): bigint {
    // Read the time first, so that a pause of the process in the next lines does not extend the lease.
    const nowNs = process.hrtime.bigint()
    const { expiry, within = [] } = this.#options
    const leftMs = Math.min(expiry?.leftMs() ?? endlessMs, this.#stopByMs - this.#clock.monotonicMs())

    let earliestNs = leftMs <= 0 ? 0n : nowNs + BigInt(Math.floor(leftMs * nsPerMs))
    for (const outer of within) {
      const outerNs = outer.expiresAtNs()
      if (outerNs < earliestNs) earliestNs = outerNs
    }

    return earliestNs
  }

  /** Fires the signal, unless it has fired or the lease was disposed of. */
  end(reason?: Error): void {
    if (!this.#isActive) return

    this.dispose()
    this.#stopByMs = this.#clock.monotonicMs() + (this.#options.stopMsMax ?? Number.POSITIVE_INFINITY)
    this.#controller.abort(reason)
  }

  [Symbol.dispose](): void {
    this.dispose()
  }

  /** Frees the timer and the listeners. The signal no longer fires. Unlike `using`, this works in jsdom. */
  dispose(): void {
    this.#isActive = false
    this.#cancelTimer()
    for (const signal of this.#outerSignals) signal.removeEventListener('abort', this.#endIfLost)
  }

  readonly #endIfLost = (): void => {
    if (!this.#isActive) return

    const abortedSignal = this.#outerSignals.find(({ aborted }) => aborted)
    if (abortedSignal !== undefined) {
      this.end(abortedSignal.reason)
      return
    }

    const { expiry } = this.#options
    if (expiry === undefined) return

    const lateMs = expiry.graceMs - expiry.leftMs()
    if (lateMs >= 0) this.end(expiry.reason(lateMs))
  }

  /** A renewal does not change the timer. If the timer fires too early, it is set again. */
  #watchExpiry(): void {
    const { expiry } = this.#options
    this.#endIfLost()
    if (!this.#isActive || expiry === undefined) return

    const untilSignalMs = Math.max(0, expiry.leftMs() - expiry.graceMs)
    const waitMs = Math.min(untilSignalMs, checkIntervalMs)
    this.#cancelTimer = this.#clock.setTimer(waitMs, () => this.#watchExpiry())
  }
}

/** Options of a {@link RenewableLease}. */
export interface RenewableLeaseOptions extends Omit<Expiry, 'leftMs'> {
  /**
   * Measures the host's suspends since the first term was requested, so that one between that request and its
   * response counts too. Default: only suspends from now on count.
   */
  readonly suspends?: SuspendMeter
}

/**
 * A lease that somebody else grants and renews. The grantor counts from the moment at which it receives a
 * request. The holder must count from when it sent that request, so that its own lease expires first.
 *
 * `performance.now()` stops while the host is suspended, so the lease subtracts that time from its term.
 */
export class RenewableLease extends Lease {
  /** A separate object, because the base class reads it before `this` is initialized. */
  readonly #term: Term

  /** @param expiresAtMs on the clock of `performance.now()` */
  constructor(
    expiresAtMs: number,
    { graceMs, reason, suspends = new SuspendMeter() }: RenewableLeaseOptions,
  ) {
    const term = new Term(expiresAtMs, suspends)
    super({ expiry: { leftMs: () => term.expiresAtMs - performance.now(), graceMs, reason } })
    this.#term = term
  }

  /** Time at which others may take over, on the clock of `performance.now()`. `end` does not change it. */
  get expiresAtMs(): number {
    return this.#term.expiresAtMs
  }

  /** Postpones the lease's end. Has no effect if the signal has fired or the lease already lasts longer. */
  extend(expiresAtMs: number): void {
    // Reading `aborted` ends a lease that is overdue, so a late renewal cannot revive it.
    if (!this.signal.aborted) this.#term.extend(expiresAtMs)
  }
}

class Term {
  readonly #suspends: SuspendMeter

  /** The end on a clock that includes the suspends, which is `performance.now()` plus their total. */
  #endMs: number

  #totalAtLastGrantMs: number

  constructor(expiresAtMs: number, suspends: SuspendMeter) {
    this.#suspends = suspends
    this.#endMs = expiresAtMs
    this.#totalAtLastGrantMs = suspends.totalMs()
  }

  get expiresAtMs(): number {
    return this.#endMs - this.#suspends.totalMs()
  }

  /** The renewal may have been sent before any suspend since the last grant, so all of those count against it. */
  extend(expiresAtMs: number): void {
    this.#endMs = Math.max(this.#endMs, expiresAtMs + this.#totalAtLastGrantMs)
    this.#totalAtLastGrantMs = this.#suspends.totalMs()
  }
}

/** Patches a signal so that `check`, which may abort it, runs before every read of `aborted` or `reason`. */
function checkBeforeReads(signal: AbortSignal, check: () => void): AbortSignal {
  allowManyListeners(signal)

  const createGetter = (name: keyof AbortSignal): PropertyDescriptor => ({
    get() {
      check()
      return Reflect.get(AbortSignal.prototype, name, signal)
    },
  })
  const throwIfAborted = (): void => {
    if (signal.aborted) throw signal.reason
  }

  return Object.defineProperties(signal, {
    aborted: createGetter('aborted'),
    reason: createGetter('reason'),
    throwIfAborted: { value: throwIfAborted },
  })
}
