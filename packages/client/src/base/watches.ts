// Watches and events as their callers see them: whole commands, in order, across any number of connections.

import { follow } from './event-stream.ts'
import type { Nodes } from './nodes.ts'
import type { Request } from './request.ts'
import type { Codec } from './values.ts'

/** The values of a watch, or the events of a machine. It starts when it is first read. */
export interface Stream<Value> extends AsyncIterableIterator<Value, void> {
  /**
   * Starts the stream now. Once this has resolved, it reports each later command. Read it then, or call `return`.
   *
   * @throws {ServiceError} the service rejects the stream, or no node responds
   */
  start(): Promise<void>
  /** Closes the stream, as leaving a loop does. */
  return(): Promise<IteratorResult<Value, void>>
}

export interface StreamOptions {
  /** Stops the iteration, which then throws the signal's reason. Leaving the loop stops it, too. */
  readonly signal?: AbortSignal | undefined
  /** Called with the URL of the node when the stream starts, and each time it continues after a lost connection. */
  onOpen?(url: string): void
}

export interface WatchOptions<Input = unknown, Value = unknown> extends StreamOptions {
  /**
   * Called if the watch cannot continue from its position, or now selects other rows. It then yields the current state again.
   * For rows, that list starts with the deletions that were missed, so a copy becomes right even without this function.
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

export interface Source {
  readonly nodes: Nodes
  readonly codec: Codec
  request(input: unknown, position: string | undefined): Request
}

export const watch = (source: Source, input: unknown, options: WatchOptions = {}): Stream<unknown> =>
  toStream((signal) => readWatch(source, input, { ...options, signal }), options.signal)

export const events = (source: Source, options: StreamOptions = {}): Stream<unknown> =>
  toStream((signal) => readEvents(source, { ...options, signal }), options.signal)

/** @param read yields one extra value first, when the stream has started */
function toStream<Value>(
  read: (signal: AbortSignal) => AsyncGenerator<Value, void>,
  given: AbortSignal | undefined,
): Stream<Value> {
  // A generator queues `return` behind a pending `next`. So only an abort closes a quiet stream.
  const stop = new AbortController()
  const forward = (): void => stop.abort(given?.reason)
  async function* readUntilClosed(): AsyncGenerator<Value, void> {
    given?.throwIfAborted()
    given?.addEventListener('abort', forward)
    try {
      yield* read(stop.signal)
    } catch (error) {
      if (given?.aborted || !stop.signal.aborted) throw error
    } finally {
      given?.removeEventListener('abort', forward)
    }
  }
  const values = readUntilClosed()
  let started: Promise<void> | undefined
  const start = (): Promise<void> => {
    started ??= values.next().then(() => {})
    return started
  }
  return {
    start,
    next: () => start().then(() => values.next()),
    return() {
      stop.abort()
      return values.return()
    },
    [Symbol.asyncIterator]() {
      return this
    },
  }
}

async function* readEvents(source: Source, options: StreamOptions): AsyncGenerator<unknown, void> {
  let hasStarted = false
  for await (const items of readItems(source, () => undefined, options)) {
    if (items === null) continue
    // Only with its first position can the stream resume after a lost connection.
    if (!hasStarted) yield
    hasStarted = true
    for (const { data } of items) yield data
  }
}

async function* readWatch(
  source: Source,
  input: unknown,
  options: WatchOptions,
): AsyncGenerator<unknown, void> {
  const { onStartOver, resume } = options
  const values = new WatchValues()
  const nextInput = (): unknown => (values.last && resume ? resume(values.last.data) : input)
  let hasStarted = false
  for await (const items of readItems(source, nextInput, options)) {
    if (!hasStarted) yield
    hasStarted = true
    if (items?.[0]?.name === 'start-over') {
      values.isFirst = true
      onStartOver?.()
    }
    yield* values.add(items?.filter(({ name }) => name !== 'start-over') ?? null)
  }
}

/** Turns the items of a watch into its values. */
class WatchValues {
  /** True until the items that describe the current state have arrived. */
  isFirst = true
  last: Item | undefined
  /** Keys of the table, as far as the caller knows. */
  readonly #keys = new Set<string>()

  add(items: readonly Item[] | null): readonly unknown[] {
    if (items === null) return []
    const { isFirst } = this
    this.isFirst = false
    this.last = items.at(-1) ?? this.last
    const values = items.map(({ data }) => data)
    // Only an empty table has a first position without an item.
    const isTable = items[0] === undefined ? isFirst : items[0].name === 'change'
    if (!isTable) return values
    const changes = isFirst ? this.#addMissedDeletions(values as Change[]) : (values as Change[])
    for (const { key, after } of changes)
      if (after === undefined) this.#keys.delete(key)
      else this.#keys.add(key)
    return [changes]
  }

  #addMissedDeletions(rows: readonly Change[]): readonly Change[] {
    for (const { key } of rows) this.#keys.delete(key)
    return [...Array.from(this.#keys, (key) => ({ key, after: undefined })), ...rows]
  }
}

/**
 * Yields `null` whenever a stream opens, and its items each time that they lead to a position. After a lost connection,
 * continues from the last position. The first items describe the current state.
 */
async function* readItems(
  { nodes, codec, request }: Source,
  input: () => unknown,
  { signal = new AbortController().signal, onOpen }: StreamOptions,
): AsyncGenerator<readonly Item[] | null, void> {
  let position: string | undefined
  const items: Item[] = []
  for await (const { event, data, id, node } of follow(nodes, () => request(input(), position), signal)) {
    if (event === 'open') {
      items.length = 0
      onOpen?.(node.url)
      yield null
    } else if (event === 'position') position = id
    else if (event === 'start-over') items.splice(0, items.length, { name: event, data })
    else if (event !== 'missed') items.push({ name: event, data: codec.decode(data) })
    // A watch with a feed has no positions, so each of its items stands alone.
    if (event === 'position' || event === 'item') yield items.splice(0)
  }
}
