// Presents the timers that fire in one log entry as commands, so that their functions run like reducers.
//
// The list is chosen before the first timer runs, but one timer's function may cancel or replace another.
// Each timer therefore stays scheduled until its turn, and is skipped if it has disappeared by then.

import { fireCron } from '../cron/cron.ts'
import type { CommandSource } from '../run/commands.ts'
import { type CommandResponse, RejectedResponse } from '../run/responses.ts'
import { decodeTimer, type Timer, type Timers, withCron } from './timers.ts'

interface Firing {
  /** The value for `ctx.dueAt`, or `null` if a cron timer skips this run. */
  readonly dueMs: number | null

  /** The timer for the next run, or `undefined` if there is none. */
  readonly next: Timer | undefined
}

export class DueTimers implements CommandSource {
  name: string | null = null
  input: unknown
  dueMs: number | null = null
  isByUser = false
  mayPostpone = false
  freedBytes = 0

  readonly #timers: Timers
  readonly #nowMs: number
  readonly #timeOfDayMs: number
  #due: readonly Timer[]

  /**
   * @param offsetMs the time of day minus cluster time
   * @param marginMs how long after their due time leases fire
   * @param limit maximum number of timers to fire
   */
  constructor(timers: Timers, nowMs: number, offsetMs: number, marginMs: number, limit?: number) {
    this.#timers = timers
    this.#nowMs = nowMs
    this.#timeOfDayMs = nowMs + offsetMs
    this.#due = timers.due(nowMs, offsetMs, marginMs, limit)
  }

  get count(): number {
    return this.#due.length
  }

  /** Loads a timer's call. It first removes the timer or, for a cron timer, advances it to its next time. */
  prepare(index: number): void {
    const timer = this.#due[index] as Timer
    const { dueMs, next } = this.#planFiring(timer)

    const bytesBefore = this.#timers.bytes
    const wasScheduled = this.#timers.replace(timer, next)
    if (!wasScheduled || dueMs === null) {
      this.name = null
      return
    }

    const { name, input } = decodeTimer(timer)
    this.name = name
    this.input = input
    this.dueMs = dueMs
    this.isByUser = timer.isByUser
    this.freedBytes = next === undefined ? bytesBefore - this.#timers.bytes : 0

    // The expiry of a lease is never postponed (R10.11).
    this.mayPostpone = timer.ttlMs === null
  }

  /**
   * Stops retrying postponed timers once one of them is rejected again, so that at most one runs in vain
   * (R10.11). They come last in the list, so no other timer is affected.
   */
  onRejected(index: number): void {
    const wasPostponed = this.#due[index]?.postponedMs !== null
    if (wasPostponed) this.#due = this.#due.slice(0, index + 1)
  }

  encoded(): Uint8Array {
    return Buffer.concat(this.#due.map(({ command }) => command))
  }

  /**
   * Deals with the timers whose function threw, and which the rollback has therefore put back. A timer that a
   * limit rejected is postponed, and one that failed is removed or advanced as if it had succeeded. For all
   * other timers, `replace` does nothing.
   */
  finish(responses: readonly CommandResponse[]): void {
    for (const [index, timer] of this.#due.entries()) {
      if (responses[index] instanceof RejectedResponse) {
        this.#timers.replace(timer, { ...timer, postponedMs: this.#nowMs })
      } else {
        this.#timers.replace(timer, this.#planFiring(timer).next)
      }
    }
  }

  #planFiring(timer: Timer): Firing {
    if (timer.cron === null) return { dueMs: this.#timers.dueMsOf(timer), next: undefined }

    // If the timer was postponed, the time of day may have gone back a little since it became due.
    const firedAtMs = Math.max(this.#timeOfDayMs, timer.atMs)
    const { dueMs, next: nextSchedule } = fireCron(timer.cron, firedAtMs)
    return { dueMs, next: nextSchedule && withCron(timer, nextSchedule) }
  }
}
