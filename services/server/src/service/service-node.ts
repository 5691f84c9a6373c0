// `ServiceNode` is the interface through which a service uses the node that it runs on. Every version of
// every service gets its own, as a view of the shared `NodeHost`. In a combined service, that view is limited
// to one part of the machine.
//
// Several methods run code in the client's turn, which is the time slice that the `FairScheduler` gives to
// the client of the current request.

import type { Setting, SettingValue, Status } from '@quorate/client'
import type { ConfiguredNode, LiveConfig } from '@quorate/cmap-config'
import type {
  Availability,
  CombinedMachine,
  Commands,
  Machine,
  OnceOptions,
  Replica,
  StateOf,
  SubmitOptions,
} from '@quorate/core'
import { SharedReads } from '@quorate/monitor/internal'
import { Registry } from 'prom-client'
import type { z } from 'zod'
import type { Identities } from '../access/identities.ts'
import {
  type FairScheduler,
  nobody,
  type Requester,
  type Stage,
  throwIfDisconnected,
} from '../overload/fair-scheduler.ts'
import type { HttpLimits } from '../overload/limits.ts'
import type { Log } from '../overload/log-limits.ts'
import type { FindProblems, NewEvent, OtherGroup, ProblemOptions } from './reports.ts'
import { Waits } from './waits.ts'

/** The components that all services on a node share. */
export interface NodeHost {
  /** The replica of the whole machine. */
  readonly replica: Replica

  readonly machine: Machine
  readonly limits: () => HttpLimits
  readonly deadlineMs: () => number
  readonly pageUrl: () => string | null
  readonly listNodes: () => readonly ConfiguredNode[]
  readonly listOtherGroups: () => readonly OtherGroup[] | null
  readonly status: () => Status
  readonly identities: Identities
  readonly log: Log
  readonly scheduler: FairScheduler
  readonly majority: { readonly availability: Availability; readonly isPresent: boolean; check(): void }
  readonly servesStaleReads: () => boolean
  readonly load: { time<Result>(submit: () => Promise<Result>): Promise<Result> }
  readonly problems: { add(find: FindProblems, options: ProblemOptions): void }
  readonly timeline: { record(event: NewEvent): void }
  readonly settings: NodeSettings & {
    addForNode<Schema extends z.ZodObject>(
      prefix: string,
      schema: Schema,
      owner: SettingsOwner,
    ): Promise<LiveConfig<z.output<Schema>>>
  }
}

/** The settings of all services on a node, by their full names. */
export interface NodeSettings {
  list(): Setting[]

  /** @throws {RequestError} `not-found` */
  get(name: string): Setting

  /**
   * @param value `undefined` restores the default
   * @param by name of the identity that makes the change
   */
  change(name: string, value: SettingValue | undefined, by: string, call?: OnceOptions): Promise<Setting>
}

/** The service version that declared some settings. They only apply while that version is running. */
export type SettingsOwner = Pick<ServiceNode, 'isRunning' | 'defer'>

/** The part and version that a `ServiceNode` represents. Default: the whole machine, in any version. */
interface NodeRole<M extends Machine> {
  readonly part?: string | null
  readonly machine?: M | undefined
  readonly isRunning?: () => boolean
}

/** All unknown clients share one queue, in which `resume` would make each iteration wait for another. */
const stageAfterPause = (client: Requester): Stage => (client === nobody ? 'begin' : 'resume')

/** Gives a service's `setup` and operations access to the replica and to the rest of the node. */
export class ServiceNode<M extends Machine = Machine> {
  readonly replica: Replica<M>
  readonly nodeid: number

  /** The identities of the group's clients. */
  readonly identities: Identities

  /** Notifies code when the state that it read changes. Operations use `call.until` or a watch instead. */
  readonly waits: Waits<StateOf<M>>

  /** Metrics of this service: `new Gauge({ …, registers: [node.metrics] })` adds one. */
  readonly metrics: Registry = new Registry()

  readonly log: Log

  readonly #barriers = new SharedReads(() => this.replica.barrier({ deadlineMs: this.deadlineMs }))
  readonly #probes = new SharedReads(() => this.replica.admin.probe({ deadlineMs: this.deadlineMs }))
  readonly #host: NodeHost

  /** `PART.` in a part of a combined service, and otherwise empty. */
  readonly #prefix: string

  readonly #machine: Machine | undefined
  readonly #isRunning: () => boolean
  readonly #deferred = new Set<() => unknown>()

  constructor(
    replica: Replica<M>,
    host: NodeHost,
    { part, machine, isRunning = () => true }: NodeRole<M> = {},
  ) {
    this.replica = replica
    this.nodeid = replica.status.self.nodeid
    this.identities = host.identities
    this.log = host.log
    this.waits = new Waits(replica)

    this.#host = host
    this.#prefix = part ? `${part}.` : ''
    this.#machine = machine
    this.#isRunning = isRunning
  }

  /**
   * True while this version of the service gets the calls. Only then are its settings, metrics and problems
   * shown.
   */
  get isRunning(): boolean {
    return this.#isRunning()
  }

  /** True once the group has switched to a later version. */
  get isOutdated(): boolean {
    return this.#machine !== undefined && this.replica.version > this.#machine.version
  }

  /** Like `replica.availability`, but `blocked` also if Corosync hangs, which the replica cannot notice. */
  get availability(): Availability {
    return this.#host.majority.availability
  }

  /**
   * True while this node is part of a majority. Unlike `replica.status.primary`, it also turns false if
   * Corosync hangs.
   */
  get hasMajority(): boolean {
    return this.#host.majority.isPresent
  }

  /**
   * False if this node's own state would mislead a client: it started without data and has not caught up yet,
   * or the group was recovered on another node. A stale read then asks the group like any other (C1.3).
   */
  get servesStaleReads(): boolean {
    return this.#host.servesStaleReads()
  }

  /**
   * False while `state` would throw, during which the service's metrics and problems are hidden. Always true
   * if this `ServiceNode` is not tied to a particular machine.
   */
  get isReadable(): boolean {
    return this.#machine === undefined || this.replica.hasState
  }

  /**
   * The local state, which may be out of date.
   *
   * @throws {QuorateError} the same errors as `replica.state`
   */
  get state(): StateOf<M> {
    // The function of a watch or a long poll may use this getter instead of its argument.
    this.waits.dependOnWholeState()
    return this.replica.state
  }

  /** The group as this node sees it: the result of the query `status`, without the names of effects. */
  get status(): Status {
    return this.#host.status()
  }

  /** Nodes in this host's corosync.conf, as of the last reload. Empty unless the node follows a node list. */
  get nodeList(): readonly ConfiguredNode[] {
    return this.#host.listNodes()
  }

  /**
   * One item for each running node of the cluster's other services; `null` until all have reported. Empty
   * unless this node was opened with `meetsOtherGroups`.
   */
  get otherGroups(): readonly OtherGroup[] | null {
    return this.#host.listOtherGroups()
  }

  /** The settings of all services on this node, by their full names. */
  get settings(): NodeSettings {
    return this.#host.settings
  }

  /** The current limits of this node's HTTP interface. */
  get limits(): HttpLimits {
    return this.#host.limits()
  }

  /**
   * How long a read or a command may wait for the group now: `limits.deadlineMs`, or longer while commits are
   * slow (C2.7).
   */
  get deadlineMs(): number {
    return this.#host.deadlineMs()
  }

  /**
   * URL of the web page, for links sent to people. This is the URL that this node advertises, or failing
   * that, another node's, or this node's listening address. `null` until one of these is known.
   */
  get pageUrl(): string | null {
    return this.#host.pageUrl()
  }

  /**
   * Submits commands. A command fails if there is no response within `deadlineMs`.
   *
   * @throws {QuorateError} `NoQuorum` if this node has had no majority for longer than `limits.deadlineMs`
   */
  readonly submit = new Proxy(
    {},
    {
      get: (_, name) => {
        if (Reflect.get(this.replica.submit, name) === undefined) return undefined
        return (input: unknown) => this.submitCommand(name as string, input)
      },
    },
  ) as Commands<M>

  /** Returns a name that is unique among the services of this node: `NAME`, or `PART.NAME` in a part. */
  qualify(name: string): string {
    return this.#prefix + name
  }

  /** Like `submit`, with these options of `Replica.with`. In an operation, use `call.submit` instead. */
  submitCommand(
    name: string,
    input: unknown,
    {
      deadlineMs = this.deadlineMs,
      idempotency,
      caller,
      isParsed,
      onApplied,
    }: Omit<SubmitOptions, 'signal'> = {},
  ): Promise<unknown> {
    const { majority, load } = this.#host
    majority.check()

    const options = { deadlineMs, idempotency, caller, isParsed, onApplied }
    return load.time(() => this.replica.internals.submit(name, input, options))
  }

  /**
   * Linearizable read: `select` sees every command that was confirmed before this call. If the node is busy,
   * `select` and the code that awaits it wait for the client's turn. The node knows the client only before
   * the handler's first `await`. `call.read` always knows it.
   *
   * @throws {RequestError} `cancelled` if the client has disconnected, or its credential was revoked
   */
  read<T>(select: (state: StateOf<M>) => T): Promise<T> {
    this.#host.majority.check()
    const read = this.replica.read((state) => state, { deadlineMs: this.deadlineMs })
    return this.#afterRead(read, select)
  }

  /** Like `read`, for routes that need no state. Also works while the group runs an older machine version. */
  barrier(): Promise<void> {
    this.#host.majority.check()
    return this.#afterRead(this.#barriers.read(), () => {})
  }

  /** Like `barrier`, but goes through Corosync's ring, so that it notices a hung Corosync daemon. */
  probe(): Promise<void> {
    this.#host.majority.check()
    return this.#afterRead(this.#probes.read(), () => {})
  }

  #afterRead<Value, T>(read: Promise<Value>, next: (value: Value) => T): Promise<T> {
    const { client } = this.#host.scheduler
    return this.after(read, (value) => {
      throwIfDisconnected(client)
      return next(value)
    })
  }

  /**
   * Like `read`. If `isStale` is true, returns this replica's own state without asking the group, provided
   * that it `servesStaleReads`.
   */
  readMaybeStale<T>(isStale: boolean, select: (state: StateOf<M>) => T): T | Promise<T> {
    return isStale && this.servesStaleReads ? select(this.state) : this.read(select)
  }

  /**
   * Iterates over many items without blocking the node, by pausing whenever the client's turn is over. Call
   * it in `select` or before the handler's first `await`, and stop a search after `searchMs`.
   *
   * @throws {RequestError} `cancelled` if the client has disconnected, or its credential was revoked
   */
  async *yielding<T>(items: Iterable<T>): AsyncGenerator<T> {
    const { scheduler } = this.#host
    const { client } = scheduler

    for (const item of items) {
      yield item
      if (!scheduler.hasTime()) await scheduler.call(client, stageAfterPause(client), () => {})
      throwIfDisconnected(client)
    }
  }

  /**
   * Like `yielding`, but several times cheaper for small steps. Runs a generator that yields wherever it may
   * be paused, and returns its result. If the work fits into the client's turn, it returns synchronously.
   *
   * @throws {RequestError} `cancelled` if the client has disconnected, or its credential was revoked
   */
  runPausable<Result>(work: Generator<unknown, Result>): Result | Promise<Result> {
    const { scheduler } = this.#host
    const { client } = scheduler

    const runTurn = (): IteratorResult<unknown, Result> => {
      let step = work.next()
      while (!step.done && scheduler.hasTime()) step = work.next()
      return step
    }

    const runLaterTurns = async (): Promise<Result> => {
      try {
        for (;;) {
          await scheduler.call(client, stageAfterPause(client), () => throwIfDisconnected(client))
          const step = runTurn()
          if (step.done) return step.value
        }
      } finally {
        // Like a loop that ends early, this runs the generator's `finally` blocks.
        work.return(undefined as never)
      }
    }

    const step = runTurn()
    return step.done ? step.value : runLaterTurns()
  }

  /** Like `waiting.then(next)`, but `next` runs in the client's turn. Call it before the first `await`. */
  after<Value, T>(waiting: Promise<Value>, next: (value: Value) => T | Promise<T>): Promise<T> {
    const { scheduler } = this.#host
    return scheduler.after(scheduler.client, 'handle', waiting, next)
  }

  /**
   * Adds an event to this node's timeline, which `quorate events` and the page show, and writes it to the
   * log. To let all nodes show it, call this on each, for example from `replica.changes`.
   */
  record(event: NewEvent): void {
    this.#host.timeline.record(event)
  }

  /**
   * Adds items to the list of problems in `quorate status`, the page and the metrics. `find` is called each
   * second, so it must be fast. The start and the end of each problem are events.
   *
   * ```ts
   * node.addProblems(function* () {
   *   if (node.state.stock === 0) yield { code: 'sold-out', message: 'Nothing is in stock', hint: 'Order more' }
   * })
   * ```
   */
  addProblems(find: FindProblems, options: ProblemOptions = {}): void {
    this.#host.problems.add(() => (this.isRunning && this.isReadable ? find() : []), options)
  }

  /**
   * Returns the replica of another part of `combineServices`. Its commands bypass that part's permissions,
   * and the idempotency key of a call.
   *
   * @throws {TypeError} if no part has this machine
   */
  findPart<Part extends Machine>(machine: Part): Replica<Part> {
    const { parts = {} } = this.#host.machine as Partial<CombinedMachine>

    for (const [name, newest] of Object.entries(parts)) {
      let replica: Replica = this.#host.replica.part(name as never)
      for (let version: Machine | undefined = newest; version !== undefined; version = version.previous) {
        if (version === machine) return replica as Replica<Part>
        replica = replica.previous as Replica
      }
    }

    throw new TypeError(`Add the service of the machine '${machine.name}' to the parts of combineServices`)
  }

  /**
   * Runs a function when the node closes, or when the group has switched to a later version. Returns a
   * function that cancels this.
   */
  defer(end: () => unknown): () => void {
    this.#deferred.add(end)
    return () => void this.#deferred.delete(end)
  }

  /** Runs the deferred functions. Only the server calls this. */
  async close(): Promise<void> {
    await Promise.all([...this.#deferred].map(async (cleanup) => cleanup()))
  }

  /**
   * Declares node-local settings and returns their live values, which follow the node's map. Reducers must
   * not read them, and use the machine's `settings` instead. A setting is called `NAME`, or `PART.NAME` in a
   * part. By default, its key in Corosync's map starts with `quorate.GROUP.`
   *
   * @param schema each setting is a number, a boolean, a string or a record of these, and has a default
   * @throws {TypeError} if the schema cannot describe settings, or a name is already in use
   */
  async trackConfig<Schema extends z.ZodObject>(schema: Schema): Promise<LiveConfig<z.output<Schema>>> {
    const duplicate = Object.keys(schema.shape).find((name) => this.#machine?.settings?.fields.has(name))
    if (duplicate !== undefined) {
      throw new TypeError(`The setting '${this.#prefix}${duplicate}' is declared twice. Rename one of them`)
    }

    return this.#host.settings.addForNode(this.#prefix, schema, this)
  }
}
