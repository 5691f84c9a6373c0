// The clock of a node, which can drift and jump, and the timers of a process.

import type { CancelTimer } from '@quorate/core/ports'
import type { Environment } from './environment.ts'

const wallBeginMs = 1_700_000_000_000

export class NodeClock {
  readonly #environment: Environment
  #rate = 1
  #baseMs = 0
  #sinceUs = 0
  #jumpedMs = 0

  constructor(environment: Environment) {
    this.#environment = environment
  }

  monotonicMs(): number {
    return this.#baseMs + ((this.#environment.nowUs - this.#sinceUs) * this.#rate) / 1000
  }

  wallMs(): number {
    return wallBeginMs + this.#jumpedMs + Math.floor(this.monotonicMs())
  }

  /** Returns the time that a right wall clock shows. */
  rightWallMs(): number {
    return wallBeginMs + Math.floor(this.#environment.nowUs / 1000)
  }

  correctWall(): void {
    this.jump(this.rightWallMs() - this.wallMs())
  }

  /**
   * Returns the virtual time in microseconds at which this clock shows `monotonicMs`, unless its rate
   * changes.
   */
  usAt(monotonicMs: number): number {
    return this.#sinceUs + Math.ceil(((monotonicMs - this.#baseMs) * 1000) / this.#rate)
  }

  /** Changes the speed of the clock: at 1.01, it is 1 % too fast. */
  drift(rate: number): void {
    this.#baseMs = this.monotonicMs()
    this.#sinceUs = this.#environment.nowUs
    this.#rate = rate
  }

  /** Moves the monotonic clock forward, and the wall clock with it. */
  leap(ms: number): void {
    this.#baseMs += ms
  }

  /** Moves only the wall clock. */
  jump(ms: number): void {
    this.#jumpedMs += ms
  }
}

export class Timers {
  /** The timer that is due first is at the end, because most timers are set and taken there. */
  readonly #timers: { readonly dueMs: number; readonly fire: () => void }[] = []

  /** Time at which the first timer is due; `Infinity` if there is none. */
  get nextMs(): number {
    return this.#timers.at(-1)?.dueMs ?? Number.POSITIVE_INFINITY
  }

  set(dueMs: number, fire: () => void): CancelTimer {
    const timer = { dueMs, fire }
    const place = this.#timers.findLastIndex((other) => other.dueMs > dueMs) + 1
    this.#timers.splice(place, 0, timer)
    return () => {
      const now = this.#timers.lastIndexOf(timer)
      if (now >= 0) this.#timers.splice(now, 1)
    }
  }

  /** Removes the timer that is due first, and returns its callback. */
  take(): (() => void) | undefined {
    return this.#timers.pop()?.fire
  }
}
