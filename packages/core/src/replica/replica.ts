// The public face of a replica. `Replica` checks arguments and provides the types, and leaves the work to the
// runtime (runtime.ts). Several `Replica` objects can share one runtime, each with its own view of the
// machine: the whole of it, one of its parts, or a previous version.

import { createByName } from '@quorate/util'
import { failOnProblem, unknownName } from '../check-options.ts'
import { badOption, QuorateError } from '../errors.ts'
import type { Parts } from '../machine/define/combine.ts'
import type { Commands, EventOf, Machine, StateOf } from '../machine/define/machine.ts'
import { checkLabels } from '../machine/effects/labels.ts'
import { History } from '../machine/history/history.ts'
import type { MachineView } from '../machine/history/machine-view.ts'
import type { ReadonlyTable, TableChange } from '../machine/tables/table.ts'
import { ReplicaAdmin } from './admin.ts'
import { notAFunction, startingOver } from './calls/call-errors.ts'
import {
  type CallOptions,
  checkCallOptions,
  checkSignalOption,
  checkSubmitOptions,
  type SubmitOptions,
} from './calls/call-options.ts'
import type { Metadata } from './calls/metadata.ts'
import type { Term } from './effects/leadership.ts'
import { createRegistrations, type EffectHandlers, type PerformOptions } from './effects/perform-options.ts'
import { type Availability, findAvailability } from './health/availability.ts'
import { ReplicaInternals } from './internals.ts'
import { collectStatus } from './reports/collect-status.ts'
import { copyReport } from './reports/copy-report.ts'
import type { ReplicaEventMap, ReplicaEventName } from './reports/events.ts'
import type { EmittedStream } from './reports/machine-events.ts'
import type { ReplicaStatus } from './reports/status.ts'
import type { BoundSelector } from './reports/subscriptions.ts'
import type { ReplicaRuntime } from './runtime.ts'

/** Derives a value from the machine's state, which it must not modify. */
export type Selector<M, T> = (state: StateOf<M>) => T

/** Commands and reads that share one deadline or signal. See {@link Replica.with}. */
export interface BoundReplica<M extends Machine> {
  /**
   * One function for each of the machine's commands. The returned promise resolves with the command's result
   * once a majority of the voters has stored the command and this replica has applied it.
   *
   * It rejects with the `Rejection` that the reducer threw, or with a {@link QuorateError} whose `outcome`
   * says whether the command may still be applied.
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
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, `Overloaded`, `StatesDiffer`, or during
   * an upgrade `VersionTooOld` or `VersionTooNew` (see {@link Replica.previous})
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
 * One member of a replicated group, as returned by {@link openReplica}.
 *
 * Calls with invalid arguments fail with `BadOption`. Once the replica has stopped or been closed, calls fail
 * with the code of `status.ended`, such as `Closed`.
 */
export class Replica<M extends Machine = Machine> implements BoundReplica<M>, AsyncDisposable {
  readonly submit: Commands<M>

  /** Calls for operators: drains, upgrades, voter changes, tuning and diagnostics. */
  readonly admin: ReplicaAdmin

  /**
   * Reserved for Quorate's own packages. Any release may change it.
   *
   * @internal
   */
  readonly internals: ReplicaInternals

  readonly #runtime: ReplicaRuntime
  readonly #view: MachineView

  /** Caches `previous`, which is created on first use. */
  #previous: Replica | undefined

  constructor(runtime: ReplicaRuntime, view: MachineView) {
    this.#runtime = runtime
    this.#view = view

    this.submit = createSubmitters(runtime, view, {})
    this.admin = new ReplicaAdmin(runtime, view)
    this.internals = new ReplicaInternals(runtime, view)
  }

  /**
   * The version of the machine that the group runs, as this replica has applied it; 0 while it is unknown.
   * For `replica.part(name)`, this is the version of the part, and 0 until the group has the part.
   */
  get version(): number {
    return this.#view.version(this.#runtime.version)
  }

  /**
   * This replica as seen through the machine's `previous` version, or `undefined` if there is none. A new
   * build uses it to serve the old version until the group switches.
   *
   * ```ts
   * if (replica.version === 1) await replica.previous.submit.add(5)
   * else await replica.submit.add({ amount: 5 })
   * ```
   *
   * Only the version that the group currently runs can use `submit`, `read` and `state`:
   *
   * - Before the switch, they fail on `replica` with `VersionTooOld`.
   * - After the switch, they fail on `replica.previous` with `VersionTooNew`.
   *
   * Both errors have the outcome `unapplied`, and can also hit a command that is in flight during the switch.
   * While a version's `state` is unavailable, its subscriptions and events are silent, and its `whileLeading`
   * does not run.
   *
   * The exception is a new version without `migrate`, which you can use even before the switch. Its commands
   * then run the old reducers, and fail only if the old version lacks the command or the input needs the new
   * schema.
   */
  get previous(): PreviousReplica<M> {
    if (this.#previous === undefined) {
      const view = this.#view.previous
      if (view !== undefined) this.#previous = new Replica(this.#runtime, view)
    }

    return this.#previous as PreviousReplica<M>
  }

  /**
   * Returns a replica object for one part of a combined machine (`combine`). Its state, history, timers,
   * commands, effects and machine events are those of the part. All other methods, including `close`, act on
   * the whole replica.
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
   * The machine's state as this replica has applied it, which may lag behind the group. It is available
   * without a quorum, and keeps its last value after `close`.
   *
   * A replica that has applied nothing yet has the machine's initial state, so await `ready` first.
   *
   * @throws {QuorateError} `VersionTooOld` or `VersionTooNew` if the group runs a version whose state has a
   * different shape (see `previous`)
   * @throws {QuorateError} `NoQuorum` if the replica has discarded its state (`diverged`, `archived`) and has
   * not received the group's yet
   */
  get state(): StateOf<M> {
    if (this.#runtime.participation.isStartingOver) throw startingOver()
    return this.#selectState()
  }

  /** Whether `state` can be read without throwing. */
  get hasState(): boolean {
    return !this.#runtime.participation.isStartingOver && this.#view.canShow(this.#runtime.version)
  }

  /**
   * The entries that this replica applied most recently, and the state after each of them. Requires the
   * `history` option.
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
    if (history === null) {
      badOption('replica.history: open the replica with the option history, such as { entriesMax: 1000 }')
    }

    return new History(history, this.#view)
  }

  /**
   * Returns the next times at which a timer of the machine fires, in milliseconds since 1970. The list is
   * empty if no timer with this key is scheduled, or if its cron expression's next time is not known yet.
   *
   * ```ts
   * const [next] = replica.timesOf('backup')
   * ```
   */
  timesOf(timer: string): readonly number[] {
    return [...this.#runtime.loop.replicated.timesOf(this.#view.prefix + timer)]
  }

  /** The time of day minus cluster time, in milliseconds. Subtract it from `timesOf` to get cluster time. */
  get timeOfDayOffsetMs(): number {
    return this.#runtime.loop.replicated.timeOfDayOffsetMs
  }

  /** Small records that are replicated alongside the machine's state, for the application that hosts it. */
  get metadata(): Metadata {
    return this.#runtime.metadata
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'Replica'
  }

  /** This replica's current knowledge of itself and its group. It is computed on every access. */
  get status(): ReplicaStatus {
    return copyReport(collectStatus(this.#runtime))
  }

  /** Equals `status.availability`, but is cheaper to read because it does not compute the rest of the status. */
  get availability(): Availability {
    return findAvailability(this.#runtime)
  }

  /**
   * True while this replica is part of a quorum. It equals `status.primary`. A halted replica has a quorum
   * too, so use `availability` to find out whether commands can succeed.
   */
  get hasQuorum(): boolean {
    return this.#runtime.participation.isPrimary
  }

  /**
   * Returns `submit` and `read` with a deadline or a signal that applies to every call. If a call is
   * cancelled after its command was sent, the command may still be applied, and the error has the outcome
   * `unknown`.
   *
   * ```ts
   * await replica.with({ deadlineMs: 500 }).submit.add(5)
   * ```
   *
   * With `idempotency`, such a command is safe to retry through any replica, because every retry gets the
   * original outcome. The command can then also fail with `KeyReused`, `TooManyKeys` or `CommandExpired`.
   *
   * ```ts
   * await replica.with({ idempotency: { client: 'ann', key: order.id } }).submit.add(5)
   * ```
   */
  with(options: SubmitOptions): BoundReplica<M> {
    checkSubmitOptions(options)
    const { deadlineMs, signal } = options

    return {
      submit: createSubmitters<M>(this.#runtime, this.#view, options),
      read: async (select, overrides = {}) => {
        checkSignalOption(overrides)
        return await this.read(select, { deadlineMs, signal, ...overrides })
      },
    }
  }

  read<T>(select: Selector<M, T>, call: CallOptions = {}): Promise<T> {
    if (typeof select !== 'function') {
      return Promise.reject(notAFunction('replica.read: select', select, '(state) => state'))
    }

    return this.#runtime.read(() => select(this.#selectState()), call, 'state')
  }

  /**
   * Waits until this replica has applied every write that was confirmed before this call. Unlike `read`, it
   * works no matter which version the group runs, and also while the replicas' states differ. It therefore
   * says nothing about `state`: use `read` to get data.
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, `Overloaded`
   */
  barrier(call: CallOptions = {}): Promise<void> {
    return this.#runtime.read(() => undefined, call, 'barrier')
  }

  /**
   * Calls `listener` with the value that `select` returns, first for the current state and then whenever that
   * value has changed. Returns a function that cancels the subscription.
   *
   * The first call comes in a microtask, and has the current value as both of its arguments. Neither function
   * is called while `hasState` is false.
   *
   * ```ts
   * const stop = replica.subscribe((state) => state.total, (total, before) => console.log(before, '->', total))
   * ```
   *
   * @param equal compares two values. The default, `Object.is`, is enough for values taken directly from the
   * immutable state.
   */
  subscribe<T>(
    select: Selector<M, T>,
    listener: (value: T, before: T) => void,
    equal: (a: T, b: T) => boolean = Object.is,
  ): () => void {
    checkFunction('replica.subscribe: select', select, '(state) => state.total')
    checkFunction('replica.subscribe: listener', listener, '(total) => {}')
    checkFunction('replica.subscribe: equal', equal, 'Object.is')

    return this.#runtime.subscriptions.add(this.#bindSelector(select), listener, equal)
  }

  /**
   * Calls `listener` for each entry of a table that was added, changed or removed, in key order.
   * `before` is `undefined` for an added entry, and `after` for a removed one. Returns a function that
   * cancels the subscription.
   *
   * ```ts
   * for (const [key, job] of replica.state.jobs) show(key, job)
   * replica.changes((state) => state.jobs, ({ key, after }) => show(key, after))
   * ```
   *
   * Applying every change to a copy of the table keeps that copy in sync, even if the replica receives a
   * snapshot or starts over. A single change can be the result of several commands. If the subscription
   * starts while `hasState` is false, all entries of the first state count as added.
   */
  changes<Value>(
    select: Selector<M, ReadonlyTable<Value> | undefined>,
    listener: (change: TableChange<Value>) => void,
  ): () => void {
    checkFunction('replica.changes: select', select, '(state) => state.jobs')
    checkFunction('replica.changes: listener', listener, '({ key, after }) => {}')

    return this.#runtime.subscriptions.addTable(this.#bindSelector(select), listener)
  }

  /**
   * Returns a stream of what the machine emits with `ctx.emit` from now on.
   *
   * Events can be missed or repeated. A replica that receives a snapshot skips the events that the snapshot
   * covers, and one that restarts from its storage may emit the most recent events again. After an `archived`
   * warning, the indexes start over.
   *
   * ```ts
   * for await (const { index, event } of replica.events()) console.log(index, event)
   * ```
   *
   * @throws {QuorateError} `Overloaded`, from the iteration, if more than `limits.unreadEventsMax` events are
   * unread, and `Aborted` once the signal has fired
   */
  events(options: Pick<CallOptions, 'signal'> = {}): EmittedStream<EventOf<M>> {
    checkCallOptions(options, ['signal'])

    const select = (events: readonly unknown[]) => this.#view.selectEvents(events, this.#runtime.version)
    return this.#runtime.machineEvents.openStream(select, options.signal) as EmittedStream<EventOf<M>>
  }

  /**
   * Offers to perform effects of the machine on this node. The group assigns each effect to one of the
   * replicas that offer it.
   *
   * Call the returned function to withdraw the offer, which aborts these effects and hands them back to the
   * group. Its promise resolves once the group has them back and their handlers have returned, or after six
   * seconds at the latest.
   *
   * ```ts
   * replica.perform({
   *   runJob: async ({ command }, { signal }) => ({ exitCode: await run(command, { signal }) }),
   * })
   * ```
   *
   * The effect's `done` function in the machine receives the handler's result. If the handler throws, the
   * effect's `retry` option decides whether there is another attempt, except that a `Rejection` is never
   * retried. When `signal` fires, stop the work immediately, because another replica may soon start it.
   */
  perform(handlers: EffectHandlers<M>, options: PerformOptions = {}): () => Promise<void> {
    this.#runtime.checkOpen()

    const registrations = createRegistrations(handlers, options, this.#view.machine, this.#view.prefix)
    return this.#runtime.worker.add(registrations)
  }

  /**
   * Replaces this replica's labels, of which it initially has none. The group assigns an effect only to
   * replicas that have all of the effect's labels.
   *
   * ```ts
   * replica.setLabels(['ssd', 'backups'])
   * ```
   *
   * Effects that are already running here continue, even if they need a label that has been removed. All
   * parts of a combined machine share the labels.
   */
  setLabels(labels: readonly string[]): void {
    this.#runtime.checkOpen()
    this.#runtime.worker.setLabels(checkLabels(labels, 'replica.setLabels'))
  }

  /**
   * Calls `lead` whenever this replica becomes the leader of its group. Returns a function that stops `lead`
   * and resolves once it has returned, so `lead` itself must not await it.
   *
   * A group has only one leader at a time, unless clock jumps add up to more than the lease's
   * safety margin (R14.4). Even then, other services can reject the leader with the lower `token`.
   *
   * ```ts
   * replica.whileLeading(async ({ token, signal }) => {
   *   while (!signal.aborted) await cleanUp({ token, signal })
   * })
   * ```
   *
   * A replica leads until it is closed or drained, or until it has been hung or cut off for several seconds.
   * At that point `signal` fires, and `lead` must stop its work. The replica remains the leader if `lead`
   * returns early, but if `lead` throws, it gives up the leadership and emits the `leading-failed` warning.
   *
   * A leader runs only the functions passed to its own replica, so pass the same functions on every replica.
   * During an upgrade, `lead` runs only while the state has this version's shape (see `previous`).
   */
  whileLeading(lead: (term: Term) => unknown): () => Promise<void> {
    this.#runtime.checkOpen()
    checkFunction('replica.whileLeading: lead', lead, '({ signal }) => {}')

    return this.#runtime.leadership.add(lead, () => this.#view.canShow(this.#runtime.version))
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
   * Waits for the next event with this name. The promise stays pending if the replica is closed first, so
   * pass a signal if you need to cancel the wait.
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
   * Waits until this replica is up to date and the group can commit its commands. If this replica's arrival
   * allows the group to switch to a new version of the machine, it also waits until the migration has
   * succeeded or failed.
   *
   * @throws {QuorateError} `DeadlineExceeded`, `Aborted`
   */
  ready(call: CallOptions = {}): Promise<void> {
    return this.#runtime.ready(call)
  }

  /**
   * Leaves the group, and closes the transport's channel and the storage. Open commands and reads are
   * rejected with `Closed`, and event streams are closed.
   *
   * First, the replica aborts its effects and hands them back to the group, which takes up to six seconds if
   * a handler does not return or the group does not respond. To let the effects finish instead, call
   * `admin.drain` first.
   *
   * With the `votequorum` policy, it then hands over, so that the other voters continue without it (R5.44).
   * If that has not succeeded after eight seconds, it closes with the warning `hand-over-failed`.
   */
  close(): Promise<void> {
    return this.#runtime.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #selectState(): StateOf<M> {
    return this.#view.select(this.#runtime.loop.replicated.state, this.#runtime.version) as StateOf<M>
  }

  #bindSelector<T>(select: Selector<M, T>): BoundSelector<T> {
    return () => (this.hasState ? { value: select(this.#selectState()) } : null)
  }
}

function checkFunction(argumentName: string, value: unknown, example: string): void {
  if (typeof value !== 'function') throw notAFunction(argumentName, value, example)
}

type Submitter = (input?: unknown) => Promise<unknown>

/**
 * Returns an object with a function for each command. Each function is created when it is first used, because
 * a machine cannot list its commands.
 */
function createSubmitters<M extends Machine>(
  runtime: ReplicaRuntime,
  view: MachineView,
  call: SubmitOptions,
): Commands<M> {
  return createByName((name): Submitter => {
    view.checkCommand(name)
    return (input) => runtime.submit(view, name, input, call)
  }) as Commands<M>
}
