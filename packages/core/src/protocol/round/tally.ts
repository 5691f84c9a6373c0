// Selects the PROMISEs that count in a round, and determines which group the round continues.
//
// Normally all members belong to the same group, and every PROMISE counts. The exceptions are members of
// other groups (strangers.ts), and two processes that claim the same node's vote. In addition, a member of a
// generation that an operator has given up (generations.ts) counts as blank, as if it had no data, so that
// its log cannot come back. The members' versions are checked later, once the log is chosen (R5.33).

import { noBallot } from '../../model/ballot.ts'
import { emptyChain } from '../../model/entry.ts'
import { type GroupId, sameGroup } from '../../model/group.ts'
import { noVersions } from '../../model/versions.ts'
import { type Obstacle, reportObstacle } from '../output.ts'
import type { State } from '../state.ts'
import { areSiblings, claimsLaterGeneration } from './generations.ts'
import {
  type Claim,
  memberKey,
  type PrepareResponse,
  type RoundResponses,
  type ViewState,
} from './round-state.ts'
import { choosesLog } from './siblings.ts'
import { hasStartedGroup, isExcludedFromRound } from './strangers.ts'

interface Tally {
  /** The PROMISEs that count, in the order of the view's members. */
  readonly responses: readonly PrepareResponse[]

  /** Nodes on which several processes claim the vote, so that none of them counts (R5.29). */
  readonly contestedNodes: readonly number[]

  /** The group that continues, or `null` if nobody has one or there is a `groupConflict`. */
  readonly group: GroupId | null

  /** Set if the members belong to different groups, in which case no epoch can start (R5.26). */
  readonly groupConflict: Obstacle | null
}

/** The fields that make a PROMISE look as if it came from a blank member. */
const blankFields = {
  blank: true,
  epoch: { ballot: noBallot, participants: [] },
  adoptedHere: false,
  sawCommit: false,
  certain: 0,
  possible: 0,
  commit: 0,
  chains: [emptyChain],
  timeMs: 0,
  agreed: noVersions,
  agreedAtCommit: noVersions,
}

export function tallyResponses(state: State, round: RoundResponses, { members }: ViewState): Tally {
  const received = members.flatMap((member) => round.promises.get(memberKey(member)) ?? [])
  const admitted = received.filter(({ promise }) => !isExcludedFromRound(state, round, promise))
  const eligible = omitUnchosenGroups(state, round, omitUnstartedGroups(admitted))

  const contested = eligible.filter(
    ({ from, promise }) => promise.role !== 'learner' && isVoteContested(round, from.nodeid),
  )
  const contestedNodes = [...new Set(contested.map(({ from }) => from.nodeid))]
  const counted = eligible.filter((response) => !contested.includes(response))

  const responses = maskAbandonedLogs(state, round, counted)
  const { group, groupConflict } = chooseGroup(state, round, responses)
  return { responses, contestedNodes, group, groupConflict }
}

export function reportTallyConflicts(state: State, { contestedNodes, groupConflict }: Tally): void {
  if (contestedNodes.length > 0) reportObstacle(state, { reason: 'two-votes', nodeids: contestedNodes })
  if (groupConflict !== null) reportObstacle(state, groupConflict)
}

/** Whether more than one process claims a node's vote (R5.29). */
export function isVoteContested({ promises }: RoundResponses, nodeid: number): boolean {
  const claimants = [...promises.values()].filter(
    ({ from, promise }) => from.nodeid === nodeid && promise.role !== 'learner',
  )
  return claimants.length > 1
}

/** Leaves out the members of a group that may never have started, provided that another one has (R5.26). */
function omitUnstartedGroups(responses: readonly PrepareResponse[]): readonly PrepareResponse[] {
  return omitOtherGroups(responses.filter(hasStartedGroup), responses)
}

/**
 * Leaves out the other groups if this replica has no group yet, but some member's epoch lists it as a
 * voter. The replica was joining that group, for example because an operator chose it, and only another
 * such choice can change that (R5.56).
 */
function omitUnchosenGroups(
  state: State,
  { force }: RoundResponses,
  responses: readonly PrepareResponse[],
): readonly PrepareResponse[] {
  if (state.group !== null || choosesLog(force)) return responses

  const listingThisVoter = responses.filter(({ promise }) =>
    promise.epoch.participants.some(({ storeId }) => storeId === state.storeId),
  )
  return omitOtherGroups(listingThisVoter, responses)
}

/** Leaves out the members of every group that no `preferred` response names, unless `preferred` is empty. */
function omitOtherGroups(
  preferred: readonly PrepareResponse[],
  responses: readonly PrepareResponse[],
): readonly PrepareResponse[] {
  if (preferred.length === 0) return responses

  const groups = preferred.map(({ promise }) => promise.group?.random)
  return responses.filter(({ promise }) => promise.group === null || groups.includes(promise.group.random))
}

/**
 * Presents the members of an abandoned generation as blank members of the latest one, unless the operator has
 * chosen their log (R5.31, R5.53).
 */
function maskAbandonedLogs(
  state: State,
  round: RoundResponses,
  responses: readonly PrepareResponse[],
): PrepareResponse[] {
  const chosen = findChosenClaim(round, responses)
  const claims = listClaims(state, responses)

  return responses.map((response) => {
    const { from, promise } = response
    if (promise.group === null) return response

    const latest = findLatestClaim(promise, chosen, claims)
    if (sameGroup(promise.group, latest.group as GroupId)) return response

    const isOnChosenNode = from.nodeid === round.force?.logOf
    if (isOnChosenNode && !areSiblings(promise.group, chosen?.group ?? null)) return response

    const blankPromise = { ...promise, ...blankFields, group: latest.group, voters: latest.voters }
    return { ...response, promise: blankPromise }
  })
}

/** Chooses the latest generation of this replica's group or, if it has none, the members' group (R5.26). */
function chooseGroup(
  state: State,
  round: RoundResponses,
  responses: readonly PrepareResponse[],
): Pick<Tally, 'group' | 'groupConflict'> {
  const chosen = findChosenClaim(round, responses)

  if (state.group !== null) {
    const { group } = findLatestClaim(state, chosen, listClaims(state, responses))
    return { group, groupConflict: null }
  }

  // Only an operator can continue a group that may never have started.
  const considered = round.force === null ? responses.filter(hasStartedGroup) : responses
  const groups = considered.flatMap(({ promise }) => promise.group ?? [])
  const distinctGroups = new Set(groups.map(({ random }) => random))

  if (distinctGroups.size <= 1) return { group: groups[0] ?? null, groupConflict: null }
  if (chosen?.group) return { group: chosen.group, groupConflict: null }

  const nodeids = considered.filter(({ promise }) => promise.group !== null).map(({ from }) => from.nodeid)
  return { group: null, groupConflict: { reason: 'groups', nodeids } }
}

/** Returns the claim of the node whose log the operator chose, preferring the process that holds its vote. */
function findChosenClaim(
  { force }: RoundResponses,
  responses: readonly PrepareResponse[],
): Claim | undefined {
  const onNode = responses.filter(({ from }) => from.nodeid === force?.logOf).map(({ promise }) => promise)
  return onNode.find(({ role }) => role !== 'learner') ?? onNode[0]
}

/**
 * Returns the claim with the latest generation of `member`'s group. If the operator chose a log in that
 * group, the search starts there, which settles the choice between sibling generations.
 */
function findLatestClaim(member: Claim, chosen: Claim | undefined, claims: readonly Claim[]): Claim {
  const isChosenInGroup = chosen !== undefined && chosen.group?.random === member.group?.random
  let latest = isChosenInGroup ? chosen : member

  for (const claim of claims) {
    if (claimsLaterGeneration(claim, latest)) latest = claim
  }
  return latest
}

/** Returns the claims in the responses, followed by this replica's own. */
function listClaims(state: State, responses: readonly PrepareResponse[]): Claim[] {
  return [...responses.map(({ promise }) => promise), state]
}
