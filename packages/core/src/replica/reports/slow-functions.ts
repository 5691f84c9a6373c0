// Warns about reducers and other functions of the machine that block the event loop, as measured by
// machine/run/pacer.ts. The warnings are rate-limited per function, so that they do not flood the log.

import { describeFunction } from '../../machine/run/machine-failure.ts'
import type { SlowCall } from '../../machine/run/pacer.ts'
import type { Index } from '../../model/entry.ts'
import type { Clock } from '../../ports/clock.ts'
import type { SlowFunction } from './warnings.ts'

const warningIntervalMs = 60_000

export class SlowFunctions {
  readonly #clock: Clock
  readonly #warn: (warning: SlowFunction) => void

  /** When each function may be reported again, keyed by its description. */
  readonly #mutedUntilMs = new Map<string, number>()

  constructor(clock: Clock, warn: (warning: SlowFunction) => void) {
    this.#clock = clock
    this.#warn = warn
  }

  /** Warns about a slow call at the entry `index`, unless the same function was reported recently. */
  report(index: Index, call: SlowCall): void {
    const description = describeFunction(call)
    const nowMs = this.#clock.monotonicMs()

    const mutedUntilMs = this.#mutedUntilMs.get(description)
    if (mutedUntilMs !== undefined && nowMs < mutedUntilMs) return
    this.#mutedUntilMs.set(description, nowMs + warningIntervalMs)

    const text =
      `${description} has blocked this replica for ${Math.round(call.durationMs)} ms at entry ${index}. ` +
      'All replicas run it, so the whole group waits. ' +
      'Split its work into several commands, or move it into an effect'
    this.#warn({ notice: 'slow-function', ...call, index, text })
  }
}
