// A timer for a deadline that can move. The loop sets it to the engine's next deadline after every batch of
// inputs, so the underlying timer is replaced only when that deadline has actually changed.

import type { CancelTimer, Clock } from '../../ports/clock.ts'

const noDeadline = Number.POSITIVE_INFINITY

export class DeadlineTimer {
  readonly #clock: Clock
  readonly #onDeadline: () => void
  #deadlineMs = noDeadline
  #cancelTimer: CancelTimer | null = null

  constructor(clock: Clock, onDeadline: () => void) {
    this.#clock = clock
    this.#onDeadline = onDeadline
  }

  /** Replaces the deadline with a time on the monotonic clock. An infinite deadline clears the timer. */
  set(deadlineMs: number): void {
    if (deadlineMs === this.#deadlineMs) return

    this.clear()
    if (deadlineMs === noDeadline) return

    const delayMs = Math.max(0, deadlineMs - this.#clock.monotonicMs())
    this.#deadlineMs = deadlineMs
    this.#cancelTimer = this.#clock.setTimer(delayMs, () => this.#fire())
  }

  clear(): void {
    this.#cancelTimer?.()
    this.#cancelTimer = null
    this.#deadlineMs = noDeadline
  }

  #fire(): void {
    this.#cancelTimer = null
    this.#deadlineMs = noDeadline
    this.#onDeadline()
  }
}
