// Keeps sibling generations apart until an operator chooses between them.
//
// An operator who forces a round gives up only the generations that the round knows about. Suppose that B is
// forced while A is off, and later A is forced while B is off. Both new generations replace the first one,
// but neither replaces the other, which makes them siblings. Each may have confirmed entries, and their
// ballots merely count rounds, so there is no way to tell which one the clients rely on.
//
// A view that contains siblings is split, and the siblings are its sides. A side that is already running may
// continue on its own, but one that has restarted must not resume, because its data may be the abandoned
// copy. See R5.51 to R5.53 in docs/protocol/recovery.md.

import { compareBallots, sameBallot } from '../../model/ballot.ts'
import { type GroupId, sameGroup, unite } from '../../model/group.ts'
import type { Force } from '../input.ts'
import type { Conflict } from '../output.ts'
import type { State } from '../state.ts'
import { areSiblings, isForced, replaces } from './generations.ts'
import type { NodeClaim, NodeGeneration, PrepareResponse, RoundState } from './round-state.ts'

export function isSplit(state: State): boolean {
  return findSides(state).length > 0
}

/** Lists the nodes on each side, or returns `null` if the view is not split. */
export function explainSplit(state: State): Conflict | null {
  const sides = findSides(state)
  if (sides.length === 0) return null

  const generations = listKnownGenerations(state)
  const nodesBySide = sides.map((side) => {
    const members = generations.filter(({ group }) => sameGroup(group, side))
    return unite(members.map(({ nodeid }) => nodeid))
  })
  nodesBySide.sort((a, b) => Math.min(...a) - Math.min(...b))

  return { reason: 'siblings', sides: nodesBySide }
}

/** Whether the view is split, and `group` is not this replica's generation (R5.51). */
export function isAcrossSplit(state: State, group: GroupId | null): boolean {
  return !isOwnGeneration(state, group) && isSplit(state)
}

/** Whether a request to force a round names the log to continue, which is what resolves a split (R5.53). */
export function choosesLog(force: Force | null): boolean {
  return force !== null && force.logOf !== null
}

/**
 * Whether a round may install an epoch even though the view is split. It must either carry out the operator's
 * choice, or continue a side that is still running (R5.52).
 */
export function mayInstallIfSplit(
  state: State,
  round: RoundState,
  responses: readonly PrepareResponse[],
): boolean {
  if (round.force !== null) return choosesLog(round.force)

  const isSide = findSides(state).some((side) => isOwnGeneration(state, side))
  return isSide && responses.some(hasKeptRunning)
}

/**
 * Whether a round must wait beyond its collection timeout, because it would resume a forced generation and a
 * late member may turn out to be a sibling (R5.52). The wait ends once takeovers have doubled the timeout up
 * to its limit, so a hung member costs only a few seconds.
 */
export function awaitsSiblings(state: State, round: RoundState): boolean {
  if (round.force !== null || state.collectionMs >= state.timeouts.collectionMsMax) return false

  const responses = [...round.promises.values()]
  const forcedMembers = responses.filter(({ promise }) => promise.group !== null && isForced(promise.group))
  return forcedMembers.length > 0 && !forcedMembers.some(hasKeptRunning)
}

/**
 * Makes a restarted replica remember its siblings after the view ends, until it adopts an epoch (R5.52).
 * Otherwise it would start to serve its abandoned data as soon as the live side restarts or is cut off.
 */
export function rememberSiblings(state: State): void {
  const hasRestarted = !sameBallot(state.adoptedHere, state.epoch.ballot)
  if (!hasRestarted) return

  state.metSiblings = listKnownGenerations(state).filter(({ group }) => areSiblings(group, state.group))
}

/** Returns the siblings that no other known generation replaces (R5.51). */
function findSides(state: State): GroupId[] {
  const newestFirst = listKnownGenerations(state)
    .map(({ group }) => group)
    .sort((a, b) => compareBallots(b.generation, a.generation))

  const unreplaced: GroupId[] = []
  for (const group of newestFirst) {
    const isCovered = unreplaced.some((newer) => sameGroup(newer, group) || replaces(newer, group))
    if (!isCovered) unreplaced.push(group)
  }

  return unreplaced.filter((group) => unreplaced.some((other) => areSiblings(other, group)))
}

/** Returns the generations in this view, plus the siblings remembered from earlier views (R5.52). */
function listKnownGenerations(state: State): NodeGeneration[] {
  const ownGroup = state.group
  const inView = listGenerationsInView(state)

  // The remembered siblings no longer matter once this replica's own generation has been replaced.
  if (ownGroup === null || inView.some(({ group }) => replaces(group, ownGroup))) return inView

  // A node's claim in this view supersedes what is remembered about it.
  const heardFrom = listClaims(state).map(({ nodeid }) => nodeid)
  const remembered = state.metSiblings.filter(({ nodeid }) => !heardFrom.includes(nodeid))
  return [...inView, ...remembered]
}

/** Returns the generations of this replica and of the view's members, ignoring unrelated groups. */
function listGenerationsInView(state: State): NodeGeneration[] {
  const ownClaim = { nodeid: state.self.nodeid, group: state.group }
  const generations: NodeGeneration[] = []

  for (const { nodeid, group } of [ownClaim, ...listClaims(state)]) {
    if (group === null) continue
    if (state.group === null || state.group.random === group.random) generations.push({ nodeid, group })
  }
  return generations
}

function listClaims({ view }: State): NodeClaim[] {
  return view === null ? [] : [...view.claims.values()]
}

function isOwnGeneration(state: State, group: GroupId | null): boolean {
  if (group === null || state.group === null) return group === state.group
  return sameGroup(group, state.group)
}

/** Whether a member is a voter or standby that has not restarted since it adopted its epoch. */
function hasKeptRunning({ promise }: PrepareResponse): boolean {
  return promise.role !== 'learner' && !promise.blank && promise.adoptedHere
}
