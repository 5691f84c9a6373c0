// Lists of keys and histories, in pages. A node keeps nothing between two pages, and no page is large.

import type { KeyHistory, KeyRevision, KeyValue } from '@quorate/client'
import { checkRevision } from '../machine/compaction.ts'
import type { StoreReplica } from '../machine/machine.ts'
import {
  type Pausable,
  Room,
  readHistory,
  type KeyValue as StoredKey,
  scan,
  stepsPerPause,
} from '../machine/reads.ts'
import {
  type Key,
  type KeyRange,
  keyBytes,
  leaseTimer,
  positionAt,
  type StoreState,
} from '../machine/state.ts'
import { showName, showValue } from './texts.ts'

/** Size of the keys and values of a page, as the quota counts them. A larger value gets a page of its own. */
const pageBytes = 512 * 1024

/** Returns the cluster time at which a lease expires unless the group stalls; `null` if there is no such lease. */
export function findExpiry(replica: StoreReplica, lease: bigint | null): number | null {
  const [timeOfDay] = lease === null ? [] : replica.timesOf(leaseTimer(lease))
  return timeOfDay === undefined ? null : timeOfDay - replica.timeOfDayOffsetMs
}

export const showEntry = (replica: StoreReplica, found: StoredKey): KeyValue => ({
  ...showName(found.key),
  ...showValue(found.value),
  version: found.modRevision,
  expiresAtMs: findExpiry(replica, found.lease),
})

/** A cursor is the revision of the list, and the first key of the next page. */
export const cursorPattern = /^[1-9]\d{0,15}\.[\w-]*$/

/** @throws {Rejection} `compacted`, `future-revision`: the store does not have the revision of the cursor */
export function* readKeyPage(
  replica: StoreReplica,
  state: StoreState,
  ranges: readonly KeyRange[],
  { cursor, limit }: { readonly cursor?: string | undefined; readonly limit: number },
): Pausable<{ revision: number; keys: KeyValue[]; cursor: string | null }> {
  const [given = state.revision, encoded = ''] = cursor?.split('.') ?? []
  const [revision, first] = [Number(given), Buffer.from(encoded, 'base64url').toString('latin1')]
  checkRevision(state, revision)
  const room = new Room(pageBytes)
  const keys: KeyValue[] = []
  let steps = 0
  for (const range of ranges)
    for (const found of scan(
      state,
      first > range.from ? { ...range, from: first } : range,
      positionAt(revision + 1),
    )) {
      if (++steps % stepsPerPause === 0) yield
      if (found === undefined) continue
      if (keys.length === limit || !room.tryTake(found))
        return { revision, keys, cursor: `${revision}.${keyBytes(found.key).toString('base64url')}` }
      keys.push(showEntry(replica, found))
    }
  return { revision, keys, cursor: null }
}

export function* readHistoryPage(
  state: StoreState,
  key: Key,
  {
    before = Number.POSITIVE_INFINITY,
    limit,
  }: { readonly before?: number | undefined; readonly limit: number },
): Pausable<KeyHistory> {
  const room = new Room(pageBytes)
  const changes: KeyRevision[] = []
  let [steps, below] = [0, before]
  for (const change of readHistory(state, key)) {
    if (++steps % stepsPerPause === 0) yield
    const { modRevision: version, value, timeMs, by } = change
    // If a transaction has changed the key twice, only the second change was ever visible.
    if (version >= below) continue
    if (changes.length === limit || !room.tryTake(change)) return { changes, before: below }
    const content = value === null ? { value } : showValue(value)
    changes.push({ version, ...content, created: change.version === 1, timeMs, by })
    below = version
  }
  return { changes, before: null }
}
