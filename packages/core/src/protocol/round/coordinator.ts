// The coordinator's side of a round, the Paxos-like exchange in which the members agree on one log after a
// membership change. The coordinator multicasts PREPARE with a new ballot, and each member describes its log
// in a PROMISE (promise.ts). Once all have responded or the collection timeout expires, the coordinator
// checks that the view is primary, which normally means that a majority of the voters is present with their
// data (primary.ts). It then chooses the log (choose-log.ts) and multicasts INSTALL to start the new epoch
// (install.ts). If it cannot, it reports the obstacle and decides again when another PROMISE arrives. The
// ordinary path is `startRound`, `onPromise`, `decide`, `install` and `sendInstall`. See "Rounds" in
// docs/protocol.

import { sameBallot } from '../../model/ballot.ts'
import { beginning, type Participant, type Position, type ViewMember } from '../../model/entry.ts'
import type { GroupId, VoterSet } from '../../model/group.ts'
import type { Member, Process } from '../../model/identity.ts'
import { type AgreedVersions, noVersions } from '../../model/versions.ts'
import type { Install, PromiseMessage, Refuse } from '../../wire/messages.ts'
import { isEnough } from '../counting.ts'
import type { Force } from '../input.ts'
import { notify, type Obstacle, reportObstacle, send } from '../output.ts'
import { memberKey, type PrepareResponse, type RoundState, type State, type ViewState } from '../state.ts'
import { ended, firstVoters, nextVoters } from './change.ts'
import { candidatesOf, chooseLog, shownChain } from './choose-log.ts'
import { chooseTime } from './choose-time.ts'
import { awaitsNeededNode, forcedBase, hasLapsed } from './force.ts'
import { areSiblings, firstGeneration, forcedGeneration } from './generations.ts'
import { explainFailedChoice, explainMissing, observeRound } from './obstacles.ts'
import { type Attendance, attendanceOf, judgeView, roleIn, votersOf, votingIn } from './primary.ts'
import { learnUncounted } from './refuse.ts'
import { awaitsSiblings, explainSplit, isChoice, isSplit, mayInstallIfSplit } from './siblings.ts'
import { chargeWait, isKeptByChange, mayWaitFor } from './slow-members.ts'
import { claimantsOf, countable, groupOf, isOutsider } from './strangers.ts'
import { raiseCollectionTimeout } from './takeover.ts'
import { nextVersions } from './upgrade.ts'
import { agreedAt, canRun, commonNames, commonVersion, unableFor } from './versions.ts'
import { awaitsVote, markStandbys } from './votequorum.ts'

/** Minimum number of collection timeouts between an INSTALL and a postponed round (R5.7). */
const causedRoundCollections = 10

/**
 * Starts a round with this replica as coordinator. If an operator's `force` order is pending, the round
 * carries it out (R5.30).
 */
export function startRound(state: State): void {
  const { view, force } = state
  state.roundWanted = false
  state.delayedRoundMs = null
  // A member that knows it is being left out of this view's rounds would only disturb the others (R5.6), so
  // it starts a round only on an operator's order.
  if (view === null || (state.uncounted !== null && force === null)) return
  state.highestBallotNumber = Math.max(state.highestBallotNumber, state.promised.number) + 1
  const { nodeid, incarnation } = state.self
  const ballot = { number: state.highestBallotNumber, nodeid, incarnation }
  // R5.53
  if (isChoice(state) && isSplit(state)) raiseCollectionTimeout(state, state.timeouts.collectionMsMax)
  state.round = {
    ballot,
    beganMs: state.nowMs,
    promises: new Map(),
    refusals: new Map(),
    deadlineMs: state.nowMs + state.collectionMs,
    expired: false,
    install: null,
    force,
  }
  const { collectionMs: collectionTimeoutMs, group, voters } = state
  send(state, {
    type: 'prepare',
    ballot,
    ring: view.ring,
    collectionTimeoutMs,
    group,
    voters,
    isChoice: isChoice(state.round),
  })
}

export function doubleCollectionTimeout(state: State): void {
  raiseCollectionTimeout(state, 2 * state.collectionMs)
}

/**
 * Starts another round after an INSTALL, because a PROMISE arrived late or a member sent REFUSE. The first
 * such round in a view starts immediately. Later ones are postponed so that a slow member cannot keep
 * interrupting the group, unless the epoch is waiting for a joiner anyway and the collection timeout can
 * still grow (R5.7).
 */
function startCausedRound(state: State, install: Install): void {
  const isUrgent = needsJoiner(install) && state.collectionMs < state.timeouts.collectionMsMax
  doubleCollectionTimeout(state)
  state.causedRounds += 1
  if (state.causedRounds === 1 || isUrgent) startRound(state)
  else state.delayedRoundMs ??= state.lastInstallMs + causedRoundCollections * state.collectionMs
}

/** Whether an epoch can commit only after one of its voters has caught up. */
function needsJoiner(install: Install): boolean {
  const { participants, donors } = install
  const current = participants.filter(
    ({ role, incarnation }) => role === 'voter' && donors.includes(incarnation),
  )
  return !isEnough(install, (nodeid) => current.some((each) => each.nodeid === nodeid))
}

/**
 * Handles a PROMISE. Every member records who promised (R5.10). At the coordinator, the PROMISE may also
 * complete the round or, if it arrives after the INSTALL, cause another one.
 */
export function onPromise(state: State, from: Process, promise: PromiseMessage): void {
  state.highestBallotNumber = Math.max(state.highestBallotNumber, promise.ballot.number)
  const response = { from, promise, atMs: state.nowMs }
  const { round } = state
  const isCoordinator = round !== null && sameBallot(round.ballot, promise.ballot)

  if (state.promise !== null && sameBallot(state.promise.ballot, promise.ballot)) {
    state.promise.delivered.set(memberKey(from), response)
    if (promise.isLeaving && promise.role === 'voter') state.leaving.set(from.nodeid, from.incarnation)
    chargeWait(state, state.promise, from)
    learnUncounted(state, state.promise, from, promise)
    if (!isCoordinator) observeRound(state, state.promise)
  }
  if (!isCoordinator) return

  round.promises.set(memberKey(from), response)
  if (hasLapsed(state, round)) startRound(state)
  else if (round.install === null) decide(state)
  else if (mayCount(state, round, from)) startCausedRound(state, round.install)
}

/**
 * Whether the sender of a late PROMISE or a REFUSE could take part in another round, making one worth
 * starting.
 */
function mayCount(state: State, round: RoundState, from: Process): boolean {
  const promise = round.promises.get(memberKey(from))?.promise
  if (claimantsOf(round, from.nodeid) > 1) {
    reportObstacle(state, { reason: 'two-votes', nodeids: [from.nodeid] })
    return promise?.role === 'learner'
  }
  if (promise === undefined) return true
  const agreed = round.install?.versions ?? noVersions
  return !isOutsider(state, promise, isChoice(round)) && canRun(promise, agreed)
}

/** Handles a REFUSE. Only the coordinator of the rejected ballot reacts by starting another round (R5.14). */
export function onRefuse(state: State, from: Process, refusal: Refuse): void {
  const { promised, ballot, reason } = refusal
  if (reason !== 'stranger') {
    state.highestBallotNumber = Math.max(state.highestBallotNumber, promised.number)
  }
  const { round } = state
  if (round === null || !sameBallot(round.ballot, ballot)) return
  const stranger = reason === 'stranger' || isOutsider(state, refusal, isChoice(round))
  const showsGroup = refusal.group !== null || refusal.commit > 0
  round.refusals.set(memberKey(from), { from, stranger, showsGroup })
  if (stranger) meetStranger(state, refusal)
  else if (mayCount(state, round, from)) {
    if (round.install !== null) startCausedRound(state, round.install)
    else startRound(state)
  }
}

/**
 * Handles a REFUSE from a stranger, a process of another group, for which the round now stops waiting
 * (R5.25). If the stranger has a group and this replica has none, this replica stops starting rounds, because
 * all it could do is create a second group beside the existing one (R5.6).
 */
function meetStranger(state: State, refusal: Refuse): void {
  if (refusal.group !== null && state.group === null) state.uncounted ??= 'beside-strangers'
  decide(state)
}

interface Deciding {
  readonly state: State
  readonly round: RoundState
  readonly view: ViewState
  /** The group that continues, or `null` for a new one. */
  readonly group: GroupId | null
  /** The voter set that the round uses (R5.37). */
  readonly voters: VoterSet
}

/**
 * Tries to conclude this replica's round with the responses received so far. Normally it does nothing until
 * all members have responded or the collection timeout has expired (R5.11).
 */
export function decide(state: State): void {
  const { round, view } = state
  if (round === null || view === null || round.install !== null || hasLapsed(state, round)) return
  const isWaiting = !round.expired || awaitsSiblings(state, round) || awaitsNeededNode(state, round, view)
  if (isWaiting && !haveAllResponded(state, round, view)) return
  const responses = countable(state, round, view)
  const group = groupOf(state, round, responses)
  if (responses.length === 0) return
  state.force = null // This round carries out the operator's order, or rejects it (R5.30).
  if (group === 'two') return
  const split = explainSplit(state)
  if (split !== null && !mayInstallIfSplit(state, round, responses)) {
    reportObstacle(state, split)
    return
  }
  // Sibling generations can meet in an ordinary round if some member's generation replaces them all. Nothing
  // can be installed until that member has responded (R5.51).
  if (!isChoice(round) && responses.some(({ promise }) => areSiblings(promise.group, group))) return
  const deciding = { state, round, view, group, voters: votersOf(state, group, responses) }
  if (round.force === null) install(deciding, responses)
  else installForced(deciding, responses, round.force)
}

/**
 * Whether the round has nobody left to wait for. It waits for a PROMISE from every member, except for
 * strangers, members that have used up their wait budget by being late (R5.47), and nodes that the operator
 * named as missing.
 */
function haveAllResponded(
  state: State,
  { promises, refusals, force }: RoundState,
  { members }: ViewState,
): boolean {
  return members.every((member) => {
    const key = memberKey(member)
    // A returning voter starts this round to get its vote back, so it must not leave itself out (R5.45).
    if (key === memberKey(state.self) && awaitsVote(state)) return promises.has(key)
    const isGivenUp =
      force?.missing.includes(member.nodeid) ?? !(mayWaitFor(state, key) || isKeptByChange(state, member))
    return promises.has(key) || refusals.get(key)?.stranger === true || isGivenUp
  })
}

/**
 * Chooses the log and sends INSTALL, if the view is primary.
 *
 * @param leftOut the obstacle to report if the view is not primary because members were left out of
 * `responses`
 */
function install(
  deciding: Deciding,
  responses: readonly PrepareResponse[],
  leftOut: Obstacle | null = null,
): void {
  const { state, round, view, voters } = deciding
  const attendance = attendanceOf(round, view, voters, responses)
  const verdict = judgeView(attendance)
  if (verdict.primary === 'no') {
    // Report nothing until this replica's own PROMISE has arrived, or the report would list this replica as
    // missing, or mistake its group for a new one.
    if (round.promises.has(memberKey(state.self))) {
      reportObstacle(state, leftOut ?? explainSplit(state) ?? explainMissing(state, voters, verdict.obstacle))
    }
    return
  }

  const isBootstrap = verdict.basis === 'bootstrap'
  const base = isBootstrap ? beginning : chosenBase(state, attendance)
  if (base === null) return

  const able = ableAt(state, base, responses)
  // Decide again without the members that cannot run the agreed versions (R5.33).
  if (able.length < responses.length) {
    install(deciding, able, versionObstacle(agreedAt(base, responses), responses))
    return
  }

  if (verdict.basis === 'operator') {
    const intact = candidatesOf(attendance.all).map(({ nodeid }) => nodeid)
    notify(state, { notice: 'intact-minority', intact })
  }
  const next = isBootstrap ? firstVoters(voters, state.votersMax) : nextVoters(attendance, state.change)
  installAt(deciding, markStandbys(attendance, responses), base, next)
}

/**
 * Sends the INSTALL of a round that an operator forced, or reports why the order cannot be carried out
 * (R5.30).
 */
function installForced(deciding: Deciding, responses: readonly PrepareResponse[], force: Force): void {
  const { state, round, view, voters } = deciding
  const base = forcedBase(attendanceOf(round, view, voters, responses), force)
  if ('reason' in base) {
    reportObstacle(state, base)
    return
  }
  const able = ableAt(state, base, responses)
  const forced = force.voters ?? ended(voters)
  // At least one participant must be a voter. Otherwise the new epoch could never commit anything, yet the
  // absent voters would archive their own state when they joined it later (R5.30).
  if (able.length === 0) reportObstacle(state, versionObstacle(agreedAt(base, responses), responses))
  else if (votingIn(forced, able).length > 0) installAt(deciding, able, base, forced)
  else reportObstacle(state, { reason: 'no-voter', voters: forced.nodeids })
}

/** Returns the members that can run the versions agreed at `base`, and reports the others. */
function ableAt(
  state: State,
  base: Position,
  responses: readonly PrepareResponse[],
): readonly PrepareResponse[] {
  const needed = agreedAt(base, responses)
  const unable = responses.filter(({ promise }) => !canRun(promise, needed))
  if (unable.length === 0) return responses
  notify(state, { notice: 'left-out', ...unableFor(needed, unable) })
  return responses.filter((response) => !unable.includes(response))
}

function versionObstacle(needed: AgreedVersions, responses: readonly PrepareResponse[]): Obstacle {
  return { reason: 'version', ...unableFor(needed, responses) }
}

/**
 * Settles the protocol and machine versions of the new epoch and sends INSTALL, or reports that the members
 * have no version in common.
 *
 * @param voters the voter set of the new epoch
 */
function installAt(
  deciding: Deciding,
  responses: readonly PrepareResponse[],
  base: Position,
  voters: VoterSet,
): void {
  const { state } = deciding
  // A version of 0 means that nothing is agreed yet, as in a new group.
  if (agreedAt(base, responses).machine > 0) {
    sendInstall(deciding, responses, base, { voters, ...nextVersions(state, responses, base, voters) })
    return
  }
  const machine = commonVersion(responses, 'machineVersions')
  const protocol = commonVersion(responses, 'protocolVersions')
  const versions = { protocol, machine, names: commonNames(responses, machine) }
  if (responses.every(({ promise }) => canRun(promise, versions))) {
    sendInstall(deciding, responses, base, { voters, versions, upgrade: null })
  } else {
    reportObstacle(state, versionObstacle(versions, responses))
  }
}

/**
 * Returns the end of the chosen log. If the PROMISEs allow no safe choice, reports why and returns `null`.
 */
function chosenBase(state: State, attendance: Attendance): Position | null {
  const { set, voters, all } = attendance
  const choice = chooseLog(set, voters, all)
  if (choice.choice === 'base') return choice.base

  reportObstacle(state, explainFailedChoice(attendance, choice))
  return null
}

function sendInstall(
  { state, round, view, group }: Deciding,
  responses: readonly PrepareResponse[],
  base: Position,
  { voters, versions, upgrade }: Pick<Install, 'voters' | 'versions' | 'upgrade'>,
): void {
  const participants = responses.map((response) => participant(voters, response))
  const epoch = { voters, participants, donors: donors(responses, base) }
  const message: Install = {
    type: 'install',
    ballot: round.ballot,
    group: groupAfter(state, round, group, responses),
    ...epoch,
    members: view.members.map((member) => viewMember(round, member)),
    left: [...state.departed.values()],
    base: base.index,
    chain: base.chain,
    ...chooseTime(state, epoch, responses),
    roundMs: Math.ceil(state.nowMs - round.beganMs),
    versions,
    guard: state.guard,
    forced: round.force !== null,
    upgrade,
  }
  round.install = message
  if (state.change !== null && voters.next !== undefined) state.change.isInstalled = true
  state.lastInstallMs = state.nowMs
  send(state, message)
}

/**
 * Returns the group id of the new epoch. A forced round starts a new generation, which replaces the
 * generations of all its participants (R5.50).
 */
function groupAfter(
  state: State,
  { ballot, force, promises }: RoundState,
  group: GroupId | null,
  responses: readonly PrepareResponse[],
): GroupId {
  const continued = group ?? firstGeneration(state.random.token())
  if (force === null) return continued
  // Read the generations from the original PROMISEs, because `responses` has been rewritten to show members
  // of an abandoned generation as blank members of the latest one.
  const named = responses.flatMap(({ from }) => promises.get(memberKey(from))?.promise.group ?? [])
  const parents = named.filter(({ random }) => random === continued.random)
  return forcedGeneration(continued.random, ballot, [continued, ...parents])
}

const donors = (responses: readonly PrepareResponse[], { index, chain }: Position): Install['donors'] =>
  responses.filter(({ promise }) => shownChain(promise, index) === chain).map(({ from }) => from.incarnation)

function participant(voters: VoterSet, response: PrepareResponse): Participant {
  const { nodeid, pid, incarnation } = response.from
  const role = roleIn(voters, response)
  return { nodeid, pid, incarnation, role, storeId: role === 'voter' ? response.promise.storeId : 0 }
}

function viewMember({ promises, refusals }: RoundState, { nodeid, pid }: Member): ViewMember {
  const key = memberKey({ nodeid, pid })
  const known = promises.get(key)?.from ?? refusals.get(key)?.from
  return { nodeid, pid, incarnation: known?.incarnation ?? 0 }
}
