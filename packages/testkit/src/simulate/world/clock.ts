// Simulated clocks and timers. The world's virtual time is the true time, and each node derives a monotonic
// clock and a wall clock from it. Both can drift or leap ahead together, and the wall clock can also jump
// either way.

import type { CancelTimer } from '@quorate/core/ports'
import type { Environment } from './environment.ts'

/** The Unix time at which every run starts. */
const wallStartMs = 1_700_000_000_000

export class NodeClock {
  readonly #environment: Environment
  #rate = 1

  /** Virtual time of the last change of rate. */
  #baseUs = 0

  /** Monotonic time at `#baseUs`, plus all leaps since. */
  #baseMs = 0

  /** Sum of all jumps of the wall clock. */
  #wallOffsetMs = 0

  constructor(environment: Environment) {
    this.#environment = environment
  }

  monotonicMs(): number {
    const elapsedUs = this.#environment.nowUs - this.#baseUs
    return this.#baseMs + (elapsedUs * this.#rate) / 1000
  }

  wallMs(): number {
    return wallStartMs + this.#wallOffsetMs + Math.floor(this.monotonicMs())
  }

  /** Returns the time that an accurate wall clock would show. */
  trueWallMs(): number {
    return wallStartMs + Math.floor(this.#environment.nowMs)
  }

  correctWall(): void {
    this.jump(this.trueWallMs() - this.wallMs())
  }

  /** Returns the virtual time at which this clock will show `monotonicMs`, at its current rate. */
  toVirtualUs(monotonicMs: number): number {
    return this.#baseUs + Math.ceil(((monotonicMs - this.#baseMs) * 1000) / this.#rate)
  }

  /** Changes the speed of the clock: at 1.01, it is 1 % too fast. */
  drift(rate: number): void {
    this.#baseMs = this.monotonicMs()
    this.#baseUs = this.#environment.nowUs
    this.#rate = rate
  }

  /** Moves the monotonic clock forward, and the wall clock with it. */
  leap(ms: number): void {
    this.#baseMs += ms
  }

  /** Moves only the wall clock. */
  jump(ms: number): void {
    this.#wallOffsetMs += ms
  }
}

interface Timer {
  readonly dueMs: number
  readonly fire: () => void
}

/** A queue of timers. Timers with the same due time fire in the order in which they were set. */
export class Timers {
  /** Sorted with the earliest timer last, because most insertions and removals happen at that end. */
  readonly #timers: Timer[] = []

  /** Time at which the first timer is due; `Infinity` if there is none. */
  get nextMs(): number {
    return this.#timers.at(-1)?.dueMs ?? Number.POSITIVE_INFINITY
  }

  set(dueMs: number, fire: () => void): CancelTimer {
    const timer = { dueMs, fire }
    const insertIndex = this.#timers.findLastIndex((other) => other.dueMs > dueMs) + 1
    this.#timers.splice(insertIndex, 0, timer)

    return () => {
      const currentIndex = this.#timers.lastIndexOf(timer)
      if (currentIndex >= 0) this.#timers.splice(currentIndex, 1)
    }
  }

  /** Removes the timer that is due first, and returns its callback. */
  take(): (() => void) | undefined {
    return this.#timers.pop()?.fire
  }
}
