// Handles the two kinds of outside information that the `votequorum` policy depends on (votequorum.ts):
// notifications from Corosync's quorum service, and reports that a node was fenced, which means that all of
// its processes were stopped.
//
// Both reach the coordinator only as part of this replica's PROMISE. News that arrives after the PROMISE
// therefore needs another round before it can take effect (R5.22).

import { sameRing } from '../../model/identity.ts'
import type { InputOf } from '../input.ts'
import { notify } from '../output.ts'
import type { State } from '../state.ts'
import { refuse } from './refuse.ts'
import type { ViewState } from './round-state.ts'
import { rankOf } from './takeover.ts'
import { votesIn } from './votequorum.ts'

export function onQuorum(state: State, { quorate, ring }: InputOf<'quorum'>): void {
  state.quorum = { quorate, ring }

  const { view } = state
  if (state.voters.policy !== 'votequorum' || !view?.promise) return

  const reported = view.promise.quorum
  const isUnchanged = reported?.quorate === quorate && sameRing(reported.ring, ring)
  if (!isUnchanged) requestRound(state, view)
}

/** Records that a node was fenced, which may allow a waiting group to continue without it. */
export function onFenced(state: State, report: InputOf<'fenced'>): void {
  const { nodeid } = report
  if (mayStillBeRunning(state, report)) {
    notify(state, { notice: 'fencing-rejected', fenced: nodeid })
    return
  }

  if (votesIn(state.epoch, nodeid)) state.fenced.add(nodeid)

  const { view } = state
  const isWaitingForEpoch = !state.active && view !== null
  if (isWaitingForEpoch && state.voters.policy === 'votequorum') requestRound(state, view)
}

/**
 * Whether the node's process may be alive despite the report, because it is in the view or may have started
 * after the fencing. Treating it as dead would let both sides of a later partition continue.
 */
function mayStillBeRunning(
  { nowMs, epochKnownMs, view }: State,
  { nodeid, agoMs }: InputOf<'fenced'>,
): boolean {
  const fencedAtMs = nowMs - agoMs
  const isOutdated = fencedAtMs < (epochKnownMs ?? nowMs)
  const isPresent = view?.members.some((member) => member.nodeid === nodeid) === true

  return isOutdated || isPresent
}

/** Schedules a round if this replica is the coordinator, and otherwise asks the coordinator for one. */
function requestRound(state: State, view: ViewState): void {
  if (rankOf(state) === 0) {
    view.roundWanted = true
  } else if (view.promise !== null) {
    refuse(state, state.promised, 'quorum')
  }
}
