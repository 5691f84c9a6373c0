// Concludes a round, once its coordinator (coordinator.ts) has collected the PROMISEs. The steps are:
//
// 1. Select the responses that count, and the group that they continue (tally.ts).
// 2. Check that the view is primary, which normally means that a majority of the voters is present with their
//    data (primary.ts).
// 3. Choose the log to continue, whose last entry is called the base (choose-log.ts).
// 4. Settle the voters and versions of the new epoch, and multicast INSTALL (send-install.ts).
//
// If a step fails, the coordinator reports the obstacle, and tries again when another response arrives.

import { beginning } from '../../model/entry.ts'
import type { Member } from '../../model/identity.ts'
import type { AgreedVersions } from '../../model/versions.ts'
import { notify, type Obstacle, reportObstacle } from '../output.ts'
import type { State } from '../state.ts'
import { buildAttendance, findRoundVoters } from './attendance.ts'
import { chooseFirstVoters, chooseNextVoters } from './change.ts'
import { type Choice, chooseLog, findCandidates } from './choose-log.ts'
import { explainFailedChoice, explainMissing } from './obstacles.ts'
import { evaluateView } from './primary.ts'
import { memberKey, type PrepareResponse, type RoundState, type ViewState } from './round-state.ts'
import { installEpoch, type RoundContext } from './send-install.ts'
import { hasWaitBudget, isAwaitedForChange } from './slow-members.ts'
import { reportTallyConflicts, tallyResponses } from './tally.ts'
import { agreedAt, canRun, explainIncompatible, findIncompatible } from './versions.ts'
import { awaitsVote, markStandbys } from './votequorum.ts'

/** The log that a new group starts with. */
const emptyLog: Choice = { choice: 'base', base: beginning }

/** Tries to conclude this replica's round. Does nothing while the round is still waiting for responses. */
export function decideRound(state: State): void {
  const { view } = state
  if (!view?.round || view.round.install !== null) return

  const { round } = view
  if (isWaitingForResponses(state, view, round)) return

  const tally = tallyResponses(state, round, view)
  reportTallyConflicts(state, tally)

  const { responses, group } = tally
  if (responses.length === 0 || tally.groupConflict !== null) return

  const context = { state, round, view, group, voters: findRoundVoters(state, group, responses) }
  installIfPrimary(context, responses)
}

/** A round normally waits until all members have responded or the collection timeout expires (R5.11). */
function isWaitingForResponses(state: State, view: ViewState, round: RoundState): boolean {
  return !round.expired && view.members.some((member) => isAwaited(state, view, round, member))
}

/** Whether a member's PROMISE is still missing, and worth waiting for. */
function isAwaited(
  state: State,
  view: ViewState,
  { promises, refusals }: RoundState,
  member: Member,
): boolean {
  const key = memberKey(member)
  if (promises.has(key)) return false

  // A returning voter starts this round to get its vote back, so it must not leave itself out (R5.45).
  if (key === memberKey(state.self) && awaitsVote(state)) return true

  if (refusals.get(key)?.stranger) return false

  // A member that has been late too often is no longer waited for (R5.47).
  return hasWaitBudget(state, view, key) || isAwaitedForChange(state, member)
}

/**
 * Chooses the log and sends INSTALL, if the view is primary.
 *
 * @param versionObstacle why members were left out of `responses`, to be reported if too few remain
 */
function installIfPrimary(
  context: RoundContext,
  responses: readonly PrepareResponse[],
  versionObstacle?: Obstacle,
): void {
  const { state, round, view, voters: voterSet } = context
  const attendance = buildAttendance(round, view, voterSet, responses)

  const verdict = evaluateView(attendance)
  if (verdict.primary === 'no') {
    // Report nothing until this replica's own PROMISE has arrived, or the report would list this replica as
    // missing, or mistake its group for a new one.
    if (round.promises.has(memberKey(state.self))) {
      reportObstacle(state, versionObstacle ?? explainMissing(state, voterSet, verdict.obstacle))
    }
    return
  }

  const isBootstrap = verdict.basis === 'bootstrap'
  const chosenLog = isBootstrap ? emptyLog : chooseLog(voterSet, attendance.voters, attendance.all)
  if (chosenLog.choice !== 'base') {
    reportObstacle(state, explainFailedChoice(attendance, chosenLog))
    return
  }

  // Members that cannot run the chosen log's versions do not count, so start over without them (R5.33).
  const agreed = agreedAt(chosenLog.base, responses)
  const compatible = filterCompatible(agreed, responses)
  if (compatible.length < responses.length) {
    reportLeftOut(state, agreed, responses)
    installIfPrimary(context, compatible, explainIncompatible(agreed, responses))
    return
  }

  if (verdict.basis === 'operator') {
    const intact = findCandidates(attendance.all).map(({ nodeid }) => nodeid)
    notify(state, { notice: 'intact-minority', intact })
  }

  const nextVoters = isBootstrap
    ? chooseFirstVoters(voterSet, state.votersMax)
    : chooseNextVoters(attendance, state.change)
  installEpoch(context, {
    responses: markStandbys(attendance, responses),
    base: chosenLog.base,
    voters: nextVoters,
  })
}

function filterCompatible(agreed: AgreedVersions, responses: readonly PrepareResponse[]): PrepareResponse[] {
  return responses.filter(({ promise }) => canRun(promise, agreed))
}

function reportLeftOut(state: State, agreed: AgreedVersions, responses: readonly PrepareResponse[]): void {
  notify(state, { notice: 'left-out', ...findIncompatible(agreed, responses) })
}
