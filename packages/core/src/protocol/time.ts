// This member's part in maintaining the group's two clocks (docs/protocol/state.md).
//
// Cluster time measures durations such as leases, and never runs backward. Each member keeps an estimate of
// it, which advances with the local monotonic clock, and stamps its proposals with that estimate. So that one
// faulty clock cannot expire all leases, an entry is dropped if its time jumps too far ahead. Members compare
// their estimates through the PROBE and SEEN messages that also confirm reads (reads.ts).
//
// The time of day is cluster time plus an offset, which follows the voters' wall clocks. A voter proposes a
// CLOCK entry when its wall clock changes relative to cluster time.

import type { ClockBody } from '../model/entry.ts'
import type { Process } from '../model/identity.ts'
import { isConfirmed, noTimeOfDay, type TimeOfDay, timeOfDayAfter } from '../model/time-of-day.ts'
import { timeMsMax } from '../wire/fields.ts'
import type { Install, Probe, PromiseMessage, Seen } from '../wire/messages.ts'
import { findVoterEpoch, isVoter, reachedByQuorum } from './counting.ts'
import { markUnsaved } from './disk.ts'
import type { InstalledState } from './epoch-state.ts'
import { isHalted } from './halt.ts'
import type { AppliedInput, InputOf } from './input.ts'
import { notify } from './output.ts'
import { hasOpenRound } from './round/round-state.ts'
import { rankOf } from './round/takeover.ts'
import type { ReadOnly, State } from './state.ts'

/** How far an entry's time may be ahead of the time that the epoch's messages have established (R11.9). */
export const leapMsMax = 5000

/** Estimates of cluster time that differ by more than this cause a round, which aligns them (R11.13). */
const skewMsMax = 500

/** Changes of the wall clock up to this size are ignored (R11.4). */
const wallToleranceMs = 250

// A voter may send a burst of CLOCK entries, but on average only one per interval (R11.4).
const clockReportBurst = 5
const clockReportIntervalMs = 10_000

// A wall clock is reported if it is this far from the time of day for this many readings in a row (R11.10).
const wrongMsMin = 60_000
const wrongReadingsMin = 3

const secondMs = 1000
const dayMs = 86_400_000

interface Clocks {
  /** The estimate of cluster time minus `nowMs`, or `null` if this replica has no estimate. */
  clusterOffsetMs: number | null

  /** The wall clock, in milliseconds since 1970, minus `nowMs`. */
  wallOffsetMs: number

  /** When the machine's next timer is due, in cluster time. */
  nextTimerMs: number | null

  /** Cluster time and the time of day as of the last applied entry. */
  appliedTimeMs: number
  timeOfDay: TimeOfDay

  /** Number of consecutive wall clock readings that were far from the group's time of day (R11.10). */
  wrongReadings: number

  /** True if this voter will propose a CLOCK, because its wall clock has changed. */
  clockDue: boolean

  /**
   * Rate-limits CLOCK entries. Each one moves this time forward, and none is sent while it is too far ahead
   * of `nowMs` (R11.4).
   */
  reportDueMs: number
}

export type ClocksState = ReadOnly<Clocks>

/** @param wallAheadMs how far the wall clock was ahead of cluster time at the last write, if known */
export function createClocksState(wallOffsetMs: number, wallAheadMs: number | null): ClocksState {
  return {
    // Cluster time kept running while this replica was down, and the wall clock shows for how long (R11.8).
    clusterOffsetMs: wallAheadMs === null ? null : wallOffsetMs - wallAheadMs,
    wallOffsetMs,
    nextTimerMs: null,
    appliedTimeMs: 0,
    timeOfDay: noTimeOfDay,
    wrongReadings: 0,
    clockDue: false,
    reportDueMs: 0,
  }
}

function writable(state: State): Clocks {
  return state.clocks as Clocks
}

/** Forgets the group's clocks, because this replica gives up its group (R5.27). */
export function resetClocks(state: State): void {
  const clocks = writable(state)
  clocks.appliedTimeMs = 0
  clocks.timeOfDay = noTimeOfDay
  clocks.clusterOffsetMs = null
}

// Estimating cluster time

/** Returns this member's estimate of cluster time, or 0 if it has none (R11.2). */
export function estimateTime({ clocks, nowMs }: State): number {
  if (clocks.clusterOffsetMs === null) return 0

  // The sum can be negative if the wall clock was set back by decades before a restart.
  return Math.max(0, clocks.clusterOffsetMs + nowMs)
}

/** Returns the estimate of cluster time, for use in a message. */
export function clusterTimestamp(state: State): number {
  return toMessageTime(estimateTime(state))
}

/** Rounds a time down, and clamps it to the range that messages can carry. */
export function toMessageTime(timeMs: number): number {
  return Math.floor(clamp(timeMs, 0, timeMsMax))
}

/** Continues from the time in an INSTALL, even if this member's estimate is ahead of it (R11.6). */
export function resetEstimate(state: State, { timeMs, roundMs }: Install): void {
  const { nowMs, view } = state

  // The coordinator took `roundMs` from PREPARE to INSTALL. If more time has passed here, this member is
  // reading the INSTALL late, and must add the delay.
  const sincePrepareMs = view?.promise ? nowMs - view.promise.atMs : 0
  const delayMs = Math.max(0, sincePrepareMs - roundMs)

  writable(state).clusterOffsetMs = timeMs + delayMs - nowMs
}

/** Raises the estimate to `timeMs`, but never lowers it, as a received time is already past (R11.2). */
function raiseEstimate(state: State, timeMs: number): void {
  const offsetMs = timeMs - state.nowMs
  writable(state).clusterOffsetMs = Math.max(offsetMs, state.clocks.clusterOffsetMs ?? offsetMs)
}

export function recordAppliedTime(state: State, { timeMs, nextTimerMs, timeOfDay }: AppliedInput): void {
  raiseEstimate(state, timeMs)

  const clocks = writable(state)
  clocks.appliedTimeMs = timeMs
  clocks.nextTimerMs = nextTimerMs
  clocks.timeOfDay = timeOfDay
}

/** Records a voter's estimate, and catches up with the time that a quorum has reached (R11.2). */
export function recordVoterTime(state: State, from: Process, { ballot, timeMs }: Probe | Seen): void {
  const installed = findVoterEpoch(state, from, ballot)
  if (installed === null) return

  const { install, voterTimes } = installed
  const previousMs = voterTimes.get(from.nodeid) ?? 0
  voterTimes.set(from.nodeid, Math.max(timeMs, previousMs))

  installed.votersMs = reachedByQuorum(install, (nodeid) => voterTimes.get(nodeid) ?? 0)
  raiseEstimate(state, installed.votersMs)
}

/** Returns the times that the machine will have once it has applied the whole log. */
export function timesAtEndOfLog(state: State): Pick<PromiseMessage, 'logTimeMs' | 'timeOfDayOffsetMs'> {
  const { log, applied } = state
  const { appliedTimeMs, timeOfDay } = state.clocks
  const unapplied = log.slice(Math.max(applied, log.start), log.last).map(({ body }) => body)

  return {
    logTimeMs: unapplied.reduce((highest, { timeMs }) => Math.max(highest, timeMs), appliedTimeMs),
    timeOfDayOffsetMs: unapplied.reduce(timeOfDayAfter, timeOfDay).offsetMs,
  }
}

// Clock jumps and drift

/**
 * Returns the latest time that the next entry may have (R11.9). The limit depends only on the epoch's
 * messages, and not on any local clock, so that all participants accept the same entries.
 */
function latestAllowedTime({ timeMs, votersMs }: InstalledState): number {
  return Math.max(timeMs, votersMs) + leapMsMax
}

/** Whether a proposal with this time must be dropped (R11.9). */
export function isTooFarAhead({ installed }: State, timeMs: number): boolean {
  return installed !== null && timeMs > latestAllowedTime(installed)
}

/** Records the time of an accepted proposal, which raises the limit for later ones. */
export function recordEntryTime({ installed }: State, timeMs: number): void {
  if (installed !== null) installed.timeMs = Math.max(installed.timeMs, timeMs)
}

/** Whether a proposal stamped now would be accepted. If not, a PROBE must first raise the limit (R11.9). */
export function isEstimateAcceptable(state: State, installed: InstalledState): boolean {
  return clusterTimestamp(state) <= latestAllowedTime(installed)
}

/** Whether the voters last reported their time so long ago that a proposer must ask again (R11.13). */
export function isComparisonDue(state: State, { install, votersMs }: InstalledState): boolean {
  return estimateTime(state) > Math.max(install.timeMs, votersMs) + leapMsMax
}

/**
 * Whether a voter's response to the last PROBE shows that its estimate differs from ours (R11.13). The voter
 * read its clock at some point between the PROBE and now, so comparing it with that whole interval ensures
 * that a network delay is never mistaken for skew.
 */
export function isSkewed(state: State, { timeMs }: Seen): boolean {
  const isAhead = timeMs > estimateTime(state) + skewMsMax
  const isBehind = timeMs < state.reads.lastProbeTimeMs - skewMsMax
  return isAhead || isBehind
}

/** Whether this member must start a round to align the estimates (R11.13). */
export function isAlignmentDue({ active, installed, view }: State): boolean {
  return active && installed?.isSkewed === true && !hasOpenRound(view)
}

// Timers

/**
 * Whether this member may propose a TICK or CLOCK. The last one must be committed (R5.19), and there must be
 * no halt, because both fire timers (R13.9).
 */
export function mayTick(state: State): boolean {
  if (isHalted(state)) return false

  const { proposals, commit } = state
  return !proposals.tickInFlight && proposals.tickIndex <= commit
}

/**
 * Returns the monotonic time at which this member will propose a TICK to fire the machine's next timer, or
 * `null` if it will not. Members wait in order of rank, so that normally only the first sends one (R11.5).
 */
export function tickDueMs(state: State): number | null {
  const { active, proposals, nowMs, timeouts } = state
  const { nextTimerMs } = state.clocks
  if (!active || nextTimerMs === null) return null
  if (proposals.tickDue || !mayTick(state)) return null

  const timerDueMs = nowMs + nextTimerMs - estimateTime(state)
  return timerDueMs + rankOf(state) * timeouts.tickMs
}

// The wall clock

/** Returns the wall clock's time, for use in a message. */
export function wallTimestamp({ clocks, nowMs }: State): number {
  return toMessageTime(clocks.wallOffsetMs + nowMs)
}

/** Returns how many milliseconds the wall clock is ahead of cluster time, or `null` if that is unknown. */
export function wallAhead(state: State): number | null {
  const { clusterOffsetMs, wallOffsetMs } = state.clocks
  if (clusterOffsetMs === null) return null
  return clamp(Math.round(wallOffsetMs - clusterOffsetMs), -timeMsMax, timeMsMax)
}

/** Handles the driver's periodic reading of the wall clock. */
export function onWall(state: State, { offsetMs }: InputOf<'wall'>): void {
  const clocks = writable(state)

  // If the wall clock was set, store its new distance from cluster time, or this member would misjudge
  // cluster time after a restart (R11.8).
  if (Math.abs(offsetMs - clocks.wallOffsetMs) > wallToleranceMs) markUnsaved(state)
  clocks.wallOffsetMs = offsetMs

  const { active, installed, applied } = state
  const aheadMs = wallAhead(state)
  if (!active || installed === null || aheadMs === null) return

  // The clocks in `timeOfDay` are outdated until the epoch's VIEW entry is applied (R11.4).
  if (applied <= installed.install.base) return

  clocks.clockDue = mayReportClock(state, installed) && hasClockChanged(state, aheadMs)
  trackClockError(state, aheadMs - clocks.timeOfDay.offsetMs)
}

function mayReportClock({ self, nowMs, clocks }: State, installed: InstalledState): boolean {
  const isWithinRateLimit = clocks.reportDueMs < nowMs + clockReportBurst * clockReportIntervalMs
  return isVoter(installed, self) && isWithinRateLimit
}

/** Whether this node's wall clock differs from what the group has on record for it. */
function hasClockChanged({ self, clocks }: State, aheadMs: number): boolean {
  const recorded = clocks.timeOfDay.clocks.find(({ nodeid }) => nodeid === self.nodeid)
  return recorded !== undefined && Math.abs(aheadMs - recorded.aheadMs) > wallToleranceMs
}

/** Records that the CLOCK entry is being proposed, and counts it toward the rate limit (R11.4). */
export function chargeClockReport(state: State): void {
  const clocks = writable(state)
  clocks.clockDue = false
  clocks.reportDueMs = Math.max(clocks.reportDueMs, state.nowMs) + clockReportIntervalMs
}

/** Drops a CLOCK that was not proposed yet. The next reading of the wall clock may call for another. */
export function cancelClockReport(state: State): void {
  writable(state).clockDue = false
}

export function buildClockBody(state: State): ClockBody {
  return {
    type: 'clock',
    timeMs: clusterTimestamp(state),
    nodeid: state.self.nodeid,
    aheadMs: wallAhead(state) as number,
  }
}

/**
 * Classifies this node's wall clock. A clock that differs from the time of day is `wrong` only if a quorum of
 * the clocks confirms that time. Otherwise it is `disputed`, because it may be the correct one (R11.10).
 */
export function classifyClock({ clocks }: State): 'right' | 'wrong' | 'disputed' {
  if (clocks.wrongReadings < wrongReadingsMin) return 'right'
  return isConfirmed(clocks.timeOfDay, wrongMsMin) ? 'wrong' : 'disputed'
}

/** Counts consecutive readings that are far from the time of day, and warns once for each such streak. */
function trackClockError(state: State, aheadMs: number): void {
  const clocks = writable(state)
  const isClose = Math.abs(aheadMs) < wrongMsMin
  clocks.wrongReadings = isClose ? 0 : clocks.wrongReadings + 1

  if (clocks.wrongReadings === wrongReadingsMin) warnAboutClock(state, aheadMs)
}

function warnAboutClock(state: State, aheadMs: number): void {
  const { nodeid } = state.self
  const distance = formatDuration(Math.abs(aheadMs))
  const direction = aheadMs > 0 ? 'ahead of' : 'behind'
  const advice =
    classifyClock(state) === 'wrong'
      ? 'Correct it, and synchronize it with NTP. If it is correct, most voters have a wrong clock: correct those.'
      : 'The voters disagree, so either may be wrong. Check the clocks of all hosts, and synchronize them with NTP.'

  const text = `The clock of node ${nodeid} is ${distance} ${direction} the time of the group. ${advice}`
  notify(state, { notice: 'wrong-clock', nodeid, aheadMs, text })
}

function formatDuration(durationMs: number): string {
  if (durationMs < 2 * dayMs) return `${Math.round(durationMs / secondMs)} s`
  return `${Math.round(durationMs / dayMs)} days`
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value))
}
