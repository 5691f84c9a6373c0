// The clock port: the interface through which a replica reads the time and sets timers.

/** Cancels a timer, unless it has already fired. */
export type CancelTimer = () => void

/**
 * Time as a replica sees it. An implementation guarantees that `monotonicMs` never goes back. A timer fires
 * on a later turn of the event loop, and never early.
 */
export interface Clock {
  /** Milliseconds since an arbitrary moment, with fractions. */
  monotonicMs(): number
  /** Milliseconds since 1970. This clock can jump when somebody sets it. */
  wallMs(): number
  /**
   * Like `monotonicMs`, but it must also work while the determinism guard forbids `performance.now`. It
   * measures the machine's work. Without it, as in virtual time, the machine never pauses and is never
   * reported as slow.
   */
  readonly stopwatchMs?: () => number
  /**
   * Calls `fire` once after `delayMs`.
   *
   * @param keepsAlive false: the process may exit before the timer fires. Default: true
   */
  setTimer(delayMs: number, fire: () => void, keepsAlive?: boolean): CancelTimer
}
