// The state that a group replicates: the application's state, plus the group's sessions, timers, effects,
// members, versions and cluster time. Replicas that apply the same log reach the same state, byte for byte,
// except for the messages of rejections (R13.8).
//
// `ReplicatedState` makes each log entry atomic, while entry-runner.ts does the entry's actual work. If a
// reducer throws, only its command is undone. However, an error that other replicas might not get, such as a
// stack overflow, undoes the whole entry and stops the replica (R3.6).
//
// A long entry pauses between calls to let the event loop run (R7.8). Readers must not see it half applied,
// so they are served from a checkpoint of the state before the entry. Checkpoints are too expensive to take
// every time, so an entry normally starts without one. If it turns out to be long, it is undone and restarted
// with a checkpoint.
//
// A VIEW entry records the group's members, voters and versions. Every log starts with one.

import { digestOf } from '../../digest.ts'
import { QuorateError } from '../../errors.ts'
import type { EntryBody, Index, ViewBody } from '../../model/entry.ts'
import { type GroupId, sameGroup } from '../../model/group.ts'
import type { Incarnation } from '../../model/identity.ts'
import { type TimeOfDay, timeOfDayAfter } from '../../model/time-of-day.ts'
import type { AgreedVersions, Versions } from '../../model/versions.ts'
import type { CronRequest } from '../cron/cron.ts'
import { localZoneRules } from '../cron/zone-rules.ts'
import { ChunkDecoder } from '../data/chunk-decoder.ts'
import type { ChunkEncoder } from '../data/chunk-encoder.ts'
import { encode } from '../data/encode.ts'
import { LeafCache } from '../data/leaf-cache.ts'
import type { Machine } from '../define/machine.ts'
import type { ResetSetting } from '../define/settings/schema.ts'
import { callInitial, findVersion } from '../define/versions.ts'
import { runMachine } from '../determinism/guard.ts'
import type { Effects } from '../effects/effects.ts'
import type { HistoryLog } from '../history/history-log.ts'
import type { ApplicationState, ReadableApplication } from '../run/application-state.ts'
import { EntryContext, type EntryContextOptions } from '../run/context.ts'
import { type EntryRules, findEntryRules } from '../run/entry-rules.ts'
import { explain, type MachineFailure } from '../run/machine-failure.ts'
import { Pacer, runSteps, type Steps } from '../run/pacer.ts'
import { type CommandOutcome, listOutcomes } from '../run/responses.ts'
import { secretAfter } from '../run/secret.ts'
import type { LargeCollection } from '../run/state-check.ts'
import { EntryRunner } from './entry-runner.ts'
import {
  checkpointGroupState,
  checkVersion,
  digestEncoder,
  emptyGroupState,
  type GroupState,
  restoreGroupState,
  snapshotEncoder,
} from './group-state.ts'
import type { IdempotencyPool } from './idempotency.ts'
import { upgradeHoldKey } from './metadata.ts'
import { type Migration, migrate } from './migration.ts'
import { skipRevisions } from './revisions.ts'
import type { GroupMember } from './sessions.ts'
import type { Timers } from './timers.ts'

/** The results of an entry, besides the new state. */
export interface Applied {
  /** Outcomes of the entry's commands, in order. Empty if another process submitted them. */
  readonly outcomes: readonly CommandOutcome[]

  /** Events that reducers emitted, in order; frozen. */
  readonly events: readonly unknown[]

  /** Errors that functions of the machine threw. Their changes were undone. */
  readonly failures: readonly MachineFailure[]

  /** Large collections outside of tables that the entry changed, for a warning. */
  readonly largeCollections: readonly LargeCollection[]

  /** The name of each effect that ended as `failed`, `timed-out` or `lost`. */
  readonly failedEffects: readonly string[]

  /** The settings that were reset to their defaults. Present only if the entry switched versions. */
  readonly resetSettings?: readonly ResetSetting[]
}

/** Estimated memory of the replicated state, in bytes. It is equal on all replicas. */
export interface StateMemory {
  /** The machine's state, timers and effects. */
  readonly bytes: number

  /** The size at which commands can no longer add data: the lowest `limits.stateBytesMax` of any voter. */
  readonly bytesMax: number

  /** The idempotency keys, which have separate limits. */
  readonly idempotencyBytes: number

  /** `idempotencyBytes` by pool. Each pool may use a quarter of `bytesMax`, and at least 4 MiB. */
  readonly idempotencyPools: Readonly<Record<IdempotencyPool, number>>
}

interface ReplicatedStateOptions {
  /** Whether the determinism guard is on, until the first VIEW entry or snapshot overrides this. */
  readonly guard?: boolean | undefined

  readonly history?: HistoryLog | null

  /** Whether a test stamps all entries by the same clock, so that leases need no margin (R11.15). */
  readonly hasOneClock?: boolean
}

/** The state that readers see while an entry is paused. */
interface Checkpoint {
  readonly group: GroupState
  readonly application: ReadableApplication
  readonly memory: StateMemory
}

const none: readonly never[] = []

export class ReplicatedState<State = unknown> {
  readonly #machine: Machine<State>
  readonly #history: HistoryLog | null
  readonly #hasOneClock: boolean
  readonly #leafCache = new LeafCache()
  #application: ApplicationState
  #group: GroupState

  /** The result of `tryMigration`, which stays valid until the state changes. */
  #trialMigration: Migration | null = null

  /** The state before the current entry; `null` unless that entry can pause. */
  #checkpoint: Checkpoint | null = null

  constructor(machine: Machine<State>, options: ReplicatedStateOptions = {}) {
    const { guard = false, history = null, hasOneClock = false } = options
    this.#machine = machine
    this.#history = history
    this.#hasOneClock = hasOneClock
    this.#group = emptyGroupState(guard)
    this.#application = machine.open()

    const rules = findEntryRules(null, this.#group.versions)
    callInitial(machine, () => runMachine(guard, rules, () => this.#application.begin(machine)))
    this.#application.finalize()
    history?.restart(this)
  }

  get #readableGroup(): GroupState {
    return this.#checkpoint?.group ?? this.#group
  }

  get #readableApplication(): ReadableApplication {
    return this.#checkpoint?.application ?? this.#application
  }

  #findRules(id: GroupId | null, versions: Versions): EntryRules {
    const rules = findEntryRules(id, versions)
    return this.#hasOneClock ? { ...rules, leaseMarginMs: 0 } : rules
  }

  /** The application's state, frozen. */
  get state(): State {
    return this.#readableApplication.state as State
  }

  /** Index of the last applied entry. */
  get index(): Index {
    return this.#group.index
  }

  /** The group of the last VIEW entry; `null` before the first VIEW entry. */
  get groupId(): GroupId | null {
    return this.#group.id
  }

  /** Cluster time of the last applied entry. */
  get timeMs(): number {
    return this.#group.timeMs
  }

  /** The group's knowledge of the voters' wall clocks, and the offset that it derives from them. */
  get timeOfDay(): TimeOfDay {
    return this.#group.timeOfDay
  }

  /** The time of day minus cluster time, in milliseconds. Only entries change it. */
  get timeOfDayOffsetMs(): number {
    return this.#group.timeOfDay.offsetMs
  }

  /** How long after its due time a lease expires (R11.15). */
  get leaseMarginMs(): number {
    const { id, versions } = this.#readableGroup
    return this.#findRules(id, versions).leaseMarginMs
  }

  /**
   * Next cluster time at which a timer or a pulse (see timers.ts, R11.12) is due, an effect's lease expires,
   * an effect can be assigned, or idempotency keys must be dropped; `null` if there is none.
   */
  get nextTimerMs(): number | null {
    const { timers, effects, keys, timeMs } = this.#readableGroup
    const nextMs = Math.min(
      timers.nextMs(this.timeOfDayOffsetMs, this.leaseMarginMs),
      timers.nextPulseMs(timeMs),
      effects.nextMs,
      keys.nextMs,
    )
    return nextMs === Number.POSITIVE_INFINITY ? null : nextMs
  }

  /** Returns a timer's known upcoming times as times of day, or an empty list if it is not scheduled. */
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

  /** Whether an operator has put the group's upgrades on hold (R5.49). */
  get isUpgradeHeld(): boolean {
    return this.metadata.has(upgradeHoldKey)
  }

  /** The values of the metadata as JSON. Each change replaces the map. */
  get metadata(): ReadonlyMap<string, string> {
    return this.#readableGroup.metadata.encoded
  }

  /** Returns up to `limit` cron timers for which a node with these time zone rules should search times. */
  cronSearches(limit: number, zoneRules: string = localZoneRules): readonly CronRequest[] {
    const { id, versions, timers } = this.#readableGroup
    if (!findEntryRules(id, versions).cronFollowsZoneRules) return timers.cronSearches(limit)

    return timers.cronSearches(limit, zoneRules).map((timer) => ({ ...timer, zoneRules }))
  }

  /** The versions that the group has agreed on; 0 before the first VIEW entry. */
  get versions(): AgreedVersions {
    return this.#group.versions
  }

  /** The estimated memory usage. `bytesMax` is infinite until a voter has reported its limit. */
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

  /** Returns a process's unconfirmed outcomes, which it needs after restoring a snapshot (R8.7). */
  storedOutcomes(incarnation: Incarnation): readonly CommandOutcome[] {
    const session = this.#group.sessions.get(incarnation)
    if (session === undefined) return none

    return listOutcomes(session, { first: session.lowest, count: session.responses.length }, new Map())
  }

  /**
   * Applies the next committed entry. If it throws, the state is unchanged.
   *
   * @param self this replica's process. Outcomes are returned only for the commands that it submitted
   * @throws {QuorateError} `MachineFailed` if `initial` or `migrate` fails, or a function throws an error
   * that other replicas might not get
   * @throws {QuorateError} `UnknownReducer` if the machine lacks a function that the entry needs
   * @throws {QuorateError} `VersionTooNew` or `VersionTooOld` if the machine cannot run the group's version
   */
  apply(index: Index, body: EntryBody, self: Incarnation): Applied {
    return runSteps(this.applyInSteps(index, body, self, new Pacer()))
  }

  /**
   * Like `apply`, but pauses when `pacer` asks for it. During a pause, this state may only be read, and looks
   * as it did before the entry.
   */
  *applyInSteps(index: Index, body: EntryBody, self: Incarnation, pacer: Pacer): Steps<Applied> {
    if (index !== this.#group.index + 1) {
      throw new RangeError(`Entry ${index} does not follow ${this.#group.index}, the last that was applied`)
    }
    if (body.type === 'view') this.#checkVersions(body)

    const migration = this.isMigratedBy(body) ? this.#prepareMigration(index, body.versions.machine) : null
    this.#trialMigration = null
    if (migration !== null) return this.#applyMigrated(migration, index, body, self)

    // Try to get by without a checkpoint, and give up as soon as the entry wants to pause.
    if (!pacer.expectsLongEntry) {
      const attempt = this.#applyEntry(index, body, self, pacer).next()
      if (attempt.done) return attempt.value

      this.#rollback()
      yield
    }

    this.#checkpoint = {
      group: checkpointGroupState(this.#group),
      application: this.#application.checkpoint(),
      memory: this.memory,
    }
    return yield* this.#applyEntry(index, body, self, pacer)
  }

  /** Returns whether applying this entry next would migrate the state to a higher version of the machine. */
  isMigratedBy(body: EntryBody): body is ViewBody {
    const currentVersion = this.#group.versions.machine
    return body.type === 'view' && currentVersion > 0 && body.versions.machine > currentVersion
  }

  /**
   * Tries a migration without changing this state. If the next entry switches to the version that the trial
   * reached, it reuses the result (R5.43).
   */
  tryMigration(target: number = this.#machine.version): Pick<Migration, 'version' | 'failure'> {
    if (this.#group.versions.machine === 0) return { version: target, failure: null }

    this.#trialMigration = migrate(this.#machine, this.#group, this.#application, target)
    const { version, failure } = this.#trialMigration
    return { version, failure }
  }

  snapshot(): Uint8Array {
    return encodeToEnd(this.captureSnapshot())
  }

  /** Returns an encoder for a snapshot of the current state. Later entries do not affect its output. */
  captureSnapshot(): ChunkEncoder {
    return snapshotEncoder(this.#machine, this.#readableGroup, this.#readableApplication, this.#leafCache)
  }

  /** Replaces this state with a snapshot. If it throws, the state is unchanged. */
  restore(snapshot: Uint8Array): void {
    const decoder = new ChunkDecoder()
    decoder.add(snapshot)
    this.restoreFrom(decoder)
  }

  /** Replaces this state with the snapshot that a decoder has read. The decoder cannot be used again. */
  restoreFrom(decoder: ChunkDecoder): void {
    const { group, application } = restoreGroupState(this.#machine, decoder.finish())
    const machine = findVersion(this.#machine, group.versions.machine)

    // The guard stays off, because rows may have been indexed without it. A trap in an index function would
    // make this snapshot unreadable for good.
    const rules = findEntryRules(group.id, group.versions)
    runMachine(false, rules, () => this.#application.restore(application, machine))
    if (group.guard) this.#application.startGuard()
    this.#application.finalize()

    this.#group = group
    this.#trialMigration = null
    this.#history?.restart(this)
  }

  /** Returns a 53-bit hash of the state. Its cost depends on how much has changed since the last digest. */
  digest(): number {
    const encoder = digestEncoder(this.#machine, this.#readableGroup, this.#readableApplication)
    return digestOf(encodeToEnd(encoder))
  }

  #checkVersions({ versions }: ViewBody): void {
    checkVersion(this.#machine, versions.machine, 'The group')

    const currentVersion = this.#group.versions.machine
    if (versions.machine < currentVersion) {
      throw new RangeError(`The group went back from version ${currentVersion} to ${versions.machine}`)
    }
  }

  /** Runs the migration for the entry at `index`, unless a trial has already produced it. */
  #prepareMigration(index: Index, version: number): Migration {
    if (this.#trialMigration?.version === version) return this.#trialMigration

    const migration = migrate(this.#machine, this.#group, this.#application, version)
    const { failure } = migration
    if (failure !== null) throw this.#toFatalError(failure.error, index, failure.name)

    return migration
  }

  /** Swaps in the migrated state and applies the entry to it, without pausing. */
  #applyMigrated(migration: Migration, index: Index, body: EntryBody, self: Incarnation): Applied {
    const oldGroup = this.#group
    const oldApplication = this.#application
    this.#group = migration.group
    this.#application = migration.application

    try {
      const applied = runSteps(this.#applyEntry(index, body, self, new Pacer(), migration.events))
      return { ...applied, resetSettings: migration.resetSettings }
    } catch (error) {
      this.#group = oldGroup
      this.#application = oldApplication
      throw error
    }
  }

  *#applyEntry(
    index: Index,
    body: EntryBody,
    self: Incarnation,
    pacer: Pacer,
    migrationEvents: readonly unknown[] = none,
  ): Steps<Applied> {
    const group = this.#group
    pacer.startEntry(this.#checkpoint !== null)

    const entry = this.#describeEntry(index, body)
    const context = new EntryContext(entry)
    for (const event of migrationEvents) context.events.push(event)

    const guard = body.type === 'view' ? body.guard : group.guard
    const runner = new EntryRunner(this.#machine, group, this.#application, this.#history, context, pacer)
    const complete = yield* this.#runAtomically(context, guard, runner.run(body))

    // The entry has succeeded, so it is safe to make the changes that cannot be rolled back.
    group.index = index
    group.timeMs = entry.nowMs
    group.timeOfDay = entry.timeOfDay
    group.firstRevision = entry.firstRevision
    group.seed = entry.seed
    if (entry.secret !== undefined) group.secret = entry.secret
    group.revision = context.revisionMax

    if (body.type === 'commands') this.#application.recordAppliedBytes(body.commands.length)
    const outcomes = complete(self)
    if (body.type === 'view' && !entry.rules.stateIsTree) this.#normalizeIfSwitched()
    group.keys.sweep(entry.nowMs)
    this.#history?.recordEntry(this, context.events)

    pacer.endEntry()
    const { events, failures, largeCollections } = context
    return { outcomes, events, failures, largeCollections, failedEffects: runner.failedEffects }
  }

  /** Runs after a VIEW entry under the old rules, which may have switched the group to protocol version 4. */
  #normalizeIfSwitched(): void {
    const { id, versions, guard } = this.#group
    const rules = findEntryRules(id, versions)
    if (!rules.stateIsTree) return

    // The guard stays off for the index functions, as it does in `restoreFrom`.
    runMachine(false, rules, () => this.#application.normalize())
    if (guard) this.#application.startGuard()
    this.#application.finalize()
  }

  /** Computes the time, seed and revisions with which an entry runs. */
  #describeEntry(index: Index, body: EntryBody): EntryContextOptions {
    const group = this.#group
    const nowMs = Math.max(group.timeMs, body.timeMs)
    const seed = body.type === 'view' ? seedAfter(group.seed, body) : group.seed
    const secret = body.type === 'view' ? secretAfter(group.secret, body) : group.secret
    const timeOfDay = timeOfDayAfter(group.timeOfDay, body)

    let { revision, firstRevision } = group
    if (startsGroup(group, body)) {
      revision = skipRevisions(group, nowMs, nowMs + timeOfDay.offsetMs)
      firstRevision = revision + 1
    }

    // New rules start after their VIEW entry, except in the first entry of all, which has no earlier rules.
    const { versions } = group.id === null && body.type === 'view' ? body : group

    const { timers, effects, metadata, limits } = group
    return {
      index,
      nowMs,
      timeOfDay,
      seed,
      secret,
      revision,
      firstRevision,
      timers,
      effects,
      metadata,
      limits,
      rules: this.#findRules(group.id, versions),
      application: this.#application,
    }
  }

  /**
   * Runs `steps` and rolls back all their changes if one throws. Each step is guarded separately, because
   * unrelated code runs during the pauses.
   */
  *#runAtomically<T>(context: EntryContext, guard: boolean, steps: Steps<T>): Steps<T> {
    try {
      for (;;) {
        const step = runMachine(guard, context.rules, () => steps.next())
        if (step.done) return step.value

        context.endCall()
        yield
      }
    } catch (cause) {
      this.#rollback()
      throw this.#toFatalError(cause, context.index, context.lastCall)
    } finally {
      this.#finalize()
      context.endCall()
    }
  }

  #rollback(): void {
    this.#history?.discardCalls()
    this.#application.rollback()
    this.#group.timers.journal.rollback()
    this.#group.effects.journal.rollback()
    this.#group.metadata.journal.rollback()
  }

  #finalize(): void {
    this.#checkpoint = null
    this.#application.finalize()
    this.#group.timers.journal.finalize()
    this.#group.effects.journal.finalize()
    this.#group.metadata.journal.finalize()
  }

  #toFatalError(cause: unknown, index: Index, failedCall: string): QuorateError {
    if (cause instanceof QuorateError && cause.code === 'UnknownReducer') return cause

    return new QuorateError(
      'MachineFailed',
      `Machine '${this.#machine.name}' failed at entry ${index}, in ${failedCall}: ${explain(cause)}. ` +
        'The entry is not applied, because other replicas may get another result. Fix the machine and start again',
      { cause },
    )
  }
}

function encodeToEnd(encoder: ChunkEncoder): Uint8Array {
  return encoder.next(Number.MAX_SAFE_INTEGER).bytes
}

/** Mixes a view's random incarnations into the seed, so that different views lead to different ids. */
function seedAfter(seed: number, { ballot, participants }: ViewBody): number {
  const incarnations = participants.map(({ incarnation }) => incarnation)
  const digest = digestOf(encode([seed, ballot.number, ballot.nodeid, ballot.incarnation, incarnations]))

  // The seed 0 is reserved for a group that has not applied a VIEW entry yet.
  return digest === 0 ? 1 : digest
}

/** Returns whether this is the first entry of a new, recovered or restored group. */
function startsGroup({ id }: GroupState, body: EntryBody): boolean {
  return body.type === 'view' && (id === null || !sameGroup(id, body.group))
}
