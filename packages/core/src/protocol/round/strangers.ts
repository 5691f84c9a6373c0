// Compares the groups and voter sets of members, and decides whose responses count in a round
// (docs/protocol/strangers.md and recovery.md).

import { noBallot } from '../../model/ballot.ts'
import { emptyChain } from '../../model/entry.ts'
import { allVoters, type GroupId, sameGroup, sameVoters, unite } from '../../model/group.ts'
import { type Process, sameMember } from '../../model/identity.ts'
import { noVersions } from '../../model/versions.ts'
import type { Install, Prepare, PromiseMessage, Refuse } from '../../wire/messages.ts'
import { type Conflict, notify, reportObstacle } from '../output.ts'
import {
  type Claim,
  memberKey,
  type PrepareResponse,
  type RoundResponses,
  type State,
  type ViewState,
} from '../state.ts'
import { areSiblings, replaces } from './generations.ts'
import { explainSplit, isApart, isChoice } from './siblings.ts'

/** Whether a message speaks for another process than its sender (R4.8, cases 1 and 2). */
export function isImpostor(
  { self, epoch }: State,
  from: Process,
  { type, ballot }: Prepare | PromiseMessage | Refuse | Install,
): boolean {
  const known = [self, ...epoch.participants].find(({ incarnation }) => incarnation === from.incarnation)
  if (known !== undefined && !sameMember(known, from)) return true
  if (type !== 'prepare' && type !== 'install') return false
  return ballot.nodeid !== from.nodeid || ballot.incarnation !== from.incarnation
}

/**
 * Whether a member is a stranger (R5.28). Within a group, voter sets may differ, because members miss changes
 * of the voters and forced rounds.
 */
export function isStranger(own: Claim, { group, voters }: Claim): boolean {
  if (group !== null && own.group !== null) return group.random !== own.group.random
  if (group === null && own.group === null) return !sameVoters(voters, own.voters)
  const ours = allVoters(own.voters)
  return voters.policy !== own.voters.policy || !allVoters(voters).some((nodeid) => ours.includes(nodeid))
}

/**
 * Whether a member takes no part in this replica's rounds: it is a stranger, or across a split (R5.25,
 * R5.51).
 */
export function isOutsider(state: State, claim: Claim, inChoice: boolean): boolean {
  return isStranger(state, claim) || (!inChoice && isApart(state, claim.group))
}

/** Remembers a member's claim until the view ends, because the member may send nothing more (R5.6, R5.51). */
export function noteClaim(
  state: State,
  from: Process,
  { type, group, voters }: Prepare | PromiseMessage | Refuse | Install,
): void {
  const { view } = state
  if (!view?.members.some((member) => sameMember(member, from))) return

  // A stranger that has just sent its first INSTALL names no group until it adopts that epoch. A REFUSE from
  // that moment may be its last message, and must not hide the new group.
  const known = view.claims.get(memberKey(from))
  if (type === 'refuse' && group === null && known !== undefined && isStranger(state, known)) return

  view.claims.set(memberKey(from), { nodeid: from.nodeid, group, voters })
}

/** Returns the claims of the strangers in the view, by node id. */
export function findStrangers(state: State): ReadonlyMap<number, Claim> {
  const others = [...(state.view?.claims ?? [])].filter(([key]) => key !== memberKey(state.self))
  return new Map(
    others.filter(([, claim]) => isStranger(state, claim)).map(([, claim]) => [claim.nodeid, claim]),
  )
}

/**
 * Returns the rival histories in the view, whether they block this replica or not; `null` if there are none.
 */
export function findConflict(state: State): Conflict | null {
  const strangers = explainStrangers(state, unite([...findStrangers(state).keys()]))
  return explainSplit(state) ?? (strangers.data === 'both' ? strangers : null)
}

/**
 * Warns of a new conflict. A side that keeps working has no obstacle, so nothing else would tell its
 * operator.
 */
export function reportConflict(state: State): void {
  const conflict = findConflict(state)
  if (conflict === null || JSON.stringify(conflict) === JSON.stringify(state.reportedConflict)) return

  state.reportedConflict = conflict
  notify(state, { notice: 'conflict', conflict })
}

/** Returns the obstacle for strangers on these nodes. If some of them have data, it names only those. */
export function explainStrangers(
  own: State,
  nodeids: readonly number[],
): Extract<Conflict, { reason: 'strangers' }> {
  const strangers = findStrangers(own)
  const withData = nodeids.filter((nodeid) => strangers.get(nodeid)?.group)
  const haveData = withData.length > 0
  const named = haveData ? withData : nodeids
  const policy = named
    .map((nodeid) => strangers.get(nodeid)?.voters.policy)
    .find((each) => each !== own.voters.policy)
  return {
    reason: 'strangers',
    nodeids: named,
    data: own.group === null ? (haveData ? 'there' : 'none') : haveData ? 'both' : 'here',
    ...(policy && { policy }),
  }
}

/** Whether `claim` names a generation that replaces the one of `than` (R5.50). */
export function isLater(claim: Claim, than: Claim): boolean {
  return claim.group !== null && than.group !== null && replaces(claim.group, than.group)
}

type StoredLog = Pick<PromiseMessage, 'role' | 'storeId' | 'blank' | 'certain' | 'epoch'>

/** True if a member's group may never have started: perhaps no voter has stored the first epoch (R5.26). */
export function mayNeverHaveStarted({ role, storeId, blank, certain, epoch }: StoredLog): boolean {
  const counted = epoch.participants.some((each) => each.role === 'voter' && each.storeId === storeId)
  return role !== 'voter' && !blank && certain === 0 && !counted
}

/** Returns the number of processes that claim the vote of a node (R5.29). */
export function claimantsOf({ promises }: RoundResponses, nodeid: number): number {
  return [...promises.values()].filter(
    ({ from, promise }) => from.nodeid === nodeid && promise.role !== 'learner',
  ).length
}

/**
 * Returns the responses that count. The members' versions are checked later, once the log is chosen (R5.33).
 */
export function countable(state: State, round: RoundResponses, { members }: ViewState): PrepareResponse[] {
  const responses = members.flatMap((member) => round.promises.get(memberKey(member)) ?? [])
  const ours = ofStarted(responses.filter(({ promise }) => !isOutsider(state, promise, isChoice(round))))
  const isDoubled = ({ from, promise }: PrepareResponse): boolean =>
    promise.role !== 'learner' && claimantsOf(round, from.nodeid) > 1
  const nodeids = [...new Set(ours.filter(isDoubled).map(({ from }) => from.nodeid))]
  if (nodeids.length > 0) reportObstacle(state, { reason: 'two-votes', nodeids })
  const counted = ours.filter((response) => !isDoubled(response))
  return inLatestGeneration(state, round, counted)
}

/** Leaves out the members of a group that may never have started, if another group has started (R5.26). */
function ofStarted(responses: readonly PrepareResponse[]): readonly PrepareResponse[] {
  const begun = responses.flatMap((response) =>
    namesGroup(response) ? [response.promise.group?.random] : [],
  )
  const isOurs = ({ promise: { group } }: PrepareResponse): boolean =>
    group === null || begun.includes(group.random)
  return begun.length === 0 ? responses : responses.filter(isOurs)
}

/**
 * Treats members of a generation that is given up as blank, unless the operator has chosen their log (R5.31,
 * R5.53).
 */
function inLatestGeneration(
  state: State,
  round: RoundResponses,
  responses: readonly PrepareResponse[],
): PrepareResponse[] {
  const chosen = findChosen(round, responses)
  return responses.map((response) => {
    const { from, promise } = response
    const latest = latestClaim(promise, chosen, [...responses, { promise: state }])
    if (promise.group === null || sameGroup(promise.group, latest.group as GroupId)) return response
    if (from.nodeid === round.force?.logOf && !areSiblings(promise.group, chosen?.group ?? null)) {
      return response
    }
    return {
      ...response,
      promise: { ...response.promise, ...nothing, group: latest.group, voters: latest.voters },
    }
  })
}

/** Fields of a blank member's PROMISE. */
const nothing = {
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

/**
 * Returns the claim of the node whose log the operator has chosen. The process with its vote speaks for it.
 */
function findChosen({ force }: RoundResponses, responses: readonly PrepareResponse[]): Claim | undefined {
  const ofNode = responses.filter(({ from }) => from.nodeid === force?.logOf).map(({ promise }) => promise)
  return ofNode.find(({ role }) => role !== 'learner') ?? ofNode[0]
}

/**
 * Returns the claim with the latest generation of the group that `own` names. Among siblings, it follows
 * `chosen`.
 */
function latestClaim(
  own: Claim,
  chosen: Claim | undefined,
  others: readonly { readonly promise: Claim }[],
): Claim {
  const start = chosen !== undefined && chosen.group?.random === own.group?.random ? chosen : own
  return others.reduce((latest, { promise }) => (isLater(promise, latest) ? promise : latest), start)
}

/**
 * Returns the group that continues, or `null` if nobody names one (R5.26). If members name two groups, and
 * the operator has chosen none of their logs, reports both and returns `two`.
 */
export function groupOf(
  state: State,
  round: RoundResponses,
  responses: readonly PrepareResponse[],
): GroupId | null | 'two' {
  const chosen = findChosen(round, responses)
  if (state.group !== null) return latestClaim(state, chosen, [...responses, { promise: state }]).group
  const naming = round.force === null ? responses.filter((response) => namesGroup(response)) : responses
  const named = naming.flatMap(({ promise }) => promise.group ?? [])
  if (new Set(named.map(({ random }) => random)).size <= 1) return named[0] ?? null
  if (chosen?.group) return chosen.group
  const nodeids = naming.filter(({ promise }) => promise.group !== null).map(({ from }) => from.nodeid)
  reportObstacle(state, { reason: 'groups', nodeids })
  return 'two'
}

/** Whether a PROMISE names a group. A group that may never have started does not count (R5.26). */
export const namesGroup = ({ promise }: PrepareResponse): boolean =>
  promise.group !== null && !mayNeverHaveStarted(promise)
