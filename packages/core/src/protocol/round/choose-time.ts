// The cluster time and the clocks with which an epoch starts (R11.3, R11.8). If clocks disagree, the earlier
// time wins, so that leases expire late rather than early.

import { noBallot, sameBallot } from '../../model/ballot.ts'
import { roleUnder } from '../../model/group.ts'
import { agreedMax, agreedMin } from '../../model/time-of-day.ts'
import type { Install, PromiseMessage } from '../../wire/messages.ts'
import type { PrepareResponse, State } from '../state.ts'
import { toMessageTime } from '../time.ts'
import { highestEpoch } from './choose-log.ts'

/** The clocks of a participant, at the moment of the decision. */
interface Reading extends PrepareResponse {
  readonly isVoter: boolean
  readonly wallMs: number
  /** Estimate of cluster time. */
  readonly timeMs: number
}

/** Returns the time and the clocks for an INSTALL. `responses` are those of its participants. */
export function chooseTime(
  { nowMs }: State,
  { voters, participants, donors }: Pick<Install, 'voters' | 'participants' | 'donors'>,
  responses: readonly PrepareResponse[],
): Pick<Install, 'timeMs' | 'clocks'> {
  // Each donor's log contains the base. The one that ends earliest is closest to the chosen log.
  const [{ logTimeMs = 0, timeOfDayOffsetMs = 0 } = {}] = responses
    .filter(({ from }) => donors.includes(from.incarnation))
    .map(({ promise }) => promise)
    .sort((a, b) => a.logTimeMs - b.logTimeMs)
  const readings = responses.map((response): Reading => {
    const { from, promise, atMs } = response
    const wallMs = toMessageTime(promise.wallMs + nowMs - atMs)
    const timeMs = hasEpoch(promise) ? promise.timeMs + nowMs - atMs : wallMs - timeOfDayOffsetMs
    const isVoter = participants.some(
      (each) => each.incarnation === from.incarnation && each.role === 'voter',
    )
    return { ...response, isVoter, wallMs, timeMs }
  })
  const timeMs = toMessageTime(Math.max(logTimeMs, agreedTime(voters, readings)))
  return { timeMs, clocks: clocksOf(inVoterSet(voters, readings), ({ wallMs }) => wallMs - timeMs) }
}

function agreedTime(voters: Install['voters'], readings: readonly Reading[]): number {
  const ofVoters = inVoterSet(voters, readings)
  const estimates = { voters, clocks: clocksOf(ofVoters, ({ timeMs }) => timeMs) }
  const known = readings.filter(({ promise }) => hasEpoch(promise))
  const newest = highestEpoch(preferVoters(known))?.ballot ?? noBallot
  const ofNewest = known.filter(({ promise }) => sameBallot(promise.epoch.ballot, newest))
  const lasting = ofNewest.filter(hasLasted)
  if (lasting.length > 0) return Math.min(lowMedian(lasting), agreedMax(estimates))
  // The estimates now depend on wall clocks (R11.8). Only a forced epoch can lack a quorum: then all voters
  // must agree.
  const earliestMs = Math.min(...ofVoters.map(({ timeMs }) => timeMs))
  const confirmedMs = Math.max(agreedMin(estimates), earliestMs)
  return Math.min(confirmedMs, lowMedian(ofNewest), ...known.filter(hasLasted).map(({ timeMs }) => timeMs))
}

/** Returns the readings of the voters, including those that take part as standbys (R5.44, R5.45). */
const inVoterSet = (voters: Install['voters'], readings: readonly Reading[]): Reading[] =>
  readings.filter(
    ({ from, promise }) => roleUnder(voters, from.nodeid, promise.role !== 'learner') === 'voter',
  )

const clocksOf = (readings: readonly Reading[], read: (reading: Reading) => number): Install['clocks'] =>
  readings.map((reading) => ({ nodeid: reading.from.nodeid, aheadMs: read(reading) }))

/**
 * False for a blank member and for a restored one. Neither has compared its clocks with those of this group.
 */
const hasEpoch = ({ blank, epoch }: PromiseMessage): boolean => !blank && !sameBallot(epoch.ballot, noBallot)

/**
 * True if the member has kept running since it adopted its epoch, so that its estimate needs no wall clock.
 */
const hasLasted = ({ promise }: Reading): boolean => promise.adoptedHere

/** Returns the readings of the voters; all readings if none is a voter's. */
function preferVoters(readings: readonly Reading[]): readonly Reading[] {
  const voting = readings.filter(({ isVoter }) => isVoter)
  return voting.length > 0 ? voting : readings
}

/** Returns the median estimate, or the lower of the two middle ones; `Infinity` if there is none. */
function lowMedian(readings: readonly Reading[]): number {
  const times = preferVoters(readings).map(({ timeMs }) => timeMs)
  return times.sort((a, b) => b - a)[Math.floor(times.length / 2)] ?? Number.POSITIVE_INFINITY
}
