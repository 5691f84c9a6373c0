// Calls the routes that `defineService` derives, by their names. `connect` adds the types.

import { errorOf, failureOf, resultOf, ServiceError } from './errors.ts'
import { follow } from './event-stream.ts'
import { askOnce, type OnceOptions } from './exactly-once.ts'
import type { Answer } from './node.ts'
import { type Nodes, pause, type Request } from './nodes.ts'
import type { Codec } from './values.ts'

/** The machine has rejected a command. The command has changed nothing. */
export class ServiceRejection<Code extends string = string> extends ServiceError {
  declare readonly code: Code
  /** The details that the reducer gave to its rejection. */
  readonly data: unknown

  constructor(code: Code, message: string, data: unknown) {
    super(code, message)
    this.data = data
  }
}

export interface QueryOptions {
  /** Ends the call, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /** True: the node answers from its own state, even without a majority. The answer may be out of date. Default: false. */
  readonly stale?: boolean | undefined
}

export interface StreamOptions {
  /** Ends the iteration, which then throws the signal's reason. Leaving the loop ends it, too. */
  readonly signal?: AbortSignal | undefined
}

export interface WatchOptions extends StreamOptions {
  /**
   * Called if no node can continue the watch without a gap. The watch then yields the present state again. For a table,
   * it first yields the deletions that were missed, so a copy of the table becomes right even without this function.
   */
  onStartOver?(): void
}

/** An entry of a table was added or changed. If it was deleted, `after` is `undefined`. */
export interface Change<Value = unknown> {
  readonly key: string
  readonly after: Value | undefined
}

/** One event of a stream. `name` is `change` for a table, and otherwise `value` or `event`. */
interface Item {
  readonly name: string
  readonly data: unknown
}

/**
 * If a node lacks the entries after a stream's position, the others are asked. While some do not answer, this is
 * repeated so often, because they may have the entries.
 */
const roundsMax = 5

export class ServiceCalls {
  readonly #nodes: Nodes
  readonly #codec: Codec

  constructor(nodes: Nodes, codec: Codec) {
    this.#nodes = nodes
    this.#codec = codec
  }

  async submit(name: string, input: unknown, options: OnceOptions = {}): Promise<unknown> {
    const request = { ...this.#request(`/commands/${name}`, input), batchable: true }
    return this.#result(await askOnce(this.#nodes, request, options))
  }

  async query(name: string, input: unknown, { signal, stale = false }: QueryOptions = {}): Promise<unknown> {
    // A stale query must not wait in a batch for calls that need a majority.
    const request = this.#request(`/queries/${name}${stale ? '?stale=true' : ''}`, input)
    return this.#result(await this.#nodes.ask(() => ({ ...request, batchable: !stale }), { signal }))
  }

  async *watch(
    name: string,
    input: unknown,
    { signal, onStartOver }: WatchOptions = {},
  ): AsyncGenerator<unknown, void> {
    const request = this.#request(`/watches/${name}`, input)
    /** Keys of the table, as far as the caller knows. */
    const known = new Set<string>()
    for (let isAgain = false; ; isAgain = true) {
      let isFirst = true
      try {
        for await (const items of this.#follow(request, signal, isAgain)) {
          const all = isFirst ? [...missedDeletions(known, items), ...items] : items
          isFirst = false
          yield* noteKeys(all, known)
        }
      } catch (error) {
        if (!isGap(error)) throw error
        onStartOver?.()
      }
    }
  }

  async *events({ signal }: StreamOptions = {}): AsyncGenerator<unknown, void> {
    for await (const items of this.#follow(this.#request('/events', undefined), signal, false))
      for (const { data } of items) yield data
  }

  /**
   * Yields the events of a stream, each time that they lead to a position. After a lost connection, continues from the
   * last position. The first events describe the present state.
   *
   * @param isPatient whether to wait without a limit for the first stream, too
   * @throws {ServiceError} see `isGap`
   */
  async *#follow(
    request: Request,
    signal: AbortSignal | undefined,
    isPatient: boolean,
  ): AsyncGenerator<readonly Item[], void> {
    const stop = signal ?? new AbortController().signal
    let position: string | undefined
    let items: Item[] = []
    let rounds = 0
    const next = (): Request => ({
      ...request,
      headers: { ...request.headers, ...(position && { 'last-event-id': position }) },
      stays: true,
    })
    const onOpen = (): void => {
      items = []
      rounds = 0
    }
    for (;;) {
      const patience = (isPatient || position !== undefined) && { untilMs: Number.POSITIVE_INFINITY }
      try {
        const options = { ...patience, tryOthersOn: ['too-old'], onOpen }
        for await (const { event, data, id } of follow<unknown>(this.#nodes, next, stop, options)) {
          if (event === 'failed') throw failedStream(data)
          if (event === 'position') {
            position = id
            yield items.splice(0)
          } else if (event !== 'missed') items.push({ name: event, data: this.#codec.decode(data) })
        }
      } catch (error) {
        const isTooOld = error instanceof ServiceError && error.code === 'too-old'
        if (!isTooOld || this.#nodes.problems === '' || ++rounds === roundsMax) throw error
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

  #result(answer: Answer): unknown {
    const failure = failureOf(answer)
    if (failure === null) return this.#codec.decode(resultOf<{ readonly result?: unknown }>(answer).result)
    if (answer.status !== 409) throw errorOf(answer)
    throw new ServiceRejection(failure.code, failure.message, this.#codec.decode(failure['data']))
  }
}

function failedStream(data: unknown): ServiceError {
  const { code, message, ...details } = Object(data) as Record<string, unknown>
  return new ServiceError(String(code), String(message), { details })
}

/** Returns whether no node has the entries after a position, or the position belongs to another log or version. */
const isGap = (error: unknown): boolean =>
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
