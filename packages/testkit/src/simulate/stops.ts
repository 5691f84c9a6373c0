// Plans how the clocks of a simulation leap to the timers and effect retries that are still pending at the end
// of a run, even if they are days away. Simulating all that time would take too long, because even an idle
// node has work to do every second.
//
// A repeating timer must not use up the run's budget before we reach a distant one. We therefore stop for each
// key only a few times at first, after which it just fires once per leap. Any budget that is left over at the
// end goes to these repeating timers.

import type { PendingEffect, PendingTimer } from '@quorate/core'

/** How often we stop for the same key: while other keys are still waiting for their turn, and in total. */
const stopsMax = { initial: 3, total: 32 }

const dayMs = 86_400_000

/** Deadlines that are further away than this are ignored. */
const horizonMs = 400 * dayMs

/**
 * To the group, a leap looks like a stall, which postpones a lease by up to this long (R11.12). That extra
 * time has to pass normally.
 */
export const postponementMsMax = 32_000

/** Time that passes normally after each leap. */
export const settleMs = 1_000

/** The time at which a timer or an effect's next attempt is due. */
interface Deadline {
  readonly key: string
  readonly dueMs: number
}

export interface Stop {
  readonly dueMs: number

  /** How far to leap in order to land shortly before `dueMs`, and pass it at normal speed. May be 0. */
  readonly leapMs: number
}

/** All times are times of day. */
export class Stops {
  readonly #endMs: number
  readonly #countsByKey = new Map<string, number>()
  #previousKey: string | undefined
  #abandoned: string | null = null

  constructor(startMs: number) {
    this.#endMs = startMs + horizonMs
  }

  /** Describes a deadline that was left when `next` gave up; `null` if there was none. */
  get abandoned(): string | null {
    return this.#abandoned
  }

  /** Chooses and counts the next stop, or returns `undefined` if no deadline is left. */
  next(timers: Iterable<PendingTimer>, effects: Iterable<PendingEffect>, nowMs: number): Stop | undefined {
    const deadlines = this.#listDeadlines(timers, effects)
    const findBelow = (limit: number) => deadlines.find(({ key }) => this.#countOf(key) < limit)
    const deadline = findBelow(stopsMax.initial) ?? findBelow(stopsMax.total)
    if (deadline === undefined) {
      const [pending] = deadlines
      if (pending !== undefined) {
        this.#abandoned = `the ${pending.key} was still pending after ${stopsMax.total} stops`
      }
      return undefined
    }

    const { key, dueMs } = deadline
    const gapMs = dueMs - nowMs
    const mayBePostponed = key === this.#previousKey && gapMs <= postponementMsMax
    this.#countsByKey.set(key, this.#countOf(key) + 1)
    this.#previousKey = key

    return { dueMs, leapMs: gapMs > settleMs && !mayBePostponed ? gapMs - settleMs / 2 : 0 }
  }

  #countOf(key: string): number {
    return this.#countsByKey.get(key) ?? 0
  }

  /** Returns the deadlines within the horizon, earliest first. */
  #listDeadlines(timers: Iterable<PendingTimer>, effects: Iterable<PendingEffect>): Deadline[] {
    const deadlines: Deadline[] = []

    for (const { key, dueMs } of timers) {
      deadlines.push({ key: `timer ${key}`, dueMs })
    }
    for (const { key, dueMs } of effects) {
      if (dueMs !== null) deadlines.push({ key: `effect ${key}`, dueMs })
    }

    return deadlines.filter(({ dueMs }) => dueMs < this.#endMs).sort((a, b) => a.dueMs - b.dueMs)
  }
}
