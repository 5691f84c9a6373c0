// Lists of keys and histories, as entries of pages. A node keeps nothing between two pages.

import type { KeyRevision, KeyValue } from '@quorate/client'
import { type PageEntry, pageFields } from '@quorate/server'
import type { z } from 'zod'
import type { StoreReplica } from '../machine/machine.ts'
import { readHistory, type KeyValue as StoredKey, scan } from '../machine/reads.ts'
import { readKey } from '../machine/single-keys.ts'
import {
  encodeKey,
  type Key,
  type KeyRange,
  keyBytes,
  leaseKey,
  leaseTimer,
  positionAt,
  type StoreState,
} from '../machine/state.ts'
import { showName, showValue } from './encoding.ts'

/**
 * Returns the cluster time at which a lease expires unless the group stalls; `null` if there is no such
 * lease.
 */
export function findExpiry(replica: StoreReplica, lease: bigint | null): number | null {
  const [timeOfDay] = lease === null ? [] : replica.timesOf(leaseTimer(lease))
  return timeOfDay === undefined ? null : timeOfDay - replica.timeOfDayOffsetMs
}

const showEntry = (
  replica: StoreReplica,
  state: StoreState,
  { key, value, modRevision, lease }: StoredKey,
): KeyValue =>
  Object.assign(showName(key), showValue(value), {
    revision: modRevision,
    expiresAtMs: findExpiry(replica, lease),
    ...(lease !== null &&
      state.leases.get(leaseKey(lease))?.isImplicit === false && { lease: leaseKey(lease) }),
  })

export function findEntry(replica: StoreReplica, state: StoreState, key: string): KeyValue | null {
  const found = readKey(state, encodeKey(key))
  return found === undefined ? null : showEntry(replica, state, found)
}

const cursorOf = (pattern: RegExp): z.ZodOptional<z.ZodString> =>
  pageFields.cursor
    .unwrap()
    .regex(pattern, 'It must be the cursor of the previous page')
    .optional()
    .describe(`${pageFields.cursor.description}`)

/** The revision of the list, and the last key of the previous page. */
export const listCursor = cursorOf(/^[1-9]\d{0,15}\.[\w-]+$/)

/** The first key of the page. */
export const folderCursor = cursorOf(/^[\w-]+$/)

/** The revision of the last change of the previous page. */
export const historyCursor = cursorOf(/^[1-9]\d{0,15}$/)

/** The keys in some ranges, as of a revision, from the key `first` on. */
export interface KeySelection {
  readonly ranges: readonly KeyRange[]
  readonly revision: number
  readonly first: Key
}

/** Without a cursor, the revision is 0. */
export function parseListCursor(cursor: string | undefined): Omit<KeySelection, 'ranges'> {
  const [revision = 0, last = ''] = cursor?.split('.') ?? []
  return { revision: Number(revision), first: `${Buffer.from(last, 'base64url').toString('latin1')}\0` }
}

/** Like `scan`. The caller has checked that the revision is not compacted. */
export function* scanKeys(
  state: StoreState,
  { ranges, revision, first }: KeySelection,
): Iterable<StoredKey | undefined> {
  for (const range of ranges) {
    yield* scan(state, first > range.from ? { ...range, from: first } : range, positionAt(revision + 1))
  }
}

export function* listKeys(
  replica: StoreReplica,
  state: StoreState,
  selection: KeySelection,
): Iterable<PageEntry<KeyValue>> {
  for (const found of scanKeys(state, selection)) {
    yield found && [
      `${selection.revision}.${keyBytes(found.key).toString('base64url')}`,
      showEntry(replica, state, found),
    ]
  }
}

export function* listHistory(
  state: StoreState,
  key: Key,
  cursor: string | undefined,
): Iterable<PageEntry<KeyRevision>> {
  let below = Number(cursor ?? Number.POSITIVE_INFINITY)
  for (const change of readHistory(state, key)) {
    const { modRevision: revision, value, timeMs, by } = change
    // If a transaction has changed the key twice, only the second change was ever visible.
    if (revision >= below) yield undefined
    else {
      const content = value === null ? { value } : showValue(value)
      yield [`${revision}`, { revision, ...content, created: change.version === 1, timeMs, by }]
      below = revision
    }
  }
}
