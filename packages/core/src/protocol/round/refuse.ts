// Sends REFUSE, unless this replica knows that it does not count in this view (docs/protocol, R5.6 and
// R5.13).

import { type Ballot, compareBallots } from '../../model/ballot.ts'
import type { Process } from '../../model/identity.ts'
import type { AgreedVersions } from '../../model/versions.ts'
import type { PromiseMessage, RefuseReason } from '../../wire/messages.ts'
import { type Obstacle, reportObstacle, send } from '../output.ts'
import type { PromiseState, State } from '../state.ts'
import { isLater, isOutsider } from './strangers.ts'
import { canRun, unableFor } from './versions.ts'

export function refuse(state: State, ballot: Ballot, reason: RefuseReason): void {
  if (state.uncounted !== null) return
  const { promised, group, voters, commit } = state
  send(state, { type: 'refuse', ballot, promised, reason, group, voters, commit })
}

/** Learns from another member's PROMISE whether rounds ignore this replica (R5.29, R5.33). */
export function learnUncounted(
  state: State,
  promised: PromiseState,
  from: Process,
  promise: PromiseMessage,
): void {
  if (state.active || from.incarnation === state.self.incarnation || isOutsider(state, promise, false)) return
  // If the sender is of an earlier generation, the versions that it names do not apply here.
  if (promise.role === 'learner' || isLater(state, promise)) return
  if (from.nodeid === state.self.nodeid && state.mayVote) {
    noteLeftOut(state, { reason: 'two-votes', nodeids: [from.nodeid] })
    return
  }
  const { blank, epoch, agreed } = promise
  const higher = promised.shownEpoch === null || compareBallots(epoch.ballot, promised.shownEpoch) > 0
  if (blank || !higher) return
  promised.shownEpoch = epoch.ballot
  checkVersions(state, agreed)
}

/**
 * Returns whether this replica can run the versions that the group uses. If not, also reports that (R5.33).
 */
export function checkVersions(state: State, needed: AgreedVersions): boolean {
  if (canRun(state, needed)) return true
  noteLeftOut(state, { reason: 'version', ...unableFor(needed, [{ from: state.self, promise: state }]) })
  return false
}

function noteLeftOut(state: State, obstacle: Obstacle): void {
  state.uncounted = 'left-out'
  reportObstacle(state, obstacle)
}
