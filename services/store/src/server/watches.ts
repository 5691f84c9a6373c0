// Watches. Each reads the table of changes from its own revision on, and only when its client can take more. So a slow
// client costs no memory, and misses nothing unless a compaction overtakes it.
//
// A watch that has read everything is idle. For idle watches, the node reads each new change only once, and wakes those
// that it concerns.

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
  /** Called when `next` has something new. It must not call `next` itself synchronously. */
  wake(): void
}

export type WatchNews =
  /** All changes of one or more revisions, in order. */
  | { readonly type: 'events'; readonly events: readonly KeyEvent[] }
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
   */
  next(): WatchNews | null {
    if (this.#status !== 'reading') return null
    const { state } = this.#watches
    // A watch that already runs continues until the sweep, so that it survives a compaction of its own latest events.
    const oldest = Math.max(this.#compacted, state.intact)
    if (this.#next < oldest) {
      this.close()
      return { type: 'compacted', compacted: state.compacted }
    }
    const events = this.#read(state, oldest)
    if (this.#next > state.revision) this.#setStatus('idle')
    else if (events.length === 0) setImmediate(this.#options.wake)
    return events.length === 0 ? null : { type: 'events', events }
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

  #read(state: StoreState, oldest: number): KeyEvent[] {
    const events: KeyEvent[] = []
    // A transaction can put one key thousands of times. Its later events take the previous value from the first.
    const befores = new Map<Position, KeyValue | undefined>()
    let [count, bytes] = [0, 0]
    for (const [position, change] of state.changes.range({ from: positionAt(this.#next) })) {
      const modRevision = revisionAt(position)
      if (modRevision > this.#next && (count >= readMax || bytes >= batchBytes)) {
        this.#next = modRevision
        return events
      }
      this.#next = modRevision
      count += 1
      if (!this.concerns(change.key)) continue
      let before: KeyValue | undefined
      if (this.#options.withPrevious && modRevision > oldest) {
        const { previous, createRevision } = change
        const isRepeated = previous !== null && revisionAt(previous) === modRevision
        befores.set(position, isRepeated ? befores.get(previous) : readPrevious(state, change))
        // As in etcd, a put that creates a key has no previous value, even if its transaction has deleted the key first.
        if (createRevision !== modRevision) before = befores.get(position)
      }
      events.push(Object.assign(toVersion(change, position), { before }))
      bytes += sizeOf(change) + (before === undefined ? 0 : sizeOf(before))
    }
    this.#next = Math.max(this.#next, state.revision + 1)
    return events
  }

  #setStatus(status: 'reading' | 'idle' | 'closed'): void {
    this.#status = status
    this.#noteIdle(this, status === 'idle')
  }
}

const sizeOf = ({ key, value }: Change): number => 50 + key.length + (value?.length ?? 0)
