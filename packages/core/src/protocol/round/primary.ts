// Decides whether the responses of a round make the view primary (docs/protocol, "When a view is primary").

import {
  allVoters,
  electorates,
  type GroupId,
  isMajority,
  isQuorum,
  roleUnder,
  sameGroup,
  sameVoters,
  unite,
  type VoterSet,
} from '../../model/group.ts'
import { type RingId, type Role, sameRing } from '../../model/identity.ts'
import type { EpochRecord } from '../../model/storage-record.ts'
import type { PromiseMessage } from '../../wire/messages.ts'
import type { Obstacle } from '../output.ts'
import { memberKey, type PrepareResponse, type RoundResponses, type State, type ViewState } from '../state.ts'
import { absentVoters, candidatesOf, highestEpoch, isIntact, type Promised } from './choose-log.ts'
import { mayNeverHaveStarted, namesGroup } from './strangers.ts'
import { findEvidence, nobodyElseGoesOn, votersIn } from './votequorum.ts'

/** Facts about the members, as the coordinator knows them when it decides. */
export interface Attendance {
  /** The voter set that the round uses (R5.37). */
  readonly set: VoterSet
  /** PROMISEs of the voters. Members that do not count, such as strangers (R5.25), are left out. */
  readonly voters: readonly Promised[]
  /** PROMISEs of all members that count, whatever their role. */
  readonly all: readonly Promised[]
  /** Node ids of the members that have not responded. */
  readonly silent: readonly number[]
  /** True if any response, even a stranger's, shows that a group exists (R5.23). */
  readonly groupKnown: boolean
  readonly ring: RingId
  readonly nodeids: readonly number[]
}

/**
 * Returns the voter set that a round uses: that of the highest epoch shown, never the coordinator's own
 * (R5.37). If no epoch is shown, the round can only start a group, or be forced.
 */
export function votersOf(
  state: State,
  group: GroupId | null,
  responses: readonly PrepareResponse[],
): VoterSet {
  const ours = responses.filter(({ promise }) => group && promise.group && sameGroup(promise.group, group))
  return (candidatesOf(ours)[0] ?? ours.find(namesGroup))?.promise.voters ?? state.voters
}

/** @param responses responses of the members that count */
export function attendanceOf(
  round: RoundResponses,
  view: ViewState,
  voters: VoterSet,
  responses: readonly PrepareResponse[],
): Attendance {
  const promised = ({ from, promise }: PrepareResponse): Promised => ({ nodeid: from.nodeid, promise })
  const silent = view.members.filter((member) => {
    const key = memberKey(member)
    return !round.promises.has(key) && !round.refusals.has(key)
  })
  const groupKnown =
    [...round.promises.values()].some(({ promise }) => showsGroup(promise, voters)) ||
    [...round.refusals.values()].some((refusal) => refusal.showsGroup)
  return {
    set: voters,
    voters: votingIn(voters, responses).map(promised),
    all: responses.map(promised),
    silent: silent.map(({ nodeid }) => nodeid),
    groupKnown,
    ring: view.ring,
    nodeids: view.nodeids,
  }
}

/**
 * Whether a PROMISE forbids these voters to start a new group (R5.23). A group that may never have started
 * does not, if all of its voters must respond anyway (R5.26).
 */
function showsGroup(promise: PromiseMessage, { nodeids }: VoterSet): boolean {
  if (promise.group === null) return promise.commit > 0
  return (
    !mayNeverHaveStarted(promise) || !allVoters(promise.voters).every((nodeid) => nodeids.includes(nodeid))
  )
}

/**
 * Why a primary view may trust its logs.
 *
 * - `bootstrap`: the group is new, so nothing was ever committed.
 * - `complete`: every committed entry is in one of the logs.
 * - `operator`: too few voters are intact to show that, but an operator has forced or restored the log.
 */
type Basis = 'bootstrap' | 'complete' | 'operator'

type Primary =
  | { readonly primary: 'yes'; readonly basis: Basis }
  | { readonly primary: 'no'; readonly obstacle: Obstacle }

const yes = (basis: Basis): Primary => ({ primary: 'yes', basis })

const no = (obstacle: Obstacle): Primary => ({ primary: 'no', obstacle })

/** Decides whether the view is primary (R5.20, R5.21). */
export function judgeView(attendance: Attendance): Primary {
  const { set, voters, all } = attendance
  const epoch = highestEpoch(candidatesOf(all))
  const missing = absentVoters(set, voters)
  if (epoch === undefined) return bootstrap(attendance, missing)
  if (lacksCorosyncQuorum(attendance)) return noQuorum(attendance, epoch, missing)

  const intact = intactVoters(attendance, epoch)
  const enough = set.policy === 'majority' ? isQuorum(set, intact) : nobodyElseGoesOn(attendance, epoch)
  if (enough) return yes('complete')

  const awaited = missing.length > 0 ? missing : absentListed(all)
  if (awaited.length > 0) return noQuorum(attendance, epoch, awaited)

  return judgeLostData(attendance, epoch)
}

/**
 * Decides about a view in which every voter is present, but too few are intact for the ordinary rule. If the
 * voters without data could have committed an entry on their own, the group waits. Their volumes may merely
 * be unmounted, and continuing would silently undo confirmed commands, for example by granting a lock for a
 * second time.
 */
function judgeLostData(attendance: Attendance, epoch: EpochRecord): Primary {
  const { set } = attendance
  const lost = votersWithoutData(attendance, epoch)
  const waiting = no({ reason: 'lost-data', nodeids: lost })

  // With this policy, even a single voter may have continued alone (R5.21).
  if (set.policy === 'votequorum') return waiting

  // Exactly half of the voters, such as one of two, cannot have committed anything without the other half.
  const mayLackEntries = electorates(set).some((electorate) => isMajority(electorate, lost))
  if (!mayLackEntries) return yes('complete')

  const hasIntactVoter = lost.length < allVoters(set).length
  return hasIntactVoter && isChosenByOperator(set, epoch) ? yes('operator') : waiting
}

/** Only a forced round or a restore creates an epoch whose participants are no quorum (R5.30, R5.35). */
function isChosenByOperator(set: VoterSet, epoch: EpochRecord): boolean {
  const voting = votersIn(epoch).map(({ nodeid }) => nodeid)
  return !isQuorum(set, voting)
}

/** Returns the nodes of the present voters that remember all their acks (R2.2). */
function intactVoters({ voters }: Attendance, epoch: EpochRecord): number[] {
  return voters.filter((voter) => isIntact(voter, epoch)).map(({ nodeid }) => nodeid)
}

function votersWithoutData(attendance: Attendance, epoch: EpochRecord): number[] {
  const intact = intactVoters(attendance, epoch)
  return attendance.voters.map(({ nodeid }) => nodeid).filter((nodeid) => !intact.includes(nodeid))
}

function noQuorum(attendance: Attendance, epoch: EpochRecord, missing: readonly number[]): Primary {
  if (missing.length === 0) return no({ reason: 'no-quorum', missing })

  const withoutData = votersWithoutData(attendance, epoch)
  return no({
    reason: 'no-quorum',
    missing,
    ...(withoutData.length > 0 && { withoutData }),
    ...(attendance.set.policy === 'votequorum' && { evidence: findEvidence(attendance, epoch, missing) }),
  })
}

/**
 * Returns the absent nodes that blank members name as voters. Such a member may have forgotten a change that
 * made these nodes voters (R5.41).
 */
export function absentListed(all: readonly Promised[]): number[] {
  const listed = unite(...all.map(({ promise }) => (promise.blank ? allVoters(promise.voters) : [])))
  const present = all.filter(({ promise }) => promise.role !== 'learner').map(({ nodeid }) => nodeid)
  return listed.filter((nodeid) => !present.includes(nodeid))
}

/** Decides whether a new group may start (R5.23). */
function bootstrap(attendance: Attendance, missing: readonly number[]): Primary {
  const { set, voters, silent, groupKnown } = attendance

  // A blank voter that waits for the others must not report a lost quorum, which would invite `force`.
  if (missing.length > 0) return no({ reason: 'bootstrap', missing })
  if (lacksCorosyncQuorum(attendance)) return no({ reason: 'no-quorum', missing: [] })
  if (silent.length > 0) return no({ reason: 'bootstrap', missing: silent })
  if (groupKnown) return no({ reason: 'bootstrap', missing: [] })

  // The standby of an ignored group names that group's voters, and not its configuration (R5.26).
  const dissenting = voters.filter(
    ({ promise }) => !mayNeverHaveStarted(promise) && !sameVoters(promise.voters, set),
  )
  if (dissenting.length > 0) {
    return no({ reason: 'strangers', nodeids: dissenting.map(({ nodeid }) => nodeid), data: 'none' })
  }
  return yes('bootstrap')
}

const lacksCorosyncQuorum = (attendance: Attendance): boolean =>
  attendance.set.policy === 'votequorum' && !servicesAgree(attendance)

/** Whether condition 1 of R5.21 holds. */
function servicesAgree({ voters, ring }: Attendance): boolean {
  const quorate = voters.every(({ promise: { quorum } }) => quorum?.quorate === true)
  const ofThisRing = voters.every(({ promise: { quorum } }) => quorum !== null && sameRing(quorum.ring, ring))
  return quorate && ofThisRing
}

/** Returns a member's role under these voters, which may differ from those in its PROMISE. */
export function roleIn(voters: VoterSet, { from, promise, isStandby }: PrepareResponse): Role {
  const role = roleUnder(voters, from.nodeid, promise.role !== 'learner')
  return role === 'voter' && isStandby ? 'standby' : role
}

export const votingIn = (voters: VoterSet, responses: readonly PrepareResponse[]): PrepareResponse[] =>
  responses.filter((response) => roleIn(voters, response) === 'voter')
