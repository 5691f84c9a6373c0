// The `changes` watch, which sends a client the current keys under a prefix, followed by every later change.
//
// The initial keys are read from the history, in batches, as of the revision at which the stream started, so
// a slow client does not pin an old state in memory. Each *item* of the stream is an array of changes. It
// ends with a `current` marker if the client has caught up with the store.

import type { KeyChange } from '@quorate/client'
import type { Feed, WatchCall } from '@quorate/server'
import { checkRevision } from '../machine/compaction.ts'
import type { store } from '../machine/machine.ts'
import type { Version } from '../machine/reads.ts'
import { encodeKey, type KeyRange, keyAfter, reject, type StoreState } from '../machine/state.ts'
import { showName, showValue } from './encoding.ts'
import { KeyScope } from './key-scope.ts'
import type { KeyValueStore } from './key-value-store.ts'
import { checkHistoryId, type KeySelection, scanKeys } from './pages.ts'
import type { Watch, Watches } from './watches.ts'

type Item = readonly KeyChange[]

interface ChangesInput {
  readonly prefix: string
  readonly exact?: boolean | undefined
  readonly after?: number | undefined
  readonly historyId?: string | undefined
}

interface CachedItem {
  readonly events: readonly Version[]
  readonly progress: number | null
  readonly item: Item
}

/** A batch of initial keys is closed once it reaches this size, or this many rows were scanned for it. */
const batchLimits = { bytes: 65_536, rows: 2_000 }

/**
 * The last item that each node built. A change wakes its watchers one after another, so they can all share
 * one item.
 */
const lastItems = new WeakMap<Watches, CachedItem>()

/** Opens the stream. It closes if a compaction overtakes it, in which case the client starts over. */
export async function openChanges(
  { prefix, exact, after, historyId }: ChangesInput,
  call: WatchCall<typeof store, KeyValueStore>,
): Promise<Feed<readonly KeyChange[]>> {
  // This read also acts as a barrier. Without it, a client that fails over from another node could receive
  // values older than those it has already seen.
  await call.read((state) => {
    if (historyId !== undefined) checkHistoryId(call.node.replica, historyId)
    checkResumable(state, after)
  })

  const ranges = new KeyScope(call.identity).narrow(encodeKey(prefix), exact)
  const feed = new ChangeFeed(call.context.watches, ranges, after, () => queueMicrotask(call.wake))
  call.defer(() => feed.close())

  // The `current` marker is also how a client learns that the node has regained its majority.
  const unsubscribe = call.node.replica.on('quorum', () => {
    feed.requestCurrentMarker()
    call.wake()
  })
  call.defer(unsubscribe)

  return () => feed.next()
}

/** @throws {Rejection} `compacted`, `future-revision` */
function checkResumable(state: StoreState, after: number | undefined): void {
  if (after === undefined || after === state.revision) return

  if (after > state.revision) {
    reject('future-revision', `after must be at most the store's revision ${state.revision} (got ${after})`)
  }
  checkRevision(state, after + 1)
}

/** Tracks how far one client has read. */
class ChangeFeed {
  readonly #watches: Watches
  readonly #watch: Watch

  /** The initial keys that have yet to be sent; `null` if there are none left. */
  #unsentKeys: KeySelection | null

  /** True if the client must be told when it has caught up, even if there are no changes to report. */
  #needsCurrentMarker = true

  /** @param after the revision to resume after, or `undefined` to start with the current keys */
  constructor(watches: Watches, ranges: readonly KeyRange[], after: number | undefined, wake: () => void) {
    const revision = after ?? watches.state.revision
    this.#watches = watches
    this.#watch = watches.open({ ranges, from: revision + 1, wake })
    this.#unsentKeys = after === undefined ? { ranges, revision, first: '' } : null
  }

  /** Returns the items that are ready, or `null` if a compaction has overtaken the feed. */
  next(): Item[] | null {
    if (this.#unsentKeys !== null) {
      const { state } = this.#watches
      if (this.#unsentKeys.revision < state.intact) return null

      const { puts, remaining } = readBatch(state, this.#unsentKeys)
      this.#unsentKeys = remaining
      if (puts.length > 0) return [puts]
    }

    const update = this.#watch.next()
    if (update?.type === 'compacted') return null

    const events = update?.events ?? []
    const { progress } = this.#watch
    const isCaughtUp = progress !== null
    const isMarkerDue = isCaughtUp && this.#needsCurrentMarker
    if (events.length === 0 && !isMarkerDue) return []

    this.#needsCurrentMarker = !isCaughtUp
    return [buildOrReuseItem(this.#watches, events, progress)]
  }

  requestCurrentMarker(): void {
    this.#needsCurrentMarker = true
  }

  close(): void {
    this.#watch.close()
  }
}

/** Reads the next batch of initial keys. Only the last batch can be empty. */
function readBatch(
  state: StoreState,
  selection: KeySelection,
): { puts: KeyChange[]; remaining: KeySelection | null } {
  const puts: KeyChange[] = []
  let bytes = 0
  let rows = 0

  for (const entry of scanKeys(state, selection)) {
    rows += 1
    if (entry === undefined) continue

    puts.push(toKeyChange(entry))
    bytes += entry.key.length + entry.value.length
    if (bytes >= batchLimits.bytes || rows >= batchLimits.rows) {
      return { puts, remaining: { ...selection, first: keyAfter(entry.key) } }
    }
  }
  return { puts, remaining: null }
}

function buildOrReuseItem(watches: Watches, events: readonly Version[], progress: number | null): Item {
  const cached = lastItems.get(watches)
  if (cached?.progress === progress && areSameEvents(cached.events, events)) return cached.item

  const item = events.map(toKeyChange)
  if (progress !== null) item.push({ type: 'current', revision: progress })

  lastItems.set(watches, { events, progress, item: Object.freeze(item) })
  return item
}

function areSameEvents(a: readonly Version[], b: readonly Version[]): boolean {
  if (a.length !== b.length) return false
  return a.every(
    ({ key, modRevision }, index) => key === b[index]?.key && modRevision === b[index].modRevision,
  )
}

function toKeyChange({ key, value, modRevision: revision }: Version): KeyChange {
  if (value === null) return { type: 'delete', ...showName(key), revision }
  return { type: 'put', ...showName(key), ...showValue(value), revision }
}
