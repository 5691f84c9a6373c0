// Chooses the cluster time at which an epoch starts. Each participant's PROMISE carries its estimate of
// cluster time and a reading of its wall clock. Where these disagree, the earlier time wins, so that leases
// expire late rather than early.
//
// The best estimates come from members that have kept running since they adopted the latest epoch, because
// those depend only on monotonic clocks (R11.3). A member that restarted had to derive its estimate from its
// wall clock, which may be wrong, so a quorum must back it up (R11.8). See docs/protocol/state.md.

import { noBallot, sameBallot } from '../../model/ballot.ts'
import { roleUnder, type VoterSet } from '../../model/group.ts'
import { agreedMax, agreedMin } from '../../model/time-of-day.ts'
import type { Install, PromiseMessage } from '../../wire/messages.ts'
import type { State } from '../state.ts'
import { toMessageTime } from '../time.ts'
import { highestEpoch } from './choose-log.ts'
import type { PrepareResponse } from './round-state.ts'

/** A participant's clocks, extrapolated to the moment of the decision. */
interface Reading extends PrepareResponse {
  /** True if the participant votes in the new epoch. */
  readonly isVoter: boolean

  readonly wallMs: number
  readonly estimateMs: number
}

type LogTimes = Pick<PromiseMessage, 'logTimeMs' | 'timeOfDayOffsetMs'>

/** Returns the start time for an INSTALL, and how far each voter's wall clock is ahead of that time. */
export function chooseTime(
  { nowMs }: State,
  { voters: voterSet, participants, donors }: Pick<Install, 'voters' | 'participants' | 'donors'>,
  responses: readonly PrepareResponse[],
): Pick<Install, 'timeMs' | 'clocks'> {
  const { logTimeMs, timeOfDayOffsetMs } = findLogTimes(donors, responses)

  const readings = responses.map((response): Reading => {
    const { from, promise, atMs } = response
    const isVoter = participants.some(
      ({ incarnation, role }) => incarnation === from.incarnation && role === 'voter',
    )
    const wallMs = toMessageTime(promise.wallMs + nowMs - atMs)

    // A member without an estimate is assumed to have the group's time of day on its wall clock.
    const estimateMs = hasEstimate(promise) ? promise.timeMs + nowMs - atMs : wallMs - timeOfDayOffsetMs
    return { ...response, isVoter, wallMs, estimateMs }
  })

  // The epoch must not start before the last entry of the log that it continues.
  const timeMs = toMessageTime(Math.max(logTimeMs, combineEstimates(voterSet, readings)))
  const clocks = toClocks(filterByVoterSet(voterSet, readings), ({ wallMs }) => wallMs - timeMs)
  return { timeMs, clocks }
}

/**
 * Returns the times at the end of the chosen log. Every donor has that log, possibly followed by further
 * entries, so the donor whose log ends earliest is the closest match.
 */
function findLogTimes(donors: Install['donors'], responses: readonly PrepareResponse[]): LogTimes {
  const earliestFirst = responses
    .filter(({ from }) => donors.includes(from.incarnation))
    .map(({ promise }) => promise)
    .sort((a, b) => a.logTimeMs - b.logTimeMs)

  return earliestFirst[0] ?? { logTimeMs: 0, timeOfDayOffsetMs: 0 }
}

function combineEstimates(voterSet: VoterSet, readings: readonly Reading[]): number {
  const voterReadings = filterByVoterSet(voterSet, readings)

  // Present the estimates as clocks, so that `agreedMin` and `agreedMax` can find what a quorum agrees on.
  const estimates = { voters: voterSet, clocks: toClocks(voterReadings, estimateOf) }

  const informed = readings.filter(({ promise }) => hasEstimate(promise))
  const latestBallot = highestEpoch(preferVoters(informed))?.ballot ?? noBallot
  const inLatestEpoch = informed.filter(({ promise }) => sameBallot(promise.epoch.ballot, latestBallot))

  // Trust the members that kept running, unless a quorum of the voters has an earlier time (R11.3).
  const survivors = inLatestEpoch.filter(hasKeptRunning)
  if (survivors.length > 0) return Math.min(lowMedian(survivors), agreedMax(estimates))

  // Otherwise, go no further than the time that a quorum has reached (R11.8). With `votequorum`, the
  // present voters may be no majority, in which case all of them must have reached the time.
  const earliestMs = Math.min(...voterReadings.map(estimateOf))
  const confirmedMs = Math.max(agreedMin(estimates), earliestMs)

  // A survivor of an older epoch also sets a limit, because its estimate does not depend on a wall clock.
  const olderSurvivors = informed.filter(hasKeptRunning)
  return Math.min(confirmedMs, lowMedian(inLatestEpoch), ...olderSurvivors.map(estimateOf))
}

/** Returns the median estimate, or the lower of the two middle ones, or infinity if there are none. */
function lowMedian(readings: readonly Reading[]): number {
  const descending = preferVoters(readings)
    .map(estimateOf)
    .sort((a, b) => b - a)
  return descending[Math.floor(descending.length / 2)] ?? Number.POSITIVE_INFINITY
}

/** Returns the voters' readings, or all readings if none comes from a voter. */
function preferVoters(readings: readonly Reading[]): readonly Reading[] {
  const voterReadings = readings.filter(({ isVoter }) => isVoter)
  return voterReadings.length > 0 ? voterReadings : readings
}

/** Returns the readings from the voter set, including voters that are standbys for now (R5.44, R5.45). */
function filterByVoterSet(voterSet: VoterSet, readings: readonly Reading[]): Reading[] {
  return readings.filter(({ from, promise }) => {
    const mayVote = promise.role !== 'learner'
    return roleUnder(voterSet, from.nodeid, mayVote) === 'voter'
  })
}

function toClocks(readings: readonly Reading[], getValue: (reading: Reading) => number): Install['clocks'] {
  return readings.map((reading) => ({ nodeid: reading.from.nodeid, aheadMs: getValue(reading) }))
}

/** False for a member that is blank or was restored from a backup, as neither knows this group's time. */
function hasEstimate({ blank, epoch }: PromiseMessage): boolean {
  return !blank && !sameBallot(epoch.ballot, noBallot)
}

function hasKeptRunning({ promise }: Reading): boolean {
  return promise.adoptedHere
}

function estimateOf(reading: Reading): number {
  return reading.estimateMs
}
