// The watch `changes`: a client receives the current keys with a prefix, and then each change. The keys are
// read from the history, as of the revision at which the stream started. So the node keeps no old state in
// memory for a slow client.

import type { KeyChange } from '@quorate/client'
import type { Feed, WatchCall } from '@quorate/server'
import { checkRevision } from '../machine/compaction.ts'
import type { store } from '../machine/machine.ts'
import type { Version } from '../machine/reads.ts'
import { encodeKey, type Key, reject, type StoreState } from '../machine/state.ts'
import { showName, showValue } from './encoding.ts'
import { KeyScope } from './key-scope.ts'
import type { KeyValueStore } from './key-value-store.ts'
import { type KeySelection, scanKeys } from './pages.ts'
import type { Watches } from './watches.ts'

/**
 * A part of the current keys gets no further key after this many bytes, or after this many entries were
 * scanned.
 */
const part = { bytes: 65_536, steps: 2_000 }

/** The stream closes if a compaction overtakes it. The client then starts over. */
export async function openChanges(
  { prefix, after }: { readonly prefix: string; readonly after?: number | undefined },
  call: WatchCall<typeof store, KeyValueStore>,
): Promise<Feed<readonly KeyChange[]>> {
  // Without this read, a client that comes from another node could receive older values than it has already
  // seen.
  await call.read((state) => checkAfter(state, after))
  const { watches } = call.context
  const ranges = new KeyScope(call.identity).narrow(encodeKey(prefix))
  const revision = after ?? watches.state.revision
  const watch = watches.open({ ranges, from: revision + 1, wake: () => queueMicrotask(call.wake) })
  call.defer(() => watch.close())
  /** First of the current keys that the client has not received yet; `null` if it has all. */
  let unsent: Key | null = after === undefined ? '' : null
  /** Whether the client must be told when it is up to date. */
  let owesCurrent = true
  // `current` also tells the client that the majority is back.
  call.defer(
    call.node.replica.on('quorum', () => {
      owesCurrent = true
      call.wake()
    }),
  )
  return () => {
    if (unsent !== null) {
      if (revision < watches.state.intact) return null
      const { puts, next } = readPart(watches.state, { ranges, revision, first: unsent })
      unsent = next
      if (puts.length > 0) return [puts]
    }
    const news = watch.next()
    if (news?.type === 'compacted') return null
    const events = news?.events ?? []
    const { progress } = watch
    if (events.length === 0 && (progress === null || !owesCurrent)) return []
    owesCurrent = progress === null
    return [showNews(watches, events, progress)]
  }
}

/**
 * The item that was last sent on each node. A change wakes its watchers one after the other, so they share
 * this item.
 */
const lastItems = new WeakMap<
  Watches,
  {
    readonly events: readonly Version[]
    readonly progress: number | null
    readonly item: readonly KeyChange[]
  }
>()

function showNews(
  watches: Watches,
  events: readonly Version[],
  progress: number | null,
): readonly KeyChange[] {
  const last = lastItems.get(watches)
  const isLast = ({ key, modRevision }: Version, at: number): boolean =>
    key === last?.events[at]?.key && modRevision === last.events[at].modRevision
  if (last?.progress === progress && last.events.length === events.length && events.every(isLast)) {
    return last.item
  }
  const item = events.map(showChange)
  if (progress !== null) item.push({ type: 'current', revision: progress })
  lastItems.set(watches, { events, progress, item: Object.freeze(item) })
  return item
}

/** @throws {Rejection} `compacted`, `future-revision` */
function checkAfter(state: StoreState, after: number | undefined): void {
  if (after === undefined || after === state.revision) return
  if (after > state.revision) {
    reject('future-revision', `after must be at most the store's revision ${state.revision} (got ${after})`)
  }
  checkRevision(state, after + 1)
}

/** Returns some keys, and the key at which the next part starts. Only the last part can be empty. */
function readPart(state: StoreState, selection: KeySelection): { puts: KeyChange[]; next: Key | null } {
  const puts: KeyChange[] = []
  let bytes = 0
  let steps = 0
  for (const found of scanKeys(state, selection)) {
    steps += 1
    if (found === undefined) continue
    puts.push(showChange(found))
    bytes += found.key.length + found.value.length
    if (bytes >= part.bytes || steps >= part.steps) return { puts, next: `${found.key}\0` }
  }
  return { puts, next: null }
}

const showChange = ({ key, value, modRevision: revision }: Version): KeyChange =>
  value === null
    ? { type: 'delete', ...showName(key), revision }
    : { type: 'put', ...showName(key), ...showValue(value), revision }
