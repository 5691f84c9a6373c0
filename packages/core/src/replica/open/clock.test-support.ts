import { setImmediate as turn } from 'node:timers/promises'
import type { Clock } from '../../ports/clock.ts'

interface Timer {
  readonly atMs: number
  readonly fire: () => void
}

const startWallMs = 1_790_000_000_000

/** A clock that advances only when nothing else happens, so that a run does not depend on the speed of the host. */
export class IdleClock implements Clock {
  #nowMs = 0
  readonly #timers = new Set<Timer>()

  monotonicMs(): number {
    return this.#nowMs
  }

  wallMs(): number {
    return startWallMs + this.#nowMs
  }

  setTimer(delayMs: number, fire: () => void): () => void {
    const timer = { atMs: this.#nowMs + delayMs, fire }
    this.#timers.add(timer)
    return () => this.#timers.delete(timer)
  }

  advance(): void {
    const next = [...this.#timers].reduce((first, timer) => (timer.atMs < first.atMs ? timer : first))
    this.#timers.delete(next)
    this.#nowMs = Math.max(this.#nowMs, next.atMs)
    next.fire()
  }
}

const turnMs = 0.1

/**
 * A clock that advances by a fixed step in each turn of the event loop, while a timer is set. A pause of the process takes
 * no time on it. So no round times out on a busy host, and a test sees only the epochs that it causes.
 */
export class TurnClock implements Clock {
  #nowMs = 0
  #isRunning = false
  readonly #timers = new Set<Timer>()

  monotonicMs(): number {
    return this.#nowMs
  }

  wallMs(): number {
    return startWallMs + this.#nowMs
  }

  setTimer(delayMs: number, fire: () => void): () => void {
    const timer = { atMs: this.#nowMs + delayMs, fire }
    this.#timers.add(timer)
    if (!this.#isRunning) void this.#run()
    return () => this.#timers.delete(timer)
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    while (this.#timers.size > 0) {
      await turn()
      this.#nowMs += turnMs
      for (const timer of [...this.#timers])
        if (timer.atMs <= this.#nowMs && this.#timers.delete(timer)) timer.fire()
    }
    this.#isRunning = false
  }
}
