import { setImmediate as turn } from 'node:timers/promises'
import type { Clock } from '@quorate/core'
import type { CancelTimer } from '@quorate/core/ports'
import { Timers } from '../simulate/world/clock.ts'

/** Replicas have finished their work if nobody uses the clock for this many turns of the event loop. */
const quietTurns = 10

/**
 * A clock that a test moves. With it, replicas on a `MemoryNetwork` do the work of an hour in milliseconds.
 *
 * ```ts
 * const clock = new VirtualClock()
 * const replica = await openReplica({ machine, group: 'jobs', transport, clock })
 * await clock.advance(3_600_000)
 * ```
 *
 * Everything that waits for time to pass, such as a call's deadline, stays pending until the test moves the
 * clock.
 */
export class VirtualClock implements Clock {
  readonly #timers = new Timers()
  /** Timers that do not keep a process alive, such as the one for reading the wall clock every second. */
  readonly #background = new Timers()
  #monotonicMs = 0
  #wallAheadMs: number
  #isUsed = false

  /** @param wallMs the time of day at the start, in milliseconds since 1970. Default: the start of 2026 */
  constructor(wallMs: number = Date.UTC(2026, 0, 1)) {
    this.#wallAheadMs = wallMs
  }

  monotonicMs(): number {
    // Replicas read the time whenever they do something. So `#settle` notices that they are busy.
    this.#isUsed = true
    return this.#monotonicMs
  }

  wallMs(): number {
    return this.#monotonicMs + this.#wallAheadMs
  }

  setTimer(delayMs: number, fire: () => void, keepsAlive: boolean = true): CancelTimer {
    this.#isUsed = true
    const timers = keepsAlive ? this.#timers : this.#background
    return timers.set(this.#monotonicMs + Math.max(0, delayMs), fire)
  }

  /** Sets the time of day, as an administrator or NTP does. This makes no timer fire. */
  setWall(wallMs: number): void {
    this.#wallAheadMs = wallMs - this.#monotonicMs
  }

  /**
   * Moves the time forward. Each timer fires at its own instant, and replicas finish their work before the
   * next one fires. Only timers with `keepsAlive` set to `false` can fire late. The clock does not wait for
   * work outside of this process, such as HTTP requests.
   */
  async advance(ms: number): Promise<void> {
    const untilMs = this.#monotonicMs + ms
    await this.#settle()
    do {
      await this.#moveTo(Math.min(this.#timers.nextMs, untilMs))
      // Background timers may have set or cancelled timers during the move.
      while (this.#timers.nextMs <= this.#monotonicMs) {
        this.#timers.take()?.()
        await this.#settle()
      }
    } while (this.#monotonicMs < untilMs)
  }

  /**
   * Moves the clock in one step, and then fires the background timers that have become due. Unlike other
   * timers, they can fire late. If the clock stopped for each of them, a simulated day would take minutes.
   */
  async #moveTo(instantMs: number): Promise<void> {
    this.#monotonicMs = Math.max(this.#monotonicMs, instantMs)
    while (this.#background.nextMs <= this.#monotonicMs) this.#background.take()?.()
    await this.#settle()
  }

  /** Waits until nobody has used the clock for some turns of the event loop. */
  async #settle(): Promise<void> {
    for (let quiet = 0; quiet < quietTurns; ) {
      this.#isUsed = false
      await turn()
      quiet = this.#isUsed ? 0 : quiet + 1
    }
  }
}
