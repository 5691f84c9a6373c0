// The class that applications use. The runtime (runtime.ts) does the work.

import { createByName } from '@quorate/util'
import { failOnProblem, nodeidsProblem, unknownName } from '../check-options.ts'
import { badOption, QuorateError } from '../errors.ts'
import type { Parts } from '../machine/define/combine.ts'
import type { Commands, EventOf, Machine, StateOf } from '../machine/define/machine.ts'
import { checkLabels } from '../machine/effects/labels.ts'
import { History } from '../machine/history/history.ts'
import type { MachineView } from '../machine/history/machine-view.ts'
import {
  listEffects,
  listTimers,
  type PendingEffect,
  type PendingTimer,
} from '../machine/history/pending-work.ts'
import { upgradeHoldKey } from '../machine/state/metadata.ts'
import type { ReadonlyTable, TableChange } from '../machine/tables/table.ts'
import type { ReplicaBounds } from '../model/limits-and-timeouts.ts'
import type { Clock } from '../ports/clock.ts'
import type { Stored } from '../ports/storage.ts'
import { notAFunction, startingOver } from './calls/call-errors.ts'
import {
  type CallOptions,
  checkSignalOption,
  checkSubmitOptions,
  type OnceOptions,
  type SubmitOptions,
} from './calls/call-options.ts'
import type { Metadata } from './calls/metadata.ts'
import { listSettingsSections, type SettingsSection } from './calls/settings.ts'
import type { Term } from './effects/leadership.ts'
import { type EffectHandlers, type PerformOptions, workOf } from './effects/perform-options.ts'
import { capture } from './loop/snapshots.ts'
import type { DrainOptions, ResumeOptions } from './members/drains.ts'
import type { ChangeVotersOptions, VoterPlan } from './members/voter-changes.ts'
import type { Tunables } from './open/change-bounds.ts'
import type { ForceOrder } from './open/options.ts'
import type { EmittedStream, ReplicaEventMap, ReplicaEventName, Selected } from './reports/events.ts'
import { type Inspection, inspectReplica } from './reports/inspection.ts'
import { type ReplicaStatus, statusOf } from './reports/status.ts'
import type { ReplicaRuntime } from './runtime.ts'

/** Returns a part of the machine's state. It must not change the state. */
export type Selector<M, T> = (state: StateOf<M>) => T

/** Commands and reads that share one deadline or signal. See {@link Replica.with}. */
export interface BoundReplica<M extends Machine> {
  /**
   * One function for each command of the machine. The returned promise is fulfilled with the command's result, once a
   * majority of the voters has stored the command and this replica has applied it.
   *
   * It is rejected with the `Rejection` that the reducer threw, or with a {@link QuorateError}. The error's `outcome`
   * says whether the command can still be applied.
   *
   * ```ts
   * const total = await replica.submit.add(5)
   * ```
   */
  readonly submit: Commands<M>
  /**
   * Reads linearizably: `select` sees every write that was confirmed before this call, on any replica.
   *
   * ```ts
   * const total = await replica.read((state) => state.total)
   * ```
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, `Overloaded`; `VersionTooOld`, `VersionTooNew`: see
   * {@link Replica.previous}
   */
  read<T>(select: Selector<M, T>, call?: CallOptions): Promise<T>
}

/** Names of the parts of a combined machine. */
export type PartNames<M> = M extends { readonly parts: infer All extends Parts } ? keyof All & string : never
/** A part of a combined machine. */
export type PartOf<M, Name extends string> = M extends { readonly parts: infer All extends Parts }
  ? All[Name]
  : Machine

/** The type of `replica.previous`. */
export type PreviousReplica<M extends Machine> = ReplicaOf<M['previous']>
type ReplicaOf<M> = M extends Machine ? Replica<M> : undefined

/**
 * One member of a replicated group. {@link openReplica} returns it. Calls with invalid arguments fail with `BadOption`.
 * After the replica has stopped or closed, calls fail with the code of `status.ended`, such as `Closed`.
 */
export class Replica<M extends Machine = Machine> implements BoundReplica<M>, AsyncDisposable {
  readonly submit: Commands<M>
  readonly #runtime: ReplicaRuntime
  /** The version of the machine, or of one of its parts, that this object shows. */
  readonly #view: MachineView
  #previous: Replica | undefined

  constructor(runtime: ReplicaRuntime, view: MachineView) {
    this.#runtime = runtime
    this.#view = view
    this.submit = submitters(runtime, {}, view)
  }

  /**
   * The version of the machine that the group runs, as this replica has applied it; 0 while it is unknown. For
   * `replica.part(name)`, this is the version of the part, and 0 until the group has the part.
   */
  get version(): number {
    return this.#view.version(this.#runtime.version)
  }

  /**
   * A replica object for the machine's `previous` version; `undefined` if it has none. Through it, a new build serves
   * the old version until the group switches.
   *
   * ```ts
   * if (replica.version === 1) await replica.previous.submit.add(5)
   * else await replica.submit.add({ amount: 5 })
   * ```
   *
   * - Before the switch, the new version's `submit`, `read` and `state` fail with `VersionTooOld`. If the new version has
   *   no `migrate`, they work immediately, but run the old reducers. They then fail only for a command that the old
   *   version lacks, or an input that needs the new schema.
   * - After the switch, the old version's `submit`, `read` and `state` fail with `VersionTooNew`.
   * - While a version's `state` fails, its subscriptions and events are silent, and its `whileLeading` does not run.
   *
   * Both errors have the outcome `unapplied`. A command that is in flight at the switch can get them, too.
   */
  get previous(): PreviousReplica<M> {
    const view = this.#previous === undefined ? this.#view.previous : undefined
    if (view !== undefined) this.#previous = new Replica(this.#runtime, view)
    return this.#previous as PreviousReplica<M>
  }

  /**
   * Returns a replica object for one part of a combined machine (`combine`). Its state, history, timers, commands,
   * effects and machine events are those of the part. All other methods concern the whole replica, even `close`.
   *
   * ```ts
   * const locks = replica.part('locks')
   * await locks.submit.acquire('reports')
   * ```
   */
  part<Name extends PartNames<M>>(name: Name): Replica<PartOf<M, Name>> {
    const { parts } = this.#view
    if (parts.size === 0) badOption('replica.part: only a machine made by combine has parts')
    failOnProblem('replica.part: ', unknownName([name], [...parts.keys()], 'part '))
    return new Replica<PartOf<M, Name>>(this.#runtime, parts.get(name) as MachineView)
  }

  /**
   * The machine's state as this replica has applied it. It may lag behind the group. It needs no quorum, and
   * stays as it is after `close`.
   *
   * A replica that has applied nothing yet has the machine's initial state, so await `ready` first.
   *
   * @throws {QuorateError} `VersionTooOld`, `VersionTooNew`: the group runs a version with another shape (see `previous`);
   * `NoQuorum`: the replica has given up its state (`diverged`, `archived`), and does not have the group's state yet
   */
  get state(): StateOf<M> {
    if (this.#runtime.participation.isStartingOver) throw startingOver()
    return this.#selectState()
  }

  /** False while `state` throws. */
  get hasState(): boolean {
    return !this.#runtime.participation.isStartingOver && this.#view.shows(this.#runtime.version)
  }

  #selectState(): StateOf<M> {
    return this.#view.select(this.#runtime.loop.replicated.state, this.#runtime.version) as StateOf<M>
  }

  /**
   * The last entries that this replica has applied, and the state after each of them. This needs the option `history`.
   *
   * ```ts
   * for (const { index, records } of replica.history.entries()) console.log(index, records)
   * const balance = replica.history.at(index)?.balance
   * ```
   *
   * After a restart, the history starts at the newest snapshot in the storage.
   */
  get history(): History<StateOf<M>> {
    const { history } = this.#runtime.options
    if (history === null)
      badOption('replica.history: open the replica with the option history, such as { entriesMax: 1000 }')
    return new History(history, this.#view)
  }

  /**
   * Returns the next times at which a timer of the machine fires, in milliseconds since 1970. The list is empty if no
   * timer with this key is scheduled, or if the next time of its cron expression is not known yet.
   *
   * ```ts
   * const [next] = replica.timesOf('backup')
   * ```
   */
  timesOf(timer: string): readonly number[] {
    return this.#runtime.loop.replicated.timesOf(this.#view.prefix + timer)
  }

  /** The time of day minus cluster time, in milliseconds. Subtract it from `timesOf` to get cluster time. */
  get timeOfDayOffsetMs(): number {
    return this.#runtime.loop.replicated.timeOfDayOffsetMs
  }

  /**
   * Yields the timers of the machine in the order in which they will fire, but postponed ones first. Do not use `await`
   * in the loop.
   *
   * ```ts
   * for (const { key, dueMs } of replica.timers()) console.log(key, new Date(dueMs))
   * ```
   */
  timers(): Generator<PendingTimer, undefined> {
    return listTimers(this.#runtime.loop.replicated, this.#view.prefix)
  }

  /**
   * Yields the effects of the machine that have not ended, the oldest first. Do not use `await` in the loop.
   *
   * ```ts
   * for (const { key, attempt, lastError } of replica.effects()) console.log(key, attempt, lastError)
   * ```
   */
  effects(): Generator<PendingEffect, undefined> {
    return listEffects(this.#runtime.loop.replicated, this.#view.prefix)
  }

  /** Small replicated records beside the machine's state, for the application that hosts the machine. */
  get metadata(): Metadata {
    return this.#runtime.metadata
  }

  /**
   * The settings of the machine, or of each of its parts, for tools such as `shareSettings` of `@quorate/cmap-config`.
   * Applications read `replica.state.settings` instead.
   */
  get settingsSections(): readonly SettingsSection[] {
    return listSettingsSections(this.#runtime)
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'Replica'
  }

  get status(): ReplicaStatus {
    return statusOf(this.#runtime)
  }

  /**
   * True while this replica is part of a quorum, so that the group can commit its commands. It equals `status.primary`,
   * but is cheaper to read because it does not compute the rest of the status.
   */
  get hasQuorum(): boolean {
    return this.#runtime.participation.primary
  }

  /** How long a recent entry took from its arrival at this replica until it was applied, in milliseconds. 0 at first. */
  get commitMs(): number {
    return this.#runtime.loop.commitMs
  }

  /**
   * Returns the last entries of the log, and the digest of the state, for debugging. Unlike `history`, it includes
   * entries that are not committed yet. The digest takes longer the more has changed since the last one.
   */
  inspect(entriesMax: number): Inspection {
    return inspectReplica(this.#runtime, entriesMax)
  }

  /**
   * Returns `submit` and `read` with a deadline or a signal for each call. If the call ends early, but its command was
   * already sent, the command may still be applied. The error then has the outcome `unknown`.
   *
   * ```ts
   * await replica.with({ deadlineMs: 500 }).submit.add(5)
   * ```
   *
   * With `idempotency`, it is safe to submit such a command again, through any replica. Each copy gets the outcome of
   * the first one. The command can then also fail with `KeyReused`, `TooManyKeys` or `CommandExpired`.
   *
   * ```ts
   * await replica.with({ idempotency: { client: 'ann', key: order.id } }).submit.add(5)
   * ```
   */
  with(options: SubmitOptions): BoundReplica<M> {
    checkSubmitOptions(options)
    const submit: Commands<M> = submitters(this.#runtime, options, this.#view)
    const { deadlineMs, signal } = options
    return {
      submit,
      read: async (select, own = {}) => {
        checkSignalOption(own)
        return await this.read(select, { deadlineMs, signal, ...own })
      },
    }
  }

  read<T>(select: Selector<M, T>, call: CallOptions = {}): Promise<T> {
    if (typeof select !== 'function')
      return Promise.reject(notAFunction('replica.read: select', select, '(state) => state'))
    return this.#runtime.read(() => select(this.#selectState()), call)
  }

  /**
   * Waits until this replica has applied every write that was confirmed before this call. Unlike `read`, it works
   * whichever version the group runs.
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, `Overloaded`
   */
  barrier(call: CallOptions = {}): Promise<void> {
    return this.#runtime.read(() => undefined, call)
  }

  /**
   * Like `barrier`, but always takes a round trip through the ring. Use it for health checks: other reads use the
   * direct channel, and so can succeed while Corosync hangs. It also corrects `status.nowMs` after a leap of this
   * node's clock (R12.9).
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, `Overloaded`
   */
  probe(call: CallOptions = {}): Promise<void> {
    return this.#runtime.read(() => undefined, call, true)
  }

  /**
   * Calls `listener` whenever the value that `select` returns has changed. Returns a function that cancels the
   * subscription.
   *
   * Neither function is called while `hasState` is false. If the subscription starts during that time, `listener` gets the
   * first value as both of its arguments.
   *
   * ```ts
   * const stop = replica.subscribe((state) => state.total, (total, before) => console.log(before, '->', total))
   * ```
   *
   * @param equal compares two values. Default: `Object.is`, which is right for parts of the immutable state
   */
  subscribe<T>(
    select: Selector<M, T>,
    listener: (value: T, before: T) => void,
    equal: (a: T, b: T) => boolean = Object.is,
  ): () => void {
    if (typeof select !== 'function')
      throw notAFunction('replica.subscribe: select', select, '(state) => state.total')
    if (typeof listener !== 'function')
      throw notAFunction('replica.subscribe: listener', listener, '(total) => {}')
    if (typeof equal !== 'function') throw notAFunction('replica.subscribe: equal', equal, 'Object.is')
    return this.#runtime.subscriptions.add(this.#follow(select), listener, equal)
  }

  /**
   * Calls `listener` for each entry of a table that was added, changed or removed, in the order of the keys. `before`
   * is `undefined` for an added entry, and `after` for a removed one. Returns a function that cancels the subscription.
   *
   * ```ts
   * for (const [key, job] of replica.state.jobs) show(key, job)
   * replica.changes((state) => state.jobs, ({ key, after }) => show(key, after))
   * ```
   *
   * If `listener` makes each change in a copy of the table, the copy stays equal to the table. This holds even if the
   * replica receives a snapshot or starts over. One change can be the result of several commands. If the subscription starts
   * while `hasState` is false, all entries of the first state count as added.
   */
  changes<Value>(
    select: Selector<M, ReadonlyTable<Value> | undefined>,
    listener: (change: TableChange<Value>) => void,
  ): () => void {
    if (typeof select !== 'function')
      throw notAFunction('replica.changes: select', select, '(state) => state.jobs')
    if (typeof listener !== 'function')
      throw notAFunction('replica.changes: listener', listener, '({ key, after }) => {}')
    return this.#runtime.subscriptions.addTable(this.#follow(select), listener)
  }

  #follow<T>(select: Selector<M, T>): Selected<T> {
    return () => (this.hasState ? { value: select(this.#selectState()) } : null)
  }

  /**
   * Returns a stream of what the machine emits with `ctx.emit` from now on.
   *
   * Events can be missed: a replica that receives a snapshot does not emit the events that the snapshot covers. Events
   * can be repeated: a replica that restarts with its storage may emit the last ones again. After the warning
   * `archived`, indexes start over.
   *
   * ```ts
   * for await (const { index, event } of replica.events()) console.log(index, event)
   * ```
   *
   * @throws {QuorateError} `Overloaded`, from the iteration, if more than `limits.unreadEventsMax` events are unread
   */
  events(): EmittedStream<EventOf<M>> {
    return this.#runtime.machineEvents.stream((events) =>
      this.#view.selectEvents(events, this.#runtime.version),
    ) as EmittedStream<EventOf<M>>
  }

  /**
   * Offers to perform effects of the machine on this node. The group assigns each effect to one of the replicas that
   * offer it.
   *
   * Call the returned function to cancel the offer. The replica then aborts these effects, and gives them back to the
   * group. The function's promise is fulfilled when the group has the effects back and their handlers have returned, or
   * after six seconds.
   *
   * ```ts
   * replica.perform({
   *   runJob: async ({ command }, { signal }) => ({ exitCode: await run(command, { signal }) }),
   * })
   * ```
   *
   * The machine's function `done` receives the handler's result. If the handler throws, the effect's `retry` decides
   * whether another attempt follows. After a `Rejection`, none follows. When `signal` fires, stop the work immediately:
   * another replica may soon start it.
   */
  perform(handlers: EffectHandlers<M>, options: PerformOptions = {}): () => Promise<void> {
    this.#runtime.checkOpen()
    const work = workOf(handlers, options, this.#view.machine, this.#view.prefix)
    return this.#runtime.worker.add(work)
  }

  /**
   * Replaces the labels of this replica. At first, it has none. The group assigns an effect only to replicas that have
   * all labels of the effect.
   *
   * ```ts
   * replica.setLabels(['ssd', 'backups'])
   * ```
   *
   * Effects that this replica already performs continue, even if they need a label that it no longer has. All parts of
   * a combined machine share the labels.
   */
  setLabels(labels: readonly string[]): void {
    this.#runtime.checkOpen()
    this.#runtime.worker.setLabels(checkLabels(labels, 'replica.setLabels'))
  }

  /**
   * Calls `lead` whenever this replica starts to lead its group. A group has only one leader at a time, unless clocks
   * leap (R14.4). In that case, services can reject the leader with the lower `token`. Call the returned function to
   * stop. Its promise is fulfilled when `lead` has returned.
   *
   * ```ts
   * replica.whileLeading(async ({ token, signal }) => {
   *   while (!signal.aborted) await cleanUp({ token, signal })
   * })
   * ```
   *
   * A replica leads until it is closed or drained, or until it has hung or been cut off for some seconds. Then `signal`
   * fires, and `lead` must stop its work. If `lead` returns earlier, the replica still leads. If `lead` throws, the
   * replica gives up the leadership, and emits the warning `leading-failed`.
   *
   * A leader runs only the functions that were passed to its own replica. So pass the same functions on every replica.
   * During an upgrade, `lead` runs only while the group's state has the shape of this version (see `previous`).
   */
  whileLeading(lead: (term: Term) => unknown): () => Promise<void> {
    this.#runtime.checkOpen()
    if (typeof lead !== 'function')
      throw notAFunction('replica.whileLeading: lead', lead, '({ signal }) => {}')
    return this.#runtime.leadership.add(lead, () => this.#view.shows(this.#runtime.version))
  }

  /**
   * Drains a node: it gets no new effects, lets its running ones finish, and hands its leadership over. It still votes,
   * and serves commands and reads. The promise is fulfilled when the node performs nothing any more. Meanwhile,
   * `status.drains` shows what is left.
   *
   * ```ts
   * await replica.drain({ nodeid: 2 })
   * await replica.resume({ nodeid: 2 })
   * ```
   *
   * Drain this replica before you close it, so that a restart aborts no work:
   *
   * ```ts
   * await replica.drain({ until: 'restart', deadlineMs: 60_000 }).catch(console.error)
   * await replica.close()
   * ```
   *
   * An effect waits if only draining nodes can perform it. If all nodes are draining, nobody leads.
   *
   * @throws {QuorateError} `DeadlineExceeded`, `Aborted`: the wait was cancelled, which does not cancel the drain. The
   * code is also `Aborted` if somebody resumes the node first
   */
  drain(options: DrainOptions = {}): Promise<void> {
    return this.#runtime.drains.drain(options)
  }

  /**
   * Cancels the drain of a node, so that it gets effects again. If the node has stopped after a drain, `ctx.isDraining`
   * becomes false for it. The call has no effect on a replica that drains until its restart and still runs.
   *
   * @throws {QuorateError} `DeadlineExceeded`, `Aborted`
   */
  resume(options: ResumeOptions = {}): Promise<void> {
    return this.#runtime.drains.resume(options)
  }

  /**
   * Keeps the group at its versions until `releaseUpgrades`, even if all voters have a newer build. So each node can
   * still return to its old build. A switch that has already started finishes first: `version` shows the held version.
   *
   * @throws {QuorateError} as `metadata.update`, because the hold is the record `$upgrade-hold`
   */
  async holdUpgrades(options: OnceOptions = {}): Promise<void> {
    await this.#runtime.metadata.update(upgradeHoldKey, () => true, options)
  }

  /**
   * Lets the group switch once all voters have a newer build. The event `migrated` reports the switch.
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`
   */
  async releaseUpgrades(options: OnceOptions = {}): Promise<void> {
    await this.#runtime.metadata.update(upgradeHoldKey, () => undefined, options)
  }

  /**
   * Calls `listener` for each event with this name. Returns a function that removes the listener.
   *
   * ```ts
   * replica.on('stopped', ({ error }) => shutDown(error))
   * ```
   */
  on<Name extends ReplicaEventName>(
    name: Name,
    listener: (event: ReplicaEventMap[Name]) => void,
  ): () => void {
    return this.#runtime.events.on(name, listener)
  }

  /**
   * Returns the next event with this name. If the replica is closed first, the promise stays pending. Pass a signal to
   * end the wait.
   *
   * @throws {QuorateError} `Aborted`
   */
  once<Name extends ReplicaEventName>(
    name: Name,
    options: Pick<CallOptions, 'signal'> = {},
  ): Promise<ReplicaEventMap[Name]> {
    return this.#runtime.events.once(name, options)
  }

  /**
   * Waits until this replica is up to date and the group can commit its commands. If its start lets the group switch
   * to a new version of the machine, also waits until the migration has succeeded or failed.
   *
   * @throws {QuorateError} `DeadlineExceeded`, `Aborted`
   */
  ready(call: CallOptions = {}): Promise<void> {
    return this.#runtime.ready(call)
  }

  /** The option `clock`, or the host's clock. Code that uses it for its own timers also works on virtual time. */
  get clock(): Clock {
    return this.#runtime.options.clock
  }

  /** The limits and timeouts in force. */
  get bounds(): ReplicaBounds {
    return this.#runtime.bounds
  }

  /**
   * Changes limits and timeouts of this replica while it runs. `undefined` restores the value given to `openReplica`.
   * If a value is not valid, nothing changes. The event `tuned` reports the change.
   *
   * Changes take effect immediately, with two exceptions: `retainedEntriesMax` and `retainedBytesMax` apply from the
   * next entry, and `collectionMs` from the next view. `limits.chunkBytesMax` and `limits.chunksInFlightMax` cannot be
   * changed, because transfers in flight depend on them.
   *
   * ```ts
   * replica.tune({ limits: { batchCommandsMax: 64 }, timeouts: { noQuorumMs: 5000 } })
   * ```
   */
  tune(changes: Tunables): void {
    this.#runtime.tune(changes)
  }

  /**
   * Returns a snapshot for a backup, while commands continue. It has every write that was confirmed before this call,
   * whichever version the group runs. The chunks of the snapshot are encoded one by one, when they are read.
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, `Overloaded`
   */
  capture(call: CallOptions = {}): Promise<Stored> {
    const runtime = this.#runtime
    const { group, machine } = runtime.options
    return runtime.read(
      () => capture(runtime.loop, { group, nodeid: runtime.nodeid, machine: machine.name }),
      call,
    )
  }

  /**
   * Confirms that a node was fenced: all processes that had run there by then have stopped. The report may come late,
   * and more than once. It is ignored with the warning `fencing-rejected` if the node is in the view, or if this
   * replica has entered an epoch since the fencing. **A false report can lose confirmed commands** (R5.22).
   *
   * @param atMs time at which the fencing was confirmed, by this host's clock, in milliseconds since 1970. Default: now
   * @throws {QuorateError} `BadOption`: the node id is not valid, or the time lies in the future
   */
  reportFenced(nodeid: number, atMs?: number): void {
    this.#runtime.checkOpen()
    failOnProblem('replica.reportFenced ', nodeidsProblem([nodeid]))
    const agoMs = atMs === undefined ? 0 : this.#runtime.options.clock.wallMs() - atMs
    if (!(agoMs >= 0))
      failOnProblem('replica.reportFenced ', `needs a time that is not in the future (got ${atMs})`)
    this.#runtime.reportFenced(nodeid, agoMs)
  }

  /**
   * Adds and removes voters while the group runs. No confirmed command is lost, and no replica restarts. The promise is
   * fulfilled when the group has committed the new voters.
   *
   * ```ts
   * await replica.changeVoters({ add: [4], remove: [2] })
   * ```
   *
   * Open a replica on each new node first. It joins as a standby, and the change waits until it has caught up. A
   * removed voter continues as a standby, and may be absent. Calls that overlap, also on different replicas, take
   * effect one after the other. It is safe to repeat a call.
   *
   * For a moment, the group needs a majority of the old voters and one of the new voters. `status.voters.next` and the
   * event `voters` show this. See docs/protocol/voters.md (R5.36 to R5.41).
   *
   * @throws {QuorateError} `Rejected`: a new node is absent or runs only a learner, the new voters would have no
   * majority, or the policy is `votequorum`; `NoQuorum`: the voters in the view have no majority; `DeadlineExceeded`,
   * `Aborted`: the change is cancelled if the error's outcome is `unapplied`. Otherwise the group may still complete it
   */
  changeVoters(options: ChangeVotersOptions): Promise<VoterPlan> {
    return this.#runtime.voterChanges.change(options)
  }

  /**
   * Overrides the rules when a group cannot recover automatically, because
   *
   * - a majority of the voters is lost for good;
   * - all voters run, but too many have lost their data (the obstacle `lost-data`). The order is then `{}`;
   * - some voters have never been started;
   * - only a lost node could tell which log is right;
   * - the group was forced in several places (`status.conflict`). `logOf` then chooses the side that continues.
   *
   * Call it once, on one replica. The order has taken effect when `status.generation` has changed, and the event
   * `quorum` follows. The event `no-quorum` says what is still missing.
   * If the membership changes before either event, call `force` again.
   *
   * **Confirmed commands can be lost,** if the chosen log does not contain them. First make sure that the nodes in
   * `missing` cannot continue among themselves. A node that returns with the old log archives it, emits the warning
   * `archived`, and starts over empty. So if they have continued, empty this replica's storage before it meets them.
   *
   * With the policy `majority`, a group that works changes its voters with `changeVoters` instead. With `votequorum`, omit
   * `voters`: a missing voter then votes again when it returns. That policy accepts an order even if the group works. Never call `force` on a node that was
   * removed from the group. See docs/protocol/recovery.md.
   *
   * ```ts
   * replica.force({ missing: [2, 3], voters: [1] })
   * await replica.ready()
   * ```
   *
   * @throws {QuorateError} `NoQuorum`: the local daemon is down; `Rejected`: the policy is `majority`, and the
   * group has a majority even without the nodes in `missing`, unless the order chooses a side
   */
  force(order: ForceOrder): void {
    this.#runtime.force(order)
  }

  /**
   * Leaves the group, and closes the transport's channel and the storage. Open commands and reads are rejected with
   * `Closed`, and streams of events end.
   *
   * First, the replica aborts its effects and gives them back to the group. This takes up to six seconds if a handler
   * does not end, or if the group does not respond. To let the effects finish instead, call `drain` first.
   *
   * With the policy `votequorum`, it then hands over, so that the other voters continue without it (R5.44). If that
   * has not succeeded after eight seconds, it closes with the warning `hand-over-failed`.
   */
  close(): Promise<void> {
    return this.#runtime.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

type Submitter = (input?: unknown) => Promise<unknown>

/**
 * Returns an object with a function for each command. Each function is created when it is first used, because a machine
 * cannot list its commands.
 */
function submitters<M extends Machine>(
  runtime: ReplicaRuntime,
  call: SubmitOptions,
  view: MachineView,
): Commands<M> {
  return createByName((name): Submitter => {
    if (view.hasCommand(name)) return (input) => runtime.submit(view, name, input, call)
    const message = `The machine has no command '${view.prefix}${name}'. Add a reducer of that name`
    throw new QuorateError('BadOption', message, { outcome: 'unapplied' })
  }) as Commands<M>
}
