// Watches. Each reads the table of changes from its own revision on, and only when its client can take more. So a slow
// client costs no memory, and misses nothing unless a compaction overtakes it.
//
// A watch that has read everything is idle. For idle watches, the node reads each new change only once, and wakes those
// that it concerns.

import { sizeOfChange } from '../machine/changes.ts'
import type { StoreReplica } from '../machine/machine.ts'
import { type KeyValue, readPrevious, toVersion, type Version } from '../machine/reads.ts'
import {
  type Change,
  contains,
  isOneKey,
  type Key,
  type KeyRange,
  type Position,
  positionAt,
  revisionAt,
  type StoreState,
} from '../machine/state.ts'

/** A put, or a deletion if `value` is `null`. */
export interface KeyEvent extends Version {
  /** The key before the change; `undefined` if it did not exist, was compacted, or the watch has not asked for it. */
  readonly before: KeyValue | undefined
}

export interface WatchOptions {
  readonly ranges: readonly KeyRange[]
  /** First revision to report. It may lie in the future. */
  readonly from: number
  readonly withPrevious?: boolean
  /** Kinds of events to leave out. */
  readonly skips?: { readonly puts?: boolean; readonly deletions?: boolean }
  /** Called when `next` has something new. It must not call `next` itself synchronously. */
  wake(): void
}

export type WatchNews =
  /** All events of one or more revisions, in order. After a fragment, the next events belong to the same revision. */
  | { readonly type: 'events'; readonly events: readonly KeyEvent[]; readonly isFragment: boolean }
  /** The watch has ended, because it needs revisions below `compacted`. */
  | { readonly type: 'compacted'; readonly compacted: number }

/** Changes that are read in one go. A revision is never split. */
const readMax = 2_000

/** Bytes after which `next` takes no further revision. */
const batchBytes = 64 * 1024

export class Watches {
  readonly close: () => void
  #state: StoreState
  /** Idle watches of a single key, by this key. */
  readonly #ofKeys = new Map<Key, Set<Watch>>()
  /** All other idle watches. */
  readonly #ofRanges = new Set<Watch>()

  constructor(replica: StoreReplica) {
    this.#state = replica.state
    this.close = replica.subscribe(
      (state) => state,
      (state) => this.#advance(state),
    )
  }

  /** The state from which watches read. Unlike the replica's, it does not go back while the replica starts over. */
  get state(): StoreState {
    return this.#state
  }

  open(options: WatchOptions): Watch {
    const [first, second] = options.ranges
    const key = first !== undefined && second === undefined && isOneKey(first) ? first.from : null
    return new Watch(this, options, (watch, isIdle) => {
      const idle = key === null ? this.#ofRanges : (this.#ofKeys.get(key) ?? new Set())
      if (isIdle) idle.add(watch)
      else idle.delete(watch)
      if (key === null) return
      if (idle.size === 0) this.#ofKeys.delete(key)
      else this.#ofKeys.set(key, idle)
    })
  }

  #advance(state: StoreState): void {
    const { revision } = this.#state
    this.#state = state
    if (state.revision === revision || this.#ofKeys.size + this.#ofRanges.size === 0) return
    const from = positionAt(revision + 1)
    // After a long pause or a snapshot, each watch finds its own way, in its client's turns.
    if (
      state.intact > revision + 1 ||
      state.changes.count({ from }) * (1 + this.#ofRanges.size / 100) > readMax
    ) {
      for (const idle of [this.#ofRanges, ...this.#ofKeys.values()])
        for (const watch of idle) watch.wakeAt(revision + 1)
      return
    }
    for (const [position, { key }] of state.changes.range({ from })) {
      for (const watch of this.#ofKeys.get(key) ?? []) watch.wakeAt(revisionAt(position))
      for (const watch of this.#ofRanges) if (watch.concerns(key)) watch.wakeAt(revisionAt(position))
    }
  }
}

export class Watch {
  readonly #watches: Watches
  readonly #options: WatchOptions
  readonly #noteIdle: (watch: Watch, isIdle: boolean) => void
  /** The store's `compacted` when the watch started. */
  readonly #compacted: number
  /** Next revision to read. It stays behind while the watch is idle. */
  #next: number
  /** After a fragment, the first change of `#next` that is unread. */
  #within: Position | null = null
  #status: 'reading' | 'idle' | 'closed' = 'reading'

  /** Only `Watches` calls this. */
  constructor(watches: Watches, options: WatchOptions, noteIdle: (watch: Watch, isIdle: boolean) => void) {
    this.#watches = watches
    this.#options = options
    this.#noteIdle = noteIdle
    this.#compacted = watches.state.compacted
    this.#next = options.from
  }

  /**
   * The store's revision if `next` has returned all events up to it; otherwise `null`. Only then may the client be told
   * of progress.
   */
  get progress(): number | null {
    return this.#status === 'idle' ? this.#watches.state.revision : null
  }

  /**
   * Returns the next events; `null` if there are none at present. Call it again after each result, and after each call
   * of `wake`. Call it once at the start.
   *
   * @param bytesMax a larger revision is returned in fragments, each with at least one event. See `sizeOfChange`
   */
  next(bytesMax = Number.POSITIVE_INFINITY): WatchNews | null {
    if (this.#status !== 'reading') return null
    const { state } = this.#watches
    // A watch that already runs continues until the sweep, so that it survives a compaction of its own latest events.
    const oldest = Math.max(this.#compacted, state.intact)
    if (this.#next < oldest) {
      this.close()
      return { type: 'compacted', compacted: state.compacted }
    }
    const events = this.#read(state, oldest, bytesMax)
    if (this.#next > state.revision) this.#setStatus('idle')
    else if (events.length === 0) setImmediate(this.#options.wake)
    return events.length === 0 ? null : { type: 'events', events, isFragment: this.#within !== null }
  }

  close(): void {
    this.#setStatus('closed')
  }

  concerns(key: Key): boolean {
    return this.#options.ranges.some((range) => contains(range, key))
  }

  /** Only `Watches` calls this. No revision since the watch became idle concerns it, up to this one. */
  wakeAt(revision: number): void {
    this.#next = Math.max(this.#next, revision)
    this.#setStatus('reading')
    this.#options.wake()
  }

  #read(state: StoreState, oldest: number, bytesMax: number): KeyEvent[] {
    const { withPrevious, skips } = this.#options
    const from = this.#within ?? positionAt(this.#next)
    const befores = new Map<Position, KeyValue | undefined>()
    const events: KeyEvent[] = []
    /** Number of events before those of the current revision. */
    let complete = 0
    const totals = { changes: 0, bytes: 0, memory: 0 }
    this.#within = null
    for (const [position, change] of state.changes.range({ from })) {
      const modRevision = revisionAt(position)
      const isFirst = modRevision > this.#next
      this.#next = modRevision
      if (isFirst && (totals.changes >= readMax || totals.bytes >= batchBytes)) return events
      if (isFirst) complete = events.length
      totals.changes += 1
      if (!this.concerns(change.key) || (change.value === null ? skips?.deletions : skips?.puts)) continue
      // As in etcd, a put that creates a key has no previous value, even if its transaction has deleted the key first.
      const hasPrevious = withPrevious && modRevision > oldest && change.createRevision !== modRevision
      const before = hasPrevious ? readBefore(state, change, position, befores) : undefined
      totals.memory += sizeOfChange(change) + (before === undefined ? 0 : sizeOfChange(before))
      if (totals.memory > bytesMax && events.length > 0) {
        if (complete > 0) return events.slice(0, complete)
        this.#within = position
        return events
      }
      events.push(Object.assign(toVersion(change, position), { before }))
      totals.bytes += sizeOf(change) + (before === undefined ? 0 : sizeOf(before))
    }
    this.#next = Math.max(this.#next, state.revision + 1)
    return events
  }

  #setStatus(status: 'reading' | 'idle' | 'closed'): void {
    this.#status = status
    this.#noteIdle(this, status === 'idle')
  }
}

/**
 * Returns a key as it was before the revision of a change.
 *
 * @param known the results so far. A transaction can put one key thousands of times
 */
function readBefore(
  state: StoreState,
  change: Change,
  position: Position,
  known: Map<Position, KeyValue | undefined>,
): KeyValue | undefined {
  const start = positionAt(revisionAt(position))
  let first = change
  while (first.previous !== null && first.previous >= start && !known.has(first.previous))
    first = state.changes.get(first.previous) as Change
  const { previous } = first
  const before = previous !== null && previous >= start ? known.get(previous) : readPrevious(state, first)
  known.set(position, before)
  return before
}

const sizeOf = ({ key, value }: Change): number => 50 + key.length + (value?.length ?? 0)
