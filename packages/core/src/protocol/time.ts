// Cluster time and the time of day (docs/protocol.md, section 11).

import { noBallot, sameBallot } from '../model/ballot.ts'
import type { ClockBody, VoterClock } from '../model/entry.ts'
import { allVoters, type VoterSet } from '../model/group.ts'
import type { Process } from '../model/identity.ts'
import { hasChanged, highMedian, timeOfDayOffset } from '../model/time-of-day.ts'
import { timeMsMax } from '../wire/fields.ts'
import type { Install, Probe, Seen } from '../wire/messages.ts'
import { epochOfVoter, participantOf, reachedByEnough } from './counting.ts'
import type { AppliedInput, InputOf } from './input.ts'
import { notify } from './output.ts'
import { highestEpoch } from './round/choose-log.ts'
import { votingIn } from './round/primary.ts'
import { rankOf } from './round/takeover.ts'
import type { InstalledState, PrepareResponse, ProbeState, State } from './state.ts'

// Cluster time

/** An entry's time may be at most this far ahead of the time that the messages of its epoch show (R11.9). */
export const leapMsMax = 5000

/** Returns this member's estimate of cluster time, which advances with its monotonic clock (R11.2). 0 if unknown. */
export function estimateTime({ clusterOffsetMs, nowMs }: State): number {
  // If the wall clock was set back by decades before a restart, the result lies before 1970 and means nothing.
  return clusterOffsetMs === null ? 0 : Math.max(0, clusterOffsetMs + nowMs)
}

/** Rounds a time down, and limits it to what messages can contain. */
export const toMessageTime = (timeMs: number): number => Math.floor(Math.min(timeMsMax, Math.max(0, timeMs)))

/** Continues from the time in INSTALL, even if this member's estimate is ahead of it (R11.6). */
export function beginTime(state: State, { timeMs, roundMs }: Install): void {
  const { nowMs, promise } = state
  // `roundMs` is the time from the coordinator's PREPARE to its INSTALL. If more time has passed here since the
  // PREPARE, INSTALL is late, and the difference is added to its time.
  const waitedMs = Math.max(0, nowMs - (promise?.atMs ?? nowMs) - roundMs)
  state.clusterOffsetMs = timeMs === 0 ? null : timeMs + waitedMs - nowMs
}

/** Returns the time for a PROMISE: this member's estimate, but at least the time of each uncommitted entry. */
export function promisedTime(state: State): number {
  const { log, commit } = state
  const times = log.slice(commit, log.last).map(({ body }) => body.timeMs)
  return toMessageTime(times.reduce((highest, timeMs) => Math.max(highest, timeMs), estimateTime(state)))
}

export function noteAppliedTime(state: State, { timeMs, nextTimerMs, clocks }: AppliedInput): void {
  const { clusterOffsetMs, nowMs } = state
  // The estimate never goes back to the applied time, which is older by the duration of a commit (R11.2).
  state.clusterOffsetMs = Math.max(timeMs - nowMs, clusterOffsetMs ?? Number.NEGATIVE_INFINITY)
  state.nextTimerMs = nextTimerMs
  state.clocks = clocks
}

export function noteVoterTime(state: State, from: Process, { ballot, timeMs }: Probe | Seen): void {
  const installed = epochOfVoter(state, from, ballot)
  if (installed === null) return
  const { install, voterTimes } = installed
  voterTimes.set(from.nodeid, Math.max(timeMs, voterTimes.get(from.nodeid) ?? 0))
  installed.votersMs = reachedByEnough(install, (nodeid) => voterTimes.get(nodeid) ?? 0)
}

/**
 * Returns the latest time that an entry may have now (R11.9). This limit depends only on messages of the epoch, so that
 * all participants accept the same entries.
 */
const latestTime = ({ timeMs, votersMs }: InstalledState): number => Math.max(timeMs, votersMs) + leapMsMax

/** Notes the time of a new entry. Returns false if it is too far ahead, and the entry must be dropped (R11.9). */
export function acceptTime(state: State, timeMs: number): boolean {
  const { installed } = state
  if (installed === null) return true
  if (timeMs > latestTime(installed)) return false
  installed.timeMs = Math.max(installed.timeMs, timeMs)
  return true
}

/** Whether participants would accept an entry with this member's estimate. If not, it must send a PROBE (R11.9). */
export const isTimely = (state: State, installed: InstalledState): boolean =>
  toMessageTime(estimateTime(state)) <= latestTime(installed)

/** Goes back to the voters' time if their responses to a PROBE show that this member's clock has leapt (R11.9). */
export function followVoters(state: State, installed: InstalledState, { timeMs }: ProbeState): void {
  if (timeMs <= latestTime(installed)) return
  const aheadMs = timeMs - Math.max(installed.timeMs, installed.votersMs)
  state.clusterOffsetMs = (state.clusterOffsetMs as number) - aheadMs
}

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

/** Returns the cluster time with which a new group starts: the median of the voters' wall clocks (R11.3). */
export const firstTime = (state: State, voters: VoterSet, responses: readonly PrepareResponse[]): number =>
  highMedian(
    votersOf(voters, responses).map((response) => response.promise.wallMs + sinceMs(state, response)),
  )

/** Returns the cluster time with which the next epoch starts; 0 if no member knows it (R11.3, R11.8). */
export function newestTime(state: State, voters: VoterSet, responses: readonly PrepareResponse[]): number {
  const known = responses.filter(({ promise }) => promise.timeMs > 0)
  const newest = highestEpoch(votersOf(voters, known))?.ballot ?? noBallot
  const ofNewest = known.filter(({ promise }) => sameBallot(promise.epoch.ballot, newest))
  const timesOf = (some: readonly PrepareResponse[]): number[] =>
    some.map((response) => response.promise.timeMs + sinceMs(state, response))
  const lasting = timesOf(ofNewest.filter(hasLasted))
  if (lasting.length > 0) return highMedian(lasting)
  // All members of the newest epoch have restarted, so their estimates depend on their wall clocks. If a member of an
  // older epoch has kept running, the next epoch starts at that member's estimate or earlier (R11.8).
  return Math.min(lowMedian(timesOf(ofNewest)), ...timesOf(known.filter(hasLasted)))
}

/** Returns the responses of the voters; all responses if no voter has responded. */
function votersOf(voters: VoterSet, responses: readonly PrepareResponse[]): readonly PrepareResponse[] {
  const voting = votingIn(voters, responses)
  return voting.length > 0 ? voting : responses
}

/** True if the member has kept running since it adopted its epoch. A blank member has adopted none. */
const hasLasted = ({ promise }: PrepareResponse): boolean => promise.adoptedHere && !promise.blank

const sinceMs = ({ nowMs }: State, { atMs }: PrepareResponse): number => nowMs - atMs

/** Returns the median. If there are two middle values, returns the lower one; if there are no times, 0. */
const lowMedian = (times: readonly number[]): number =>
  times.toSorted((a, b) => b - a)[Math.floor(times.length / 2)] ?? 0

// The time of day

export const promisedWall = ({ wallOffsetMs, nowMs }: State): number => toMessageTime(wallOffsetMs + nowMs)

/** Returns wall clock minus cluster time; `null` if cluster time is unknown. */
export function wallAhead({ clusterOffsetMs, wallOffsetMs }: State): number | null {
  if (clusterOffsetMs === null) return null
  return Math.max(-timeMsMax, Math.min(timeMsMax, Math.round(wallOffsetMs - clusterOffsetMs)))
}

/** Returns the voters' clocks for an INSTALL with the cluster time `timeMs`. */
export function shownClocks(
  state: State,
  voters: VoterSet,
  responses: readonly PrepareResponse[],
  timeMs: number,
): VoterClock[] {
  const voting = votingIn(voters, responses)
  return allVoters(voters).map((nodeid) => {
    const response = voting.find(({ from }) => from.nodeid === nodeid)
    if (response === undefined || timeMs === 0) return { nodeid, aheadMs: null }
    return { nodeid, aheadMs: toMessageTime(response.promise.wallMs + sinceMs(state, response)) - timeMs }
  })
}

// Limits of a voter's CLOCK entries (R11.4)

/** Largest change of the wall clock that causes no entry. */
const ignoredMsMax = 250
/** Shortest average time between two entries. */
const reportMs = 10_000
/** Number of entries that may be sent in a burst, after a time without any. */
const reportsAtOnce = 5

export function onWall(state: State, { offsetMs }: InputOf<'wall'>): void {
  // If the wall clock was set, store its new difference from cluster time. With the old difference, this member would
  // estimate a wrong cluster time after a restart (R11.8).
  if (Math.abs(offsetMs - state.wallOffsetMs) > ignoredMsMax) state.unsaved = true
  state.wallOffsetMs = offsetMs
  const { active, installed, applied, clocks } = state
  const aheadMs = wallAhead(state)
  // Until the VIEW entry of the epoch is applied, `clocks` are outdated (R11.4).
  if (!active || installed === null || applied <= installed.install.base || aheadMs === null) return
  state.clockDue = mayReport(state, installed) && isNews(state, aheadMs)
  checkClock(state, aheadMs - timeOfDayOffset(clocks))
}

const mayReport = ({ self, nowMs, reportDueMs }: State, installed: InstalledState): boolean =>
  participantOf(installed, self)?.role === 'voter' && reportDueMs < nowMs + reportsAtOnce * reportMs

function isNews({ self, clocks }: State, aheadMs: number): boolean {
  const known = clocks.find(({ nodeid }) => nodeid === self.nodeid)
  return known !== undefined && hasChanged(known, aheadMs, ignoredMsMax)
}

/** Returns a new CLOCK entry of this voter, and counts it towards the limit (R11.4). */
export function reportClock(state: State): ClockBody {
  state.reportDueMs = Math.max(state.reportDueMs, state.nowMs) + reportMs
  const { nodeid } = state.self
  const timeMs = toMessageTime(estimateTime(state))
  return { type: 'clock', timeMs, nodeid, aheadMs: wallAhead(state) as number }
}

// A clock is wrong if `wrongReadingsMin` readings in a row are at least `wrongMsMin` from the time of day (R11.10).
const wrongMsMin = 60_000
const wrongReadingsMin = 3

export const hasWrongClock = ({ wrongReadings }: State): boolean => wrongReadings >= wrongReadingsMin

/** Reports a wrong wall clock of this node. Repeats the report only if the clock was right in the meantime. */
function checkClock(state: State, aheadMs: number): void {
  state.wrongReadings = Math.abs(aheadMs) < wrongMsMin ? 0 : state.wrongReadings + 1
  if (state.wrongReadings !== wrongReadingsMin) return
  const { nodeid } = state.self
  const text = `The clock of node ${nodeid} is ${distance(aheadMs)} the time of the group. Correct it, and synchronize it with NTP. If it is correct, most voters have a wrong clock: correct those.`
  notify(state, { notice: 'wrong-clock', nodeid, aheadMs, text })
}

const dayMs = 86_400_000

function distance(aheadMs: number): string {
  const size = Math.abs(aheadMs)
  const length = size < 2 * dayMs ? `${Math.round(size / 1000)} s` : `${Math.round(size / dayMs)} days`
  return `${length} ${aheadMs > 0 ? 'ahead of' : 'behind'}`
}
