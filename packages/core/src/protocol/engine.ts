// The entry point of the replication protocol. The engine is a pure state machine with no I/O, clock or
// external randomness, so the same code runs in production and in the simulator. Its driver (`replica/`, or
// the simulator) passes each event to `step`, such as a delivered message, a new view or a completed write,
// and then carries out the outputs that `step` returns: send this message, store these entries, apply those.
// This file mostly routes inputs to their handlers and keeps track of the timers. To follow a command, read
// append.ts and then epoch.ts; to follow a membership change, start at round/view.ts. Rule numbers such as
// R5.12 refer to docs/protocol.

import type { Ballot } from '../model/ballot.ts'
import { type Process, sameProcess } from '../model/identity.ts'
import type { Ask, DirectMessage, IndexMessage, Message, Received } from '../wire/messages.ts'
import { onPropose } from './append.ts'
import { participantOf } from './counting.ts'
import { onDigest, onOwnDigest } from './digests.ts'
import { noteConnections } from './direct.ts'
import { leaveIfDiskLags, onCompact, onSave, onStored, persist, promiseIfReserved } from './disk.ts'
import {
  dropSnapshot,
  forgetOld,
  onDirectFetch,
  onEncodedChunk,
  onFetch,
  onOwnChunk,
  onSnapshot,
} from './donor.ts'
import { onAck } from './epoch.ts'
import type { AppliedInput, Input, InputOf } from './input.ts'
import {
  continueFetching,
  onEntries,
  onMismatch,
  onSnapshotChunk,
  onStall,
  refetchIfDisconnected,
} from './joiner.ts'
import { type Output, stop } from './output.ts'
import { noteSession, onSubmit, onWithdraw, sendProposals } from './proposals.ts'
import { onAsk, onIndex, onProbe, onRead, onReadsLate, onSeen, readsDueMs, sendReads } from './reads.ts'
import { dropOutdatedChange, isChangeDue, onChange } from './round/change.ts'
import { decide, doubleCollectionTimeout, onPromise, onRefuse, startRound } from './round/coordinator.ts'
import { onInstall } from './round/install.ts'
import { onPrepare } from './round/promise.ts'
import { refuse } from './round/refuse.ts'
import { holdBackMs, notePause } from './round/slow-members.ts'
import { isImpostor, noteClaim, reportConflict } from './round/strangers.ts'
import { mayTakeOver, rankOf, resetTakeover } from './round/takeover.ts'
import { noteHold, onTrial, onTried, requestTrial } from './round/trial.ts'
import { isUpgradeRoundDue } from './round/upgrade.ts'
import { onDown, onQuorum, onUp, onView } from './round/view.ts'
import { isRoleChangeDue, noteFenced } from './round/votequorum.ts'
import { type EngineOptions, type InstalledState, State } from './state.ts'
import { isAlignmentDue, noteAppliedTime, onWall, tickDueMs } from './time.ts'
import { BrokenInvariant } from './transitions.ts'

export class Engine {
  /** The protocol's state. Callers may read it, but only the engine's handlers may change it. */
  readonly state: State

  constructor(options: EngineOptions) {
    this.state = new State(options)
    const { log, commit, applied } = this.state
    // After a restart, the application's state is only as recent as its snapshot, so replay the later
    // committed entries.
    if (commit > applied) {
      this.state.outputs.push({ type: 'apply', first: applied + 1, entries: log.slice(applied, commit) })
    }
  }

  /** Returns the outputs to carry out before the first input. */
  start(): readonly Output[] {
    return this.#take()
  }

  /**
   * When the driver must next pass the input `time`, or infinity if no timer is running. Any step can change
   * it.
   */
  get deadlineMs(): number {
    return this.state.stopped ? Number.POSITIVE_INFINITY : deadlineOf(this.state)
  }

  /**
   * Handles one input and returns the resulting outputs, which the driver must carry out in order. `nowMs` is
   * monotonic time and must never decrease.
   */
  step(input: Input, nowMs: number): readonly Output[] {
    const { state } = this
    if (state.stopped) return []
    state.nowMs = nowMs
    state.epochKnownMs ??= nowMs
    if (!state.active) notePause(state, nowMs - Math.min(collectedMs(state), takeoverMs(state)))
    try {
      const handle = handlers[input.type] as (state: State, input: Input) => void
      handle(state, input)
    } catch (error) {
      if (!(error instanceof BrokenInvariant)) throw error
      state.outputs = []
      stop(state, 'invariant', error.message)
    }
    return this.#take()
  }

  #take(): readonly Output[] {
    const { outputs } = this.state
    this.state.outputs = []
    return outputs
  }
}

const handlers: { readonly [Type in Input['type']]: (state: State, input: InputOf<Type>) => void } = {
  view: onView,
  quorum: onQuorum,
  message: (state, { received }) => receive(state, received),
  direct: (state, { received }) => receiveDirect(state, received),
  connections(state, { members }) {
    noteConnections(state, members)
    refetchIfDisconnected(state)
  },
  up: onUp,
  down: onDown,
  stored: (state, input) => {
    onStored(state, input)
    continueFetching(state)
  },
  compact: onCompact,
  applied: onApplied,
  snapshot: onSnapshot,
  'encoded-chunk': onEncodedChunk,
  digest: onOwnDigest,
  submit: onSubmit,
  withdraw: onWithdraw,
  read: onRead,
  fenced: onFenced,
  leave(state) {
    state.isLeaving = true
  },
  force(state, { force }) {
    state.force = force
    startRound(state)
  },
  change: onChange,
  wall: onWall,
  tune: onTune,
  trial: onTrial,
  time: onTime,
  flush,
  save: onSave,
}

type Receivers<Messages extends Message> = {
  readonly [Type in Messages['type']]: (
    state: State,
    from: Process,
    message: Extract<Message, { type: Type }>,
  ) => void
}

/**
 * Handlers for messages that arrive through the ring. The ring and the direct channel each have their own
 * table, and a message that arrives on the wrong channel is ignored (R4.10).
 */
const receivers: Receivers<Exclude<Message, Ask | IndexMessage>> = {
  prepare: onPrepare,
  promise: onPromise,
  refuse: onRefuse,
  install: onInstall,
  tried: onTried,
  propose: onPropose,
  ack: (state, from, ack) => onAck(state, from, ack.ballot, ack),
  probe: onProbe,
  seen: onSeen,
  fetch: onFetch,
  entries: (state, from, chunk) =>
    sameProcess(from, state.self) ? onOwnChunk(state, chunk) : onEntries(state, from, chunk),
  snapshot: (state, from, chunk) =>
    sameProcess(from, state.self) ? onOwnChunk(state, chunk) : onSnapshotChunk(state, from, chunk),
  digest: onDigest,
  mismatch: onMismatch,
}

const directReceivers: Receivers<DirectMessage> = {
  ask: onAsk,
  index: onIndex,
  fetch: onDirectFetch,
  entries: onEntries,
  snapshot: onSnapshotChunk,
}

function dispatch(table: Partial<Receivers<Message>>, state: State, { from, message }: Received): void {
  const receiver = table[message.type] as
    | ((state: State, from: Process, message: Message) => void)
    | undefined
  receiver?.(state, from, message)
}

function receiveDirect(state: State, received: Received): void {
  const { installed } = state
  if (installed !== null && participantOf(installed, received.from) !== undefined) {
    installed.silent.delete(received.from.incarnation)
  }
  dispatch(directReceivers, state, received)
}

/**
 * How far a message's ballot number may exceed the highest one seen so far (R5.3). Without a limit, one
 * absurd number could leave no higher numbers for later ballots. At ten rounds per second, 2^40 rounds take
 * over 3,000 years.
 */
const ballotLeapMax = 2 ** 40

const isAbsurd = ({ highestBallotNumber, promised }: State, { number }: Ballot): boolean =>
  number > Math.max(highestBallotNumber, promised.number) + ballotLeapMax

function receive(state: State, received: Received): void {
  const { from, message } = received
  if ('ballot' in message && isAbsurd(state, message.ballot)) return
  if ('promised' in message && isAbsurd(state, message.promised)) return
  if ('voters' in message && isImpostor(state, from, message)) return
  if ('voters' in message) noteClaim(state, from, message)
  dispatch(receivers, state, received)
  if ('voters' in message) reportConflict(state)
}

function onApplied(state: State, applied: AppliedInput): void {
  noteAppliedTime(state, applied)
  state.applied = applied.index
  noteHold(state, applied)
  noteSession(state, applied)
  forgetOld(state)
}

/**
 * Handles a report that a node was fenced. Under the `votequorum` policy, the report may allow a waiting
 * group to continue without that node, so this replica starts a new round or asks for one (R5.22).
 */
function onFenced(state: State, report: InputOf<'fenced'>): void {
  if (!noteFenced(state, report)) return
  if (state.active || state.view === null || state.voters.policy !== 'votequorum') return
  if (rankOf(state) === 0) state.roundWanted = true
  else if (state.promise !== null) refuse(state, state.promised, 'quorum')
}

function onTune(state: State, { limits, timeouts }: InputOf<'tune'>): void {
  state.limits = limits
  state.timeouts = timeouts
}

/**
 * Starts any round that is due, and sends and stores what has accumulated since the last flush. The driver
 * calls for a flush when no more input is waiting, which lets a burst of commands share one disk write.
 */
function flush(state: State): void {
  if (state.roundWanted) {
    state.roundWanted = false
    if (rankOf(state) === 0) startRound(state)
  }
  leaveIfDiskLags(state)
  dropOutdatedChange(state)
  if (isChangeDue(state) || isUpgradeRoundDue(state)) startRound(state)
  if (isRoleChangeDue(state)) startRound(state)
  if (isAlignmentDue(state)) startRound(state)
  sendReads(state)
  sendProposals(state)
  persist(state)
  promiseIfReserved(state)
  // The trial migration for an upgrade comes last, because it may block the process for seconds.
  requestTrial(state)
}

const never = Number.POSITIVE_INFINITY

function deadlineOf(state: State): number {
  return Math.min(
    collectedMs(state),
    state.delayedRoundMs ?? never,
    takeoverMs(state),
    state.joiner?.askAgainAtMs ?? never,
    state.donor?.dropAtMs ?? never,
    tickDueMs(state) ?? never,
    readsDueMs(state) ?? never,
  )
}

function onTime(state: State): void {
  const { nowMs, round, joiner, donor } = state
  if (round !== null && collectedMs(state) <= nowMs) {
    round.expired = true
    decide(state)
  }
  if ((state.delayedRoundMs ?? never) <= nowMs) startRound(state)
  if (takeoverMs(state) <= nowMs) takeOver(state)
  if (joiner !== null && joiner.askAgainAtMs <= nowMs) onStall(state, joiner)
  if (donor !== null && donor.dropAtMs <= nowMs) dropSnapshot(state)
  if ((tickDueMs(state) ?? never) <= nowMs) state.tickDue = true
  if ((readsDueMs(state) ?? never) <= nowMs) onReadsLate(state, state.installed as InstalledState)
}

/**
 * Returns the time at which this replica, as coordinator, stops waiting for PROMISEs. A process that was
 * recently paused waits longer, because the PROMISEs may have arrived without being read yet (R5.48).
 */
function collectedMs({ round, pauseMs }: State): number {
  return round !== null && round.install === null && !round.expired ? round.deadlineMs + 2 * pauseMs : never
}

function takeoverMs(state: State): number {
  return mayTakeOver(state) ? (state.takeoverMs ?? never) + holdBackMs(state) : never
}

/** Takes over as coordinator, because the previous one did not install an epoch in time (R5.4). */
function takeOver(state: State): void {
  if (state.lastCoordinator !== null) state.failedCoordinators.add(state.lastCoordinator)
  doubleCollectionTimeout(state)
  resetTakeover(state)
  startRound(state)
}
