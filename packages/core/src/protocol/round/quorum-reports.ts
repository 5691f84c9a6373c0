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
import { rankOf } from './takeover.ts'
import { votesIn } from './votequorum.ts'

export function onQuorum(state: State, { quorate, ring }: InputOf<'quorum'>): void {
  state.quorum = { quorate, ring }
  if (state.voters.policy !== 'votequorum' || state.promise === null) return

  const reported = state.promise.quorum
  const isUnchanged = reported?.quorate === quorate && sameRing(reported.ring, ring)
  if (!isUnchanged) requestRound(state)
}

/** Records that a node was fenced, which may allow a waiting group to continue without it. */
export function onFenced(state: State, report: InputOf<'fenced'>): void {
  const { nodeid } = report
  if (mayStillBeRunning(state, report)) {
    notify(state, { notice: 'fencing-rejected', fenced: nodeid })
    return
  }

  if (votesIn(state.epoch, nodeid)) state.fenced.add(nodeid)

  const isWaitingForEpoch = !state.active && state.view !== null
  if (isWaitingForEpoch && state.voters.policy === 'votequorum') requestRound(state)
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
function requestRound(state: State): void {
  if (rankOf(state) === 0) {
    state.roundWanted = true
  } else if (state.promise !== null) {
    refuse(state, state.promised, 'quorum')
  }
}
