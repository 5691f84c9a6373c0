// The time of day that a group agrees on (R11.4). It is cluster time plus an offset. Each voter reports how
// far its wall clock is ahead of cluster time, and the offset moves only as far as a quorum of these clocks
// agrees.

import type { EntryBody, VoterClock } from './entry.ts'
import { electorates, majorityOf, type VoterSet } from './group.ts'

/** The clocks of an epoch. */
interface EpochClocks {
  readonly voters: VoterSet
  /** One clock for each node of the voter set that participates. */
  readonly clocks: readonly VoterClock[]
}

export interface TimeOfDay extends EpochClocks {
  /** The time of day minus cluster time, in milliseconds. */
  readonly offsetMs: number
}

/** The time of day before the first VIEW entry. */
export const noTimeOfDay: TimeOfDay = { voters: { nodeids: [], policy: 'majority' }, clocks: [], offsetMs: 0 }

/**
 * Changes of a clock up to this size are ignored in VIEW entries, so that the time of day does not jitter.
 */
const jitterMsMax = 50

/** Returns the time of day after an entry. */
export function timeOfDayAfter(before: TimeOfDay, body: EntryBody): TimeOfDay {
  if (body.type === 'view') {
    return follow(before, { voters: body.voters, clocks: body.clocks.map((clock) => merged(before, clock)) })
  }
  if (body.type !== 'clock') return before
  const { nodeid, aheadMs } = body
  const clocks = before.clocks.map((clock) => (clock.nodeid === nodeid ? { nodeid, aheadMs } : clock))
  return follow(before, { voters: before.voters, clocks })
}

function merged({ clocks }: TimeOfDay, clock: VoterClock): VoterClock {
  const known = clocks.find(({ nodeid }) => nodeid === clock.nodeid)
  return known === undefined || Math.abs(clock.aheadMs - known.aheadMs) > jitterMsMax ? clock : known
}

function follow({ offsetMs }: TimeOfDay, epoch: EpochClocks): TimeOfDay {
  return { ...epoch, offsetMs: Math.min(Math.max(offsetMs, agreedMin(epoch)), agreedMax(epoch)) }
}

/** Returns the highest value that a quorum of the clocks has reached; `-Infinity` if they are no quorum. */
export const agreedMin = (epoch: EpochClocks): number => reachedByQuorum(epoch, (aheadMs) => aheadMs)

/** Returns the lowest value that a quorum of the clocks does not exceed; `Infinity` if they are no quorum. */
export const agreedMax = (epoch: EpochClocks): number => -reachedByQuorum(epoch, (aheadMs) => -aheadMs)

/** Whether a quorum of the clocks differs from the time of day by less than `withinMs`. */
export const isConfirmed = (timeOfDay: TimeOfDay, withinMs: number): boolean =>
  reachedByQuorum(timeOfDay, (aheadMs) => Number(Math.abs(aheadMs - timeOfDay.offsetMs) < withinMs)) === 1

/**
 * A quorum of clocks is a majority of each electorate, or with `votequorum`, of the voters that participate.
 */
function reachedByQuorum({ voters, clocks }: EpochClocks, score: (aheadMs: number) => number): number {
  const reached = electorates(voters).map((electorate) => {
    const scores = clocks
      .filter(({ nodeid }) => electorate.includes(nodeid))
      .map(({ aheadMs }) => score(aheadMs))
    const needed = majorityOf(voters.policy === 'votequorum' ? scores : electorate)
    return scores.sort((a, b) => b - a)[needed - 1] ?? Number.NEGATIVE_INFINITY
  })
  return Math.min(...reached)
}
