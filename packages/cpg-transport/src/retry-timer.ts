const initialDelayMs = 1
const delayMsMax = 20

/**
 * Schedules send attempts with exponential backoff. We have to poll like this because Corosync does not
 * signal when it has room for messages again.
 */
export class RetryTimer {
  readonly #attempt: () => void
  #timer: NodeJS.Timeout | undefined
  #delayMs = initialDelayMs

  constructor(attempt: () => void) {
    this.#attempt = attempt
  }

  /** Schedules a single attempt, unless one is already scheduled. Each attempt doubles the next delay. */
  start(): void {
    if (this.#timer !== undefined) return

    this.#timer = setTimeout(() => {
      this.#timer = undefined
      this.#delayMs = Math.min(2 * this.#delayMs, delayMsMax)
      this.#attempt()
    }, this.#delayMs)
  }

  /** Cancels the scheduled attempt and resets the delay. */
  stop(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#delayMs = initialDelayMs
  }
}
