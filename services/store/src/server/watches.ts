// Watches on ranges of keys. Each watch reads the table of changes from its own revision on, and only when
// its client is ready for more. A slow client therefore costs no memory, and misses nothing unless a
// compaction overtakes it.
//
// A watch that has read everything becomes *idle*. It then uses a *wait*, the server's mechanism for waking a
// call when the rows that it has read change, so changes to other keys cost it nothing.
//
// A watch that resumes from an old revision may face a long history of other keys. For each such change that
// it scans, it also lets a lookahead (lookahead.ts) read one row, and it skips ahead once that search is complete.
// Catching up therefore reads about twice as many rows as the cheaper of the two methods would.

import type { ServiceNode } from '@quorate/server'
import { sizeOfChange } from '../machine/changes.ts'
import type { store } from '../machine/machine.ts'
import { type KeyValue, readPrevious, toVersion, type Version } from '../machine/reads.ts'
import {
  contains,
  type KeyRange,
  type KeyWrite,
  type Position,
  positionAt,
  revisionAt,
  type StoreState,
  toBounds,
} from '../machine/state.ts'
import { type HistorySpan, Lookahead } from './lookahead.ts'

/** A put, or a deletion if `value` is `null`. */
export interface KeyEvent extends Version {
  /** The key's previous version; `undefined` if there was none, or it was compacted or not requested. */
  readonly before: KeyValue | undefined
}

export interface WatchOptions {
  /** Sorted ranges that do not overlap. */
  readonly ranges: readonly KeyRange[]

  /** First revision to report. It may lie in the future. */
  readonly from: number

  readonly withPrevious?: boolean

  /** Kinds of events to leave out. */
  readonly skips?: { readonly puts?: boolean; readonly deletions?: boolean }

  /** Called when `next` has something new. It must not call `next` synchronously. */
  wake(): void
}

export type WatchUpdate =
  /**
   * The events of one or more whole revisions, in order. A *fragment* contains only part of a revision, which
   * continues in the next update.
   */
  | { readonly type: 'events'; readonly events: readonly KeyEvent[]; readonly isFragment: boolean }
  /** The watch is closed, because it needs revisions below `compacted`. */
  | { readonly type: 'compacted'; readonly compacted: number }

/** Once a batch has scanned this many changes or collected this many bytes, it starts no further revision. */
const batchLimits = { changes: 2_000, bytes: 64 * 1024 }

/** Rows that a lookahead may read before a long history is scanned. They suffice for a few quiet keys. */
const lookaheadHeadStart = 100

/** Bytes that each version counts toward `batchLimits`, on top of its key and value. */
const batchOverheadBytes = 50

type Node = Pick<ServiceNode<typeof store>, 'replica' | 'waits'>

/** Idle watches with identical ranges. They share one wait, because thousands may watch the same key. */
export interface IdleGroup {
  readonly id: string
  readonly watches: Set<Watch>

  /** `null` for the group that is woken by every new state, no matter what has changed. */
  readonly wait: ReturnType<Node['waits']['track']>['wait'] | null
}

/** Id of the group without a wait. */
const anyChangeId = ''

/** Provides a node's watches with the latest state, and wakes them when they are idle. */
export class Watches {
  /** Unsubscribes from the replica. */
  readonly close: () => void

  readonly #node: Node
  readonly #idleGroups = new Map<string, IdleGroup>()

  /** `undefined` until the replica has its first state. */
  #state: StoreState | undefined

  constructor(node: Node) {
    this.#node = node
    this.#state = node.replica.hasState ? node.replica.state : undefined
    this.close = node.replica.subscribe(
      (state) => state,
      (state) => this.#advance(state),
    )
  }

  /** The state that watches read. Unlike `replica.state`, it stays readable while the replica starts over. */
  get state(): StoreState {
    return this.#state ?? this.#node.replica.state
  }

  open(options: WatchOptions): Watch {
    return new Watch(this, options)
  }

  /** Called only by a `Watch`, once it has read all of `state`. */
  joinIdleGroup(watch: Watch, rangesId: string, ranges: readonly KeyRange[]): IdleGroup {
    // A wait starts from the replica's state. If ours is a different one, the wait would miss the changes in
    // between, so the watch has to wake at the next state instead.
    const { replica } = this.#node
    const isInSync = replica.hasState && replica.state === this.#state
    const id = isInSync ? rangesId : anyChangeId

    let group = this.#idleGroups.get(id)
    if (group === undefined || group.wait?.isOver) group = this.#addGroup(id, ranges)
    group.watches.add(watch)
    return group
  }

  /** Called only by a `Watch`, when it wakes or closes. */
  leaveIdleGroup(watch: Watch, group: IdleGroup): void {
    group.watches.delete(watch)
    if (group.watches.size > 0) return

    group.wait?.cancel()
    // If the wait is over, a new group may already have taken this id.
    if (this.#idleGroups.get(group.id) === group) this.#idleGroups.delete(group.id)
  }

  #addGroup(id: string, ranges: readonly KeyRange[]): IdleGroup {
    // The results are unused, because merely reading the ranges registers them with the wait. Both tables are
    // needed, since a key that is created and deleted again leaves a trace only in `deleted`.
    const readRanges = ({ keys, deleted }: StoreState): void => {
      for (const range of ranges) {
        keys.range(toBounds(range))
        deleted.range(toBounds(range))
      }
    }

    const wait =
      id === anyChangeId ? null : this.#node.waits.track(readRanges, () => this.#onWaitOver(group)).wait
    const group = { id, watches: new Set<Watch>(), wait }
    this.#idleGroups.set(id, group)
    return group
  }

  #onWaitOver(group: IdleGroup): void {
    // The watches skip the revisions that did not affect their ranges. Otherwise, a compaction of those
    // revisions would cancel them.
    const unaffectedState = group.wait === null ? undefined : this.#node.replica.history.at(group.wait.index)
    wakeGroup(group, unaffectedState?.revision)
  }

  #advance(state: StoreState): void {
    const hasJumped = state.intact > this.state.revision + 1
    this.#state = state

    // After an import, a recovery or a restore, every watch must discover that it was compacted, even if its
    // keys are unchanged.
    if (hasJumped) {
      for (const group of [...this.#idleGroups.values()]) wakeGroup(group)
      return
    }

    const anyChangeGroup = this.#idleGroups.get(anyChangeId)
    if (anyChangeGroup !== undefined) wakeGroup(anyChangeGroup)
  }
}

function wakeGroup({ watches }: IdleGroup, lastSkippedRevision = 0): void {
  // Iterate over a copy, because each watch leaves the group as it wakes.
  for (const watch of [...watches]) watch.wakeAfter(lastSkippedRevision)
}

/** A cursor into the history. It alternates between reading and being idle until it is closed. */
export class Watch {
  readonly #watches: Watches
  readonly #options: WatchOptions
  readonly #rangesId: string
  readonly #compactedAtStart: number

  /** The next revision to read. It is not updated while the watch is idle. */
  #nextRevision: number

  /** After a fragment, the first unread change of `#nextRevision`; otherwise `null`. */
  #resumePosition: Position | null = null

  /** `null` unless the watch is skipping changes of other keys. */
  #lookahead: Lookahead | null = null

  /** Number of rows that the lookahead may read before the next batch. */
  #lookaheadRows: number

  /** The group in which the watch waits while it is idle; otherwise `null`. */
  #idleGroup: IdleGroup | null = null

  #isClosed = false

  /** Use `Watches.open` instead. */
  constructor(watches: Watches, options: WatchOptions) {
    this.#watches = watches
    this.#options = options
    this.#rangesId = JSON.stringify(options.ranges)
    this.#compactedAtStart = watches.state.compacted
    this.#nextRevision = options.from

    const isFarBehind = watches.state.revision - options.from > lookaheadHeadStart
    this.#lookaheadRows = isFarBehind ? lookaheadHeadStart : 0
  }

  /**
   * The store's revision if `next` has returned all events up to it, which makes it safe to report to the
   * client as progress; otherwise `null`.
   */
  get progress(): number | null {
    const isCaughtUp = this.#idleGroup !== null && !this.#idleGroup.wait?.isOver
    return isCaughtUp ? this.#watches.state.revision : null
  }

  /**
   * Returns the next update, or `null` if there is none for now. Call it once at the start, and again after
   * each update and each call of `wake`.
   *
   * @param bytesMax a revision larger than this, as measured by `sizeOfChange`, is split into fragments of at
   * least one event each
   */
  next(bytesMax = Number.POSITIVE_INFINITY): WatchUpdate | null {
    if (this.#isClosed || this.#idleGroup !== null) return null
    const { state } = this.#watches

    // A running watch may read compacted revisions until they are actually dropped, so that it survives a
    // compaction of its own latest events.
    const oldestRevision = Math.max(this.#compactedAtStart, state.intact)
    if (this.#nextRevision < oldestRevision) {
      this.close()
      return { type: 'compacted', compacted: state.compacted }
    }

    const batch = new EventBatch(state, this.#options, oldestRevision, bytesMax)
    const events = this.#readBatch(batch, state)
    const isCaughtUp = this.#nextRevision > state.revision

    this.#lookaheadRows = isCaughtUp ? 0 : batch.skippedChanges
    if (this.#nextRevision > (this.#lookahead?.lastRevision ?? 0)) this.#lookahead = null

    if (isCaughtUp) {
      this.#idleGroup = this.#watches.joinIdleGroup(this, this.#rangesId, this.#options.ranges)
    } else if (events.length === 0) {
      // There is more to scan, but the caller will not ask again after `null` unless we wake it.
      setImmediate(this.#options.wake)
    }

    if (events.length === 0) return null
    return { type: 'events', events, isFragment: this.#resumePosition !== null }
  }

  close(): void {
    this.#stopIdling()
    this.#isClosed = true
  }

  /** Wakes an idle watch. `Watches` guarantees that nothing up to and including `revision` affected it. */
  wakeAfter(revision: number): void {
    if (this.#idleGroup === null) return

    this.#nextRevision = Math.max(this.#nextRevision, revision + 1)
    this.#stopIdling()
    this.#options.wake()
  }

  /** Fills the batch, and advances the cursor past the events that it returns. */
  #readBatch(batch: EventBatch, state: StoreState): KeyEvent[] {
    const spans = this.#findUnreadSpans(state)
    this.#resumePosition = null
    let eventsOfEarlierRevisions = 0

    for (const span of spans) {
      for (const [position, change] of state.changes.range(span)) {
        const revision = revisionAt(position)
        const startsRevision = revision > this.#nextRevision
        this.#nextRevision = revision
        if (startsRevision) {
          if (batch.isLargeEnough) return batch.events
          eventsOfEarlierRevisions = batch.events.length
        }

        const outcome = batch.add(change, position, revision)
        if (outcome === 'no-room') {
          // Leave the whole revision to the next batch if possible, and split it only as a last resort.
          if (eventsOfEarlierRevisions > 0) return batch.events.slice(0, eventsOfEarlierRevisions)
          this.#resumePosition = position
          return batch.events
        }
      }
    }

    this.#nextRevision = Math.max(this.#nextRevision, state.revision + 1)
    return batch.events
  }

  /** Advances the lookahead, and returns the parts of the history that the watch still has to scan. */
  #findUnreadSpans(state: StoreState): Iterable<HistorySpan> {
    const from = this.#resumePosition ?? positionAt(this.#nextRevision)

    // A replica that has started over can be behind the state in which the search began.
    if (state.revision < (this.#lookahead?.seenRevision ?? 0)) this.#lookahead = null

    if (this.#lookaheadRows > 0) {
      this.#lookahead ??= new Lookahead(this.#options.ranges, state.revision)
      this.#lookahead.advance(state, from, this.#lookaheadRows)
    }
    return this.#lookahead?.listSpans(from) ?? [{ from }]
  }

  #stopIdling(): void {
    if (this.#idleGroup !== null) this.#watches.leaveIdleGroup(this, this.#idleGroup)
    this.#idleGroup = null
  }
}

/** Turns consecutive changes into the events of one update, and tracks their size. */
class EventBatch {
  readonly events: KeyEvent[] = []
  readonly #state: StoreState
  readonly #options: WatchOptions
  readonly #oldestRevision: number

  /** Caches `#readBefore`, because a transaction can put the same key thousands of times. */
  readonly #versionsBefore = new Map<Position, KeyValue | undefined>()

  #scannedChanges = 0
  #batchBytes = 0

  /** The unused part of the caller's hard limit. */
  #responseBytesLeft: number

  constructor(state: StoreState, options: WatchOptions, oldestRevision: number, responseBytesMax: number) {
    this.#state = state
    this.#options = options
    this.#oldestRevision = oldestRevision
    this.#responseBytesLeft = responseBytesMax
  }

  get isLargeEnough(): boolean {
    return this.#scannedChanges >= batchLimits.changes || this.#batchBytes >= batchLimits.bytes
  }

  get skippedChanges(): number {
    return this.#scannedChanges - this.events.length
  }

  /** Adds the event for a change, if the watch wants it. There is always room for the first event. */
  add(change: KeyWrite, position: Position, revision: number): 'added' | 'skipped' | 'no-room' {
    this.#scannedChanges += 1
    if (!this.#isWanted(change)) return 'skipped'

    // As in etcd, a put that creates a key has no previous value, even if its transaction deleted it first.
    const hasPrevious = revision > this.#oldestRevision && change.createRevision !== revision
    const before = this.#options.withPrevious && hasPrevious ? this.#readBefore(change, position) : undefined

    this.#responseBytesLeft -= sizeOfChange(change)
    if (before !== undefined) this.#responseBytesLeft -= sizeOfChange(before)
    if (this.#responseBytesLeft < 0 && this.events.length > 0) return 'no-room'

    this.events.push(Object.assign(toVersion(change, position), { before }))
    this.#batchBytes += sizeInBatch(change)
    if (before !== undefined) this.#batchBytes += sizeInBatch(before)
    return 'added'
  }

  #isWanted({ key, value }: KeyWrite): boolean {
    const { ranges, skips } = this.#options
    const isSkipped = value === null ? skips?.deletions : skips?.puts
    return !isSkipped && ranges.some((range) => contains(range, key))
  }

  /** Returns a key as it was before the whole revision to which a change belongs. */
  #readBefore(change: KeyWrite, position: Position): KeyValue | undefined {
    const revisionStart = positionAt(revisionAt(position))
    const cache = this.#versionsBefore

    // Walk back until we leave the revision, or reach a change whose result we already know.
    let earliest = change
    while (
      earliest.previous !== null &&
      earliest.previous >= revisionStart &&
      !cache.has(earliest.previous)
    ) {
      earliest = this.#state.changes.get(earliest.previous) as KeyWrite
    }

    const { previous } = earliest
    const isCached = previous !== null && previous >= revisionStart
    const before = isCached ? cache.get(previous) : readPrevious(this.#state, earliest)
    cache.set(position, before)
    return before
  }
}

const sizeInBatch = ({ key, value }: KeyWrite): number =>
  batchOverheadBytes + key.length + (value?.length ?? 0)
