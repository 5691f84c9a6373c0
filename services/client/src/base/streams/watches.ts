// Turns the raw events from nodes into the watches and event streams that applications iterate over.
//
// A node sends a number of items followed by a position, which identifies a log entry. Together they form a
// batch. Because only complete batches are passed on, and a lost connection resumes from the last position,
// the caller sees whole commands in order. A feed is a watch without positions, whose items come from the
// operation's own code and are passed on one by one.

import { checkSignalOption, throwIfAborted } from '../abort.ts'
import type { Nodes } from '../nodes.ts'
import { checkOptions } from '../options.ts'
import type { Request } from '../request.ts'
import type { Codec } from '../values.ts'
import { type FollowOptions, follow } from './event-stream.ts'

/** The values of a watch, or the events of a machine. It starts when it is first read. */
export interface Stream<Value> extends AsyncIterableIterator<Value, void> {
  /**
   * Starts the stream without waiting for the first read. Once this resolves, the stream reports every later
   * command, and you must either read it or call `return`.
   *
   * @throws {ServiceError} if the service rejects the stream, or no node responds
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
   * Called if the watch cannot resume from its position, or now selects different rows. It then yields the
   * full current state again. For rows, that list starts with the missed deletions, so a local copy ends up
   * correct even without this callback.
   */
  onStartOver?(): void

  /**
   * Returns the input with which a feed resumes after a lost connection. By default, the original input is
   * used again. Watches of the state do not need this.
   *
   * @param last the most recently yielded value
   */
  resume?(last: Value): Input
}

/** A table row that was added, changed or deleted. For a deletion, `after` is `undefined`. */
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

  /** The URL that sent the items. */
  readonly url: string
}

/** Everything needed to open one particular watch or event stream. */
export interface Source {
  readonly nodes: Nodes
  readonly codec: Codec
  request(input: unknown, position: string | undefined): Request
}

export function openWatch(source: Source, input: unknown, options: WatchOptions = {}): Stream<unknown> {
  checkOptions(options, { signal: true, onStartOver: true, resume: true })
  return toStream(source, (signal) => readWatch(source, input, options, signal), options)
}

export function openEvents(source: Source, options: StreamOptions = {}): Stream<unknown> {
  checkOptions(options, { signal: true })
  return toStream(source, (signal) => readEvents(source, signal), options)
}

/** Yields `startMarker` as soon as the stream has started, followed by the values for the caller. */
type Reader = (signal: AbortSignal) => AsyncGenerator<unknown, void>

const startMarker = Symbol('started')

function toStream({ nodes }: Source, read: Reader, options: StreamOptions): Stream<unknown> {
  const controller = new AbortController()
  const values = readUntilClosed(nodes, read, controller, options.signal)

  // Starting consumes the marker, so the caller never sees it.
  let started: Promise<void> | undefined
  const start = (): Promise<void> => {
    started ??= values.next().then(() => {})
    return started
  }

  return {
    start,
    next: () => start().then(() => values.next()),
    return() {
      // A generator queues `return` behind a pending `next`, so only an abort can close an idle stream.
      controller.abort()
      return values.return()
    },
    [Symbol.asyncIterator]() {
      return this
    },
  }
}

/** Runs a reader. Aborting `controller` stops it quietly, whereas `callerSignal` makes it throw. */
async function* readUntilClosed(
  nodes: Nodes,
  read: Reader,
  controller: AbortController,
  callerSignal: AbortSignal | undefined,
): AsyncGenerator<unknown, void> {
  throwIfAborted(callerSignal)
  const forwardAbort = (): void => controller.abort(callerSignal?.reason)
  callerSignal?.addEventListener('abort', forwardAbort)

  try {
    for await (const value of read(controller.signal)) {
      // Buffered values must not be delivered after their login has ended.
      throwIfAborted(nodes.closed)
      yield value
    }
  } catch (error) {
    const isClosedByReturn = controller.signal.aborted && !callerSignal?.aborted
    if (!isClosedByReturn) throw error
  } finally {
    callerSignal?.removeEventListener('abort', forwardAbort)
  }
}

async function* readEvents(source: Source, signal: AbortSignal): AsyncGenerator<unknown, void> {
  const request = (position: string | undefined): Request => source.request(undefined, position)

  for await (const batch of readBatches(source, request, { signal })) {
    if (batch === null) continue

    // The stream counts as started only once it has a position from which it could resume.
    if (batch.isWhole) yield startMarker
    for (const { data } of batch.items) yield data
  }
}

async function* readWatch(
  source: Source,
  input: unknown,
  { onStartOver, resume }: WatchOptions,
  signal: AbortSignal,
): AsyncGenerator<unknown, void> {
  const knownKeys = new Set<string>()
  let lastBatch: Batch | undefined
  let hasStarted = false

  const request = (position: string | undefined): Request => {
    const item = lastBatch?.items[0]
    if (resume && item?.name === 'item') return source.request(resume(item.data), position)
    return source.request(input, position)
  }

  for await (const batch of readBatches(source, request, { signal })) {
    if (!hasStarted) yield startMarker
    hasStarted = true
    if (batch === null) continue

    if (batch.isWhole && lastBatch !== undefined) onStartOver?.()
    lastBatch = batch
    yield* unpackBatch(batch, knownKeys)
  }
}

/** Returns whether a batch describes table rows. Only an empty table produces a whole batch without items. */
export function isTableBatch({ items, isWhole }: Batch): boolean {
  const [firstItem] = items
  return firstItem === undefined ? isWhole : firstItem.name === 'change'
}

/**
 * Returns the values to yield for a batch. All changes to a table form a single value.
 *
 * @param knownKeys the keys that exist as far as the caller knows. This function updates them
 */
function unpackBatch(batch: Batch, knownKeys: Set<string>): unknown[] {
  const values = batch.items.map(({ data }) => data)
  if (!isTableBatch(batch)) return values

  const changes = batch.isWhole ? listWholeTable(values as Change[], knownKeys) : (values as Change[])
  for (const { key, after } of changes) {
    if (after === undefined) {
      knownKeys.delete(key)
    } else {
      knownKeys.add(key)
    }
  }
  return [changes]
}

/**
 * Returns the deletions that the caller has missed, followed by each current row. A node interrupts a slow
 * listing with the changes since its start, so `listing` may have a key several times, or delete it again.
 */
function listWholeTable(listing: readonly Change[], knownKeys: ReadonlySet<string>): Change[] {
  const rows = new Map<string, Change>()
  for (const change of listing) {
    if (change.after === undefined) {
      rows.delete(change.key)
    } else {
      rows.set(change.key, change)
    }
  }

  const missedKeys = [...knownKeys].filter((key) => !rows.has(key))
  const missedDeletions = missedKeys.map((key) => ({ key, after: undefined }))
  return [...missedDeletions, ...rows.values()]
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

    switch (event) {
      case 'open':
      case 'start-over':
        // Discard the incomplete batch.
        items.length = 0
        isWhole = event === 'start-over' || position === undefined
        if (event === 'open') yield null
        break

      case 'position':
        position = id
        yield { items: items.splice(0), isWhole, position, url }
        isWhole = false
        break

      case 'item':
        yield { items: [{ name: event, data: codec.decode(data) }], isWhole: false, position: undefined, url }
        break

      case 'missed':
        break

      default:
        items.push({ name: event, data: codec.decode(data) })
    }
  }
}
