// The runtime connects the parts of one open replica. It passes the application's calls and the transport's
// events to the event loop (loop/loop.ts), and the results to the callers.
//
// The path of one `submit`:
//
// 1. replica.ts finds the command's function, and calls `submit` below.
// 2. calls/submissions.ts encodes the command, and admits it if the limits allow.
// 3. loop/loop.ts hands it to the protocol engine, and carries out the engine's outputs.
// 4. protocol/proposals.ts gives the command its number and proposes it. The group then commits it.
// 5. loop/apply.ts applies the committed entry to the machine's state, and collects the outcome.
// 6. The outcome returns to calls/submissions.ts, which responds to the caller.

import { random53 } from '../digest.ts'
import { messageOf, QuorateError, type QuorateErrorCode } from '../errors.ts'
import { forbidInMachine } from '../machine/determinism/guard.ts'
import type { MachineView } from '../machine/history/machine-view.ts'
import type { MachineFailure } from '../machine/run/machine-failure.ts'
import { ReplicatedState } from '../machine/state/replicated-state.ts'
import { describeBallot } from '../model/ballot.ts'
import type { Index } from '../model/entry.ts'
import { allVoters, isQuorum, sameNodes, sameVoters, unite, type VoterSet } from '../model/group.ts'
import type { Incarnation, Member, StoreId } from '../model/identity.ts'
import type { ReplicaBounds } from '../model/limits-and-timeouts.ts'
import type { CancelTimer } from '../ports/clock.ts'
import type { Channel, DirectEvent, FailureDetection, TransportEvent } from '../ports/transport.ts'
import type { HeldVote } from '../ports/vote-lock.ts'
import type { Notice } from '../protocol/output.ts'
import { explainSplit } from '../protocol/round/siblings.ts'
import { rankOf } from '../protocol/round/takeover.ts'
import { isUpgradeImminent } from '../protocol/round/upgrade.ts'
import { awaitsVote } from '../protocol/round/votequorum.ts'
import {
  copyOf,
  describeMachineFailure,
  divergedAgainHint,
  needlessForce,
  noQuorum,
  withCallerStack,
} from './calls/call-errors.ts'
import { type CallOptions, checkCallOptions, type SubmitOptions } from './calls/call-options.ts'
import { Metadata } from './calls/metadata.ts'
import { Reads } from './calls/reads.ts'
import { Submissions } from './calls/submissions.ts'
import { CronSearch } from './cron/search.ts'
import { Leadership, leaderIn } from './effects/leadership.ts'
import { EffectWorker } from './effects/worker.ts'
import { Divergences } from './loop/divergence.ts'
import { Inbox } from './loop/inbox.ts'
import { Loop, type LoopEngineOptions, type LoopListener } from './loop/loop.ts'
import type { LoopStorage } from './loop/loop-storage.ts'
import { Drains } from './members/drains.ts'
import { handOver } from './members/hand-over.ts'
import { Participation } from './members/participation.ts'
import { makeReport, Reporter } from './members/reporter.ts'
import { VoterChanges } from './members/voter-changes.ts'
import { changeBounds, changedNames, engineBounds, type Tunables, tuneBounds } from './open/change-bounds.ts'
import { type CompleteOptions, completeForce, type ForceOrder } from './open/options.ts'
import { type Leader, MachineEvents, ReplicaEvents, StateSubscriptions } from './reports/events.ts'
import { ConsumerWatch, DiskWatch, SlowFunctions } from './reports/supervision.ts'
import { describeReset, type Warning } from './reports/warnings.ts'
import { archiveOnFirstWrite, machineVersions, protocolVersions } from './stored/stored-state.ts'

/** The options of the replica, with what `openReplica` has opened so far. */
export interface RuntimeOptions extends CompleteOptions {
  readonly channel: Channel
  /** `undefined` if the transport does not know it. */
  readonly failureDetection: FailureDetection | undefined
  readonly vote: HeldVote
  readonly loopStorage: LoopStorage | null
}

/**
 * Bytes reserved for the headers of a message with commands, entries or snapshot data. Real headers are
 * smaller.
 */
const messageOverheadBytes = 1024

export class ReplicaRuntime {
  readonly options: RuntimeOptions
  /** Replaced by a new loop when the replica starts over. */
  loop: Loop
  bounds: ReplicaBounds
  readonly participation: Participation
  readonly events: ReplicaEvents
  readonly machineEvents: MachineEvents
  readonly subscriptions: StateSubscriptions = new StateSubscriptions()
  readonly submissions: Submissions
  readonly reads: Reads
  readonly worker: EffectWorker
  readonly drains: Drains
  readonly voterChanges: VoterChanges
  readonly metadata: Metadata
  readonly reporter: Reporter
  readonly #cronSearch: CronSearch
  readonly leadership: Leadership
  readonly divergences: Divergences
  readonly consumerWatch: ConsumerWatch
  /** Why the replica has stopped or was closed; `null` while it is open. */
  ended: QuorateError | null = null
  /** Id of the node when the replica was opened. The vote and the storage belong to this node. */
  readonly nodeid: number
  readonly #diskWatch: DiskWatch
  readonly #slowFunctions: SlowFunctions
  readonly #inbox = new Inbox({
    loop: () => this.loop,
    handle: (event) => this.#handle(event),
    bytesMax: () => this.bounds.limits.queuedBytesMax,
  })
  #cancelOutageWarning: CancelTimer = () => {}
  /** The voters at the last event `voters`; `null` before the replica's first epoch. */
  #reportedVoters: VoterSet | null = null
  #reportedVersion = 0
  #hasBeenPrimary = false
  /** The metadata at the last event `metadata`. */
  #reportedMetadata: ReadonlyMap<string, string>
  #closing: Promise<void> | null = null
  /**
   * Fulfilled when the channel and the storage are closed and the vote is released; `null` until closing
   * starts.
   */
  #left: Promise<void> | null = null
  /** The functions with which a flush is queued. */
  readonly #queuedFlushes = new Set<unknown>()
  #started = false

  constructor(options: RuntimeOptions) {
    this.options = options
    const { group, channel, clock, overload } = options
    this.nodeid = channel.self.nodeid
    this.bounds = { limits: options.limits, timeouts: options.timeouts }
    const limits = () => this.bounds.limits
    const source = { group, nodeid: this.nodeid }
    const input: Loop['enqueue'] = (each) => this.loop.enqueue(each)
    const warn = (warning: Warning) => this.events.publish('warning', warning)
    this.#slowFunctions = new SlowFunctions(clock, warn)
    this.#diskWatch = new DiskWatch(clock, warn, (error) => {
      if (this.ended === null) this.#stop('StorageFailed', error)
    })
    if (options.loopStorage !== null) this.#diskWatch.watch(options.loopStorage)
    // This fails if the machine or the stored state cannot be used. Nothing is running yet at this point.
    this.loop = this.#makeLoop(this.#engineOptions(), options.loopStorage)
    this.events = new ReplicaEvents(source)
    this.machineEvents = new MachineEvents(limits)
    this.submissions = new Submissions({
      overload,
      clock,
      limits,
      commandBytesMax: this.#commandBytesMax,
      input,
      version: () => this.version,
    })
    this.reads = new Reads({ clock, limits, input })
    const effects = () => this.loop.replicated.effects
    const self = () => this.loop.engine.state.self
    this.reporter = new Reporter({
      clock,
      present: () =>
        makeReport(
          {
            failureDetectionMs: options.failureDetection?.ms ?? 0,
            isStopping: this.drains.isStopping,
            stateBytesMax: limits().stateBytesMax,
          },
          this.loop.replicated.memory,
        ),
      known: () => effects().nodes.lastReport(self()),
      submit: (command, report) => this.submissions.submitOwn(command, report),
    })
    this.drains = new Drains({
      clock,
      effects,
      self,
      voters: () => allVoters(this.loop.engine.state.voters),
      submit: (command, order, call) => this.submissions.submitOwn(command, order, call),
      finished: () => this.worker.finished(),
      changed: (until) => {
        // The report comes first, so that the group does not assign again what the worker gives back.
        this.reporter.update()
        this.worker.drainChanged()
        this.events.publish('drain', { until })
      },
    })
    this.voterChanges = new VoterChanges({
      clock,
      state: () => this.loop.engine.state,
      isPrimary: () => this.participation.primary,
      // Only the ring's ACKs show which nodes have caught up, so the barrier must follow them there.
      barrier: (call) => this.read(() => undefined, call, true),
      checkBounds: (voters) => changeBounds({}, options.machine, voters, this.bounds),
      order: (change) => this.loop.input({ type: 'change', change }),
    })
    this.metadata = new Metadata({
      clock,
      encoded: () => this.loop.replicated.metadata,
      barrier: (call) => this.read(() => undefined, call),
      submit: async (command, change, call) => {
        if (this.ended !== null) throw copyOf(this.ended, 'unapplied')
        return this.submissions.submitOwn(command, change, call)
      },
    })
    this.#reportedMetadata = this.loop.replicated.metadata
    this.worker = new EffectWorker({
      clock,
      effects,
      self: () => self().incarnation,
      isDraining: () => this.drains.until !== null,
      isPrimary: () => this.participation.primary,
      clusterTimeMs: () => this.loop.clusterTimeMs,
      failed: ({ name, key, attempt }, error, cause) =>
        this.events.publish('effect-failed', { name, key, attempt, error, cause }),
      warn,
      submit: (command, input) => this.submissions.submitOwn(command, input),
    })
    this.#cronSearch = new CronSearch({
      clock,
      timersToSearch: (max) => this.loop.replicated.cronSearches(max),
      rank: () => rankOf(this.loop.engine.state),
      isLast: () => {
        // Without a quorum, the view may lack members. Then this replica cannot know whether it is the last
        // to search.
        const { primary, members } = this.participation
        return primary && rankOf(this.loop.engine.state) + 1 === members.length
      },
      submit: (command, found) => this.submissions.submitOwn(command, found),
      failed: ({ key: name }, error) => {
        const text = `The timer '${name}' cannot fire again: ${error.message}. Check cron expressions with isCron first`
        this.#machineFailed(this.loop.replicated.index, { phase: 'timers', place: 0, name, error }, text)
      },
    })
    this.leadership = new Leadership({
      clock,
      worker: this.worker,
      leader: () => this.leader,
      changed: (event) => this.events.publish('leader', event),
      failed: warn,
    })
    this.divergences = new Divergences(clock)
    this.consumerWatch = new ConsumerWatch(channel, clock, source, warn)
    this.participation = new Participation({
      clock,
      timeouts: () => this.bounds.timeouts,
      publish: (name, event) => this.events.publish(name, event),
      fetched: () => this.loop.engine.state.fetched,
      isTransitional: () =>
        (isUpgradeImminent(this.loop.engine.state) && !this.loop.replicated.isUpgradeHeld) ||
        awaitsVote(this.loop.engine.state),
      quorumLost: () => {
        this.reads.fail(noQuorum(this.participation))
        this.#cancelOutageWarning()
        this.#cancelOutageWarning = clock.setTimer(outageWarningMs, () => this.#warnOfOutage())
      },
      quorumFound: () => {
        this.#cancelOutageWarning()
        this.#reportVoters()
        this.voterChanges.update()
      },
    })
  }

  /** Starts the loop. To be called once, when the transport can deliver events. */
  start(self: Member): void {
    this.#diskWatch.start()
    this.loop.start(self)
    // The report precedes all commands of the application, so that the first lease has the right TTL.
    this.reporter.update()
    this.consumerWatch.start()
    this.#started = true
  }

  /** The version of the whole machine that this replica has applied; 0 before the first entry. */
  get version(): number {
    return this.loop.replicated.versions.machine
  }

  /** The leader; `null` if nobody leads, or while this replica has no quorum. */
  get leader(): Leader | null {
    const { replicated, engine } = this.loop
    return this.participation.primary ? leaderIn(replicated.effects, engine.state.self.incarnation) : null
  }

  event(event: TransportEvent | DirectEvent): void {
    this.#inbox.event(event)
  }

  /** A pause of the loop must not make the fencing look more recent than it is (R5.22). */
  reportFenced(nodeid: number, agoMs: number): void {
    const { clock } = this.options
    const atMs = clock.monotonicMs() - agoMs
    this.#inbox.afterEvents(() =>
      this.loop.input({ type: 'fenced', nodeid, agoMs: clock.monotonicMs() - atMs }),
    )
  }

  #handle(event: TransportEvent | DirectEvent): void {
    if (this.ended !== null) return
    if (event.type === 'view') this.participation.view(event)
    if (event.type === 'down') this.participation.down(event.error)
    if (event.type === 'up' && event.self.nodeid !== this.nodeid) {
      const changed = `its node returned with another id, ${event.self.nodeid}. Open the replica again`
      this.#stop('Stopped', new Error(changed))
    }
    this.loop.event(event)
  }

  checkOpen(): void {
    if (this.ended !== null) throw copyOf(this.ended)
  }

  submit(view: MachineView, name: string, input: unknown, call: SubmitOptions): Promise<unknown> {
    forbidInMachine('replica.submit', 'each replica would submit its own command. Use ctx.schedule')
    return this.#respond(this.#submit(view, name, input, call))
  }

  read<T>(select: () => T, call: CallOptions, viaRing = false): Promise<T> {
    forbidInMachine('replica.read', 'its result arrives later. Use the state that the reducer gets')
    return this.#respond(this.#read(select, call, viaRing))
  }

  ready(call: CallOptions): Promise<void> {
    return this.#respond(this.#ready(call))
  }

  #respond<T>(result: Promise<T>): Promise<T> {
    return this.options.guard ? withCallerStack(result) : result
  }

  #submit(view: MachineView, name: string, input: unknown, call: SubmitOptions): Promise<unknown> {
    if (this.ended !== null) return Promise.reject(copyOf(this.ended, 'unapplied'))
    return this.submissions.submit(
      () => view.parse(name, input, this.version, this.participation.primary, call.isParsed),
      call,
    )
  }

  #read<T>(select: () => T, call: CallOptions, viaRing: boolean): Promise<T> {
    if (this.ended !== null) return Promise.reject(copyOf(this.ended))
    if (this.participation.quorumLost) return Promise.reject(noQuorum(this.participation))
    return this.reads.read(select, call, viaRing)
  }

  async #ready(call: CallOptions): Promise<void> {
    checkCallOptions(call)
    this.checkOpen()
    if (!this.participation.isReady) await this.participation.ready(call)
  }

  force(order: ForceOrder): void {
    this.checkOpen()
    const { view, voters, installed } = this.loop.engine.state
    const force = completeForce(order, voters)
    if (view === null) throw noQuorum(this.participation)
    const working = [...(installed?.upToDate ?? [])].filter((nodeid) => !force.missing.includes(nodeid))
    const hasMajority =
      this.participation.primary && voters.policy === 'majority' && isQuorum(voters, working)
    const choosesSide = force.logOf !== null && explainSplit(this.loop.engine.state) !== null // R5.53
    if (hasMajority && !choosesSide) throw needlessForce()
    this.loop.input({ type: 'force', force })
  }

  tune(changes: Tunables): void {
    forbidInMachine(
      'replica.admin.tune',
      'bounds belong to one node. Emit an event with ctx.emit, and call tune where it is read',
    )
    this.checkOpen()
    const { bounds, options } = this
    const voters = allVoters(this.loop.engine.state.voters)
    this.bounds = tuneBounds(changes, options.machine, voters, bounds, options)
    const changed = changedNames(bounds, this.bounds)
    if (changed.length === 0) return
    this.loop.input({ type: 'tune', ...this.#engineBounds })
    this.reporter.update()
    this.submissions.admitQueued()
    this.participation.restartGraceTimer()
    this.events.publish('tuned', { changed, ...this.bounds })
  }

  close(): Promise<void> {
    forbidInMachine(
      'replica.close',
      'each replica would leave. Emit an event with ctx.emit, and call close where it is read',
    )
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    if (this.ended === null && this.worker.isActive) await this.worker.leave()
    const mustHandOver = this.ended === null && this.loop.engine.state.voters.policy === 'votequorum'
    if (mustHandOver && !(await handOver(this, this.options.clock))) {
      this.events.publish('warning', { notice: 'hand-over-failed' })
    }
    try {
      this.loop.save()
    } catch {
      // The storage throws if it was closed before its replica. Then nothing more can be stored.
    }
    this.#end(new QuorateError('Closed', `${this.#name} was closed. Open a new one to continue`))
    await this.#leave()
  }

  /** Warns of a failure, unless a caller of `submit` receives the error. */
  #machineFailed(index: Index, failure: MachineFailure, text = describeMachineFailure(index, failure)): void {
    const { phase, name, error } = failure
    if (phase === 'commands') return
    this.events.publish('warning', { notice: 'machine-failed', phase, name, index, error, text })
  }

  #applied(index: Index): void {
    this.participation.applied(index)
    this.#reportMigration()
    this.subscriptions.changed()
    this.leadership.versionChanged()
    this.#groupStateChanged()
    this.#cronSearch.applied()
    this.leadership.reportLeader()
  }

  /**
   * A replica that starts passes through earlier migrations, which are no news. One that rejoins reports
   * those it missed.
   */
  #reportMigration(): void {
    const { primary } = this.participation
    if (this.#hasBeenPrimary && !primary) return
    this.#hasBeenPrimary = primary
    const from = this.#reportedVersion
    const to = this.version
    this.#reportedVersion = to
    if (from > 0 && to > from && primary) this.events.publish('migrated', { from, to })
  }

  #reportEpoch(): void {
    const { installed, leaving } = this.loop.engine.state
    if (installed === null) return
    const { ballot, participants, base, roundMs, forced: isForced } = installed.install
    const nodesOf = (some: typeof participants): number[] => unite(some.map(({ nodeid }) => nodeid))
    const standbys = participants.filter(({ role }) => role === 'standby')
    this.events.publish('epoch', {
      ballot: describeBallot(ballot),
      coordinator: ballot.nodeid,
      nodeids: nodesOf(participants),
      voting: nodesOf(participants.filter(({ role }) => role === 'voter')),
      leaving: nodesOf(standbys.filter(({ nodeid, incarnation }) => leaving.get(nodeid) === incarnation)),
      base,
      roundMs,
      isForced,
    })
  }

  #groupStateChanged(): void {
    this.reporter.update()
    this.worker.applied()
    this.drains.update()
    const { metadata } = this.loop.replicated
    if (metadata === this.#reportedMetadata) return
    this.#reportedMetadata = metadata
    this.loop.enqueue({ type: 'save' })
    this.events.publish('metadata', {})
  }

  #noticed(notice: Notice): void {
    if (notice.notice === 'adopted') this.#reportEpoch()
    this.participation.notice(notice)
    this.leadership.reportLeader()
    if (!this.participation.primary) this.worker.cutOff()
    if (notice.notice === 'archived') {
      this.machineEvents.startAfter(0)
      this.#groupStateChanged()
    }
    if (notice.notice !== 'adopted') return
    this.machineEvents.startAfter(notice.base)
    // A replica that starts over can become primary here, if a snapshot has brought the epoch's first entry.
    this.subscriptions.changed()
  }

  #loopStopped(reason: Parameters<LoopListener['stopped']>[0], cause: Error): void {
    if (reason === 'diverged' && this.divergences.record()) this.#startOver()
    else if (reason === 'diverged') this.#stop('Diverged', cause)
    else this.#stop(reason === 'storage' ? 'StorageFailed' : 'Stopped', cause)
  }

  /**
   * Reports the voters of a committed epoch if they are new. The first ones are compared with the
   * configuration.
   */
  #reportVoters(): void {
    const { voters } = this.loop.engine.state
    const before = this.#reportedVoters
    if (before !== null && sameVoters(before, voters)) return
    this.#reportedVoters = voters
    this.events.publish('voters', { voters })
    const configured = this.options.voters.nodeids
    const voting = allVoters(voters)
    const shouldVote = (nodeid: number): boolean =>
      this.options.votersMax === undefined || voting.includes(nodeid)
    if (before === null && !sameNodes(configured.filter(shouldVote), voting)) {
      this.events.publish('warning', { notice: 'voters-differ', voters: voting, configured })
    }
  }

  #stop(code: QuorateErrorCode, cause: Error): void {
    const hint = code === 'Diverged' ? divergedAgainHint(this.options.machine) : ''
    const message = `${this.#name} has stopped and left: ${messageOf(cause)}${hint}`
    const error = new QuorateError(code, message, { cause })
    this.#end(error)
    this.events.publish('stopped', { error })
    // If the start fails, `openReplica` throws the error, so no warning is needed.
    if (this.#started && !this.events.hasListeners('stopped')) warnProcess(message)
    // If closing fails, `close` reports the error to its caller.
    this.#leave().catch(() => {})
  }

  /**
   * Starts over with an empty state, without leaving the group. Open reads and unsent commands continue.
   * Commands that were sent fail.
   */
  #startOver(): void {
    const { channel, loopStorage: opened } = this.options
    // The voters may have changed since the replica was opened (R5.41).
    const { voters, view, quorum, connections } = this.loop.engine.state
    const engine = { ...this.#engineOptions(), voters }
    this.loop = this.#makeLoop(engine, opened && archiveOnFirstWrite(opened))
    this.participation.reset()
    this.loop.start(channel.self)
    if (view !== null) this.loop.input({ type: 'view', ...view, left: [] })
    if (quorum !== null) this.loop.input({ type: 'quorum', ...quorum })
    this.loop.input({ type: 'connections', members: connections })
    this.submissions.resubmit()
    this.reads.resubmit()
    this.#groupStateChanged()
  }

  get #name(): string {
    return `The replica of '${this.options.group}' on node ${this.nodeid}`
  }

  /**
   * Warns that the replica waits for a quorum. Otherwise, somebody who starts the first replica of a group by
   * hand would not know why nothing happens.
   */
  #warnOfOutage(): void {
    if (this.events.hasListeners('no-quorum')) return
    const message = `${this.#name} waits. ${noQuorum(this.participation).message}`
    process.emitWarning(message, { code: 'QUORATE_NO_QUORUM' })
  }

  /** Returns options for a new engine, with a new incarnation and a new store id. */
  #engineOptions(): LoopEngineOptions {
    const { channel, machine, guard, voters, votersMax, role } = this.options
    const { self, messageBytesMax } = channel
    return {
      ...this.#engineBounds,
      self: { ...self, incarnation: random53() as Incarnation },
      mayVote: role !== 'learner',
      storeId: random53() as StoreId,
      voters,
      votersMax,
      protocolVersions,
      machineVersions: machineVersions(machine),
      guard,
      messageBytesMax,
    }
  }

  /** The bounds, with room in each message for the names, which each chunk of a snapshot contains. */
  get #engineBounds(): ReplicaBounds {
    const nameBytes = Buffer.byteLength(JSON.stringify(machineVersions(this.options.machine).names))
    return engineBounds(this.bounds, this.#commandBytesMax - nameBytes)
  }

  /** Bytes of the largest command that fits into one message. */
  get #commandBytesMax(): number {
    return this.options.channel.messageBytesMax - messageOverheadBytes
  }

  #makeLoop(engine: LoopEngineOptions, storage: LoopStorage | null): Loop {
    const { machine, guard, history, clock, channel } = this.options
    const ports = {
      clock,
      storage,
      send: (bytes: Uint8Array) => this.#inbox.holdsDown || channel.send(bytes),
      sendTo: (member: Member, bytes: Uint8Array) => channel.sendTo?.(member, bytes),
      wake: (isUrgent: boolean) => this.#wake(isUrgent),
      paused: () => this.#inbox.resumeLater(),
    }
    const listener: LoopListener = {
      numbered: (first, requests) => this.submissions.numbered(first, requests),
      outcomes: (outcomes, costsMs) => this.submissions.outcomes(outcomes, costsMs),
      expired: (numbers) => this.submissions.expired(numbers),
      readable: (reads) => this.reads.readable(reads),
      replayed: (index) => this.machineEvents.startAfter(index),
      emitted: (index, events) => this.machineEvents.emit(index, events),
      machineFailed: (index, failure) => this.#machineFailed(index, failure),
      settingsReset: (settings) => {
        for (const each of settings) this.events.publish('warning', describeReset(each))
      },
      slow: (index, call) => this.#slowFunctions.report(index, call),
      applied: (index) => this.#applied(index),
      busy: (work) => this.events.publish('busy', { work }),
      notice: (notice) => this.#noticed(notice),
      stopped: (reason, cause) => this.#loopStopped(reason, cause),
    }
    return new Loop(() => new ReplicatedState(machine, { guard, history }), engine, ports, listener)
  }

  /**
   * Flushes the loop. The protocol's own messages leave in a microtask. The application's calls wait for the
   * end of this turn of the event loop, so that those from all its connections share one entry.
   */
  #wake(isUrgent: boolean): void {
    const defer = isUrgent ? queueMicrotask : setImmediate
    if (this.#queuedFlushes.has(defer)) return
    this.#queuedFlushes.add(defer)
    defer(() => {
      this.#queuedFlushes.delete(defer)
      this.loop.flush()
    })
  }

  #end(reason: QuorateError): void {
    if (this.ended !== null) return
    this.ended = reason
    this.loop.stop()
    this.participation.end(reason)
    this.#cancelOutageWarning()
    this.consumerWatch.end()
    this.#diskWatch.end()
    this.worker.end(reason)
    this.drains.end(reason)
    this.voterChanges.end(reason)
    this.reporter.end()
    this.#cronSearch.end()
    this.submissions.end((outcome) => copyOf(reason, outcome))
    this.reads.fail(reason)
    this.subscriptions.end()
    this.machineEvents.end()
    this.options.history?.end()
  }

  #leave(): Promise<void> {
    this.#left ??= this.#closePorts()
    return this.#left
  }

  /**
   * Releases the vote last, so that no other replica on this node votes while the channel may still send
   * acks.
   */
  async #closePorts(): Promise<void> {
    const { channel, failureDetection, storage, vote } = this.options
    try {
      await Promise.all([channel.close(), failureDetection?.close()])
    } finally {
      try {
        await storage?.close()
      } finally {
        await vote.release()
      }
    }
  }
}

/**
 * Time from `quorumLost` to the warning `QUORATE_NO_QUORUM`. Until then, the other replicas may still be
 * starting.
 */
export const outageWarningMs = 5000

/** Warns that the replica has stopped, because the service may not notice that its state is outdated. */
function warnProcess(message: string): void {
  const detail =
    "Its state no longer changes, and every command fails. Use replica.on('stopped', ...) to stop the service or to open a new replica."
  process.emitWarning(message, { code: 'QUORATE_STOPPED', detail })
}
