// Compares the groups and voter sets of members, and decides whose responses count in a round (docs/protocol.md,
// "Strangers" and "Forced rounds").

import { compareBallots, noBallot } from '../../model/ballot.ts'
import { emptyChain } from '../../model/entry.ts'
import { allVoters, type GroupId, sameVoters, type VoterSet } from '../../model/group.ts'
import { type Process, sameMember } from '../../model/identity.ts'
import { noVersions } from '../../model/versions.ts'
import type { Install, Prepare, PromiseMessage, Refuse } from '../../wire/messages.ts'
import { type Obstacle, reportObstacle } from '../output.ts'
import { memberKey, type PrepareResponse, type RoundState, type State, type ViewState } from '../state.ts'

/** The group and the voter set that a member names. */
export interface Claim {
  readonly group: GroupId | null
  readonly voters: VoterSet
}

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
 * Whether a member is a stranger (R5.28). Within a group, voter sets may differ, because members miss changes of the
 * voters and forced rounds.
 */
export function isStranger(own: Claim, { group, voters }: Claim): boolean {
  if (group !== null && own.group !== null) return group.random !== own.group.random
  if (group === null && own.group === null) return !sameVoters(voters, own.voters)
  const ours = allVoters(own.voters)
  return voters.policy !== own.voters.policy || !allVoters(voters).some((nodeid) => ours.includes(nodeid))
}

/** Remembers a stranger until the view ends, because it may send nothing more (R5.6). */
export function noteStranger({ view }: State, from: Process, { group, voters }: Claim): void {
  if (view?.members.some((member) => sameMember(member, from)))
    view.strangers.set(from.nodeid, { group, voters })
}

/** Returns the obstacle for strangers on these nodes. If some of them have data, it names only those. */
export function explainStrangers(own: Claim, { strangers }: ViewState, nodeids: readonly number[]): Obstacle {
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

/** Whether both claims name the same group, and `claim` names a later generation of it. */
export function isLater(claim: Claim, than: Claim): boolean {
  if (claim.group === null || than.group === null || claim.group.random !== than.group.random) return false
  return compareBallots(claim.group.generation, than.group.generation) > 0
}

type StoredLog = Pick<PromiseMessage, 'role' | 'storeId' | 'blank' | 'certain' | 'epoch'>

/** True if a member's group may never have started: perhaps no voter has stored the first epoch (R5.26). */
export function mayNeverHaveStarted({ role, storeId, blank, certain, epoch }: StoredLog): boolean {
  const counted = epoch.participants.some((each) => each.role === 'voter' && each.storeId === storeId)
  return role !== 'voter' && !blank && certain === 0 && !counted
}

/** Returns the number of processes that claim the vote of a node (R5.29). */
export function claimantsOf({ promises }: RoundState, nodeid: number): number {
  return [...promises.values()].filter(
    ({ from, promise }) => from.nodeid === nodeid && promise.role !== 'learner',
  ).length
}

/** Returns the responses that count. The members' versions are checked later, once the log is chosen (R5.33). */
export function countable(state: State, round: RoundState, { members }: ViewState): PrepareResponse[] {
  const responses = members.flatMap((member) => round.promises.get(memberKey(member)) ?? [])
  const ours = ofStarted(responses.filter(({ promise }) => !isStranger(state, promise)))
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

/** Treats members of an earlier generation as blank, unless the operator has chosen their log (R5.31). */
function inLatestGeneration(
  state: State,
  { force }: RoundState,
  responses: readonly PrepareResponse[],
): PrepareResponse[] {
  return responses.map((response) => {
    const latest = latestClaim(response.promise, [...responses, { promise: state }])
    if (latest === response.promise || response.from.nodeid === force?.logOf) return response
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

/** Returns the claim with the latest generation of the group that `own` names. */
function latestClaim(own: Claim, others: readonly { readonly promise: Claim }[]): Claim {
  return others.reduce((latest, { promise }) => (isLater(promise, latest) ? promise : latest), own)
}

/**
 * Returns the group that continues, or `null` if nobody names one (R5.26). If members name two groups, and the operator
 * has chosen none of their logs, reports both and returns `two`.
 */
export function groupOf(
  state: State,
  { force }: RoundState,
  responses: readonly PrepareResponse[],
): GroupId | null | 'two' {
  if (state.group !== null) return latestClaim(state, responses).group
  const naming = force === null ? responses.filter((response) => namesGroup(response)) : responses
  const named = naming.flatMap(({ promise }) => promise.group ?? [])
  if (new Set(named.map(({ random }) => random)).size <= 1) return named[0] ?? null
  const wanted = naming.find(({ from }) => from.nodeid === force?.logOf)?.promise.group ?? null
  if (wanted !== null) return wanted
  const nodeids = naming.filter(({ promise }) => promise.group !== null).map(({ from }) => from.nodeid)
  reportObstacle(state, { reason: 'groups', nodeids })
  return 'two'
}

/** Whether a PROMISE names a group. A group that may never have started does not count (R5.26). */
export const namesGroup = ({ promise }: PrepareResponse): boolean =>
  promise.group !== null && !mayNeverHaveStarted(promise)
