import type { Clock } from '../../ports/clock.ts'

/** A clock that advances only when nothing else happens, so that a run does not depend on the speed of the host. */
export class IdleClock implements Clock {
  #nowMs = 0
  readonly #timers = new Set<{ readonly atMs: number; readonly fire: () => void }>()

  monotonicMs(): number {
    return this.#nowMs
  }

  wallMs(): number {
    return 1_790_000_000_000 + this.#nowMs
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
