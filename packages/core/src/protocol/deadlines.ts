// The engine's timeouts. The engine cannot set timers, so it derives each deadline from its state and exposes
// the earliest one. When that time comes, the driver passes the `time` input, and the engine handles
// everything that is due. All deadlines are in monotonic time.

import { haltOverDispute } from './digests.ts'
import { dropSnapshot } from './donor.ts'
import type { InstalledState } from './epoch-state.ts'
import { onStall } from './joiner-fetch.ts'
import { requestTick } from './proposals.ts'
import { onReadsLate, readsDueMs } from './reads.ts'
import { startRound, takeOver } from './round/coordinator.ts'
import { decideRound } from './round/decide.ts'
import { holdBackMs } from './round/slow-members.ts'
import { mayTakeOver } from './round/takeover.ts'
import type { State } from './state.ts'
import { tickDueMs } from './time.ts'

const never = Number.POSITIVE_INFINITY

/** Returns the earliest deadline, or infinity if there is none. */
export function nextDeadlineMs(state: State): number {
  return Math.min(
    collectionDeadlineMs(state),
    state.view?.delayedRoundMs ?? never,
    takeoverDeadlineMs(state),
    state.joiner?.askAgainAtMs ?? never,
    state.donor?.dropAtMs ?? never,
    tickDueMs(state) ?? never,
    readsDueMs(state) ?? never,
    state.digests.dispute?.haltAtMs ?? never,
  )
}

/** Returns the next deadline of a round. Missing it by far shows that the process was paused (R5.48). */
export function roundDeadlineMs(state: State): number {
  return Math.min(collectionDeadlineMs(state), takeoverDeadlineMs(state))
}

/** Handles every deadline that has been reached. */
export function onTime(state: State): void {
  const { view, joiner, donor } = state
  const { dispute } = state.digests

  if (dispute !== null && isDue(state, dispute.haltAtMs)) haltOverDispute(state, dispute)

  if (view?.round && isDue(state, collectionDeadlineMs(state))) {
    view.round.expired = true
    decideRound(state)
  }
  if (view !== null && isDue(state, view.delayedRoundMs)) startRound(state)
  if (view !== null && isDue(state, takeoverDeadlineMs(state))) takeOver(state, view)

  if (joiner !== null && isDue(state, joiner.askAgainAtMs)) onStall(state, joiner)
  if (donor !== null && isDue(state, donor.dropAtMs)) dropSnapshot(state)

  if (isDue(state, tickDueMs(state))) requestTick(state)
  if (isDue(state, readsDueMs(state))) onReadsLate(state, state.installed as InstalledState)
}

function isDue({ nowMs }: State, deadlineMs: number | null): boolean {
  return deadlineMs !== null && deadlineMs <= nowMs
}

/**
 * Returns the time at which this replica, as coordinator, stops waiting for PROMISEs. A process that was
 * recently paused waits longer, because the PROMISEs may have arrived without being read yet (R5.48).
 */
function collectionDeadlineMs({ view }: State): number {
  if (view === null) return never

  const { round, pauseMs } = view
  const isCollecting = round !== null && round.install === null && !round.expired
  return isCollecting ? round.deadlineMs + 2 * pauseMs : never
}

/** Returns the time at which this replica gives up on the coordinator and starts its own round (R5.4). */
function takeoverDeadlineMs(state: State): number {
  if (!mayTakeOver(state) || state.takeoverMs === null) return never
  return state.takeoverMs + holdBackMs(state)
}
