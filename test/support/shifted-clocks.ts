// Makes this process see the clocks of a host that was suspended, or whose wall clock was set.

import os from 'node:os'

/** Shifts the clocks until it is disposed of. `performance.now()` and the timers are unaffected. */
export class ShiftedClocks implements Disposable {
  readonly #realNow = Date.now
  readonly #realUptime = os.uptime
  #wallShiftMs = 0
  #uptimeShiftMs = 0

  constructor() {
    Date.now = () => this.#realNow() + this.#wallShiftMs
    os.uptime = () => this.#realUptime() + this.#uptimeShiftMs / 1000
  }

  suspend(ms: number): void {
    this.#wallShiftMs += ms
    this.#uptimeShiftMs += ms
  }

  setWallClock(byMs: number): void {
    this.#wallShiftMs += byMs
  }

  [Symbol.dispose](): void {
    Date.now = this.#realNow
    os.uptime = this.#realUptime
  }
}
