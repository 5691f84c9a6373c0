// Calls the operations of a service by their names. `connect` and the clients of our services are built on this.

import { errorOf, failureOf, resultOf, ServiceError } from './errors.ts'
import { type FollowOptions, follow } from './event-stream.ts'
import { askOnce, askRepeatedly, type OnceOptions } from './exactly-once.ts'
import type { Node, NodeResponse } from './node.ts'
import { type Nodes, pause, type Request, type RetryOptions } from './nodes.ts'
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

/** The service has rejected a call. A rejected command has changed nothing, unless the `outcome` is `unknown`. */
export class ServiceRejection<Code extends string = string> extends ServiceError {
  declare readonly code: Code
  /** The details that the reducer gave to its rejection. If they are an object, `details` has them, too. */
  readonly data: unknown

  constructor(code: Code, message: string, data: unknown, outcome: ServiceError['outcome'] = 'unapplied') {
    super(code, message, { outcome, details: typeof data === 'object' ? { ...data } : {} })
    this.data = data
  }
}

export interface HoldOptions {
  /**
   * How long an operation with `waits` or `retry` may delay its response while there is no news, in milliseconds. At most 50,000.
   * Default: 0.
   */
  readonly holdMs?: number | undefined
}

export interface CommandOptions extends OnceOptions, HoldOptions {
  /** Replaces the connection's `responseTimeoutMs`, for a command that takes long. */
  readonly responseTimeoutMs?: number | undefined
}

export interface QueryOptions extends HoldOptions {
  /** Aborts the call, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /**
   * True: the node responds from its own state, even without a majority. The response may be out of date. Default:
   * false.
   */
  readonly stale?: boolean | undefined
}

export interface StreamOptions {
  /** Stops the iteration, which then throws the signal's reason. Leaving the loop stops it, too. */
  readonly signal?: AbortSignal | undefined
  /** Called with the URL of the node when the stream starts, and each time it continues after a lost connection. */
  onOpen?(url: string): void
}

export interface WatchOptions<Input = unknown, Value = unknown> extends StreamOptions {
  /**
   * Called if no node can continue the watch without a gap. The watch then yields the current state again. For a table,
   * it first yields the deletions that were missed, so a copy of the table becomes right even without this function.
   */
  onStartOver?(): void
  /**
   * Returns the input with which a watch with a feed continues after a lost connection. Default: the first input.
   * Watches of the state need none.
   *
   * @param last the value that was yielded last
   */
  resume?(last: Value): Input
}

/** An entry of a table was added or changed. If it was deleted, `after` is `undefined`. */
export interface Change<Value = unknown> {
  readonly key: string
  readonly after: Value | undefined
}

/** One event of a stream. `name` is `change` for a table, and otherwise `value`, `event` or `item`. */
interface Item {
  readonly name: string
  readonly data: unknown
}

/**
 * If a node lacks the entries after a stream's position, the others are asked. While some do not respond, this is
 * repeated so often, because they may have the entries.
 */
const roundsMax = 5

export interface ServiceCallsOptions {
  /** Default: typed JSON. */
  readonly codec?: Codec
  /**
   * True for a service such as `admin`, whose commands are all idempotent. Its calls get no idempotency key, and share no
   * batch. So they need neither a majority nor the role `reader`, unless their operations do.
   */
  readonly isStateless?: boolean
}

export class ServiceCalls<Types extends Operations = Record<Kind, AnyCalls>> {
  readonly nodes: Nodes
  readonly #prefix: string
  readonly #codec: Codec
  readonly #isStateless: boolean

  /** @param namespace as in `defineService` */
  constructor(
    nodes: Nodes,
    namespace?: string,
    { codec = typedJson, isStateless = false }: ServiceCallsOptions = {},
  ) {
    this.nodes = nodes
    this.#prefix = namespace === undefined ? '' : `/${namespace}`
    this.#codec = codec
    this.#isStateless = isStateless
  }

  /** Submits a command with an idempotency key, and repeats it until a node responds. */
  async submit<Name extends keyof Types['commands']>(
    name: Name,
    input: InputOf<Types['commands'][Name]>,
    { holdMs = 0, responseTimeoutMs = this.nodes.responseTimeoutMs, ...options }: CommandOptions = {},
  ): Promise<ResultOf<Types['commands'][Name]>> {
    const batchable = holdMs === 0 && !this.#isStateless
    const request = { ...this.request('commands', name, input), holdMs, responseTimeoutMs, batchable }
    return this.read(await (this.#isStateless ? askRepeatedly : askOnce)(this.nodes, request, options))
  }

  async query<Name extends keyof Types['queries']>(
    name: Name,
    input: InputOf<Types['queries'][Name]>,
    { stale = false, holdMs = 0, ...retry }: QueryOptions & RetryOptions = {},
  ): Promise<ResultOf<Types['queries'][Name]>> {
    const { path, ...rest } = this.request('queries', name, input)
    // A stale query must not wait in a batch for calls that need a majority.
    const batchable = !stale && holdMs === 0 && !this.#isStateless
    const request = { ...rest, path: stale ? `${path}?stale=true` : path, holdMs, batchable }
    return this.read(await this.nodes.ask(() => request, retry))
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
    for await (const page of this.pages(name, input, options)) yield* (page as Page<never>).items
  }

  /**
   * Follows a watch with a feed, and names the node of each value. The value is `null` after a stream that was
   * silent until it closed, because a proxy may have held its values back.
   *
   * @param input returns the input for each attempt to open a stream
   */
  async *stream<Name extends keyof Types['watches']>(
    name: Name,
    input: () => InputOf<Types['watches'][Name]>,
    signal: AbortSignal,
    options?: FollowOptions,
  ): AsyncGenerator<{ readonly value: ResultOf<Types['watches'][Name]> | null; readonly node: Node }, void> {
    const request = (): Request => this.request('watches', name, input())
    for await (const { event, data, node } of follow<unknown>(this.nodes, request, signal, options)) {
      if (event === 'failed') throw failedStream(data)
      yield { value: event === 'item' ? (this.#codec.decode(data) as never) : null, node }
    }
  }

  watch<Name extends keyof Types['watches']>(
    name: Name,
    input: InputOf<Types['watches'][Name]>,
    options?: WatchOptions<InputOf<Types['watches'][Name]>, ResultOf<Types['watches'][Name]>>,
  ): AsyncGenerator<ResultOf<Types['watches'][Name]>, void>
  async *watch(
    name: string,
    input: unknown,
    { onStartOver, resume, ...options }: WatchOptions = {},
  ): AsyncGenerator<unknown, void> {
    let last: Item | undefined
    const request = (): Request =>
      this.#request(`/watches${this.#prefix}/${name}`, last && resume ? resume(last.data) : input)
    /** Keys of the table, as far as the caller knows. */
    const known = new Set<string>()
    for (let isAgain = false; ; isAgain = true) {
      let isFirst = true
      try {
        for await (const items of this.#follow(request, options, isAgain)) {
          const all = isFirst ? [...missedDeletions(known, items), ...items] : items
          isFirst = false
          last = items.at(-1) ?? last
          yield* noteKeys(all, known)
        }
      } catch (error) {
        // A watch with a feed has no position to drop, so the same request would fail again.
        const hasPosition = !isFirst && last?.name !== 'item'
        if (!isGap(error) || (error.code === 'too-old' && !hasPosition)) throw error
        onStartOver?.()
      }
    }
  }

  async *events(options: StreamOptions = {}): AsyncGenerator<unknown, void> {
    const request = (): Request => this.#request(`/events${this.#prefix}`, undefined)
    for await (const items of this.#follow(request, options, false)) for (const { data } of items) yield data
  }

  /**
   * Returns the request for an operation, for callers that decide themselves when and where to repeat it. Pass the
   * response to `read`.
   *
   * @throws {ServiceError} `bad-request`: the input cannot be sent
   */
  request<K extends Kind, Name extends keyof Types[K]>(
    kind: K,
    name: Name,
    input: InputOf<Types[K][Name]>,
  ): Request {
    return this.#request(`/${kind}${this.#prefix}/${String(name)}`, input)
  }

  /** Returns the result in a response. @throws {ServiceError} the response reports a failure */
  read<Result>(response: NodeResponse): Result {
    const failure = failureOf(response)
    if (failure === null)
      return this.#codec.decode(resultOf<{ readonly result?: unknown }>(response).result) as Result
    if (!('data' in failure)) throw errorOf(response)
    throw new ServiceRejection(
      failure.code,
      failure.message,
      this.#codec.decode(failure['data']),
      errorOf(response).outcome,
    )
  }

  /**
   * Yields the events of a stream, each time that they lead to a position. After a lost connection, continues from the
   * last position. The first events describe the current state.
   *
   * @param isPatient whether to wait without a limit for the first stream, too
   * @throws {ServiceError} see `isGap`
   */
  async *#follow(
    request: () => Request,
    { signal, onOpen }: StreamOptions,
    isPatient: boolean,
  ): AsyncGenerator<readonly Item[], void> {
    const stop = signal ?? new AbortController().signal
    let position: string | undefined
    let items: Item[] = []
    let rounds = 0
    const next = (): Request => {
      const { headers, ...rest } = request()
      return { ...rest, headers: { ...headers, ...(position && { 'last-event-id': position }) }, stays: true }
    }
    const start = (url: string): void => {
      items = []
      rounds = 0
      onOpen?.(url)
    }
    for (;;) {
      const retry = (isPatient || position !== undefined) && { untilMs: Number.POSITIVE_INFINITY }
      try {
        const options = { ...retry, tryOthersOn: ['too-old'], onOpen: start }
        for await (const { event, data, id } of follow<unknown>(this.nodes, next, stop, options)) {
          if (event === 'failed') throw failedStream(data)
          if (event === 'position') position = id
          else if (event !== 'missed') items.push({ name: event, data: this.#codec.decode(data) })
          // A watch with a feed has no positions, so each of its items stands alone.
          if (event === 'position' || event === 'item') yield items.splice(0)
        }
      } catch (error) {
        const isTooOld = error instanceof ServiceError && error.code === 'too-old'
        if (!isTooOld || this.nodes.problems === '' || ++rounds === roundsMax) throw error
        await pause(100, stop)
      }
    }
  }

  /** @throws {ServiceError} `bad-request`: the input cannot be sent */
  #request(path: string, input: unknown): Request {
    try {
      const body = JSON.stringify(this.#codec.encode(input)) ?? ''
      return { method: 'POST', path, headers: { 'content-type': this.#codec.mediaType }, body }
    } catch (cause) {
      throw new ServiceError('bad-request', `The input of ${path}: ${(cause as Error).message}`, { cause })
    }
  }
}

function failedStream(data: unknown): ServiceError {
  const { code, message, ...details } = Object(data) as Record<string, unknown>
  return new ServiceError(String(code), String(message), { details })
}

/** Returns whether no node has the entries after a position, or the position belongs to another log or version. */
const isGap = (error: unknown): error is ServiceError =>
  error instanceof ServiceError && ['too-old', 'superseded'].includes(error.code)

/** @param present all entries of the table, when a watch starts over */
function missedDeletions(known: ReadonlySet<string>, present: readonly Item[]): Item[] {
  if (known.size === 0) return []
  const kept = new Set(present.map(({ data }) => (data as Change | undefined)?.key))
  return [...known]
    .filter((key) => !kept.has(key))
    .map((key) => ({ name: 'change', data: { key, after: undefined } }))
}

function* noteKeys(items: readonly Item[], known: Set<string>): Generator<unknown> {
  for (const { name, data } of items) {
    if (name === 'change') {
      const { key, after } = data as Change
      if (after === undefined) known.delete(key)
      else known.add(key)
    }
    yield data
  }
}
