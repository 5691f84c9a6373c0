// Concludes a round, once its coordinator (coordinator.ts) has collected the PROMISEs. The steps are:
//
// 1. Select the responses that count, and the group that they continue (tally.ts).
// 2. Check that the view is primary, which normally means that a majority of the voters is present with their
//    data (primary.ts). A round that an operator has forced skips this check (force.ts).
// 3. Choose the log to continue, whose last entry is called the base (choose-log.ts).
// 4. Settle the voters and versions of the new epoch, and multicast INSTALL (send-install.ts).
//
// If a step fails, the coordinator reports the obstacle, and tries again when another response arrives.
//
// Each forced round starts a new generation of the group. Generations that were forced separately are called
// siblings, and a view that contains siblings is split (siblings.ts).

import { beginning } from '../../model/entry.ts'
import type { Member } from '../../model/identity.ts'
import type { AgreedVersions } from '../../model/versions.ts'
import type { Force } from '../input.ts'
import { notify, type Obstacle, reportObstacle } from '../output.ts'
import type { State } from '../state.ts'
import { buildAttendance, filterVoters, findRoundVoters } from './attendance.ts'
import { chooseFirstVoters, chooseNextVoters, finalVoters } from './change.ts'
import { type Choice, chooseLog, findCandidates } from './choose-log.ts'
import { awaitsOwnNode, chooseForcedBase } from './force.ts'
import { areSiblings } from './generations.ts'
import { explainFailedChoice, explainMissing } from './obstacles.ts'
import { isRoundOutdated } from './order.ts'
import { evaluateView } from './primary.ts'
import { memberKey, type PrepareResponse, type RoundState, type ViewState } from './round-state.ts'
import { installEpoch, type RoundContext } from './send-install.ts'
import { awaitsSiblings, choosesLog, explainSplit, mayInstallIfSplit } from './siblings.ts'
import { hasWaitBudget, isAwaitedForChange } from './slow-members.ts'
import { reportTallyConflicts, tallyResponses } from './tally.ts'
import { agreedAt, canRun, explainIncompatible, findIncompatible } from './versions.ts'
import { awaitsVote, markStandbys } from './votequorum.ts'

/** The log that a new group starts with. */
const emptyLog: Choice = { choice: 'base', base: beginning }

/** Tries to conclude this replica's round. Does nothing while the round is still waiting for responses. */
export function decideRound(state: State): void {
  const { round, view } = state
  if (round === null || view === null) return
  if (round.install !== null || isRoundOutdated(state)) return
  if (isWaitingForResponses(state, round, view)) return

  const tally = tallyResponses(state, round, view)
  reportTallyConflicts(state, tally)

  const { responses, group } = tally
  if (responses.length === 0) return

  // From here on, the round either rejects a pending order or sends its INSTALL, which puts the order in
  // doubt. An order that is still in doubt from an earlier round is given up (R5.54).
  state.order = null
  if (tally.groupConflict !== null) return

  const split = explainSplit(state)
  if (split !== null && !mayInstallIfSplit(state, round, responses)) {
    reportObstacle(state, split)
    return
  }

  // Sibling generations can meet in an ordinary round if some member's generation replaces them all. Nothing
  // can be installed until that member has responded (R5.51).
  const hasSiblings = responses.some(({ promise }) => areSiblings(promise.group, group))
  if (hasSiblings && !choosesLog(round.force)) return

  const context = { state, round, view, group, voters: findRoundVoters(state, group, responses) }
  if (round.force === null) {
    decideOrdinaryRound(context, responses)
  } else {
    decideForcedRound(context, responses, round.force)
  }
}

/** A round normally waits until all members have responded or the collection timeout expires (R5.11). */
function isWaitingForResponses(state: State, round: RoundState, view: ViewState): boolean {
  const mayWait = !round.expired || awaitsSiblings(state, round) || awaitsOwnNode(state, round)
  return mayWait && view.members.some((member) => isAwaited(state, round, member))
}

/** Whether a member's PROMISE is still missing, and worth waiting for. */
function isAwaited(state: State, { promises, refusals }: RoundState, member: Member): boolean {
  const key = memberKey(member)
  if (promises.has(key)) return false

  // A returning voter starts this round to get its vote back, so it must not leave itself out (R5.45).
  if (key === memberKey(state.self) && awaitsVote(state)) return true

  if (refusals.get(key)?.stranger) return false
  if (state.order !== null) return !state.order.force.missing.includes(member.nodeid)

  // A member that has been late too often is no longer waited for (R5.47).
  return hasWaitBudget(state, key) || isAwaitedForChange(state, member)
}

/**
 * Chooses the log and sends INSTALL, if the view is primary.
 *
 * @param versionObstacle why members were left out of `responses`, to be reported if too few remain
 */
function decideOrdinaryRound(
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
      const rootCause = versionObstacle ?? explainSplit(state)
      reportObstacle(state, rootCause ?? explainMissing(state, voterSet, verdict.obstacle))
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
    decideOrdinaryRound(context, compatible, explainIncompatible(agreed, responses))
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

/** Sends the INSTALL of a forced round, or reports why the round cannot be forced (R5.30). */
function decideForcedRound(context: RoundContext, responses: readonly PrepareResponse[], force: Force): void {
  const { state, round, view, voters: voterSet } = context

  const base = chooseForcedBase(buildAttendance(round, view, voterSet, responses), force)
  if ('reason' in base) {
    reportObstacle(state, base)
    return
  }

  const agreed = agreedAt(base, responses)
  const compatible = filterCompatible(agreed, responses)
  if (compatible.length < responses.length) reportLeftOut(state, agreed, responses)
  if (compatible.length === 0) {
    reportObstacle(state, explainIncompatible(agreed, responses))
    return
  }

  // At least one participant must be a voter. Otherwise the new epoch could never commit anything, yet the
  // absent voters would archive their own state when they joined it later (R5.30).
  const nextVoters = force.voters ?? finalVoters(voterSet)
  if (filterVoters(nextVoters, compatible).length === 0) {
    reportObstacle(state, { reason: 'no-voter', voters: nextVoters.nodeids })
    return
  }

  installEpoch(context, { responses: compatible, base, voters: nextVoters })
}

function filterCompatible(agreed: AgreedVersions, responses: readonly PrepareResponse[]): PrepareResponse[] {
  return responses.filter(({ promise }) => canRun(promise, agreed))
}

function reportLeftOut(state: State, agreed: AgreedVersions, responses: readonly PrepareResponse[]): void {
  notify(state, { notice: 'left-out', ...findIncompatible(agreed, responses) })
}
