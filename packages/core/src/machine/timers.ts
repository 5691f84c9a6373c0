// The timers of the machine. Every replica fires them in the same order: by time, then by order of scheduling.
//
// Timers fire only while an entry is applied. So when a timer is due, the coordinator proposes an entry: a TICK
// (protocol/time.ts).

import { CommandBatch, type CommandSource } from './commands.ts'
import { type CronSchedule, type CronTimes, fireCron, isSearchDue, restartCron } from './cron/cron.ts'
import { HashedMap } from './hashed-map.ts'
import { Journal } from './journal.ts'
import { BTree } from './sorted-tree.ts'

/** A function of the machine that waits for its time. */
export interface Timer {
  readonly key: string
  /** Time at which the timer fires, in milliseconds. Infinite while the next time of a cron expression is not known. */
  readonly atMs: number
  /** Whether `atMs` is a time of day. Otherwise it is cluster time. */
  readonly isTimeOfDay: boolean
  /** Number of the call that scheduled the timer, counted for the whole group. It orders timers with the same time. */
  readonly sequence: number
  /** Name and input of the function, as `encodeCommand` returns them. */
  readonly command: Uint8Array
  /** The repetition; `null` if the timer fires once. */
  readonly cron: CronSchedule | null
}

export type CronTimer = Timer & { readonly cron: CronSchedule }

export class Timers {
  readonly journal: Journal = new Journal()
  readonly #byKey = new HashedMap(saveTimer)
  /** The timers on cluster time, and those on the time of day. Each queue is in the order of firing. */
  readonly #queues = {
    cluster: new BTree<Timer, undefined>(undefined, compareTimers),
    day: new BTree<Timer, undefined>(undefined, compareTimers),
  }
  /**
   * Keys of the cron timers whose list of next times must be extended. Normally, one replica searches for further times
   * (cron/cron.ts).
   */
  readonly #searches = new Set<string>()
  /** Number of timers that were ever scheduled. */
  scheduled: number

  constructor(timers: readonly Timer[] = [], scheduled = 0) {
    for (const timer of timers) this.#set(timer.key, timer)
    this.scheduled = scheduled
  }

  get size(): number {
    return this.#byKey.size
  }

  /** Returns the cluster time of the next timer, or `Infinity`. `offsetMs` is the time of day minus cluster time. */
  nextMs(offsetMs: number): number {
    const { cluster, day } = this.#queues
    return Math.min(
      cluster.minKey()?.atMs ?? Number.POSITIVE_INFINITY,
      (day.minKey()?.atMs ?? Number.POSITIVE_INFINITY) - offsetMs,
    )
  }

  /** Returns the timers on cluster time, then those on the time of day, each in order. */
  all(): readonly Timer[] {
    return [...this.#queues.cluster.keysArray(), ...this.#queues.day.keysArray()]
  }

  fingerprint(): unknown {
    return this.#byKey.fingerprint()
  }

  /** Returns up to `max` cron timers whose list of next times must be extended. */
  searches(max: number): readonly CronTimer[] {
    const timers: CronTimer[] = []
    for (const key of this.#searches) {
      if (timers.length === max) break
      timers.push(this.#byKey.get(key) as CronTimer)
    }
    return timers
  }

  has(key: string): boolean {
    return this.#byKey.has(key)
  }

  /** Returns the known next times of a timer, as times of day; none if it is not scheduled. */
  timesOf(key: string, offsetMs: number): readonly number[] {
    const timer = this.#byKey.get(key)
    if (timer === undefined) return []
    return timer.cron?.times ?? [timer.isTimeOfDay ? timer.atMs : timer.atMs + offsetMs]
  }

  /** Schedules a timer. It replaces the one with the same key. */
  schedule(timer: Omit<Timer, 'sequence'>): void {
    this.#change(timer.key, { ...timer, sequence: this.scheduled + 1 })
    this.scheduled += 1
  }

  cancel(key: string): void {
    if (this.#byKey.has(key)) this.#change(key, undefined)
  }

  /**
   * Adds the times that a replica's search has found. Ignores an outdated result, for example if another replica has
   * already submitted the same times.
   */
  addCronTimes({ key, sequence, searchedMs, times }: CronTimes): void {
    const timer = this.#byKey.get(key)
    if (timer?.cron?.searchedMs !== searchedMs || timer.sequence !== sequence) return
    if (times.length === 0 && timer.cron.times.length === 0) this.#change(key, undefined)
    else {
      const known = [...timer.cron.times, ...times]
      // If the search found nothing, no later time exists, and no further search is needed.
      const searched = times.at(-1) ?? Number.POSITIVE_INFINITY
      this.#change(key, withCron(timer, { ...timer.cron, times: known, searchedMs: searched }))
    }
  }

  /** Starts all searches for cron times again, because the time of day was set back from `beforeMs` to `nowMs`. */
  restartCrons(beforeMs: number, nowMs: number): void {
    for (const timer of this.#queues.day.keysArray())
      if (timer.cron !== null)
        this.#change(timer.key, withCron(timer, restartCron(timer.cron, beforeMs, nowMs)))
  }

  /** Replaces a timer, or removes it if `next` is `undefined`. Returns false if `timer` is no longer scheduled. */
  replace(timer: Timer, next: Timer | undefined): boolean {
    const isScheduled = this.#byKey.get(timer.key) === timer
    if (isScheduled) this.#change(timer.key, next)
    return isScheduled
  }

  /** Iterates over the timers in the order of firing. The caller must not change timers meanwhile. */
  *inOrder(offsetMs: number): Generator<Timer, undefined> {
    const timeOf = ({ atMs, isTimeOfDay }: Timer): number => (isTimeOfDay ? atMs - offsetMs : atMs)
    const isBefore = (a: Timer, b: Timer): boolean =>
      timeOf(a) === timeOf(b) ? a.sequence < b.sequence : timeOf(a) < timeOf(b)
    const days = this.#queues.day.keys()
    let { value: next }: { value?: Timer } = days.next()
    for (const timer of this.#queues.cluster.keys()) {
      for (; next !== undefined && isBefore(next, timer); next = days.next().value) yield next
      yield timer
    }
    if (next !== undefined) yield next
    yield* days
  }

  /** Returns the first `max` timers that are due, in order. They stay scheduled. */
  due(nowMs: number, offsetMs: number, max: number = Number.POSITIVE_INFINITY): readonly Timer[] {
    const due: Timer[] = []
    for (const timer of this.inOrder(offsetMs)) {
      if (timer.atMs > (timer.isTimeOfDay ? nowMs + offsetMs : nowMs) || due.length === max) break
      due.push(timer)
    }
    return due
  }

  #change(key: string, timer: Timer | undefined): void {
    const [before, scheduled] = [this.#byKey.get(key), this.scheduled]
    this.journal.note(() => {
      this.#set(key, before)
      this.scheduled = scheduled
    })
    this.#set(key, timer)
  }

  #set(key: string, timer: Timer | undefined): void {
    const before = this.#byKey.get(key)
    if (before !== undefined) this.#queueOf(before).delete(before)
    this.#byKey.put(key, timer)
    if (timer !== undefined) this.#queueOf(timer).set(timer, undefined)
    if (timer?.cron != null && isSearchDue(timer.cron)) this.#searches.add(key)
    else this.#searches.delete(key)
  }

  #queueOf({ isTimeOfDay }: Timer) {
    return isTimeOfDay ? this.#queues.day : this.#queues.cluster
  }
}

/** The timers that fire in one entry, as commands. They can cancel and replace each other. */
export class DueTimers implements CommandSource {
  readonly #timers: Timers
  readonly #due: readonly Timer[]
  readonly #timeOfDay: number
  name: string | null = null
  input: unknown
  dueMs: number | null = null

  constructor(timers: Timers, nowMs: number, offsetMs: number, max?: number) {
    this.#timers = timers
    this.#timeOfDay = nowMs + offsetMs
    this.#due = timers.due(nowMs, offsetMs, max)
  }

  get count(): number {
    return this.#due.length
  }

  read(place: number): void {
    const timer = this.#due[place] as Timer
    this.name = null
    const { dueMs, next } = this.#fire(timer)
    if (!this.#timers.replace(timer, next) || dueMs === null) return
    const { name, input } = decodeTimer(timer)
    this.name = name
    this.input = input
    this.dueMs = dueMs
  }

  encoded(): Uint8Array {
    return Buffer.concat(this.#due.map(({ command }) => command))
  }

  /**
   * If a timer's function fails, the rollback also undoes what `read` did to the timer. So this method removes or
   * reschedules the timer again.
   */
  finish(): void {
    for (const timer of this.#due) this.#timers.replace(timer, this.#fire(timer).next)
  }

  #fire(timer: Timer): { dueMs: number | null; next: Timer | undefined } {
    if (timer.cron === null) return { dueMs: timer.atMs, next: undefined }
    const { dueMs, next } = fireCron(timer.cron, this.#timeOfDay)
    return { dueMs, next: next && withCron(timer, next) }
  }
}

/** Returns the name and the input of the timer's function. */
export function decodeTimer({ command }: Timer): Pick<CommandSource, 'name' | 'input'> {
  const batch = new CommandBatch(command, 1)
  batch.read(0)
  return batch
}

const withCron = (timer: Timer, cron: CronSchedule): Timer => ({
  ...timer,
  cron,
  atMs: cron.times[0] ?? Number.POSITIVE_INFINITY,
})

function compareTimers(a: Timer, b: Timer): number {
  // Do not subtract equal times: if both are infinite, the difference is NaN.
  return a.atMs === b.atMs ? a.sequence - b.sequence : a.atMs - b.atMs
}

/** An array, because there may be 100,000 timers, and objects would repeat the names of the properties. */
export type SavedTimer = readonly [
  key: string,
  atMs: number,
  isTimeOfDay: boolean,
  sequence: number,
  command: Uint8Array,
  cron: CronSchedule | null,
]

export function saveTimer({ key, atMs, isTimeOfDay, sequence, command, cron }: Timer): SavedTimer {
  return [key, atMs, isTimeOfDay, sequence, command, cron]
}

export function restoreTimer([key, atMs, isTimeOfDay, sequence, command, cron]: SavedTimer): Timer {
  return { key, atMs, isTimeOfDay, sequence, command, cron }
}
