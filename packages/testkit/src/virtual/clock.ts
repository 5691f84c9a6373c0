// Virtual time for tests that run real replicas within one process. The clock cannot see whether a replica is
// busy, but replicas read the time whenever they do something. It therefore assumes that all work has settled
// once nobody has used it for a few turns of the event loop.

import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Clock } from '@quorate/core'
import type { CancelTimer } from '@quorate/core/ports'
import { Timers } from '../simulate/world/clock.ts'

/** Number of consecutive turns without a use of the clock after which the replicas count as idle. */
const quietTurnsMin = 10

/**
 * A clock that only moves when the test advances it, so that replicas on a `MemoryNetwork` can do an hour's
 * work in milliseconds.
 *
 * ```ts
 * const clock = new VirtualClock()
 * const replica = await openReplica({ machine, group: 'jobs', transport, clock })
 * await clock.advance(3_600_000)
 * ```
 *
 * Everything that waits for time, such as a call's deadline, stays pending until the test moves the clock.
 */
export class VirtualClock implements Clock {
  readonly #timers = new Timers()

  /** Timers that do not keep a process alive, such as the one for reading the wall clock every second. */
  readonly #backgroundTimers = new Timers()

  #monotonicMs = 0

  /** The difference between wall time and monotonic time. */
  #wallOffsetMs: number

  /** Whether anybody read the monotonic time or set a timer since `#settle` last checked. */
  #wasUsed = false

  /** @param wallMs the time of day at the start, in milliseconds since 1970. Default: the start of 2026 */
  constructor(wallMs: number = Date.UTC(2026, 0, 1)) {
    this.#wallOffsetMs = wallMs
  }

  monotonicMs(): number {
    this.#wasUsed = true
    return this.#monotonicMs
  }

  wallMs(): number {
    return this.#monotonicMs + this.#wallOffsetMs
  }

  setTimer(delayMs: number, fire: () => void, keepsAlive: boolean = true): CancelTimer {
    this.#wasUsed = true

    const timers = keepsAlive ? this.#timers : this.#backgroundTimers
    return timers.set(this.#monotonicMs + Math.max(0, delayMs), fire)
  }

  /** Sets the time of day, as an administrator or NTP would. Timers are not affected. */
  setWall(wallMs: number): void {
    this.#wallOffsetMs = wallMs - this.#monotonicMs
  }

  /**
   * Moves the time forward. Each timer fires exactly when it is due, and replicas finish their work before
   * the next one fires. Only timers with `keepsAlive` set to `false` can fire late. The clock does not wait
   * for work outside of this process, such as HTTP requests.
   */
  async advance(ms: number): Promise<void> {
    const untilMs = this.#monotonicMs + ms
    await this.#settle()

    do {
      await this.#moveTo(Math.min(this.#timers.nextMs, untilMs))

      // Background timers may have set or cancelled timers during the move.
      while (this.#timers.nextMs <= this.#monotonicMs) {
        const fire = this.#timers.take()
        fire?.()
        await this.#settle()
      }
    } while (this.#monotonicMs < untilMs)
  }

  /**
   * Jumps to `instantMs` and then fires the background timers that became due on the way. They are allowed to
   * be late because a simulated day would take minutes if the clock stopped for each of them.
   */
  async #moveTo(instantMs: number): Promise<void> {
    this.#monotonicMs = Math.max(this.#monotonicMs, instantMs)

    while (this.#backgroundTimers.nextMs <= this.#monotonicMs) {
      const fire = this.#backgroundTimers.take()
      fire?.()
    }
    await this.#settle()
  }

  /** Waits until the replicas are idle. */
  async #settle(): Promise<void> {
    let quietTurns = 0

    while (quietTurns < quietTurnsMin) {
      this.#wasUsed = false
      await nextTurn()
      quietTurns = this.#wasUsed ? 0 : quietTurns + 1
    }
  }
}
