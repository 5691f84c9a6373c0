// Cluster time and the time of day (docs/protocol/time.md).

import type { ClockBody } from '../model/entry.ts'
import type { Process } from '../model/identity.ts'
import { isConfirmed, timeOfDayAfter } from '../model/time-of-day.ts'
import { timeMsMax } from '../wire/fields.ts'
import type { Install, Probe, PromiseMessage, Seen } from '../wire/messages.ts'
import { epochOfVoter, participantOf, reachedByEnough } from './counting.ts'
import type { AppliedInput, InputOf } from './input.ts'
import { notify } from './output.ts'
import { rankOf } from './round/takeover.ts'
import type { InstalledState, State } from './state.ts'

// Cluster time

/** An entry's time may be at most this far ahead of the time that the messages of its epoch show (R11.9). */
export const leapMsMax = 5000

/**
 * Returns this member's estimate of cluster time, which advances with its monotonic clock (R11.2). 0 if
 * unknown.
 */
export function estimateTime({ clusterOffsetMs, nowMs }: State): number {
  // If the wall clock was set back by decades before a restart, the result lies before 1970 and means
  // nothing.
  return clusterOffsetMs === null ? 0 : Math.max(0, clusterOffsetMs + nowMs)
}

/** Rounds a time down, and limits it to what messages can contain. */
export const toMessageTime = (timeMs: number): number => Math.floor(Math.min(timeMsMax, Math.max(0, timeMs)))

/** Continues from the time in INSTALL, even if this member's estimate is ahead of it (R11.6). */
export function beginTime(state: State, { timeMs, roundMs }: Install): void {
  const { nowMs, promise } = state
  // `roundMs` is the time from the coordinator's PREPARE to its INSTALL. If more time has passed here since
  // the PREPARE, INSTALL is late, and the difference is added to its time.
  const waitedMs = Math.max(0, nowMs - (promise?.atMs ?? nowMs) - roundMs)
  state.clusterOffsetMs = timeMs + waitedMs - nowMs
}

/** Returns the times that the machine will have once it has applied the whole log. */
export function timesOfLog(state: State): Pick<PromiseMessage, 'logTimeMs' | 'timeOfDayOffsetMs'> {
  const { log, applied, appliedTimeMs, timeOfDay } = state
  const bodies = log.slice(Math.max(applied, log.start), log.last).map(({ body }) => body)
  return {
    logTimeMs: bodies.reduce((highest, { timeMs }) => Math.max(highest, timeMs), appliedTimeMs),
    timeOfDayOffsetMs: bodies.reduce(timeOfDayAfter, timeOfDay).offsetMs,
  }
}

export const promisedTime = (state: State): number => toMessageTime(estimateTime(state))

/**
 * The estimate never goes back to a time that has come in a message, because this time is already past
 * (R11.2).
 */
function raiseEstimate(state: State, timeMs: number): void {
  state.clusterOffsetMs = Math.max(timeMs - state.nowMs, state.clusterOffsetMs ?? Number.NEGATIVE_INFINITY)
}

export function noteAppliedTime(state: State, { timeMs, nextTimerMs, timeOfDay }: AppliedInput): void {
  raiseEstimate(state, timeMs)
  state.appliedTimeMs = timeMs
  state.nextTimerMs = nextTimerMs
  state.timeOfDay = timeOfDay
}

export function noteVoterTime(state: State, from: Process, { ballot, timeMs }: Probe | Seen): void {
  const installed = epochOfVoter(state, from, ballot)
  if (installed === null) return
  const { install, voterTimes } = installed
  voterTimes.set(from.nodeid, Math.max(timeMs, voterTimes.get(from.nodeid) ?? 0))
  installed.votersMs = reachedByEnough(install, (nodeid) => voterTimes.get(nodeid) ?? 0)
  raiseEstimate(state, installed.votersMs)
}

/**
 * Returns the latest time that an entry may have now (R11.9). This limit depends only on messages of the
 * epoch, so that all participants accept the same entries.
 */
const latestTime = ({ timeMs, votersMs }: InstalledState): number => Math.max(timeMs, votersMs) + leapMsMax

/**
 * Notes the time of a new entry. Returns false if it is too far ahead, and the entry must be dropped (R11.9).
 */
export function acceptTime(state: State, timeMs: number): boolean {
  const { installed } = state
  if (installed === null) return true
  if (timeMs > latestTime(installed)) return false
  installed.timeMs = Math.max(installed.timeMs, timeMs)
  return true
}

/**
 * Whether participants would accept an entry with this member's estimate. If not, it must send a PROBE
 * (R11.9).
 */
export const isTimely = (state: State, installed: InstalledState): boolean =>
  toMessageTime(estimateTime(state)) <= latestTime(installed)

/** Whether the voters have not shown their time for so long that an origin must ask for it (R11.13). */
export const isComparisonDue = (state: State, { install, votersMs }: InstalledState): boolean =>
  estimateTime(state) > Math.max(install.timeMs, votersMs) + leapMsMax

/** Estimates of cluster time that differ by more than this cause a round (R11.13). */
const skewMsMax = 500

/**
 * Whether a voter's response to the last PROBE shows that its estimate differs from ours (R11.13). The voter
 * has read its clock between the PROBE and now, so no delay can look like a difference.
 */
export const isSkewed = (state: State, { timeMs }: Seen): boolean =>
  timeMs > estimateTime(state) + skewMsMax || timeMs < state.lastProbeTimeMs - skewMsMax

/** Whether this member must start a round to align the estimates, and has not done so yet (R11.13). */
export const isAlignmentDue = ({ active, installed, round }: State): boolean =>
  active && installed?.isSkewed === true && round?.install !== null

/** Whether this member may propose a TICK or CLOCK (R5.19). */
export const mayTick = ({ tickInFlight, tickIndex, commit }: State): boolean =>
  !tickInFlight && tickIndex <= commit

/** Returns when this member will propose a TICK, by its monotonic clock; `null` if it will not (R11.5). */
export function tickDueMs(state: State): number | null {
  const { active, nextTimerMs, tickDue, nowMs, timeouts } = state
  if (!active || nextTimerMs === null || tickDue || !mayTick(state)) return null
  const dueMs = nowMs + nextTimerMs - estimateTime(state)
  return dueMs + rankOf(state) * timeouts.tickMs
}

// The time of day

export const promisedWall = ({ wallOffsetMs, nowMs }: State): number => toMessageTime(wallOffsetMs + nowMs)

/** Returns wall clock minus cluster time; `null` if cluster time is unknown. */
export function wallAhead({ clusterOffsetMs, wallOffsetMs }: State): number | null {
  if (clusterOffsetMs === null) return null
  return Math.max(-timeMsMax, Math.min(timeMsMax, Math.round(wallOffsetMs - clusterOffsetMs)))
}

// Limits of a voter's CLOCK entries (R11.4)

/** Largest change of the wall clock that causes no entry. */
const ignoredMsMax = 250
/** Shortest average time between two entries. */
const reportMs = 10_000
/** Number of entries that may be sent in a burst, after a time without any. */
const reportsAtOnce = 5

export function onWall(state: State, { offsetMs }: InputOf<'wall'>): void {
  // If the wall clock was set, store its new difference from cluster time. With the old difference, this
  // member would estimate a wrong cluster time after a restart (R11.8).
  if (Math.abs(offsetMs - state.wallOffsetMs) > ignoredMsMax) state.unsaved = true
  state.wallOffsetMs = offsetMs
  const { active, installed, applied, timeOfDay } = state
  const aheadMs = wallAhead(state)
  // Until the VIEW entry of the epoch is applied, the known clocks are outdated (R11.4).
  if (!active || installed === null || applied <= installed.install.base || aheadMs === null) return
  state.clockDue = mayReport(state, installed) && isNews(state, aheadMs)
  checkClock(state, aheadMs - timeOfDay.offsetMs)
}

const mayReport = ({ self, nowMs, reportDueMs }: State, installed: InstalledState): boolean =>
  participantOf(installed, self)?.role === 'voter' && reportDueMs < nowMs + reportsAtOnce * reportMs

function isNews({ self, timeOfDay }: State, aheadMs: number): boolean {
  const known = timeOfDay.clocks.find(({ nodeid }) => nodeid === self.nodeid)
  return known !== undefined && Math.abs(aheadMs - known.aheadMs) > ignoredMsMax
}

/** Returns a new CLOCK entry of this voter, and counts it towards the limit (R11.4). */
export function reportClock(state: State): ClockBody {
  state.reportDueMs = Math.max(state.reportDueMs, state.nowMs) + reportMs
  const { nodeid } = state.self
  const timeMs = toMessageTime(estimateTime(state))
  return { type: 'clock', timeMs, nodeid, aheadMs: wallAhead(state) as number }
}

// A clock is wrong if `wrongReadingsMin` readings in a row are at least `wrongMsMin` from the time of day
// (R11.10).
const wrongMsMin = 60_000
const wrongReadingsMin = 3

/**
 * Judges this node's wall clock. `disputed`: it differs from a time of day that no quorum of the clocks
 * confirms.
 */
export function judgeClock({ wrongReadings, timeOfDay }: State): 'right' | 'wrong' | 'disputed' {
  if (wrongReadings < wrongReadingsMin) return 'right'
  return isConfirmed(timeOfDay, wrongMsMin) ? 'wrong' : 'disputed'
}

/**
 * Reports that this node's wall clock differs. Repeats the report only if the clock was right in the
 * meantime.
 */
function checkClock(state: State, aheadMs: number): void {
  state.wrongReadings = Math.abs(aheadMs) < wrongMsMin ? 0 : state.wrongReadings + 1
  if (state.wrongReadings !== wrongReadingsMin) return
  const { nodeid } = state.self
  const advice =
    judgeClock(state) === 'wrong'
      ? 'Correct it, and synchronize it with NTP. If it is correct, most voters have a wrong clock: correct those.'
      : 'The voters disagree, so either may be wrong. Check the clocks of all hosts, and synchronize them with NTP.'
  const text = `The clock of node ${nodeid} is ${distance(aheadMs)} the time of the group. ${advice}`
  notify(state, { notice: 'wrong-clock', nodeid, aheadMs, text })
}

const dayMs = 86_400_000

function distance(aheadMs: number): string {
  const size = Math.abs(aheadMs)
  const length = size < 2 * dayMs ? `${Math.round(size / 1000)} s` : `${Math.round(size / dayMs)} days`
  return `${length} ${aheadMs > 0 ? 'ahead of' : 'behind'}`
}
