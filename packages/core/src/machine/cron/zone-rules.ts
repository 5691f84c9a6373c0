// Keeps a cron timer right while the *rules* of its time zone change (R11.11).
//
// The rules are part of Node.js, so the nodes of a group can disagree on when it is 9:00 in Winnipeg. A timer
// therefore records which version of the rules its known times follow, and the offset from UTC of each time.
//
// - A search with other rules *replaces* the known times instead of adding to them. A node with newer rules
//   starts such a search as soon as it sees the timer, so the newest rules in the group prevail.
// - The offset tells a search for which local time the timer ran last. If 9:00 was 14:00 UTC by the old rules,
//   and is 15:00 by the new ones, the search starts after 15:00, and the timer does not run twice on that day.
//   If the new rules instead move some of the day's later runs before the last one, those keep the old offset.

import type { CronSchedule, CronTimes } from './cron.ts'
import { timesOfCron } from './expression.ts'
import { createOffsetReader, matchesEveryHour } from './local-time.ts'

type TimeWithOffset = readonly [timeMs: number, offsetMs: number]

/** How the times of a schedule were computed. */
export interface ZoneRecord {
  /** The version of the rules, such as `2026e`. Newer versions sort later. */
  readonly rules: string

  /** The search for the first known time started here. Earlier times were skipped on purpose. */
  readonly fromMs: number

  /** The known times and the last one before them, in ascending order. */
  readonly offsets: readonly TimeWithOffset[]
}

/** How the times of a search result were computed. */
export interface ZoneResult {
  readonly rules: string

  /** The offset of each time. */
  readonly offsetsMs: readonly number[]

  /** `null` if the result adds times. A replacement is valid only while the schedule still has this `lastMs`. */
  readonly replaces: { readonly lastMs: number; readonly fromMs: number } | null
}

/** The version of this process's rules. */
export const localZoneRules: string = process.versions['tz'] ?? ''

const hourMs = 3_600_000
const dayMs = 24 * hourMs

/** We assume that new rules move a time by one of these amounts, if its old offset is unknown. */
const likelyShiftsMs = [0, 1, -1, 0.5, -0.5, 2, -2, 3, -3].map((hours) => hours * hourMs)
const shiftMsMax = Math.max(...likelyShiftsMs)

/** Returns the rules that the known times follow, which is '' if they are unknown, or `null` if none apply. */
export function findZoneRules({ timeZone, zone, searchedMs }: CronSchedule): string | null {
  const hasEnded = searchedMs === Number.POSITIVE_INFINITY
  return timeZone === 'UTC' || hasEnded ? null : (zone?.rules ?? '')
}

/** Lets a timer that is scheduled again with a new start remember the local time of its last run. */
export function inheritZoneRecord(cron: CronSchedule, previous: CronSchedule): CronSchedule {
  const { expression, timeZone, zone } = previous
  const isSame = expression === cron.expression && timeZone === cron.timeZone
  return isSame && zone !== undefined ? { ...cron, zone } : cron
}

/** Returns the schedule with the times of a result, or `null` if it has changed since the search. */
export function applyZoneResult(
  cron: CronSchedule,
  times: readonly number[],
  { rules, offsetsMs, replaces }: ZoneResult,
): CronSchedule | null {
  const isCurrent = replaces === null ? rules === cron.zone?.rules : replaces.lastMs === cron.lastMs
  if (!isCurrent) return null

  const keptTimes = replaces === null ? cron.times : []
  const oldOffsets = cron.zone?.offsets ?? []
  const offsets = [
    ...oldOffsets.filter(([timeMs]) => timeMs <= cron.lastMs).slice(-1),
    ...oldOffsets.filter(([timeMs]) => keptTimes.includes(timeMs)),
    ...times.map((timeMs, index): TimeWithOffset => [timeMs, offsetsMs[index] as number]),
  ]

  const fromMs =
    replaces?.fromMs ?? (keptTimes.length > 0 ? (cron.zone as ZoneRecord).fromMs : cron.searchedMs)
  const searchedMs = times.at(-1) as number
  return { ...cron, times: [...keptTimes, ...times], searchedMs, zone: { rules, fromMs, offsets } }
}

/**
 * Searches for a schedule's next times with this process's rules, whose version is `rules`.
 *
 * @throws {Error} if the expression or the time zone is invalid
 */
export function searchInZone(
  cron: CronSchedule,
  rules: string,
  max: number,
): Pick<CronTimes, 'times' | 'zone'> {
  const { lastMs } = cron
  const replaces = rules === cron.zone?.rules ? null : { lastMs, fromMs: findReplacementStart(cron) }
  const handledMs = Math.max(lastMs, replaces?.fromMs ?? cron.searchedMs)

  const found = continueInLocalTime(cron, handledMs, max)
  const times = found.map(([timeMs]) => timeMs)
  if (times.length === 0) return { times }

  return { times, zone: { rules, offsetsMs: found.map(([, offsetMs]) => offsetMs), replaces } }
}

/** Returns a time before the first known one, wherever our rules put that, and after all skipped ones. */
function findReplacementStart(cron: CronSchedule): number {
  const { expression, timeZone, times, searchedMs, zone } = cron
  const [firstMs] = times
  if (firstMs === undefined) return searchedMs
  if (zone !== undefined) return zone.fromMs

  // The times are from before protocol version 4, so we can only guess their offsets.
  const shiftMs = guessShift(cron, firstMs)
  if (shiftMs === null) return firstMs - shiftMsMax

  // Leave room for later rules to move the first time forward, unless they could move an earlier one past us.
  const ownFirstMs = firstMs + shiftMs
  const hasRoom = (marginMs: number): boolean =>
    timesOfCron(expression, { timeZone, after: ownFirstMs - 2 * marginMs - 1 })[0] === ownFirstMs
  return ownFirstMs - ([shiftMsMax, hourMs].find(hasRoom) ?? 0) - 1
}

/** Returns the shift that turns the longest run of known times into ours, or `null` if none fits the first. */
function guessShift({ expression, timeZone, times }: CronSchedule, firstMs: number): number | null {
  let best = { shiftMs: null as number | null, matches: 0 }

  for (const shiftMs of likelyShiftsMs) {
    const ownTimes = timesOfCron(expression, { timeZone, after: firstMs + shiftMs - 1, max: times.length })
    const matches = times.findIndex((timeMs, index) => ownTimes[index] !== timeMs + shiftMs)

    if (matches === -1) return shiftMs
    if (matches > best.matches) best = { shiftMs, matches }
  }

  return best.shiftMs
}

/** Returns the times after `handledMs`, without repeating or losing a local time if our rules have moved it. */
function continueInLocalTime(cron: CronSchedule, handledMs: number, max: number): TimeWithOffset[] {
  const { expression, timeZone, zone } = cron
  const findTimes = (after: number) => timesOfCron(expression, { timeZone, after, max })
  const addOffsets = (times: readonly number[]): TimeWithOffset[] => {
    const offsetAt = createOffsetReader(timeZone)
    return times.map((timeMs) => [timeMs, offsetAt(timeMs)])
  }

  const previous = zone?.offsets.findLast(([timeMs]) => timeMs <= handledMs)
  if (previous === undefined || matchesEveryHour(expression)) return addOffsets(findTimes(handledMs))

  // Our rules put the local time of the previous run this much later.
  const [previousMs, oldOffsetMs] = previous
  const shiftMs = oldOffsetMs - createOffsetReader(timeZone)(previousMs)

  if (shiftMs < 0 && previousMs === handledMs) {
    const localDayOf = (timeMs: number): number => Math.floor((timeMs + oldOffsetMs) / dayMs)
    const overtaken = findTimes(previousMs + shiftMs)
      .filter((timeMs) => timeMs <= previousMs)
      .map((timeMs) => timeMs - shiftMs)
      .filter((timeMs) => localDayOf(timeMs) === localDayOf(previousMs))
    if (overtaken.length > 0) return overtaken.map((timeMs) => [timeMs, oldOffsetMs])
  }

  return addOffsets(findTimes(Math.max(handledMs, previousMs + shiftMs)))
}
