// The class that applications use. The runtime (runtime.ts) does the work.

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
  checkSignalOption,
  checkSubmitOptions,
  type SubmitOptions,
} from './calls/call-options.ts'
import type { Metadata } from './calls/metadata.ts'
import type { Term } from './effects/leadership.ts'
import { type EffectHandlers, type PerformOptions, workOf } from './effects/perform-options.ts'
import { ReplicaInternals } from './internals.ts'
import type { EmittedStream, ReplicaEventMap, ReplicaEventName, Selected } from './reports/events.ts'
import { type ReplicaStatus, statusOf } from './reports/status.ts'
import type { ReplicaRuntime } from './runtime.ts'

/** Returns a part of the machine's state. It must not change the state. */
export type Selector<M, T> = (state: StateOf<M>) => T

/** Commands and reads that share one deadline or signal. See {@link Replica.with}. */
export interface BoundReplica<M extends Machine> {
  /**
   * One function for each command of the machine. The returned promise is fulfilled with the command's
   * result, once a majority of the voters has stored the command and this replica has applied it.
   *
   * It is rejected with the `Rejection` that the reducer threw, or with a {@link QuorateError}. The error's
   * `outcome` says whether the command can still be applied.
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
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, `Overloaded`; `VersionTooOld`,
   * `VersionTooNew`: see {@link Replica.previous}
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
 * One member of a replicated group. {@link openReplica} returns it. Calls with invalid arguments fail with
 * `BadOption`. After the replica has stopped or closed, calls fail with the code of `status.ended`, such as
 * `Closed`.
 */
export class Replica<M extends Machine = Machine> implements BoundReplica<M>, AsyncDisposable {
  readonly submit: Commands<M>

  /** The operator's calls: drains, upgrades, voter changes, recovery, tuning and diagnostics. */
  readonly admin: ReplicaAdmin

  /**
   * Reserved for Quorate's own packages. Any release may change it.
   *
   * @internal
   */
  readonly internals: ReplicaInternals

  readonly #runtime: ReplicaRuntime
  /** The version of the machine, or of one of its parts, that this object shows. */
  readonly #view: MachineView
  #previous: Replica | undefined

  constructor(runtime: ReplicaRuntime, view: MachineView) {
    this.#runtime = runtime
    this.#view = view
    this.submit = submitters(runtime, {}, view)
    this.admin = new ReplicaAdmin(runtime, view)
    this.internals = new ReplicaInternals(runtime)
  }

  /**
   * The version of the machine that the group runs, as this replica has applied it; 0 while it is unknown.
   * For `replica.part(name)`, this is the version of the part, and 0 until the group has the part.
   */
  get version(): number {
    return this.#view.version(this.#runtime.version)
  }

  /**
   * A replica object for the machine's `previous` version; `undefined` if it has none. Through it, a new
   * build serves the old version until the group switches.
   *
   * ```ts
   * if (replica.version === 1) await replica.previous.submit.add(5)
   * else await replica.submit.add({ amount: 5 })
   * ```
   *
   * - Before the switch, the new version's `submit`, `read` and `state` fail with `VersionTooOld`. If the new
   *   version has no `migrate`, they work immediately, but run the old reducers. They then fail only for a
   *   command that the old version lacks, or an input that needs the new schema.
   * - After the switch, the old version's `submit`, `read` and `state` fail with `VersionTooNew`.
   * - While a version's `state` fails, its subscriptions and events are silent, and its `whileLeading` does
   *   not run.
   *
   * Both errors have the outcome `unapplied`. A command that is in flight at the switch can get them, too.
   */
  get previous(): PreviousReplica<M> {
    const view = this.#previous === undefined ? this.#view.previous : undefined
    if (view !== undefined) this.#previous = new Replica(this.#runtime, view)
    return this.#previous as PreviousReplica<M>
  }

  /**
   * Returns a replica object for one part of a combined machine (`combine`). Its state, history, timers,
   * commands, effects and machine events are those of the part. All other methods concern the whole replica,
   * even `close`.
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
   * @throws {QuorateError} `VersionTooOld`, `VersionTooNew`: the group runs a version with another shape (see
   * `previous`); `NoQuorum`: the replica has given up its state (`diverged`, `archived`), and does not have
   * the group's state yet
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
   * The last entries that this replica has applied, and the state after each of them. This needs the option
   * `history`.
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
   * empty if no timer with this key is scheduled, or if the next time of its cron expression is not known
   * yet.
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

  /** Small replicated records beside the machine's state, for the application that hosts the machine. */
  get metadata(): Metadata {
    return this.#runtime.metadata
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'Replica'
  }

  get status(): ReplicaStatus {
    return statusOf(this.#runtime)
  }

  /**
   * True while this replica is part of a quorum, so that the group can commit its commands. It equals
   * `status.primary`, but is cheaper to read because it does not compute the rest of the status.
   */
  get hasQuorum(): boolean {
    return this.#runtime.participation.primary
  }

  /**
   * Returns `submit` and `read` with a deadline or a signal for each call. If the call ends early, but its
   * command was already sent, the command may still be applied. The error then has the outcome `unknown`.
   *
   * ```ts
   * await replica.with({ deadlineMs: 500 }).submit.add(5)
   * ```
   *
   * With `idempotency`, it is safe to submit such a command again, through any replica. Each copy gets the
   * outcome of the first one. The command can then also fail with `KeyReused`, `TooManyKeys` or
   * `CommandExpired`.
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
    if (typeof select !== 'function') {
      return Promise.reject(notAFunction('replica.read: select', select, '(state) => state'))
    }
    return this.#runtime.read(() => select(this.#selectState()), call)
  }

  /**
   * Waits until this replica has applied every write that was confirmed before this call. Unlike `read`, it
   * works whichever version the group runs.
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, `Overloaded`
   */
  barrier(call: CallOptions = {}): Promise<void> {
    return this.#runtime.read(() => undefined, call)
  }

  /**
   * Calls `listener` whenever the value that `select` returns has changed. Returns a function that cancels
   * the subscription.
   *
   * Neither function is called while `hasState` is false. If the subscription starts during that time,
   * `listener` gets the first value as both of its arguments.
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
    if (typeof select !== 'function') {
      throw notAFunction('replica.subscribe: select', select, '(state) => state.total')
    }
    if (typeof listener !== 'function') {
      throw notAFunction('replica.subscribe: listener', listener, '(total) => {}')
    }
    if (typeof equal !== 'function') throw notAFunction('replica.subscribe: equal', equal, 'Object.is')
    return this.#runtime.subscriptions.add(this.#follow(select), listener, equal)
  }

  /**
   * Calls `listener` for each entry of a table that was added, changed or removed, in the order of the keys.
   * `before` is `undefined` for an added entry, and `after` for a removed one. Returns a function that
   * cancels the subscription.
   *
   * ```ts
   * for (const [key, job] of replica.state.jobs) show(key, job)
   * replica.changes((state) => state.jobs, ({ key, after }) => show(key, after))
   * ```
   *
   * If `listener` makes each change in a copy of the table, the copy stays equal to the table. This holds
   * even if the replica receives a snapshot or starts over. One change can be the result of several commands.
   * If the subscription starts while `hasState` is false, all entries of the first state count as added.
   */
  changes<Value>(
    select: Selector<M, ReadonlyTable<Value> | undefined>,
    listener: (change: TableChange<Value>) => void,
  ): () => void {
    if (typeof select !== 'function') {
      throw notAFunction('replica.changes: select', select, '(state) => state.jobs')
    }
    if (typeof listener !== 'function') {
      throw notAFunction('replica.changes: listener', listener, '({ key, after }) => {}')
    }
    return this.#runtime.subscriptions.addTable(this.#follow(select), listener)
  }

  #follow<T>(select: Selector<M, T>): Selected<T> {
    return () => (this.hasState ? { value: select(this.#selectState()) } : null)
  }

  /**
   * Returns a stream of what the machine emits with `ctx.emit` from now on.
   *
   * Events can be missed: a replica that receives a snapshot does not emit the events that the snapshot
   * covers. Events can be repeated: a replica that restarts with its storage may emit the last ones again.
   * After the warning `archived`, indexes start over.
   *
   * ```ts
   * for await (const { index, event } of replica.events()) console.log(index, event)
   * ```
   *
   * @throws {QuorateError} `Overloaded`, from the iteration, if more than `limits.unreadEventsMax` events are
   * unread
   */
  events(): EmittedStream<EventOf<M>> {
    return this.#runtime.machineEvents.stream((events) =>
      this.#view.selectEvents(events, this.#runtime.version),
    ) as EmittedStream<EventOf<M>>
  }

  /**
   * Offers to perform effects of the machine on this node. The group assigns each effect to one of the
   * replicas that offer it.
   *
   * Call the returned function to cancel the offer. The replica then aborts these effects, and gives them
   * back to the group. The function's promise is fulfilled when the group has the effects back and their
   * handlers have returned, or after six seconds.
   *
   * ```ts
   * replica.perform({
   *   runJob: async ({ command }, { signal }) => ({ exitCode: await run(command, { signal }) }),
   * })
   * ```
   *
   * The machine's function `done` receives the handler's result. If the handler throws, the effect's `retry`
   * decides whether another attempt follows. After a `Rejection`, none follows. When `signal` fires, stop the
   * work immediately: another replica may soon start it.
   */
  perform(handlers: EffectHandlers<M>, options: PerformOptions = {}): () => Promise<void> {
    this.#runtime.checkOpen()
    const work = workOf(handlers, options, this.#view.machine, this.#view.prefix)
    return this.#runtime.worker.add(work)
  }

  /**
   * Replaces the labels of this replica. At first, it has none. The group assigns an effect only to replicas
   * that have all labels of the effect.
   *
   * ```ts
   * replica.setLabels(['ssd', 'backups'])
   * ```
   *
   * Effects that this replica already performs continue, even if they need a label that it no longer has. All
   * parts of a combined machine share the labels.
   */
  setLabels(labels: readonly string[]): void {
    this.#runtime.checkOpen()
    this.#runtime.worker.setLabels(checkLabels(labels, 'replica.setLabels'))
  }

  /**
   * Calls `lead` whenever this replica starts to lead its group. A group has only one leader at a time,
   * unless clocks leap (R14.4). In that case, services can reject the leader with the lower `token`. Call the
   * returned function to stop. Its promise is fulfilled when `lead` has returned.
   *
   * ```ts
   * replica.whileLeading(async ({ token, signal }) => {
   *   while (!signal.aborted) await cleanUp({ token, signal })
   * })
   * ```
   *
   * A replica leads until it is closed or drained, or until it has hung or been cut off for some seconds.
   * Then `signal` fires, and `lead` must stop its work. If `lead` returns earlier, the replica still leads.
   * If `lead` throws, the replica gives up the leadership, and emits the warning `leading-failed`.
   *
   * A leader runs only the functions that were passed to its own replica. So pass the same functions on every
   * replica. During an upgrade, `lead` runs only while the group's state has the shape of this version (see
   * `previous`).
   */
  whileLeading(lead: (term: Term) => unknown): () => Promise<void> {
    this.#runtime.checkOpen()
    if (typeof lead !== 'function') {
      throw notAFunction('replica.whileLeading: lead', lead, '({ signal }) => {}')
    }
    return this.#runtime.leadership.add(lead, () => this.#view.shows(this.#runtime.version))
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
   * Returns the next event with this name. If the replica is closed first, the promise stays pending. Pass a
   * signal to end the wait.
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
   * Waits until this replica is up to date and the group can commit its commands. If its start lets the group
   * switch to a new version of the machine, also waits until the migration has succeeded or failed.
   *
   * @throws {QuorateError} `DeadlineExceeded`, `Aborted`
   */
  ready(call: CallOptions = {}): Promise<void> {
    return this.#runtime.ready(call)
  }

  /**
   * Leaves the group, and closes the transport's channel and the storage. Open commands and reads are
   * rejected with `Closed`, and streams of events end.
   *
   * First, the replica aborts its effects and gives them back to the group. This takes up to six seconds if a
   * handler does not end, or if the group does not respond. To let the effects finish instead, call
   * `admin.drain` first.
   *
   * With the policy `votequorum`, it then hands over, so that the other voters continue without it (R5.44).
   * If that has not succeeded after eight seconds, it closes with the warning `hand-over-failed`.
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
 * Returns an object with a function for each command. Each function is created when it is first used, because
 * a machine cannot list its commands.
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
