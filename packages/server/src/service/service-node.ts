// A node as the routes of its service see it.

import type { Status } from '@quorate/client'
import type { ConfiguredNode, LiveConfig } from '@quorate/cmap-config'
import {
  type Caller,
  type Commands,
  type Idempotency,
  type Machine,
  type PartNames,
  type PartOf,
  QuorateError,
  type Replica,
  type StateOf,
} from '@quorate/core'
import type { FastifyBaseLogger } from 'fastify'
import type { Registry } from 'prom-client'
import type { z } from 'zod'
import type { Identities } from '../access/identities.ts'
import type { Calls } from '../adapters/grpc/calls.ts'
import { RequestError } from '../adapters/http/failures.ts'
import { readIdempotency } from '../adapters/http/idempotency.ts'
import type { CallRequest } from '../adapters/http/read-requests.ts'
import type { Values } from '../admin/settings/fields.ts'
import type { Settings } from '../admin/settings/settings.ts'
import type { Load } from '../admin/status/load.ts'
import { describeObstacle } from '../admin/status/operator-messages.ts'
import type { FindProblems, ProblemOptions, Problems } from '../admin/status/problems.ts'
import type { NewEvent, Timeline } from '../admin/status/timeline.ts'
import type { EventStreams } from '../dispatch/event-streams.ts'
import type { Polls } from '../dispatch/polls.ts'
import { type FairScheduler, hasLeft, nobody } from '../overload/fair-scheduler.ts'
import type { HttpLimits } from '../overload/limits.ts'

/** Objects that all services on a node share. */
export interface NodeHost {
  /** Returns the limits of this node's HTTP interface at present. */
  readonly limits: () => HttpLimits
  /** See `ServiceNode.pageUrl`. */
  readonly pageUrl: () => string | null
  readonly identities: Identities
  readonly listNodes: () => readonly ConfiguredNode[]
  readonly log: FastifyBaseLogger | null
  readonly majority: Majority
  readonly load: Load
  readonly polls: Polls
  readonly problems: Problems
  readonly timeline: Timeline
  readonly calls: Calls
  readonly status: () => Status
  readonly streams: EventStreams
  readonly metrics: Registry
  readonly settings: Settings
  readonly scheduler: FairScheduler
}

export interface Closable {
  close(): unknown
}

/** Settings that all nodes share, as a part of the replicated state. */
export interface SharedConfig<State, Schema extends z.ZodObject> {
  /** Schema of the settings. Each is a number, a boolean or a string, with a default. `describe` gives its meaning. */
  readonly schema: Schema
  /** Returns the settings in the state. In the initial state, they have their defaults. */
  select(state: State): z.output<Schema>
  /** Submits the command that changes these settings in the state. Its reducer must keep the other settings. */
  submit(changes: Partial<z.output<Schema>>): Promise<unknown>
}

type PreviousNode<Previous> = Previous extends Machine ? ServiceNode<Previous> : undefined

/** One node of a service: its replica, and what its routes need to handle requests. */
export class ServiceNode<M extends Machine = Machine> {
  readonly replica: Replica<M>
  readonly nodeid: number
  /** The identities of the group's clients. */
  readonly identities: Identities
  /** Requests with delayed responses. */
  readonly polls: Polls
  readonly streams: EventStreams
  /** Remote procedure calls. To speak gRPC, set `calls.served`. */
  readonly calls: Calls
  /** Metrics of this node: `new Gauge({ …, registers: [node.metrics] })` adds one. */
  readonly metrics: Registry
  readonly #host: NodeHost
  /** Starts the names of the service's settings. It is empty, or the name of a part with a dot. */
  readonly #prefix: string

  constructor(replica: Replica<M>, host: NodeHost, prefix: string) {
    const { identities, polls, streams, metrics } = host
    this.replica = replica
    this.nodeid = replica.status.self.nodeid
    this.identities = identities
    this.polls = polls
    this.calls = host.calls
    this.streams = streams
    this.metrics = metrics
    this.#host = host
    this.#prefix = prefix
  }

  /** State of this replica, which may be out of date. */
  get state(): StateOf<M> {
    return this.replica.state
  }

  /** The group as this node sees it: the response of /status, without the names of effects. */
  get status(): Status {
    return this.#host.status()
  }

  /** The nodes in this host's corosync.conf, as of the last reload. Empty if the node does not follow a node list. */
  get nodeList(): readonly ConfiguredNode[] {
    return this.#host.listNodes()
  }

  /** The settings of all services on this node, by their full names. */
  get settings(): Pick<Settings, 'list' | 'get' | 'change'> {
    return this.#host.settings
  }

  /** Limits of this node's HTTP interface at present. */
  get limits(): HttpLimits {
    return this.#host.limits()
  }

  /**
   * URL of the web page, for links that people receive: the URL that this node advertises, or else that of another
   * node. If no node advertises one, the address at which this node listens. `null` until it does.
   */
  get pageUrl(): string | null {
    return this.#host.pageUrl()
  }

  /**
   * Submits commands. A command fails if there is no response within `limits.deadlineMs`.
   *
   * @throws {QuorateError} `NoQuorum`: this node has had no majority for longer than `limits.deadlineMs`
   */
  get submit(): Commands<M> {
    return this.#submit(undefined)
  }

  /**
   * Like `submit`, for the one command that a request stands for. If the request has an `Idempotency-Key`, the command
   * is applied only once, and each copy of the request gets its outcome. So the command's input must follow from the
   * request alone, and the route's response from the command's outcome. Give the route the schema `idempotencyHeaders`.
   *
   * @param request `null` submits the command without a key
   * @param caller becomes `ctx.caller` in the reducer. Default: none
   * @throws {RequestError} `bad-request`: the key or the deadline is malformed
   */
  submitFor(request: CallRequest | null, caller?: Caller): Commands<M> {
    return this.#submit(request === null ? undefined : readIdempotency(request), caller)
  }

  #submit(idempotency: Idempotency | undefined, caller?: Caller): Commands<M> {
    const { majority, load } = this.#host
    majority.check()
    return load.timed(this.replica.with({ deadlineMs: this.limits.deadlineMs, idempotency, caller }).submit)
  }

  /**
   * Linearizable read: `select` sees every command that was confirmed before this call. If the node is busy, `select`
   * waits for the client's turn. So do all costly work in `select`, and call `read` before the handler's first `await`.
   */
  read<T>(select: (state: StateOf<M>) => T): Promise<T> {
    const { majority, scheduler } = this.#host
    const { client } = scheduler
    majority.check()
    return this.replica
      .read((state) => state, { deadlineMs: this.limits.deadlineMs })
      .then((state) => scheduler.call(client, 'handle', () => select(state)))
  }

  /** Like `read`, for routes that need no state. It also works while the group runs an older version of the machine. */
  barrier(): Promise<void> {
    this.#host.majority.check()
    return this.replica.barrier({ deadlineMs: this.limits.deadlineMs })
  }

  /** Like `barrier`, but through the ring, so that it notices a hung Corosync daemon. */
  probe(): Promise<void> {
    this.#host.majority.check()
    return this.replica.probe({ deadlineMs: this.limits.deadlineMs })
  }

  /** Like `read`. If `isStale` is true, returns this replica's own state without asking the group. */
  readMaybeStale<T>(isStale: boolean, select: (state: StateOf<M>) => T): T | Promise<T> {
    return isStale ? select(this.state) : this.read(select)
  }

  /**
   * Iterates over many items, in the turns of the client. Call it in `select`, or before the handler's first `await`.
   * End a search after `searchMs`.
   *
   * @throws {RequestError} `cancelled`: the client has disconnected, or its credential was revoked
   */
  async *yielding<T>(items: Iterable<T>): AsyncGenerator<T> {
    const { scheduler } = this.#host
    const { client } = scheduler
    // The work of unknown clients must not wait for each other's end.
    const stage = client === nobody ? 'begin' : 'resume'
    for (const item of items) {
      yield item
      if (!scheduler.hasTime()) await scheduler.call(client, stage, () => {})
      if (hasLeft(client)) throw new RequestError(499, 'cancelled', 'The client has disconnected')
    }
  }

  /** Like `waiting.then(next)`, but `next` runs in the client's turn. Call it before the handler's first `await`. */
  after<Value, T>(waiting: Promise<Value>, next: (value: Value) => T | Promise<T>): Promise<T> {
    const { scheduler } = this.#host
    const { client } = scheduler
    return waiting.then(async (value) => scheduler.call(client, 'handle', () => next(value)))
  }

  /**
   * Adds an event to this node's timeline, which `quorate events` and the page show, and writes it to the log. To let
   * all nodes show it, call this on each, for example from `replica.changes`.
   */
  record(event: NewEvent): void {
    this.#host.timeline.record(event)
  }

  /**
   * Adds items to the list of problems in `quorate status`, the page and the metrics. `find` is called each second, so it
   * must be fast. The start and the end of each problem are events.
   *
   * ```ts
   * node.addProblems(function* () {
   *   if (node.state.stock === 0) yield { code: 'sold-out', message: 'Nothing is in stock', hint: 'Order more' }
   * })
   * ```
   */
  addProblems(find: FindProblems, options: ProblemOptions = {}): void {
    this.#host.problems.add(find, options)
  }

  /** Returns the node for the routes of one part of a combined machine, as in `service.routes(app, node.part('locks'))`. */
  part<Name extends PartNames<M>>(name: Name): ServiceNode<PartOf<M, Name>> {
    return new ServiceNode(this.replica.part(name), this.#host, `${this.#prefix}${name}.`)
  }

  /** The node for the machine's `previous` version, which the group runs until it switches: see `Replica.previous`. */
  get previous(): PreviousNode<M['previous']> {
    const replica: Replica | undefined = this.replica.previous
    return (replica && new ServiceNode(replica, this.#host, this.#prefix)) as PreviousNode<M['previous']>
  }

  /**
   * Declares settings of this node alone, and returns their values, which follow the node's map. Reducers must not read
   * them. Their names and keys are as in `shareConfig`.
   *
   * @param schema as in `SharedConfig`. A setting can also be a record of such values
   * @throws {TypeError} the schema cannot describe settings, or a name is in use
   */
  trackConfig<Schema extends z.ZodObject>(schema: Schema): Promise<LiveConfig<z.output<Schema>>> {
    return this.#host.settings.addForNode(this.#prefix, schema)
  }

  /**
   * Declares settings of the group, which reducers may read. A change on any node becomes the group's. A setting is
   * called `NAME`, or `PART.NAME` in a part. By default, its key in Corosync's map starts with `quorate.GROUP.` Call
   * this while the routes are added.
   *
   * @throws {TypeError} the schema cannot describe settings, or a name is in use
   */
  shareConfig<Schema extends z.ZodObject>({
    schema,
    select,
    submit,
  }: SharedConfig<StateOf<M>, Schema>): void {
    const { replica } = this
    const selectValues = select as (state: StateOf<M>) => Values
    this.#host.settings.addForGroup(this.#prefix, schema, {
      peek: () => selectValues(replica.state),
      read: (call) => replica.read(selectValues, call),
      submit: (changes) => submit(changes as Partial<z.output<Schema>>),
      subscribe: (listener) => replica.subscribe(selectValues, listener),
    })
  }
}

/**
 * Rejects requests while this node has no majority. Whenever a node joins or leaves, the majority is missing for a
 * moment. So requests are rejected only after `graceMs`.
 */
export class Majority {
  readonly #replica: Replica
  readonly #ends: readonly (() => void)[]
  #timer: NodeJS.Timeout | null = null
  #isLost = false

  /** @param lost called when `check` starts to throw, so that waiting requests can fail with the error */
  constructor(replica: Replica, graceMs: () => number, lost: (error: QuorateError) => void) {
    this.#replica = replica
    const lose = (): void => {
      this.#isLost = true
      lost(this.#error())
    }
    const begin = (): void => {
      this.#timer ??= setTimeout(lose, graceMs())
    }
    this.#ends = [
      replica.on('no-quorum', begin),
      replica.on('down', begin),
      replica.on('primary', () => this.#regain()),
      replica.on('stopped', lose),
    ]
    if (!replica.status.primary) begin()
  }

  /** @throws {QuorateError} `NoQuorum`, or the reason why the replica has ended */
  check(): void {
    if (!this.#isLost) return
    const { ended, primary } = this.#replica.status
    if (ended !== null || !primary) throw this.#error()
  }

  close(): void {
    for (const end of this.#ends) end()
    this.#regain()
  }

  #error(): QuorateError {
    const { ended, obstacle } = this.#replica.status
    if (ended !== null) return new QuorateError(ended.code, ended.message, { outcome: 'unapplied' })
    const why = obstacle === null ? 'This node has no majority' : describeObstacle(obstacle)
    return new QuorateError('NoQuorum', why, { outcome: 'unapplied' })
  }

  #regain(): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    this.#isLost = false
  }
}
