// Virtual clocks that make tests of real replicas independent of the host's speed.

import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Clock } from '../../ports/clock.ts'

/** An arbitrary date in September 2026. */
const wallStartMs = 1_790_000_000_000

interface Timer {
  readonly atMs: number
  readonly fire: () => void
}

/** Keeps the time and the timers. A subclass decides when the time advances. */
abstract class SteppedClock implements Clock {
  protected nowMs = 0
  protected readonly timers: Set<Timer> = new Set()

  monotonicMs(): number {
    return this.nowMs
  }

  wallMs(): number {
    return wallStartMs + this.nowMs
  }

  setTimer(delayMs: number, fire: () => void): () => void {
    const timer = { atMs: this.nowMs + delayMs, fire }
    this.timers.add(timer)
    return () => this.timers.delete(timer)
  }
}

/** A clock that the test advances whenever the replicas have nothing else to do. */
export class IdleClock extends SteppedClock {
  /** Jumps to the earliest timer and fires it. At least one timer must be set. */
  advance(): void {
    const next = [...this.timers].reduce((first, timer) => (timer.atMs < first.atMs ? timer : first))
    this.timers.delete(next)
    this.nowMs = Math.max(this.nowMs, next.atMs)
    next.fire()
  }
}

const turnMs = 0.1

/**
 * A clock that advances by a fixed step per event loop turn, while a timer is set. A process pause takes no
 * time on it, so no round times out on a busy host, and a test sees only the epochs it causes.
 */
export class TurnClock extends SteppedClock {
  #isRunning = false

  override setTimer(delayMs: number, fire: () => void): () => void {
    const cancel = super.setTimer(delayMs, fire)
    if (!this.#isRunning) void this.#run()
    return cancel
  }

  async #run(): Promise<void> {
    this.#isRunning = true

    while (this.timers.size > 0) {
      await nextTurn()
      this.nowMs += turnMs
      this.#fireDueTimers()
    }

    this.#isRunning = false
  }

  #fireDueTimers(): void {
    // A callback may set timers, which wait for the next turn, or cancel timers, which must then not fire.
    for (const timer of [...this.timers]) {
      if (timer.atMs > this.nowMs || !this.timers.has(timer)) continue

      this.timers.delete(timer)
      timer.fire()
    }
  }
}
