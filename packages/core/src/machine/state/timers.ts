// The timers of the machine. Every replica fires them in the same order: by time, then by order of
// scheduling.
//
// Timers fire only while an entry is applied. So when a timer is due, the coordinator proposes an entry: a
// TICK (protocol/time.ts).
//
// A lease is a timer that runs on lease time: cluster time minus the time in which the group was stalled
// (R11.12).
//
// A user's timer that exceeds the users' share is postponed (R10.11). It then waits in a separate queue,
// where it delays no other timer.

import { type CronSchedule, type CronTimes, fireCron, isSearchDue, restartCron } from '../cron/cron.ts'
import { Journal } from '../data/journal.ts'
import { BTree } from '../data/sorted-tree.ts'
import { CommandBatch, type CommandSource } from '../run/commands.ts'
import { type CommandResponse, RejectedResponse } from '../run/responses.ts'
import { HashedMap } from './hashed-map.ts'

/** A lease is watched during the last half of its TTL, but at most for this long. */
const watchMsMax = 30_000
/** While a lease is watched, the group commits an entry at least this often. */
const pulseMs = 1_000
/** If an entry comes this much later than the pulse was due, the group has stalled. */
const lateMs = 500
/** This much of a stall within an epoch counts, so that leases expire even if every commit is late. */
const countedMs = 500
/** Once a timer was postponed, no postponed timer runs before the next multiple of this time. */
const retryMs = 1_000
/**
 * Maximum number of postponed timers that run in one entry. While they all succeed, the next entry continues.
 */
const retriesPerEntryMax = 100

/** A function of the machine that waits for its time. */
export interface Timer {
  readonly key: string
  /**
   * Time at which the timer fires, in milliseconds. Infinite while the next time of a cron expression is not
   * known.
   */
  readonly atMs: number
  /**
   * Whether `atMs` is a time of day. Otherwise it is lease time for a lease, and cluster time for other
   * timers.
   */
  readonly isTimeOfDay: boolean
  /** TTL of the last grant or renewal; `null` if the timer is not a lease. */
  readonly ttlMs: number | null
  /**
   * Number of the call that scheduled the timer, counted for the whole group. It orders timers with the same
   * time.
   */
  readonly sequence: number
  /** Name and input of the function, as `encodeCommand` returns them. */
  readonly command: Uint8Array
  /** The repetition; `null` if the timer fires once. */
  readonly cron: CronSchedule | null
  /** Whether a user's command has scheduled the timer, directly or through other timers and effects. */
  readonly isByUser: boolean
  /** Cluster time at which the timer last exceeded the users' share; `null` if it is not postponed. */
  readonly postponedMs: number | null
}

export type CronTimer = Timer & { readonly cron: CronSchedule }

export class Timers {
  readonly journal: Journal = new Journal()
  readonly #byKey = new HashedMap(saveTimer)
  /**
   * The timers on cluster time, on the time of day, on lease time, and the postponed ones, each in the order
   * of firing.
   */
  #queues = {
    cluster: new BTree<Timer, undefined>(undefined, compareTimers),
    day: new BTree<Timer, undefined>(undefined, compareTimers),
    lease: new BTree<Timer, undefined>(undefined, compareTimers),
    postponed: new BTree<Timer, undefined>(undefined, comparePostponed),
  }
  /** The leases, in the order in which their watches start. */
  #watches = new BTree<Timer, undefined>(
    undefined,
    (a, b) => watchStartOf(a) - watchStartOf(b) || a.sequence - b.sequence,
  )
  /**
   * Keys of the cron timers whose list of next times must be extended. Normally, one replica searches for
   * further times (cron/cron.ts).
   */
  readonly #searches = new Set<string>()
  /** Number of timers that were ever scheduled. */
  scheduled: number
  /** Total length of all stalls so far: cluster time minus lease time. */
  stalledMs: number

  constructor(timers: readonly Timer[] = [], scheduled = 0, stalledMs = 0) {
    for (const timer of timers) this.#set(timer.key, timer)
    this.scheduled = scheduled
    this.stalledMs = stalledMs
  }

  get size(): number {
    return this.#byKey.size
  }

  /** Estimated memory. */
  get bytes(): number {
    return this.#byKey.bytes
  }

  get postponedCount(): number {
    return this.#queues.postponed.size
  }

  /**
   * Returns the cluster time of the next timer, or `Infinity`. `offsetMs` is the time of day minus cluster
   * time.
   */
  nextMs(offsetMs: number): number {
    return Math.min(this.nextDueMs(offsetMs), this.#nextRetryMs)
  }

  /** Like `nextMs`, without the postponed timers. */
  nextDueMs(offsetMs: number): number {
    const { cluster, day, lease } = this.#queues
    return Math.min(
      this.#clusterTimeOf(cluster.minKey(), offsetMs),
      this.#clusterTimeOf(day.minKey(), offsetMs),
      this.#clusterTimeOf(lease.minKey(), offsetMs),
    )
  }

  /**
   * Returns the cluster time at which the entry after one at `lastMs` is expected; `Infinity` if there is no
   * lease.
   */
  nextPulseMs(lastMs: number): number {
    const first = this.#watches.minKey()
    if (first === undefined) return Number.POSITIVE_INFINITY
    return Math.max(watchStartOf(first) + this.stalledMs, lastMs + pulseMs)
  }

  /** Postpones all leases if the group has stalled between its entries at `lastMs` and `nowMs` (R11.12). */
  noteEntry(lastMs: number, nowMs: number, startsEpoch: boolean): void {
    const expectedMs = this.nextPulseMs(lastMs)
    if (nowMs < expectedMs + lateMs) return
    const { stalledMs } = this
    this.journal.note(() => {
      this.stalledMs = stalledMs
    })
    this.stalledMs += nowMs - (expectedMs - pulseMs) - (startsEpoch ? 0 : countedMs)
  }

  /** Returns the timers of each queue in order. */
  all(): readonly Timer[] {
    return Object.values(this.#queues).flatMap((queue) => queue.keysArray())
  }

  /** Returns a copy, many times faster than the constructor would. */
  copy(): Timers {
    const copy = new Timers([], this.scheduled, this.stalledMs)
    const { cluster, day, lease, postponed } = this.#queues
    copy.#byKey.copyFrom(this.#byKey)
    copy.#queues = {
      cluster: cluster.clone(),
      day: day.clone(),
      lease: lease.clone(),
      postponed: postponed.clone(),
    }
    copy.#watches = this.#watches.clone()
    for (const key of this.#searches) copy.#searches.add(key)
    return copy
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

  get(key: string): Timer | undefined {
    return this.#byKey.get(key)
  }

  /** Returns the known next times of a timer, as times of day; none if it is not scheduled. */
  timesOf(key: string, offsetMs: number): readonly number[] {
    const timer = this.#byKey.get(key)
    if (timer === undefined) return []
    return timer.cron?.times ?? [this.timeOfDayOf(timer, offsetMs)]
  }

  /** Returns when a timer is due: as a time of day if `isTimeOfDay`, and otherwise as cluster time. */
  dueMsOf({ atMs, ttlMs }: Timer): number {
    return ttlMs === null ? atMs : atMs + this.stalledMs
  }

  timeOfDayOf(timer: Timer, offsetMs: number): number {
    return this.dueMsOf(timer) + (timer.isTimeOfDay ? 0 : offsetMs)
  }

  /** Schedules a timer. It replaces the one with the same key, but a renewal never shortens a lease. */
  schedule(timer: Omit<Timer, 'sequence' | 'postponedMs'>): void {
    const before = this.#byKey.get(timer.key)
    const isRenewal = timer.ttlMs !== null && before?.ttlMs != null
    const atMs = isRenewal ? Math.max(timer.atMs, before.atMs) : timer.atMs
    this.#change(timer.key, { ...timer, atMs, sequence: this.scheduled + 1, postponedMs: null })
    this.scheduled += 1
  }

  cancel(key: string): void {
    if (this.#byKey.has(key)) this.#change(key, undefined)
  }

  /**
   * Adds the times that a replica's search has found. Ignores an outdated result, for example if another
   * replica has already submitted the same times.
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

  /**
   * Starts all searches for cron times again, because the time of day was set back from `beforeMs` to
   * `nowMs`.
   */
  restartCrons(beforeMs: number, nowMs: number): void {
    const { day, postponed } = this.#queues
    for (const timer of [...day.keys(), ...postponed.keys()]) {
      if (timer.cron !== null) {
        this.#change(timer.key, withCron(timer, restartCron(timer.cron, beforeMs, nowMs)))
      }
    }
  }

  /**
   * Replaces a timer, or removes it if `next` is `undefined`. Returns false if `timer` is no longer
   * scheduled.
   */
  replace(timer: Timer, next: Timer | undefined): boolean {
    const isScheduled = this.#byKey.get(timer.key) === timer
    if (isScheduled) this.#change(timer.key, next)
    return isScheduled
  }

  /**
   * Iterates over the postponed timers, and then the others in the order of firing. The caller must not
   * change timers meanwhile.
   */
  *inOrder(offsetMs: number): Generator<Timer, undefined> {
    yield* this.#queues.postponed.keys()
    yield* this.#byDueTime(offsetMs)
  }

  *#byDueTime(offsetMs: number): Generator<Timer, undefined> {
    const timeOf = (timer: Timer): number => this.#clusterTimeOf(timer, offsetMs)
    const isBefore = (a: Timer, b: Timer): boolean =>
      timeOf(a) === timeOf(b) ? a.sequence < b.sequence : timeOf(a) < timeOf(b)
    const { cluster, day, lease } = this.#queues
    yield* merge(merge(cluster.keys(), day.keys(), isBefore), lease.keys(), isBefore)
  }

  /** Returns the first `max` timers that are due, in order, with postponed ones last. They stay scheduled. */
  due(nowMs: number, offsetMs: number, max: number = Number.POSITIVE_INFINITY): readonly Timer[] {
    const due: Timer[] = []
    for (const timer of this.#byDueTime(offsetMs)) {
      if (this.dueMsOf(timer) > (timer.isTimeOfDay ? nowMs + offsetMs : nowMs) || due.length === max) break
      due.push(timer)
    }
    if (this.#nextRetryMs > nowMs) return due
    const count = Math.min(max, due.length + retriesPerEntryMax)
    for (const timer of this.#queues.postponed.keys()) {
      if (due.length === count) break
      due.push(timer)
    }
    return due
  }

  /** The time is rounded, so that a steady flow of newly postponed timers cannot put it off for ever. */
  get #nextRetryMs(): number {
    const lastMs = this.#queues.postponed.maxKey()?.postponedMs ?? Number.POSITIVE_INFINITY
    return (Math.floor(lastMs / retryMs) + 1) * retryMs
  }

  #clusterTimeOf(timer: Timer | undefined, offsetMs: number): number {
    if (timer === undefined) return Number.POSITIVE_INFINITY
    return this.dueMsOf(timer) - (timer.isTimeOfDay ? offsetMs : 0)
  }

  #change(key: string, timer: Timer | undefined): void {
    const before = this.#byKey.get(key)
    const scheduled = this.scheduled
    this.journal.note(() => {
      this.#set(key, before)
      this.scheduled = scheduled
    })
    this.#set(key, timer)
  }

  #set(key: string, timer: Timer | undefined): void {
    const before = this.#byKey.get(key)
    if (before !== undefined) this.#queueOf(before).delete(before)
    if (before?.ttlMs != null) this.#watches.delete(before)
    this.#byKey.put(key, timer)
    if (timer !== undefined) this.#queueOf(timer).set(timer, undefined)
    if (timer?.ttlMs != null) this.#watches.set(timer, undefined)
    if (timer?.cron != null && isSearchDue(timer.cron)) this.#searches.add(key)
    else this.#searches.delete(key)
  }

  #queueOf({ isTimeOfDay, ttlMs, postponedMs }: Timer) {
    if (postponedMs !== null) return this.#queues.postponed
    if (ttlMs !== null) return this.#queues.lease
    return isTimeOfDay ? this.#queues.day : this.#queues.cluster
  }
}

/** The timers that fire in one entry, as commands. They can cancel and replace each other. */
export class DueTimers implements CommandSource {
  readonly #timers: Timers
  #due: readonly Timer[]
  readonly #nowMs: number
  readonly #timeOfDay: number
  name: string | null = null
  input: unknown
  dueMs: number | null = null
  isByUser = false
  mayPostpone = false
  freedBytes = 0

  constructor(timers: Timers, nowMs: number, offsetMs: number, max?: number) {
    this.#timers = timers
    this.#nowMs = nowMs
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
    const { bytes } = this.#timers
    if (!this.#timers.replace(timer, next) || dueMs === null) return
    const { name, input } = decodeTimer(timer)
    this.name = name
    this.input = input
    this.dueMs = dueMs
    this.isByUser = timer.isByUser
    this.mayPostpone = timer.ttlMs === null
    this.freedBytes = next === undefined ? bytes - this.#timers.bytes : 0
  }

  /**
   * Postponed timers come last, and stop at their first rejection, so that only one runs in vain (R10.11).
   */
  noteRejection(place: number): void {
    if (this.#due[place]?.postponedMs !== null) this.#due = this.#due.slice(0, place + 1)
  }

  encoded(): Uint8Array {
    return Buffer.concat(this.#due.map(({ command }) => command))
  }

  /**
   * If a timer's function fails, the rollback also undoes what `read` did to the timer. So this method
   * removes or reschedules the timer again. It postpones a timer that was rejected.
   */
  finish(responses: readonly CommandResponse[]): void {
    for (const [place, timer] of this.#due.entries()) {
      const isPostponed = responses[place] instanceof RejectedResponse
      this.#timers.replace(
        timer,
        isPostponed ? { ...timer, postponedMs: this.#nowMs } : this.#fire(timer).next,
      )
    }
  }

  #fire(timer: Timer): { dueMs: number | null; next: Timer | undefined } {
    if (timer.cron === null) return { dueMs: this.#timers.dueMsOf(timer), next: undefined }
    // The time of day may have gone back a little since the timer was postponed.
    const { dueMs, next } = fireCron(timer.cron, Math.max(this.#timeOfDay, timer.atMs))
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
  postponedMs: null,
})

/** Returns the lease time from which a lease is watched. */
const watchStartOf = ({ atMs, ttlMs }: Timer): number =>
  atMs - Math.min(Math.floor((ttlMs ?? 0) / 2), watchMsMax)

/** Merges two sorted sequences. */
function* merge(
  some: Iterable<Timer>,
  others: IterableIterator<Timer>,
  isBefore: (a: Timer, b: Timer) => boolean,
): Generator<Timer, undefined> {
  let { value: next }: { value?: Timer } = others.next()
  for (const timer of some) {
    for (; next !== undefined && isBefore(next, timer); next = others.next().value) yield next
    yield timer
  }
  if (next !== undefined) yield next
  yield* others
}

function compareTimers(a: Timer, b: Timer): number {
  // Do not subtract equal times: if both are infinite, the difference is NaN.
  return a.atMs === b.atMs ? a.sequence - b.sequence : a.atMs - b.atMs
}

/** A timer that is postponed again goes to the end, so that it does not block those that need less room. */
function comparePostponed(a: Timer, b: Timer): number {
  return (a.postponedMs as number) - (b.postponedMs as number) || a.sequence - b.sequence
}

/** An array, because there may be 100,000 timers, and objects would repeat the names of the properties. */
export type SavedTimer = readonly [
  key: string,
  atMs: number,
  isTimeOfDay: boolean,
  sequence: number,
  command: Uint8Array,
  cron: CronSchedule | null,
  ttlMs: number | null,
  isByUser: boolean,
  postponedMs: number | null,
]

export function saveTimer(timer: Timer): SavedTimer {
  const { key, atMs, isTimeOfDay, sequence, command, cron, ttlMs, isByUser, postponedMs } = timer
  return [key, atMs, isTimeOfDay, sequence, command, cron, ttlMs, isByUser, postponedMs]
}

export function restoreTimer(saved: SavedTimer): Timer {
  const [key, atMs, isTimeOfDay, sequence, command, cron, ttlMs, isByUser, postponedMs] = saved
  return { key, atMs, isTimeOfDay, sequence, command, cron, ttlMs, isByUser, postponedMs }
}
