// Watches and events as their callers see them: whole commands, in order, across any number of connections.

import { checkSignalOption, throwIfAborted } from '../abort.ts'
import type { Nodes } from '../nodes.ts'
import type { Request } from '../request.ts'
import type { Codec } from '../values.ts'
import { type FollowOptions, follow } from './event-stream.ts'

/** The values of a watch, or the events of a machine. It starts when it is first read. */
export interface Stream<Value> extends AsyncIterableIterator<Value, void> {
  /**
   * Starts the stream now. Once this has resolved, it reports each later command. Read it then, or call
   * `return`.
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
}

export interface WatchOptions<Input = unknown, Value = unknown> extends StreamOptions {
  /**
   * Called if the watch cannot continue from its position, or now selects other rows. It then yields the
   * current state again. For rows, that list starts with the deletions that were missed, so a copy becomes
   * right even without this function.
   */
  onStartOver?(): void
  /**
   * Returns the input with which a watch with a feed continues after a lost connection. Default: the first
   * input. Watches of the state need none.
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
export interface Item {
  readonly name: string
  readonly data: unknown
}

/** The items that lead to a position, or one item of a feed. */
export interface Batch {
  readonly items: readonly Item[]
  /** True if the items describe the whole state, and so replace all earlier ones. */
  readonly isWhole: boolean
  /** `undefined` in a feed. */
  readonly position: string | undefined
  /** The URL that has sent the items. */
  readonly url: string
}

export interface Source {
  readonly nodes: Nodes
  readonly codec: Codec
  request(input: unknown, position: string | undefined): Request
}

export const watch = (source: Source, input: unknown, options: WatchOptions = {}): Stream<unknown> =>
  toStream(source, (signal) => readWatch(source, input, options, signal), options)

export const events = (source: Source, options: StreamOptions = {}): Stream<unknown> =>
  toStream(source, (signal) => readEvents(source, signal), options)

/** @param read yields one extra value first, when the stream has started */
function toStream<Value>(
  { nodes }: Source,
  read: (signal: AbortSignal) => AsyncGenerator<Value, void>,
  options: StreamOptions,
): Stream<Value> {
  checkSignalOption(options)
  const given = options.signal
  // A generator queues `return` behind a pending `next`. So only an abort closes a quiet stream.
  const stop = new AbortController()
  const forward = (): void => stop.abort(given?.reason)
  async function* readUntilClosed(): AsyncGenerator<Value, void> {
    throwIfAborted(given)
    given?.addEventListener('abort', forward)
    try {
      for await (const value of read(stop.signal)) {
        // Values that have already arrived must not outlive their login.
        throwIfAborted(nodes.closed)
        yield value
      }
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

async function* readEvents(source: Source, signal: AbortSignal): AsyncGenerator<unknown, void> {
  for await (const batch of readBatches(source, (position) => source.request(undefined, position), {
    signal,
  })) {
    // Only with its first position can the stream resume after a lost connection.
    if (batch?.isWhole) yield
    for (const { data } of batch?.items ?? []) yield data
  }
}

async function* readWatch(
  source: Source,
  input: unknown,
  { onStartOver, resume }: WatchOptions,
  signal: AbortSignal,
): AsyncGenerator<unknown, void> {
  /** Keys of the table, as far as the caller knows. */
  const keys = new Set<string>()
  let last: Batch | undefined
  let hasStarted = false
  const request = (position: string | undefined): Request =>
    source.request(resume && last?.items[0]?.name === 'item' ? resume(last.items[0].data) : input, position)
  for await (const batch of readBatches(source, request, { signal })) {
    if (!hasStarted) yield
    hasStarted = true
    if (batch === null) continue
    if (batch.isWhole && last !== undefined) onStartOver?.()
    last = batch
    const values = batch.items.map(({ data }) => data)
    yield* hasRows(batch) ? [trackKeys(keys, values as Change[], batch.isWhole)] : values
  }
}

/** Only an empty table is described by no item. */
export const hasRows = ({ items: [first], isWhole }: Batch): boolean =>
  first === undefined ? isWhole : first.name === 'change'

/**
 * Updates `keys`, and returns the changes. A whole table is preceded by the deletions that the caller has
 * missed.
 */
function trackKeys(keys: Set<string>, rows: readonly Change[], isWhole: boolean): readonly Change[] {
  if (isWhole) for (const { key } of rows) keys.delete(key)
  const changes = isWhole ? [...Array.from(keys, (key) => ({ key, after: undefined })), ...rows] : rows
  for (const { key, after } of changes) {
    if (after === undefined) keys.delete(key)
    else keys.add(key)
  }
  return changes
}

/**
 * Yields `null` whenever a stream opens, and then its batches. After a lost connection, continues from the
 * last position (C5.2 and C5.3 of docs/internals/calls.md).
 *
 * @param request returns the request for each attempt to open a stream
 */
export async function* readBatches(
  { nodes, codec }: Pick<Source, 'nodes' | 'codec'>,
  request: (position: string | undefined) => Request,
  options: FollowOptions & { position?: string | undefined } = {},
): AsyncGenerator<Batch | null, void> {
  checkSignalOption(options)
  let { position } = options
  const items: Item[] = []
  let isWhole = false
  for await (const { event, data, id, node } of follow(nodes, () => request(position), options)) {
    const { url } = node
    if (event === 'open' || event === 'start-over') {
      items.length = 0
      isWhole = event === 'start-over' || position === undefined
      if (event === 'open') yield null
    } else if (event === 'position') {
      position = id
      yield { items: items.splice(0), isWhole, position, url }
      isWhole = false
    } else if (event === 'item') {
      yield { items: [{ name: event, data: codec.decode(data) }], isWhole: false, position: undefined, url }
    } else if (event !== 'missed') items.push({ name: event, data: codec.decode(data) })
  }
}
