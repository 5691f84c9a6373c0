// The policy `votequorum` (docs/protocol, R5.21, R5.22, R5.44 and R5.45; docs/protocol/votequorum.pml). A
// commit needs all voters of its epoch. So a voter may drop out only if it can never continue that epoch: it
// was fenced, or is leaving.

import { sameBallot } from '../../model/ballot.ts'
import type { Participant } from '../../model/entry.ts'
import type { EpochRecord } from '../../model/storage-record.ts'
import type { InputOf } from '../input.ts'
import { type Evidence, notify } from '../output.ts'
import { memberKey, type PrepareResponse, type State } from '../state.ts'
import { candidatesOf, highestEpoch, isHere, type Promised } from './choose-log.ts'
import type { Attendance } from './primary.ts'
import { isApart } from './siblings.ts'

export const votersIn = ({ participants }: EpochRecord): Participant[] =>
  participants.filter(({ role }) => role === 'voter')

const votesIn = (epoch: EpochRecord, nodeid: number): boolean =>
  votersIn(epoch).some((voter) => voter.nodeid === nodeid)

const shows = ({ promise }: Pick<Promised, 'promise'>, { ballot }: EpochRecord): boolean =>
  sameBallot(promise.epoch.ballot, ballot)

/**
 * Whether a voter here knows that all voters of `epoch` have adopted it, and that none has continued without
 * it.
 */
function hasWitness({ voters }: Attendance, epoch: EpochRecord): boolean {
  return voters
    .filter((voter) => shows(voter, epoch) && votesIn(epoch, voter.nodeid))
    .some(({ promise }) => promise.sawCommit && !promise.isLeaving)
}

/** Returns the nodes that were reported as fenced in `epoch` (R5.22). */
const listFenced = ({ all }: Attendance, epoch: EpochRecord): number[] =>
  all.filter((member) => shows(member, epoch)).flatMap(({ promise }) => promise.fenced)

/** Whether condition 2b or 2c of R5.21 holds: no other voters can have continued from `epoch`. */
export function nobodyElseGoesOn(attendance: Attendance, epoch: EpochRecord): boolean {
  const { set, voters, nodeids } = attendance
  const isPresent = (nodeid: number): boolean => voters.some((voter) => voter.nodeid === nodeid)
  const needed = votersIn(epoch)
  // A restored backup has no epoch. The old group may still run on another node of the ring (R5.35).
  if (needed.length === 0) return set.nodeids.filter((nodeid) => nodeids.includes(nodeid)).every(isPresent)
  if (needed.every((participant) => isHere(participant, voters))) return true
  const fenced = listFenced(attendance, epoch)
  const areAccountedFor = needed.every(({ nodeid }) => isPresent(nodeid) || fenced.includes(nodeid))
  return areAccountedFor && hasWitness(attendance, epoch)
}

/**
 * Says what `epoch` proves in a view that is not primary. Only messages for operators depend on this.
 *
 * @param missing the nodes for which the view waits
 */
export function findEvidence(
  attendance: Attendance,
  epoch: EpochRecord,
  missing: readonly number[],
): Evidence {
  if (nobodyElseGoesOn(attendance, epoch)) return { data: 'complete', nodeids: [] }
  const absent = missing.filter((nodeid) => votesIn(epoch, nodeid))
  // The view waits because of a restore, or of a lost store.
  if (absent.length === 0) return { data: 'unknown', nodeids: missing }
  if (!hasWitness(attendance, epoch)) {
    return { data: absent.length === votersIn(epoch).length ? 'behind' : 'unknown', nodeids: absent }
  }
  const reported = listFenced(attendance, epoch)
  return { data: 'awaits-fencing', nodeids: absent.filter((nodeid) => !reported.includes(nodeid)) }
}

/** Notes a fencing report for this replica's epoch (R5.22). Returns false if it rejects the report. */
export function noteFenced(state: State, { nodeid, agoMs }: InputOf<'fenced'>): boolean {
  const isOutdated = state.nowMs - agoMs < (state.epochKnownMs ?? state.nowMs)
  if (isOutdated || state.view?.members.some((member) => member.nodeid === nodeid)) {
    notify(state, { notice: 'fencing-rejected', fenced: nodeid })
    return false
  }
  if (votesIn(state.epoch, nodeid)) state.fenced.add(nodeid)
  return true
}

/**
 * Marks the voters that take part in the next epoch as standbys: they leave (R5.44), or must catch up
 * (R5.45).
 */
export function markStandbys(
  attendance: Attendance,
  responses: readonly PrepareResponse[],
): readonly PrepareResponse[] {
  if (attendance.set.policy !== 'votequorum') return responses
  const epoch = highestEpoch(candidatesOf(attendance.all))
  // In a new or restored group, only the presence of the other voters makes the view primary.
  if (epoch === undefined || votersIn(epoch).length === 0) return responses
  const mayHandOver = hasWitness(attendance, epoch)
  return responses.map((response) => {
    const { isLeaving } = response.promise
    const hasVoted = votesIn(epoch, response.from.nodeid)
    const isStandby = hasVoted ? isLeaving && mayHandOver : isLeaving || !shows(response, epoch)
    return { ...response, isStandby }
  })
}

const mayChangeRole = ({ voters, role }: State): boolean => voters.policy === 'votequorum' && role === 'voter'

const isCommitted = ({ active, sawCommit, epoch }: State): boolean =>
  active && sameBallot(sawCommit, epoch.ballot)

/**
 * Returns the participants of this replica's epoch that could continue without it, now or when they have
 * caught up.
 */
function successors({ epoch, voters, self, leaving }: State): Participant[] {
  return epoch.participants.filter(
    (each) =>
      each.role !== 'learner' &&
      voters.nodeids.includes(each.nodeid) &&
      each.nodeid !== self.nodeid &&
      leaving.get(each.nodeid) !== each.incarnation,
  )
}

/** Whether each commit of this replica's epoch needs its ack, and probably each one of the next epoch. */
export const isNeededForCommits = (state: State): boolean =>
  mayChangeRole(state) && !state.isLeaving && votesIn(state.epoch, state.self.nodeid)

/** Whether this replica is a voter that has returned, and is still a standby in its epoch (R5.45). */
export const awaitsVote = (state: State): boolean =>
  mayChangeRole(state) && !state.isLeaving && !votesIn(state.epoch, state.self.nodeid)

/** Whether this replica must start a round to hand over (R5.44), or to vote again (R5.45). */
export function isRoleChangeDue(state: State): boolean {
  if (!mayChangeRole(state) || !isCommitted(state) || state.round?.install === null) return false
  const { nodeid } = state.self
  if (awaitsVote(state)) return state.installed?.upToDate.has(nodeid) === true
  return (
    state.isLeaving && votesIn(state.epoch, nodeid) && successors(state).some(({ role }) => role === 'voter')
  )
}

/**
 * The state of a leaving replica's hand-over (R5.44).
 *
 * - `done`: no voter that stays waits for this replica.
 * - `cut-off`: other voters may wait for it, but none of them is in the view.
 */
export type HandOver = 'pending' | 'done' | 'cut-off'

export function handOverOf(state: State): HandOver {
  const { epoch, view, voters, self, uncounted } = state
  if (!mayChangeRole(state) || uncounted !== null) return 'done'
  const others =
    view?.members
      .filter(({ nodeid }) => nodeid !== self.nodeid && voters.nodeids.includes(nodeid))
      .filter((member) => !isApart(state, view.claims.get(memberKey(member))?.group ?? null)) ?? []
  const hasLatecomer = others.some(({ nodeid }) => !epoch.participants.some((each) => each.nodeid === nodeid))
  const isNeeded = votesIn(epoch, self.nodeid) && (hasLatecomer || successors(state).length > 0)
  if (isCommitted(state)) return isNeeded ? 'pending' : 'done'
  if (others.length > 0) {
    // A standby that still catches up need not finish: the voters are in an epoch without its vote.
    const joined = state.joiner?.install
    return joined === undefined || votesIn(joined, self.nodeid) ? 'pending' : 'done'
  }
  return isNeeded ? 'cut-off' : 'done'
}
