// The machine's scheduled timers. Every replica fires them in the same order: by due time, and then in the
// order in which they were scheduled. Timers fire only while a log entry is being applied, so the coordinator
// proposes an empty TICK entry when one is due (see protocol/time.ts).
//
// Each timer runs on one of three clocks:
//
// - Cluster time, which is the group's monotonic clock.
// - The time of day, which is cluster time plus the `offsetMs` that many methods here take.
// - Lease time, which is cluster time minus all stalls. A lease must not run out while the group cannot
//   commit, because its holder has no way to renew it (R11.12).
//
// A lease fires only `marginMs` after its due time, because the member that stamped its last renewal may have
// been behind the one whose entry expires it (R11.15).
//
// To tell a stall from an idle period, the group "watches" a lease that is close to expiry: it commits an
// entry, called a pulse, at regular intervals, and concludes from a late pulse that it has stalled.
//
// A timer whose function exceeds a limit is postponed (R10.11). It then waits for a retry in a separate
// queue, where it cannot delay other timers.

import { addTimes, type CronSchedule, type CronTimes, isSearchDue, restartCron } from '../cron/cron.ts'
import { findZoneRules } from '../cron/zone-rules.ts'
import { Journal } from '../data/journal.ts'
import { BTree } from '../data/sorted-tree.ts'
import { CommandBatch, type CommandSource } from '../run/commands.ts'
import { HashedMap } from './hashed-map.ts'

/** A lease is watched during the second half of its TTL, but for no longer than this. */
const watchMsMax = 30_000

/** While a lease is watched, the group commits an entry at least this often. */
const pulseIntervalMs = 1_000

/** A pulse that is at least this late indicates a stall. */
const stallThresholdMs = 500

/** This much of each stall still counts against leases, so that they expire even if every commit is late. */
const countedStallMs = 500

/** After a timer is postponed, all postponed timers wait until cluster time reaches a multiple of this. */
const retryIntervalMs = 1_000

/** Maximum number of postponed timers to retry in one entry. If all succeed, the next entry retries more. */
const retriesPerEntryMax = 100

/** A scheduled call to one of the functions in the machine's `timers`. */
export interface Timer {
  readonly key: string

  /** Due time on the timer's own clock. It is `Infinity` while a cron timer's next time is still unknown. */
  readonly atMs: number

  /** Whether `atMs` is a time of day. If not, it is lease time for a lease and cluster time otherwise. */
  readonly isTimeOfDay: boolean

  /** TTL of the last grant or renewal; `null` if the timer is not a lease. */
  readonly ttlMs: number | null

  /** Increases with every timer that the group schedules, and breaks ties between equal due times. */
  readonly sequence: number

  /** Name and input of the function, as `encodeCommand` returns them. */
  readonly command: Uint8Array

  /** The schedule of a repeating timer; `null` if the timer fires once. */
  readonly cron: CronSchedule | null

  /** Whether a user's command has scheduled the timer, directly or through other timers and effects. */
  readonly isByUser: boolean

  /** Cluster time at which the timer was last postponed; `null` unless it is waiting for a retry. */
  readonly postponedMs: number | null
}

export type CronTimer = Timer & { readonly cron: CronSchedule }

type TimerQueue = BTree<Timer, undefined>

/** Every timer is in exactly one queue: that of its clock, or that of the postponed timers. */
type TimerQueues = Readonly<Record<'cluster' | 'timeOfDay' | 'lease' | 'postponed', TimerQueue>>

export class Timers {
  readonly journal: Journal = new Journal()

  /** Number of timers that were ever scheduled. */
  scheduled: number

  /** Total length of all stalls so far, which is how far lease time lags behind cluster time. */
  stalledMs: number

  readonly #byKey = new HashedMap(saveTimer)

  #queues = createQueues()

  /**
   * Separate queues for the parts of a combined machine, so that listing one part's timers does not walk those
   * of the others. A part gets them when it is first listed. They are local, and no entry reads them.
   */
  readonly #queuesByPrefix = new Map<string, TimerQueues>()

  #leasesByWatchStart = createQueue(compareWatchStarts)

  /**
   * Keys of the cron timers that are running out of known times. Normally one replica searches for further
   * times and submits them (see ../cron/cron.ts).
   */
  readonly #cronSearchKeys = new Set<string>()

  /** Keys of the other cron timers outside of UTC, by the version of the rules that their times follow. */
  readonly #cronKeysByRules = new Map<string, Set<string>>()

  constructor(timers: readonly Timer[] = [], scheduled = 0, stalledMs = 0) {
    for (const timer of timers) this.#setUnjournaled(timer.key, timer)
    this.scheduled = scheduled
    this.stalledMs = stalledMs
  }

  get size(): number {
    return this.#byKey.size
  }

  /** Estimated memory that the timers use. */
  get bytes(): number {
    return this.#byKey.bytes
  }

  get postponedCount(): number {
    return this.#queues.postponed.size
  }

  get(key: string): Timer | undefined {
    return this.#byKey.get(key)
  }

  /** Returns all timers, queue by queue. */
  all(): readonly Timer[] {
    return Object.values(this.#queues).flatMap((queue) => queue.keysArray())
  }

  /**
   * Yields the postponed timers, then the others in firing order. Do not change timers while iterating.
   *
   * @param prefix selects the timers of one part of a combined machine
   */
  *inOrder(offsetMs: number, prefix = ''): Generator<Timer, undefined> {
    const queues = prefix === '' ? this.#queues : this.#ensureQueues(prefix)

    yield* queues.postponed.keys()
    yield* this.#byDueTime(queues, offsetMs, 0)
  }

  /** Returns up to `limit` due timers in firing order, with postponed ones last. They stay scheduled. */
  due(
    nowMs: number,
    offsetMs: number,
    marginMs: number,
    limit: number = Number.POSITIVE_INFINITY,
  ): readonly Timer[] {
    const due: Timer[] = []
    for (const timer of this.#byDueTime(this.#queues, offsetMs, marginMs)) {
      const clockMs = timer.isTimeOfDay ? nowMs + offsetMs : nowMs
      if (this.#firingMsOf(timer, marginMs) > clockMs || due.length === limit) break
      due.push(timer)
    }

    if (this.#nextRetryMs > nowMs) return due

    const limitWithRetries = Math.min(limit, due.length + retriesPerEntryMax)
    for (const timer of this.#queues.postponed.keys()) {
      if (due.length === limitWithRetries) break
      due.push(timer)
    }
    return due
  }

  /** Returns the cluster time at which the next timer fires or is retried, or `Infinity`. */
  nextMs(offsetMs: number, marginMs: number): number {
    return Math.min(this.nextDueMs(offsetMs, marginMs), this.#nextRetryMs)
  }

  /** Like `nextMs`, but ignores postponed timers. */
  nextDueMs(offsetMs: number, marginMs: number): number {
    const { cluster, timeOfDay, lease } = this.#queues
    return Math.min(
      this.#clusterTimeOf(cluster.minKey(), offsetMs, marginMs),
      this.#clusterTimeOf(timeOfDay.minKey(), offsetMs, marginMs),
      this.#clusterTimeOf(lease.minKey(), offsetMs, marginMs),
    )
  }

  /** Returns the cluster time at which the next pulse is expected, or `Infinity` if there are no leases. */
  nextPulseMs(lastEntryMs: number): number {
    const lease = this.#leasesByWatchStart.minKey()
    if (lease === undefined) return Number.POSITIVE_INFINITY

    return Math.max(watchStartOf(lease) + this.stalledMs, lastEntryMs + pulseIntervalMs)
  }

  /** Returns a timer's known upcoming times as times of day, or an empty list if it is not scheduled. */
  timesOf(key: string, offsetMs: number): readonly number[] {
    const timer = this.#byKey.get(key)
    if (timer === undefined) return []

    return timer.cron?.times ?? [this.timeOfDayOf(timer, offsetMs)]
  }

  /** Returns when a timer is due: as a time of day if `isTimeOfDay`, and otherwise as cluster time. */
  dueMsOf(timer: Timer): number {
    return isLease(timer) ? timer.atMs + this.stalledMs : timer.atMs
  }

  /** Returns the time of day at which a timer is due, whichever clock it runs on. */
  timeOfDayOf(timer: Timer, offsetMs: number): number {
    return this.dueMsOf(timer) + (timer.isTimeOfDay ? 0 : offsetMs)
  }

  /**
   * Returns up to `limit` cron timers for which further times must be found, followed by those whose times
   * follow older rules than `zoneRules`.
   */
  cronSearches(limit: number, zoneRules = ''): readonly CronTimer[] {
    const timers: CronTimer[] = []
    const add = (keys: ReadonlySet<string>): void => {
      for (const key of keys) {
        if (timers.length === limit) return
        timers.push(this.#byKey.get(key) as CronTimer)
      }
    }

    add(this.#cronSearchKeys)
    for (const [rules, keys] of this.#cronKeysByRules) {
      if (rules < zoneRules) add(keys)
    }
    return timers
  }

  fingerprint(): unknown {
    return this.#byKey.fingerprint()
  }

  /** Returns an independent copy. This is many times faster than passing `all()` to the constructor. */
  copy(): Timers {
    const copy = new Timers([], this.scheduled, this.stalledMs)
    copy.#byKey.copyFrom(this.#byKey)

    copy.#queues = cloneQueues(this.#queues)
    for (const [prefix, queues] of this.#queuesByPrefix) copy.#queuesByPrefix.set(prefix, cloneQueues(queues))
    copy.#leasesByWatchStart = this.#leasesByWatchStart.clone()
    for (const key of this.#cronSearchKeys) copy.#cronSearchKeys.add(key)
    for (const [rules, keys] of this.#cronKeysByRules) copy.#cronKeysByRules.set(rules, new Set(keys))

    return copy
  }

  /** Schedules a timer, replacing any timer with the same key. A renewal never shortens a lease. */
  schedule(timer: Omit<Timer, 'sequence' | 'postponedMs'>): void {
    const previous = this.#byKey.get(timer.key)
    const isRenewal = previous !== undefined && isLease(previous) && isLease(timer)
    const atMs = isRenewal ? Math.max(timer.atMs, previous.atMs) : timer.atMs

    this.#set(timer.key, { ...timer, atMs, sequence: this.scheduled + 1, postponedMs: null })
    this.scheduled += 1
  }

  cancel(key: string): void {
    if (this.#byKey.has(key)) this.#set(key, undefined)
  }

  /**
   * Replaces a timer, or removes it if `next` is `undefined`. Does nothing and returns false if `timer` is no
   * longer scheduled.
   */
  replace(timer: Timer, next: Timer | undefined): boolean {
    // Timers are immutable, so a different object means the timer was rescheduled or has already advanced.
    if (this.#byKey.get(timer.key) !== timer) return false

    this.#set(timer.key, next)
    return true
  }

  /** Extends all leases if the group stalled between its last entry and the current one (R11.12). */
  compensateForStall(lastEntryMs: number, nowMs: number, startsEpoch: boolean): void {
    const expectedMs = this.nextPulseMs(lastEntryMs)
    if (nowMs < expectedMs + stallThresholdMs) return

    // If the stall ends with a new epoch, none of it counts against the leases. Otherwise a series of failed
    // epochs would use them up.
    const countedMs = startsEpoch ? 0 : countedStallMs
    const stallStartMs = expectedMs - pulseIntervalMs

    const { stalledMs } = this
    this.journal.record(() => {
      this.stalledMs = stalledMs
    })
    this.stalledMs += nowMs - stallStartMs - countedMs
  }

  /**
   * Adds the times that a replica's search found. An outdated result is ignored, for example if another
   * replica has already submitted the same times.
   */
  addCronTimes(result: CronTimes): void {
    const timer = this.#byKey.get(result.key)
    if (!timer?.cron || timer.sequence !== result.sequence) return

    const cron = addTimes(timer.cron, result)
    if (cron !== null) this.#set(timer.key, cron.times.length === 0 ? undefined : withCron(timer, cron))
  }

  /** Restarts the search for every cron timer after the time of day was set back. */
  restartCrons(oldTimeOfDayMs: number, newTimeOfDayMs: number): void {
    const { timeOfDay, postponed } = this.#queues

    // Iterate over a copy, because `#set` modifies the queues.
    for (const timer of [...timeOfDay.keys(), ...postponed.keys()]) {
      if (timer.cron === null) continue

      const cron = restartCron(timer.cron, oldTimeOfDayMs, newTimeOfDayMs)
      this.#set(timer.key, withCron(timer, cron))
    }
  }

  #ensureQueues(prefix: string): TimerQueues {
    const existing = this.#queuesByPrefix.get(prefix)
    if (existing !== undefined) return existing

    const queues = createQueues()
    for (const timer of this.all()) {
      if (timer.key.startsWith(prefix)) queueOf(queues, timer).set(timer, undefined)
    }
    this.#queuesByPrefix.set(prefix, queues)
    return queues
  }

  /** Merges the queues of the three clocks into firing order. */
  *#byDueTime(
    { cluster, timeOfDay, lease }: TimerQueues,
    offsetMs: number,
    marginMs: number,
  ): Generator<Timer, undefined> {
    const isBefore = (a: Timer, b: Timer): boolean => {
      const aMs = this.#clusterTimeOf(a, offsetMs, marginMs)
      const bMs = this.#clusterTimeOf(b, offsetMs, marginMs)
      return aMs === bMs ? a.sequence < b.sequence : aMs < bMs
    }

    const ordinaryTimers = mergeSorted(cluster.keys(), timeOfDay.keys(), isBefore)
    yield* mergeSorted(ordinaryTimers, lease.keys(), isBefore)
  }

  /**
   * Cluster time of the next retry. Retries happen at fixed times rather than after a delay, so that a steady
   * flow of newly postponed timers cannot put them off forever.
   */
  get #nextRetryMs(): number {
    const lastPostponedMs = this.#queues.postponed.maxKey()?.postponedMs ?? Number.POSITIVE_INFINITY
    return (Math.floor(lastPostponedMs / retryIntervalMs) + 1) * retryIntervalMs
  }

  #clusterTimeOf(timer: Timer | undefined, offsetMs: number, marginMs: number): number {
    if (timer === undefined) return Number.POSITIVE_INFINITY
    return this.#firingMsOf(timer, marginMs) - (timer.isTimeOfDay ? offsetMs : 0)
  }

  #firingMsOf(timer: Timer, marginMs: number): number {
    return this.dueMsOf(timer) + (isLease(timer) ? marginMs : 0)
  }

  /** Stores or deletes a timer, and journals the change so that it can be undone. */
  #set(key: string, timer: Timer | undefined): void {
    const previous = this.#byKey.get(key)

    // `schedule` increments this counter right after calling us, and relies on the same undo to restore it.
    const { scheduled } = this
    this.journal.record(() => {
      this.#setUnjournaled(key, previous)
      this.scheduled = scheduled
    })

    this.#setUnjournaled(key, timer)
  }

  #setUnjournaled(key: string, timer: Timer | undefined): void {
    const previous = this.#byKey.get(key)
    this.#byKey.put(key, timer)

    requeue(this.#queues, previous, timer)
    for (const [prefix, queues] of this.#queuesByPrefix) {
      if (key.startsWith(prefix)) requeue(queues, previous, timer)
    }

    if (previous !== undefined && isLease(previous)) this.#leasesByWatchStart.delete(previous)
    if (timer !== undefined && isLease(timer)) this.#leasesByWatchStart.set(timer, undefined)

    if (previous?.cron) this.#cronKeysOf(previous.cron)?.delete(key)
    if (timer?.cron) this.#cronKeysOf(timer.cron)?.add(key)
  }

  /** Returns the set through which searches find a timer with this schedule, or `null` if it needs none. */
  #cronKeysOf(cron: CronSchedule): Set<string> | null {
    if (isSearchDue(cron)) return this.#cronSearchKeys

    const rules = findZoneRules(cron)
    if (rules === null) return null

    const keys = this.#cronKeysByRules.get(rules) ?? new Set()
    this.#cronKeysByRules.set(rules, keys)
    return keys
  }
}

/** Returns the name and the input of the timer's function. */
export function decodeTimer({ command }: Timer): Pick<CommandSource, 'name' | 'input'> {
  const batch = new CommandBatch(command, 1)
  batch.prepare(0)
  return batch
}

/** Returns a copy of the timer that is due at the first known time of `cron`. */
export function withCron(timer: Timer, cron: CronSchedule): Timer {
  const atMs = cron.times[0] ?? Number.POSITIVE_INFINITY
  return { ...timer, cron, atMs, postponedMs: null }
}

function isLease({ ttlMs }: Pick<Timer, 'ttlMs'>): boolean {
  return ttlMs !== null
}

/** Returns the lease time from which a lease is watched. */
function watchStartOf({ atMs, ttlMs }: Timer): number {
  const halfTtlMs = Math.floor((ttlMs ?? 0) / 2)
  return atMs - Math.min(halfTtlMs, watchMsMax)
}

function createQueue(compare: (a: Timer, b: Timer) => number): TimerQueue {
  return new BTree<Timer, undefined>(undefined, compare)
}

function createQueues(): TimerQueues {
  return {
    cluster: createQueue(compareDueTimes),
    timeOfDay: createQueue(compareDueTimes),
    lease: createQueue(compareDueTimes),
    postponed: createQueue(comparePostponed),
  }
}

function cloneQueues({ cluster, timeOfDay, lease, postponed }: TimerQueues): TimerQueues {
  return {
    cluster: cluster.clone(),
    timeOfDay: timeOfDay.clone(),
    lease: lease.clone(),
    postponed: postponed.clone(),
  }
}

function queueOf(queues: TimerQueues, timer: Timer): TimerQueue {
  if (timer.postponedMs !== null) return queues.postponed
  if (isLease(timer)) return queues.lease
  return timer.isTimeOfDay ? queues.timeOfDay : queues.cluster
}

function requeue(queues: TimerQueues, previous: Timer | undefined, next: Timer | undefined): void {
  if (previous !== undefined) queueOf(queues, previous).delete(previous)
  if (next !== undefined) queueOf(queues, next).set(next, undefined)
}

function* mergeSorted(
  left: Iterable<Timer>,
  right: IterableIterator<Timer>,
  isBefore: (a: Timer, b: Timer) => boolean,
): Generator<Timer, undefined> {
  let rightTimer: Timer | undefined = right.next().value

  for (const leftTimer of left) {
    while (rightTimer !== undefined && isBefore(rightTimer, leftTimer)) {
      yield rightTimer
      rightTimer = right.next().value
    }
    yield leftTimer
  }

  if (rightTimer !== undefined) yield rightTimer
  yield* right
}

function compareDueTimes(a: Timer, b: Timer): number {
  // Do not subtract equal times: if both are infinite, the difference is NaN.
  return a.atMs === b.atMs ? a.sequence - b.sequence : a.atMs - b.atMs
}

function compareWatchStarts(a: Timer, b: Timer): number {
  return watchStartOf(a) - watchStartOf(b) || a.sequence - b.sequence
}

/** A timer postponed again moves to the back, so that it does not block timers that need less room. */
function comparePostponed(a: Timer, b: Timer): number {
  return (a.postponedMs as number) - (b.postponedMs as number) || a.sequence - b.sequence
}

/** A timer in a snapshot. It is a tuple, because 100,000 objects would each repeat their property names. */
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
