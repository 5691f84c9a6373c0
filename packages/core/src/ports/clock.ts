// The clock port: the interface through which a replica reads the time and sets timers.

/** Cancels a timer, unless it has already fired. */
export type CancelTimer = () => void

/**
 * A replica's source of time. An implementation guarantees that `monotonicMs` never goes backwards, and that
 * a timer fires on a later turn of the event loop and never early.
 */
export interface Clock {
  /** Returns the milliseconds since an arbitrary moment, including fractions. */
  monotonicMs(): number

  /** Returns the milliseconds since 1970. The value can jump when the system clock is set. */
  wallMs(): number

  /**
   * Measures how long the machine's code runs. Unlike `monotonicMs`, it must keep working while the
   * determinism guard forbids `performance.now`. If a clock omits it, as a virtual clock does, the machine
   * never pauses and is never reported as slow.
   */
  readonly stopwatchMs?: () => number

  /**
   * Calls `fire` once after `delayMs`.
   *
   * @param keepsAlive whether the pending timer keeps the process from exiting. Default: true
   */
  setTimer(delayMs: number, fire: () => void, keepsAlive?: boolean): CancelTimer
}
