// Computes the time of day that a group agrees on (R11.4).
//
// Log entries are stamped with *cluster time*, the group's monotonic clock. The time of day is cluster time
// plus an offset. Each voter reports through the log how far its wall clock is ahead of cluster time. The
// offset follows these reports only as far as a quorum of them agrees, so that a minority of wrong clocks
// cannot move it.

import type { EntryBody, VoterClock } from './entry.ts'
import { electorates, majorityOf, type VoterSet } from './group.ts'

/** The clocks of an epoch. */
interface EpochClocks {
  readonly voters: VoterSet

  /** One clock for each voter that participates in the epoch. */
  readonly clocks: readonly VoterClock[]
}

export interface TimeOfDay extends EpochClocks {
  /** The time of day minus cluster time, in milliseconds. */
  readonly offsetMs: number
}

/** The time of day before the first VIEW entry. */
export const noTimeOfDay: TimeOfDay = { voters: { nodeids: [], policy: 'majority' }, clocks: [], offsetMs: 0 }

/** A VIEW entry must move a clock by more than this to count, so that the time of day does not jitter. */
const jitterMsMax = 50

/** Applies a log entry to the time of day. Only VIEW and CLOCK entries affect it. */
export function timeOfDayAfter(before: TimeOfDay, body: EntryBody): TimeOfDay {
  if (body.type === 'view') {
    const clocks = body.clocks.map((clock) => ignoreJitter(before, clock))
    return adjustOffset(before, { voters: body.voters, clocks })
  }

  if (body.type === 'clock') {
    const { nodeid, aheadMs } = body
    const clocks = before.clocks.map((clock) => (clock.nodeid === nodeid ? { nodeid, aheadMs } : clock))
    return adjustOffset(before, { voters: before.voters, clocks })
  }

  return before
}

/** Returns the reported clock, or the node's previous report if the two barely differ. */
function ignoreJitter({ clocks }: TimeOfDay, reported: VoterClock): VoterClock {
  const previous = clocks.find(({ nodeid }) => nodeid === reported.nodeid)
  if (previous === undefined) return reported

  const hasMoved = Math.abs(reported.aheadMs - previous.aheadMs) > jitterMsMax
  return hasMoved ? reported : previous
}

/** Clamps the offset to the range that the epoch's clocks agree on. */
function adjustOffset(before: TimeOfDay, epoch: EpochClocks): TimeOfDay {
  const offsetMs = Math.min(Math.max(before.offsetMs, agreedMin(epoch)), agreedMax(epoch))
  return { ...epoch, offsetMs }
}

/** Returns the highest offset that a quorum of the clocks has reached, or `-Infinity` without a quorum. */
export function agreedMin(epoch: EpochClocks): number {
  return findQuorumScore(epoch, (aheadMs) => aheadMs)
}

/** Returns the lowest offset that a quorum of the clocks does not exceed, or `Infinity` without a quorum. */
export function agreedMax(epoch: EpochClocks): number {
  // Negating the offsets turns the search for the highest into a search for the lowest.
  return -findQuorumScore(epoch, (aheadMs) => -aheadMs)
}

/** Whether a quorum of the clocks differs from the time of day by less than `withinMs`. */
export function isConfirmed(timeOfDay: TimeOfDay, withinMs: number): boolean {
  const oneIfClose = (aheadMs: number) => (Math.abs(aheadMs - timeOfDay.offsetMs) < withinMs ? 1 : 0)
  return findQuorumScore(timeOfDay, oneIfClose) === 1
}

/**
 * Scores every clock, and returns the highest score that a quorum reaches. A quorum is a majority of each
 * electorate, except that the `votequorum` policy counts only the voters that participate.
 */
function findQuorumScore({ voters, clocks }: EpochClocks, score: (aheadMs: number) => number): number {
  const majorityScores = electorates(voters).map((electorate) => {
    const scores = clocks
      .filter(({ nodeid }) => electorate.includes(nodeid))
      .map(({ aheadMs }) => score(aheadMs))
      .sort((a, b) => b - a)

    const majority = majorityOf(voters.policy === 'votequorum' ? scores : electorate)
    return scores[majority - 1] ?? Number.NEGATIVE_INFINITY
  })

  return Math.min(...majorityScores)
}
