// Calls the operations of a service by their names. `connect` and the clients of our services are built on
// this.

import { recognizeCopies } from '@quorate/util'
import { checkSignalOption, throwIfAborted } from './abort.ts'
import { type CallOptions, holdMsMax } from './channels/messages.ts'
import type { Node } from './channels/node.ts'
import { checkDuration } from './encode.ts'
import { errorOf, failureOf, resultOf, ServiceError } from './errors.ts'
import type { Nodes } from './nodes.ts'
import type { NodeResponse, Outcome, Request } from './request.ts'
import { ExactlyOnce, type OnceOptions } from './retry/exactly-once.ts'
import type { RetryOptions } from './retry/loop.ts'
import { policies } from './retry/policies.ts'
import { type FollowOptions, follow } from './streams/event-stream.ts'
import { type Live, LiveValues } from './streams/live.ts'
import {
  events,
  type Source,
  type Stream,
  type StreamOptions,
  type WatchOptions,
  watch,
} from './streams/watches.ts'
import { type Codec, typedJson } from './values.ts'

/** The types of a service, as its callers see them. Each call is a function from the input to the result. */
export interface ServiceTypes {
  readonly commands: object
  readonly queries: object
  /** The result is what the watch yields. */
  readonly watches: object
  /** `never` if the service does not expose its events. */
  readonly event: unknown
  readonly rejectionCode: string
}

type AnyCalls = Readonly<Record<string, (input: unknown) => unknown>>
type Kind = 'commands' | 'queries' | 'watches'
export type Operations = Pick<ServiceTypes, Kind>

/** The input and the result of one function of `ServiceTypes`. */
export type InputOf<Call> = Call extends (input: infer Input) => unknown ? Input : never
export type ResultOf<Call> = Call extends (input: never) => infer Result ? Result : never

/** A part of a list. */
export interface Page<Item = unknown> {
  readonly items: readonly Item[]
  /** Selects the next page; `null` on the last one. */
  readonly cursor: string | null
}

/**
 * The service has rejected a call. A rejected command has changed nothing, unless the `outcome` is `unknown`.
 */
export class ServiceRejection<Code extends string = string> extends ServiceError {
  declare readonly code: Code
  /** The details that the reducer gave to its rejection. If they are an object, `details` has them, too. */
  readonly data: unknown

  constructor(code: Code, message: string, data: unknown, outcome: Outcome) {
    super(code, message, { outcome, details: typeof data === 'object' ? { ...data } : {} })
    this.data = data
  }
}

recognizeCopies(ServiceRejection, 'ServiceRejection')

export interface HoldOptions {
  /**
   * How long an operation with `waits` or `retry` may delay its response while there is no news, in
   * milliseconds. At most 50,000. Default: 0.
   */
  readonly holdMs?: number | undefined
}

export interface CommandOptions extends OnceOptions, HoldOptions {
  /** Replaces the connection's `responseTimeoutMs`, for a command that may take longer than `deadlineMs`. */
  readonly responseTimeoutMs?: number | undefined
}

export interface QueryOptions extends HoldOptions {
  /** Aborts the call, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /**
   * True: the node responds from its own state, even without a majority. The response may be out of date.
   * Default: false.
   */
  readonly stale?: boolean | undefined
}

export interface ServiceCallsOptions {
  /** Default: typed JSON. */
  readonly codec?: Codec
  /**
   * Returns false for a command that gets no sequence number or key. It then needs neither a majority nor the
   * role `reader`, unless its operation does, but a late copy can run again. Default: all commands are
   * numbered.
   */
  readonly isNumbered?: (name: string, input: unknown) => boolean
}

/** All services that a client calls share its ids. */
const commandsOf = new WeakMap<Nodes, ExactlyOnce>()

export class ServiceCalls<Types extends Operations = Record<Kind, AnyCalls>> {
  readonly nodes: Nodes
  readonly #prefix: string
  readonly #codec: Codec
  readonly #commands: ExactlyOnce
  readonly #isNumbered: NonNullable<ServiceCallsOptions['isNumbered']>

  /** @param namespace as in `defineService` */
  constructor(
    nodes: Nodes,
    namespace?: string,
    { codec = typedJson, isNumbered = () => true }: ServiceCallsOptions = {},
  ) {
    this.nodes = nodes
    this.#prefix = namespace === undefined ? '' : `/${namespace}`
    this.#codec = codec
    if (!commandsOf.has(nodes)) commandsOf.set(nodes, new ExactlyOnce(nodes))
    this.#commands = commandsOf.get(nodes) as ExactlyOnce
    this.#isNumbered = isNumbered
  }

  /** Repeats a command until a node responds. The group applies it once. */
  async submit<Name extends keyof Types['commands']>(
    name: Name,
    input: InputOf<Types['commands'][Name]>,
    options: CommandOptions = {},
  ): Promise<ResultOf<Types['commands'][Name]>> {
    checkSignalOption(options)
    const { signal, responseTimeoutMs, holdMs } = options
    const request = this.request('commands', name, input, { holdMs })
    const response = this.#isNumbered(String(name), input)
      ? this.#commands.submit(request, options)
      : this.nodes.ask(request, { signal, responseTimeoutMs })
    return this.read(await response)
  }

  async query<Name extends keyof Types['queries']>(
    name: Name,
    input: InputOf<Types['queries'][Name]>,
    options: QueryOptions & RetryOptions = {},
  ): Promise<ResultOf<Types['queries'][Name]>> {
    checkSignalOption(options)
    const { holdMs, stale } = options
    const request = this.request('queries', name, input, { holdMs, stale })
    return this.read(await this.nodes.ask(request, options, holdMs ? policies.wait() : policies.plain))
  }

  /** Yields all pages of a query that returns a `Page`. */
  async *pages<Name extends keyof Types['queries']>(
    name: Name,
    input: InputOf<Types['queries'][Name]>,
    options?: QueryOptions & RetryOptions,
  ): AsyncGenerator<ResultOf<Types['queries'][Name]>, void> {
    for (let next = input; ; ) {
      const page = await this.query(name, next, options)
      yield page
      const { cursor } = page as Page
      if (typeof cursor !== 'string') return
      next = { ...(input as object), cursor } as typeof input
    }
  }

  /** Yields the items of all pages. */
  async *list<Name extends keyof Types['queries']>(
    name: Name,
    input: InputOf<Types['queries'][Name]>,
    options?: QueryOptions & RetryOptions,
  ): AsyncGenerator<ResultOf<Types['queries'][Name]> extends Page<infer Item> ? Item : never, void> {
    for await (const page of this.pages(name, input, options)) {
      for (const item of (page as Page<never>).items) {
        throwIfAborted(this.nodes.closed)
        yield item
      }
    }
  }

  /**
   * Follows a watch with a feed, and names the node of each value. The value is `null` after a stream that
   * was silent until it closed, because a proxy may have held its values back. It is also `null` while no
   * node has room.
   *
   * @param input returns the input for each attempt to open a stream
   */
  async *stream<Name extends keyof Types['watches']>(
    name: Name,
    input: () => InputOf<Types['watches'][Name]>,
    options: FollowOptions = {},
  ): AsyncGenerator<{ readonly value: ResultOf<Types['watches'][Name]> | null; readonly node: Node }, void> {
    checkSignalOption(options)
    const request = (): Request => this.request('watches', name, input())
    for await (const { event, data, node } of follow(this.nodes, request, { kind: 'wait', ...options })) {
      if (event !== 'open') {
        yield { value: event === 'item' ? (this.#codec.decode(data) as never) : null, node }
      }
    }
  }

  watch<Name extends keyof Types['watches']>(
    name: Name,
    input: InputOf<Types['watches'][Name]>,
    options?: WatchOptions<InputOf<Types['watches'][Name]>, ResultOf<Types['watches'][Name]>>,
  ): Stream<ResultOf<Types['watches'][Name]>>
  watch(name: string, input: unknown, options?: WatchOptions): Stream<unknown> {
    return watch(this.#source(`/watches${this.#prefix}/${name}`), input, options)
  }

  live(name: string, input: unknown): Live<unknown> {
    return LiveValues.of(this.nodes).find(
      this.#request(`/watches${this.#prefix}/${name}`, input),
      this.#codec,
    )
  }

  events(options?: StreamOptions): Stream<unknown> {
    return events(this.#source(`/events${this.#prefix}`), options)
  }

  /**
   * Returns the request for an operation, for callers that give `Nodes.ask` their own policy. Pass the
   * response to `read`.
   *
   * @throws {ServiceError} `bad-request`: the input cannot be sent
   */
  request<K extends Kind, Name extends keyof Types[K]>(
    kind: K,
    name: Name,
    input: InputOf<Types[K][Name]>,
    options?: CallOptions,
  ): Request {
    return this.#request(`/${kind}${this.#prefix}/${String(name)}`, input, options)
  }

  /** Returns the result in a response. @throws {ServiceError} the response reports a failure */
  read<Result>(response: NodeResponse): Result {
    const failure = failureOf(response)
    if (failure === null) {
      return this.#codec.decode(resultOf<{ readonly result?: unknown }>(response).result) as Result
    }
    if (!('data' in failure)) throw errorOf(response)
    throw new ServiceRejection(
      failure.code,
      failure.message,
      this.#codec.decode(failure['data']),
      errorOf(response).outcome,
    )
  }

  #source(path: string): Source {
    return {
      nodes: this.nodes,
      codec: this.#codec,
      request: (input, position) => this.#request(path, input, { position }),
    }
  }

  #request(path: string, input: unknown, { holdMs = 0, stale, position }: CallOptions = {}): Request {
    checkDuration('holdMs', holdMs, 0, holdMsMax)
    const call = {
      typed: this.#codec === typedJson,
      holdMs: holdMs || undefined,
      stale: stale || undefined,
      position,
    }
    try {
      return { method: 'POST', path, body: JSON.stringify(this.#codec.encode(input)) ?? '', call }
    } catch (cause) {
      throw new ServiceError('bad-request', `The input of ${path}: ${(cause as Error).message}`, {
        cause,
        outcome: 'unapplied',
      })
    }
  }
}
