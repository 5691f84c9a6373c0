// The state that a group replicates: the application's state, sessions, timers, effects, members, versions
// and cluster time. Equal logs lead to equal states, byte for byte. Only the messages of rejections may
// differ (R13.8).
//
// If a reducer throws, only its command is undone. But an error that other replicas might not get, such as an
// exhausted stack, undoes the whole entry and stops the replica (R3.6).
//
// A long entry pauses between two calls (R7.8). Readers then see a checkpoint: the state before the entry. A
// checkpoint for each entry would cost too much. So an entry that turns out to be long is undone, and starts
// again with one.

import { digestOf } from '../../digest.ts'
import { QuorateError } from '../../errors.ts'
import type { CommandsBody, EntryBody, Index, ViewBody } from '../../model/entry.ts'
import { allVoters, type GroupId, sameGroup } from '../../model/group.ts'
import type { Incarnation } from '../../model/identity.ts'
import { type TimeOfDay, timeOfDayAfter } from '../../model/time-of-day.ts'
import type { AgreedVersions } from '../../model/versions.ts'
import { ChunkDecoder } from '../data/chunk-decoder.ts'
import type { ChunkEncoder } from '../data/chunk-encoder.ts'
import { encode } from '../data/encode.ts'
import type { Machine } from '../define/machine.ts'
import type { ResetSetting } from '../define/settings/schema.ts'
import { callInitial, findVersion } from '../define/versions.ts'
import { runGuarded } from '../determinism/guard.ts'
import type { Effects } from '../effects/effects.ts'
import type { HistoryLog } from '../history/history.ts'
import type { ApplicationState, ReadableApplication } from '../run/application-state.ts'
import { CommandBatch, type CommandSource, encodeCommand } from '../run/commands.ts'
import { EntryContext, type EntryContextOptions } from '../run/context.ts'
import { explain, type MachineFailure } from '../run/machine-failure.ts'
import { Pacer, runSteps, type Steps } from '../run/pacer.ts'
import { type CommandOutcome, type CommandResponse, outcomesOf } from '../run/responses.ts'
import {
  checkpointGroupState,
  checkVersion,
  digestEncoder,
  emptyGroupState,
  type GroupState,
  restoreGroupState,
  snapshotEncoder,
} from './group-state.ts'
import { type IdempotencyPool, KeyedCommands } from './idempotency.ts'
import { upgradeHoldKey } from './metadata.ts'
import { type Migration, migrate } from './migration.ts'
import { skipRevisions } from './revisions.ts'
import { type GroupMember, membershipChange, type Session } from './sessions.ts'
import { type CronTimer, DueTimers, type Timers } from './timers.ts'

/** The results of an entry, besides the new state. */
export interface Applied {
  /** Outcomes of the entry's commands, in order. Empty if another process submitted them. */
  readonly outcomes: readonly CommandOutcome[]
  /** Events that reducers emitted, in order; frozen. */
  readonly events: readonly unknown[]
  /** Errors that functions of the machine threw. Their changes were undone. */
  readonly failures: readonly MachineFailure[]
  /** Only an entry that switches to another version has these. */
  readonly resetSettings?: readonly ResetSetting[]
}

/** Estimated memory of the replicated state, in bytes. It is equal on all replicas. */
export interface StateMemory {
  /** The machine's state, timers and effects. */
  readonly bytes: number
  /**
   * From this size on, commands cannot add to `bytes`. It is the lowest `limits.stateBytesMax` of a voter.
   */
  readonly bytesMax: number
  /** The idempotency keys, which have separate limits. */
  readonly idempotencyBytes: number
  /** The parts of `idempotencyBytes`. Each pool may take a quarter of `bytesMax`, and at least 4 MiB. */
  readonly idempotencyPools: Readonly<Record<IdempotencyPool, number>>
}

/**
 * Updates the group's state after an entry, and returns the outcomes of the commands that `own` submitted.
 */
type Completion = (own: Incarnation) => readonly CommandOutcome[]

const none: readonly never[] = []

/** If the time of day is set back by more than this, the search for cron times starts over. */
const setBackMsMin = 1000

export class ReplicatedState<State = unknown> {
  readonly #machine: Machine<State>
  readonly #history: HistoryLog | null
  #application: ApplicationState
  #group: GroupState
  /** The result of a trial, until the state changes. */
  #trial: Migration | null = null
  /** The state before the current entry; `null` unless that entry can pause. */
  #checkpoint: {
    readonly group: GroupState
    readonly application: ReadableApplication
    readonly memory: StateMemory
  } | null = null

  /**
   * @param options `guard`: initial setting of the determinism guard. The first VIEW entry or snapshot
   * replaces it
   */
  constructor(
    machine: Machine<State>,
    {
      guard = guardByDefault(),
      history = null,
    }: { readonly guard?: boolean | undefined; readonly history?: HistoryLog | null } = {},
  ) {
    this.#machine = machine
    this.#history = history
    this.#group = emptyGroupState(guard)
    this.#application = machine.open()
    callInitial(machine, () => this.#run(guard, () => this.#application.begin(machine)))
    this.#application.finalize()
    history?.restart(this)
  }

  get #readableGroup(): GroupState {
    return this.#checkpoint?.group ?? this.#group
  }

  get #readableApplication(): ReadableApplication {
    return this.#checkpoint?.application ?? this.#application
  }

  /** The application's state, frozen. */
  get state(): State {
    return this.#readableApplication.state as State
  }

  get index(): Index {
    return this.#group.index
  }

  /** Identifies the group and its generation; `null` before the first VIEW entry. */
  get groupId(): GroupId | null {
    return this.#group.id
  }

  get timeMs(): number {
    return this.#group.timeMs
  }

  /** The voters' wall clocks that the group knows, and the offset that follows from them. */
  get timeOfDay(): TimeOfDay {
    return this.#group.timeOfDay
  }

  /** The time of day minus cluster time, in milliseconds. Only entries change it. */
  get timeOfDayOffsetMs(): number {
    return this.#group.timeOfDay.offsetMs
  }

  /**
   * Next cluster time at which a timer or a pulse (R11.12) is due, an effect's lease expires, an effect can
   * be assigned, or idempotency keys must be dropped; `null` if there is none.
   */
  get nextTimerMs(): number | null {
    const { timers, effects, keys, timeMs } = this.#readableGroup
    const nextMs = Math.min(
      timers.nextMs(this.timeOfDayOffsetMs),
      timers.nextPulseMs(timeMs),
      effects.nextMs,
      keys.nextMs,
    )
    return nextMs === Number.POSITIVE_INFINITY ? null : nextMs
  }

  /** Returns the known next times of a timer, as times of day; none if it is not scheduled. */
  timesOf(timer: string): readonly number[] {
    return this.timers.timesOf(timer, this.timeOfDayOffsetMs)
  }

  /** The timers that are scheduled. Callers must not change them. */
  get timers(): Timers {
    return this.#readableGroup.timers
  }

  /** The effects that have not ended, and the processes that perform them. Callers must not change them. */
  get effects(): Effects {
    return this.#readableGroup.effects
  }

  /** Whether an operator keeps the group from raising its versions (R5.49). */
  get isUpgradeHeld(): boolean {
    return this.metadata.has(upgradeHoldKey)
  }

  /** The values of the metadata as JSON. Each change replaces the map. */
  get metadata(): ReadonlyMap<string, string> {
    return this.#readableGroup.metadata.encoded
  }

  /** Returns up to `max` timers with a cron expression whose next times must be searched. */
  cronSearches(max: number): readonly CronTimer[] {
    return this.timers.searches(max)
  }

  /** The versions that the group has agreed on; 0 before the first VIEW entry. */
  get versions(): AgreedVersions {
    return this.#group.versions
  }

  /** `bytesMax` is infinite until a voter has reported its limit. */
  get memory(): StateMemory {
    if (this.#checkpoint !== null) return this.#checkpoint.memory
    const { timers, effects, keys } = this.#group
    return {
      bytes: this.#application.bytes + timers.bytes + effects.bytes,
      bytesMax: effects.nodes.stateBytesMax,
      idempotencyBytes: keys.bytes,
      idempotencyPools: keys.bytesByPool,
    }
  }

  get openCommandsMax(): number {
    return this.#group.limits.openCommandsMax
  }

  /** Members of the group, sorted by node id, then by process id. */
  get members(): readonly GroupMember[] {
    return this.#group.members
  }

  /** Returns the index of the VIEW entry that opened a process's session; 0 if the process has none. */
  session(incarnation: Incarnation): Index {
    return this.#group.sessions.get(incarnation)?.index ?? 0
  }

  /**
   * Returns the outcomes that a process has not confirmed. It needs them after it has restored a snapshot
   * (R8.7).
   */
  storedOutcomes(incarnation: Incarnation): readonly CommandOutcome[] {
    const session = this.#group.sessions.get(incarnation)
    if (session === undefined) return none
    return outcomesOf(session, { first: session.lowest, count: session.responses.length }, new Map())
  }

  /**
   * Applies the next committed entry. If it throws, the state is as before.
   *
   * @param own this replica's process. Only the outcomes of its commands are returned
   * @throws {QuorateError} `MachineFailed`: `initial` or `migrate` failed, or a function threw an error that
   * other replicas might not get; `UnknownReducer`: the machine lacks a function; `VersionTooNew`,
   * `VersionTooOld`: the machine cannot run the group's version
   */
  apply(index: Index, body: EntryBody, own: Incarnation): Applied {
    return runSteps(this.applyInSteps(index, body, own, new Pacer()))
  }

  /**
   * Like `apply`, with pauses. During a pause, this state may only be read, and appears as before the entry.
   */
  *applyInSteps(index: Index, body: EntryBody, own: Incarnation, pacer: Pacer): Steps<Applied> {
    if (index !== this.#group.index + 1) {
      throw new RangeError(`Entry ${index} does not follow ${this.#group.index}, the last that was applied`)
    }
    if (body.type === 'view') this.#checkVersions(body)
    const migration = this.isMigratedBy(body) ? this.#migration(index, body.versions.machine) : null
    this.#trial = null
    if (migration !== null) return this.#applyMigrated(migration, index, body, own)
    if (!pacer.expectsLongEntry) {
      const attempt = this.#apply(index, body, own, pacer).next()
      if (attempt.done) return attempt.value
      this.#undo()
      yield
    }
    this.#checkpoint = {
      group: checkpointGroupState(this.#group),
      application: this.#application.checkpoint(),
      memory: this.memory,
    }
    return yield* this.#apply(index, body, own, pacer)
  }

  #applyMigrated(migration: Migration, index: Index, body: EntryBody, own: Incarnation): Applied {
    const group = this.#group
    const application = this.#application
    this.#group = migration.group
    this.#application = migration.application
    try {
      const applied = runSteps(this.#apply(index, body, own, new Pacer(), migration.events))
      return { ...applied, resetSettings: migration.resetSettings }
    } catch (error) {
      this.#group = group
      this.#application = application
      throw error
    }
  }

  /** Whether this entry, if it is applied next, switches to a higher version of the machine. */
  isMigratedBy(body: EntryBody): body is ViewBody {
    const { machine } = this.#group.versions
    return body.type === 'view' && machine > 0 && body.versions.machine > machine
  }

  /** @param emitted the events of the entry's migration */
  *#apply(
    index: Index,
    body: EntryBody,
    own: Incarnation,
    pacer: Pacer,
    emitted: readonly unknown[] = none,
  ): Steps<Applied> {
    pacer.startEntry(this.#checkpoint !== null)
    const nowMs = Math.max(this.#group.timeMs, body.timeMs)
    const seed = body.type === 'view' ? seedAfter(this.#group.seed, body) : this.#group.seed
    const guard = body.type === 'view' ? body.guard : this.#group.guard
    const timeOfDay = timeOfDayAfter(this.#group.timeOfDay, body)
    const isNew = startsGeneration(this.#group, body)
    const revision = isNew
      ? skipRevisions(this.#group, nowMs, nowMs + timeOfDay.offsetMs)
      : this.#group.revision
    const firstRevision = isNew ? revision + 1 : this.#group.firstRevision
    const context = this.#context({ index, nowMs, timeOfDay, seed, revision, firstRevision })
    for (const event of emitted) context.events.push(event)
    const complete = yield* this.#runAtomically(context, guard, this.#perform(body, context, pacer))
    this.#group.index = index
    this.#group.timeMs = nowMs
    this.#group.timeOfDay = timeOfDay
    this.#group.firstRevision = firstRevision
    this.#group.seed = seed
    this.#group.revision = context.revisionMax
    if (body.type === 'commands') this.#application.noteApplied(body.commands.length)
    const outcomes = complete(own)
    this.#group.keys.sweep(nowMs)
    this.#history?.applied(this, context.events)
    pacer.endEntry()
    return { outcomes, events: context.events, failures: context.failures }
  }

  /**
   * Tries a migration, without changing this state. If the next entry switches to the version that the trial
   * has reached, it reuses the result (R5.43).
   */
  tryMigration(target: number = this.#machine.version): Pick<Migration, 'version' | 'failure'> {
    if (this.#group.versions.machine === 0) return { version: target, failure: null }
    this.#trial = migrate(this.#machine, this.#group, this.#application, target)
    const { version, failure } = this.#trial
    return { version, failure }
  }

  snapshot(): Uint8Array {
    return allOf(this.captureSnapshot())
  }

  /** Returns an encoder of a snapshot. Entries that are applied later do not change its bytes. */
  captureSnapshot(): ChunkEncoder {
    return snapshotEncoder(this.#machine, this.#readableGroup, this.#readableApplication)
  }

  /** Replaces this state by that of a snapshot. If it throws, the state is as before. */
  restore(snapshot: Uint8Array): void {
    const decoder = new ChunkDecoder()
    decoder.add(snapshot)
    this.restoreFrom(decoder)
  }

  /** Replaces this state by the snapshot that a decoder has read. The decoder cannot be used again. */
  restoreFrom(decoder: ChunkDecoder): void {
    const { group, application } = restoreGroupState(this.#machine, decoder.finish())
    const machine = findVersion(this.#machine, group.versions.machine)
    this.#run(group.guard, () => this.#application.restore(application, machine))
    this.#application.finalize()
    this.#group = group
    this.#trial = null
    this.#history?.restart(this)
  }

  /**
   * Returns 53 bits that are equal for equal states. The cost grows with the changes since the last digest.
   */
  digest(): number {
    return digestOf(allOf(digestEncoder(this.#machine, this.#readableGroup, this.#readableApplication)))
  }

  #checkVersions({ versions }: ViewBody): void {
    checkVersion(this.#machine, versions.machine, 'The group')
    const { machine } = this.#group.versions
    if (versions.machine < machine) {
      throw new RangeError(`The group went back from version ${machine} to ${versions.machine}`)
    }
  }

  #context(
    ofEntry: Pick<
      EntryContextOptions,
      'index' | 'nowMs' | 'timeOfDay' | 'seed' | 'revision' | 'firstRevision'
    >,
  ): EntryContext {
    const { timers, effects, metadata, limits } = this.#group
    return new EntryContext({ ...ofEntry, timers, effects, metadata, limits, application: this.#application })
  }

  *#runAtomically<T>(context: EntryContext, guard: boolean, steps: Steps<T>): Steps<T> {
    try {
      for (;;) {
        const step = this.#run(guard, () => steps.next())
        if (step.done) return step.value
        context.endCall()
        yield
      }
    } catch (cause) {
      this.#undo()
      throw this.#failure(cause, context)
    } finally {
      this.#finalize(context)
    }
  }

  #undo(): void {
    this.#history?.undone()
    this.#application.rollback()
    this.#group.timers.journal.rollback()
    this.#group.effects.journal.rollback()
    this.#group.metadata.journal.rollback()
  }

  #finalize(context: EntryContext): void {
    this.#checkpoint = null
    this.#application.finalize()
    this.#group.timers.journal.finalize()
    this.#group.effects.journal.finalize()
    this.#group.metadata.journal.finalize()
    context.endCall()
  }

  #run<T>(guard: boolean, machine: () => T): T {
    return guard ? runGuarded(machine) : machine()
  }

  /** Runs the machine's functions for an entry. Returns the rest of the work, which cannot fail. */
  *#perform(body: EntryBody, context: EntryContext, pacer: Pacer): Steps<Completion> {
    this.#group.timers.noteEntry(this.#group.timeMs, context.now, body.type === 'view')
    // Only one version runs in an entry. Timers that are due at a switch fire in the next entry.
    const isSwitch = body.type === 'view' && body.versions.machine !== this.#group.versions.machine
    if (!isSwitch) yield* this.#fireTimers(context, pacer)
    let complete: Completion = () => none
    if (body.type === 'commands') complete = yield* this.#performCommands(body, context, pacer)
    if (body.type === 'view') complete = yield* this.#performView(body, context, pacer)
    yield* this.#advanceEffects(context, pacer)
    return complete
  }

  *#fireTimers(context: EntryContext, pacer: Pacer): Steps<void> {
    const { timers, limits } = this.#group
    const offsetMs = context.timeOfDay - context.now
    // If the time of day was set back, some past cron times come again. So search for them again.
    if (offsetMs < this.timeOfDayOffsetMs - setBackMsMin) {
      timers.restartCrons(context.now + this.timeOfDayOffsetMs, context.timeOfDay)
    }
    if (timers.nextMs(offsetMs) > context.now) return
    context.beginPhase('timers')
    const due = new DueTimers(timers, context.now, offsetMs, limits.timersPerEntryMax)
    due.finish(yield* this.#call(due, context, pacer))
  }

  *#call(commands: CommandSource, context: EntryContext, pacer: Pacer): Steps<readonly CommandResponse[]> {
    const responses = yield* this.#application.apply(commands, context, pacer)
    this.#history?.called(context, commands.encoded(), responses)
    return responses
  }

  /** Runs `done` for effects that have ended, and assigns those that wait. */
  *#advanceEffects(context: EntryContext, pacer: Pacer): Steps<void> {
    const { effects } = this.#group
    context.beginPhase('effects')
    effects.endLeases(context.now)
    const ended = effects.ended()
    if (ended.count > 0) yield* this.#call(ended, context, pacer)
    // Each effect was removed before its `done` ran. But if `done` threw, the rollback has restored the
    // effect.
    effects.removeEnded()
    effects.assign(context.now, () => context.takeRevision())
  }

  *#performCommands(body: CommandsBody, context: EntryContext, pacer: Pacer): Steps<Completion> {
    const last = this.#group.sessions.get(body.origin)
    const session = last?.index === body.session ? last : undefined
    const due = session === undefined ? null : this.#dueCommands(session, body, context)
    const responses = due === null ? none : yield* this.#call(due, context, pacer)
    return (own) => {
      session?.confirm(body.lowest)
      const first = session?.next ?? 0
      session?.add(due?.finish(responses) ?? none)
      if (body.origin !== own) return none
      const failed = context.failures.filter(({ phase }) => phase === 'commands')
      return outcomesOf(session, body, new Map(failed.map((failure) => [first + failure.place, failure])))
    }
  }

  /**
   * Returns an entry's commands, except those that were already applied or come too early (R10.5); `null` for
   * none.
   */
  #dueCommands(session: Session, body: CommandsBody, context: EntryContext): KeyedCommands | null {
    const { keys, limits, versions } = this.#group
    const { from, to } = session.due(body, limits.openCommandsMax)
    if (from === to) return null
    context.beginPhase('commands', session.process)
    const batch = new CommandBatch(
      body.commands,
      body.count,
      from - body.first,
      to - body.first,
      versions.machine,
    )
    return new KeyedCommands(batch, keys, limits, context.now, context.effects.nodes.stateBytesMax)
  }

  *#performView(view: ViewBody, context: EntryContext, pacer: Pacer): Steps<Completion> {
    const { machine: version } = view.versions
    const isRaised = version !== this.#group.versions.machine
    const limits = isRaised ? findVersion(this.#machine, version).limits : this.#group.limits
    if (isRaised) this.#raiseVersion(version, context)
    if (view.guard && !this.#group.guard) this.#application.startGuard()
    const change = membershipChange(this.#group.members, view)
    context.beginPhase('membership')
    yield* this.#application.changeMembership(change, context, pacer)
    this.#history?.called(context, encodeCommand('onMembership', change))
    this.#group.effects.setMembers(change.members, allVoters(view.voters))
    return () => {
      const { group: id, versions, guard } = view
      Object.assign(this.#group, { id, versions, limits, guard, members: change.members })
      this.#group.sessions.applyView(context.index, view, context.now, limits)
      return none
    }
  }

  #raiseVersion(version: number, context: EntryContext): void {
    const from = this.#group.versions.machine
    context.beginPhase('migration')
    if (from === 0) this.#application.begin(findVersion(this.#machine, version))
    else this.#history?.called(context, encodeCommand('migrate', { from, to: version }))
  }

  /** Returns the migration with which the entry at `index` switches to `version`. */
  #migration(index: Index, version: number): Migration {
    if (this.#trial?.version === version) return this.#trial
    const migration = migrate(this.#machine, this.#group, this.#application, version)
    const { failure } = migration
    if (failure !== null) throw this.#failure(failure.error, { index, lastCall: failure.name })
    return migration
  }

  #failure(cause: unknown, context: Pick<EntryContext, 'index' | 'lastCall'>): QuorateError {
    if (cause instanceof QuorateError && cause.code === 'UnknownReducer') return cause
    return new QuorateError(
      'MachineFailed',
      `Machine '${this.#machine.name}' failed at entry ${context.index}, in ${context.lastCall}: ${explain(cause)}. ` +
        'The entry is not applied, because other replicas may get another result. Fix the machine and start again',
      { cause },
    )
  }
}

const allOf = (encoder: ChunkEncoder): Uint8Array => encoder.next(Number.MAX_SAFE_INTEGER).bytes

export const guardByDefault = (): boolean => process.env['NODE_ENV'] !== 'production'

/** The seed includes random incarnations. So reducers generate different ids after different VIEW entries. */
function seedAfter(seed: number, { ballot, participants }: ViewBody): number {
  const incarnations = participants.map(({ incarnation }) => incarnation)
  return digestOf(encode([seed, ballot.number, ballot.nodeid, ballot.incarnation, incarnations])) || 1
}

/** Whether this is the first entry of a new, forced or restored group. */
const startsGeneration = ({ id }: GroupState, body: EntryBody): boolean =>
  body.type === 'view' && (id === null || !sameGroup(id, body.group))
