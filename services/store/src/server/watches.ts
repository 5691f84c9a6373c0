// Watches. Each reads the table of changes from its own revision on, and only when its client can take more.
// So a slow client costs no memory, and misses nothing unless a compaction overtakes it.
//
// A watch that has read everything is idle. It waits for a change of its ranges in the tables of keys, as any
// call that has read them does. So the changes of other keys cost it nothing.

import type { ServiceNode } from '@quorate/server'
import { sizeOfChange } from '../machine/changes.ts'
import type { store } from '../machine/machine.ts'
import { type KeyValue, readPrevious, toVersion, type Version } from '../machine/reads.ts'
import {
  contains,
  type Key,
  type KeyRange,
  type KeyWrite,
  type Position,
  positionAt,
  revisionAt,
  type StoreState,
  toBounds,
} from '../machine/state.ts'

/** A put, or a deletion if `value` is `null`. */
export interface KeyEvent extends Version {
  /**
   * The key before the change; `undefined` if it did not exist, was compacted, or the watch has not asked for
   * it.
   */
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
  /**
   * All events of one or more revisions, in order. After a fragment, the next events belong to the same
   * revision.
   */
  | { readonly type: 'events'; readonly events: readonly KeyEvent[]; readonly isFragment: boolean }
  /** The watch has ended, because it needs revisions below `compacted`. */
  | { readonly type: 'compacted'; readonly compacted: number }

/** Changes that are read in one go. A revision is never split. */
const readMax = 2_000

/** Bytes after which `next` takes no further revision. */
const batchBytes = 64 * 1024

type Node = Pick<ServiceNode<typeof store>, 'replica' | 'waits'>

/** The idle watches with equal ranges. They share a wait, because thousands may follow one key. */
export interface IdleGroup {
  readonly id: string
  readonly watches: Set<Watch>
  /** `null` if they wait for the next `state` of `Watches`, whatever changes. */
  readonly wait: ReturnType<Node['waits']['track']>['wait'] | null
}

/** Id of the group without a wait. */
const anyChange = ''

export class Watches {
  readonly close: () => void
  readonly #node: Node
  readonly #idle = new Map<string, IdleGroup>()
  /** `undefined` until the replica has had a state. */
  #state: StoreState | undefined

  constructor(node: Node) {
    this.#node = node
    this.#state = node.replica.hasState ? node.replica.state : undefined
    this.close = node.replica.subscribe(
      (state) => state,
      (state) => this.#advance(state),
    )
  }

  /**
   * The state from which watches read. Unlike the replica's, it stays readable while the replica starts over.
   */
  get state(): StoreState {
    return this.#state ?? this.#node.replica.state
  }

  open(options: WatchOptions): Watch {
    return new Watch(this, options)
  }

  /** Only `Watch` calls this, when it has read all of `state`. */
  join(watch: Watch, rangesId: string, ranges: readonly KeyRange[]): IdleGroup {
    // A wait would miss the changes between the two states.
    const { replica } = this.#node
    const id = replica.hasState && replica.state === this.#state ? rangesId : anyChange
    const known = this.#idle.get(id)
    const group = known === undefined || known.wait?.isOver ? this.#createGroup(id, ranges) : known
    group.watches.add(watch)
    return group
  }

  /** Only `Watch` calls this. */
  leave(watch: Watch, group: IdleGroup): void {
    group.watches.delete(watch)
    if (group.watches.size > 0) return
    group.wait?.cancel()
    if (this.#idle.get(group.id) === group) this.#idle.delete(group.id)
  }

  #createGroup(id: string, ranges: readonly KeyRange[]): IdleGroup {
    // A key that is put and then deleted leaves a trace only in `deleted`.
    const read = ({ keys, deleted }: StoreState): void => {
      for (const range of ranges) for (const table of [keys, deleted]) table.range(toBounds(range))
    }
    const wait = id === anyChange ? null : this.#node.waits.track(read, () => this.#wake(group)).wait
    const group = { id, watches: new Set<Watch>(), wait }
    this.#idle.set(id, group)
    return group
  }

  /**
   * The watches skip the revisions that did not concern them. Otherwise, a compaction of these would cancel
   * them.
   */
  #wake({ watches, wait }: IdleGroup): void {
    const unchanged = wait === null ? undefined : this.#node.replica.history.at(wait.index)
    for (const watch of [...watches]) watch.wakeAfter(unchanged?.revision ?? 0)
  }

  #advance(state: StoreState): void {
    // After an import, a force or a restore, each watch must find that it was compacted, even if its keys are
    // unchanged.
    const hasJumped = state.intact > this.state.revision + 1
    this.#state = state
    const groups = hasJumped ? [...this.#idle.values()] : [this.#idle.get(anyChange)]
    for (const group of groups) for (const watch of [...(group?.watches ?? [])]) watch.wakeAfter(0)
  }
}

export class Watch {
  readonly #watches: Watches
  readonly #options: WatchOptions
  readonly #rangesId: string
  /** The store's `compacted` when the watch started. */
  readonly #compacted: number
  /** Next revision to read. It stays behind while the watch is idle. */
  #next: number
  /** After a fragment, the first change of `#next` that is unread. */
  #within: Position | null = null
  #status: 'reading' | IdleGroup | 'closed' = 'reading'

  /** Only `Watches` calls this. */
  constructor(watches: Watches, options: WatchOptions) {
    this.#watches = watches
    this.#options = options
    this.#rangesId = JSON.stringify(options.ranges)
    this.#compacted = watches.state.compacted
    this.#next = options.from
  }

  /**
   * The store's revision if `next` has returned all events up to it; otherwise `null`. Only then may the
   * client be told of progress.
   */
  get progress(): number | null {
    const isIdle = typeof this.#status === 'object' && this.#status.wait?.isOver !== true
    return isIdle ? this.#watches.state.revision : null
  }

  /**
   * Returns the next events; `null` if there are none at present. Call it again after each result, and after
   * each call of `wake`. Call it once at the start.
   *
   * @param bytesMax a larger revision is returned in fragments, each with at least one event. See
   * `sizeOfChange`
   */
  next(bytesMax = Number.POSITIVE_INFINITY): WatchNews | null {
    if (this.#status !== 'reading') return null
    const { state } = this.#watches
    // A watch that already runs continues until the sweep, so that it survives a compaction of its own latest
    // events.
    const oldest = Math.max(this.#compacted, state.intact)
    if (this.#next < oldest) {
      this.close()
      return { type: 'compacted', compacted: state.compacted }
    }
    const events = this.#read(state, oldest, bytesMax)
    if (this.#next > state.revision) {
      this.#status = this.#watches.join(this, this.#rangesId, this.#options.ranges)
    } else if (events.length === 0) setImmediate(this.#options.wake)
    return events.length === 0 ? null : { type: 'events', events, isFragment: this.#within !== null }
  }

  close(): void {
    this.#setStatus('closed')
  }

  #concerns(key: Key): boolean {
    return this.#options.ranges.some((range) => contains(range, key))
  }

  /**
   * Only `Watches` calls this. No revision since the watch became idle concerns it, up to and including this
   * one.
   */
  wakeAfter(revision: number): void {
    if (typeof this.#status !== 'object') return
    this.#next = Math.max(this.#next, revision + 1)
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
      if (!this.#concerns(change.key) || (change.value === null ? skips?.deletions : skips?.puts)) continue
      // As in etcd, a put that creates a key has no previous value, even if its transaction has deleted the
      // key first.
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

  #setStatus(status: 'reading' | 'closed'): void {
    if (typeof this.#status === 'object') this.#watches.leave(this, this.#status)
    this.#status = status
  }
}

/**
 * Returns a key as it was before the revision of a change.
 *
 * @param known the results so far. A transaction can put one key thousands of times
 */
function readBefore(
  state: StoreState,
  change: KeyWrite,
  position: Position,
  known: Map<Position, KeyValue | undefined>,
): KeyValue | undefined {
  const start = positionAt(revisionAt(position))
  let first = change
  while (first.previous !== null && first.previous >= start && !known.has(first.previous)) {
    first = state.changes.get(first.previous) as KeyWrite
  }
  const { previous } = first
  const before = previous !== null && previous >= start ? known.get(previous) : readPrevious(state, first)
  known.set(position, before)
  return before
}

const sizeOf = ({ key, value }: KeyWrite): number => 50 + key.length + (value?.length ?? 0)
