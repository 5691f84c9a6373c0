// Sibling generations (docs/protocol/recovery.md).
//
// An operator who forces a round gives up the generations that the round knows of, and no others. Suppose
// that B is forced while A is off, and later A while B is off. Both generations replace the first one, but
// neither replaces the other. Each may have confirmed entries, and their ballots only count rounds, so
// nothing tells which one the clients rely on. A view with such siblings is *split*: each generation keeps to
// itself, until an operator names the log that continues.

import { compareBallots, sameBallot } from '../../model/ballot.ts'
import { type GroupId, sameGroup, unite } from '../../model/group.ts'
import type { Conflict } from '../output.ts'
import type { NodeGeneration, PrepareResponse, RoundState, State } from '../state.ts'
import { areSiblings, isForced, replaces } from './generations.ts'

/**
 * Returns the generations that members of the view have named. Other groups than this replica's are left out.
 */
function listClaimed({ view, self, group: own }: State): NodeGeneration[] {
  const claims = [{ nodeid: self.nodeid, group: own }, ...(view?.claims.values() ?? [])]
  return claims.flatMap(({ nodeid, group }) =>
    group !== null && (own === null || own.random === group.random) ? { nodeid, group } : [],
  )
}

/**
 * Adds the siblings that this replica has met in earlier views (R5.52). A node's claim in this view is newer,
 * and so is a generation that replaces this replica's.
 */
function listGenerations(state: State): NodeGeneration[] {
  const { view, group: own, metSiblings } = state
  const claimed = listClaimed(state)
  if (own === null || claimed.some(({ group }) => replaces(group, own))) return claimed
  const hasClaimed = (nodeid: number): boolean =>
    [...(view?.claims.values() ?? [])].some((each) => each.nodeid === nodeid)
  return [...claimed, ...metSiblings.filter(({ nodeid }) => !hasClaimed(nodeid))]
}

/**
 * Lets a restarted replica remember its siblings beyond the view, until it adopts an epoch (R5.52). Otherwise
 * it would start to serve its abandoned data as soon as the live side restarts, or is cut off.
 */
export function rememberSiblings(state: State): void {
  if (sameBallot(state.adoptedHere, state.epoch.ballot)) return
  state.metSiblings = listGenerations(state).filter(({ group }) => areSiblings(group, state.group))
}

/**
 * Returns the siblings in the view that no other generation there replaces. Empty unless the view is split
 * (R5.51).
 */
function findSides(state: State): GroupId[] {
  const newestFirst = listGenerations(state)
    .map(({ group }) => group)
    .sort((a, b) => compareBallots(b.generation, a.generation))
  const latest: GroupId[] = []
  for (const group of newestFirst) {
    if (!latest.some((each) => sameGroup(each, group) || replaces(each, group))) latest.push(group)
  }
  return latest.filter((group) => latest.some((each) => areSiblings(each, group)))
}

export const isSplit = (state: State): boolean => findSides(state).length > 0

/** Returns the nodes of each side, or `null` if the view is not split. */
export function explainSplit(state: State): Conflict | null {
  const named = listGenerations(state)
  const sides = findSides(state)
    .map((side) => unite(named.filter(({ group }) => sameGroup(group, side)).map(({ nodeid }) => nodeid)))
    .sort(([a = 0], [b = 0]) => a - b)
  return sides.length === 0 ? null : { reason: 'siblings', sides }
}

/** Whether a split view keeps this replica apart from the members of `group` (R5.51). */
export function isApart(state: State, group: GroupId | null): boolean {
  const isOwn = group === null || state.group === null ? group === state.group : sameGroup(group, state.group)
  return !isOwn && isSplit(state)
}

/** Whether an operator has named the log that a round takes (R5.53). */
export const isChoice = ({ force }: Pick<RoundState, 'force'>): boolean =>
  force !== null && force.logOf !== null

/** Whether a member holds a vote, and has kept running since it adopted its epoch. */
const hasKeptRunning = ({ promise }: PrepareResponse): boolean =>
  promise.role !== 'learner' && !promise.blank && promise.adoptedHere

/**
 * Whether a round may install an epoch in a split view: it is the choice, or continues a running side
 * (R5.52).
 */
export function mayInstallIfSplit(
  state: State,
  round: RoundState,
  responses: readonly PrepareResponse[],
): boolean {
  if (round.force !== null) return isChoice(round)
  const { group } = state
  const isSide = group !== null && findSides(state).some((side) => sameGroup(side, group))
  return isSide && responses.some(hasKeptRunning)
}

/**
 * Whether a round waits beyond its collection timeout, because it would resume a forced generation, and a
 * late member may be a sibling (R5.52). Each takeover doubles the timeout, so a member that hangs costs only
 * some seconds.
 */
export function awaitsSiblings(state: State, round: RoundState): boolean {
  if (round.force !== null || state.collectionMs >= state.timeouts.collectionMsMax) return false
  const forced = [...round.promises.values()].filter(
    ({ promise: { group } }) => group !== null && isForced(group),
  )
  return forced.length > 0 && !forced.some(hasKeptRunning)
}
