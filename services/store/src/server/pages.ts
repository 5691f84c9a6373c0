// Produces the entries of paginated responses: lists of keys, and the history of one key. A node keeps no
// state between pages, so each entry comes with a cursor that holds everything needed to resume after it. An
// `undefined` entry stands for a row that was skipped.
//
// A revision has a meaning only within one history, as identified by `replica.history.id`, because revisions
// start again when a group starts with all disks empty. A cursor with a revision therefore also has that id.

import type { KeyRevision, KeyValue } from '@quorate/client'
import { type PageEntry, pageFields } from '@quorate/server'
import type { z } from 'zod'
import { checkRevision } from '../machine/compaction.ts'
import type { StoreReplica } from '../machine/machine.ts'
import { findChange, readHistory, type KeyValue as StoredKey, scan } from '../machine/reads.ts'
import { readKey } from '../machine/single-keys.ts'
import {
  encodeKey,
  type Key,
  type KeyRange,
  keyAfter,
  leaseKey,
  leaseTimer,
  positionAt,
  reject,
  type StoreState,
} from '../machine/state.ts'
import { cursorToKey, keyToCursor, showName, showValue } from './encoding.ts'

/** The keys in a list of ranges as of a revision, starting at the key `first`. */
export interface KeySelection {
  readonly ranges: readonly KeyRange[]
  readonly revision: number
  readonly first: Key
}

/** `REVISION.HISTORY.KEY`: the list's revision and history id, and the previous page's last key in base64url. */
export const listCursor = cursorSchema(/^[1-9]\d{0,15}\.\w+\.[\w-]+$/)

/** The key at which the page starts, in base64url. */
export const folderCursor = cursorSchema(/^[\w-]+$/)

/** `REVISION.HISTORY`: the revision of the last change on the previous page, and its history id. */
export const historyCursor = cursorSchema(/^[1-9]\d{0,15}\.\w+$/)

function cursorSchema(pattern: RegExp): z.ZodOptional<z.ZodString> {
  return pageFields.cursor
    .unwrap()
    .regex(pattern, 'It must be the cursor of the previous page')
    .optional()
    .describe(`${pageFields.cursor.description}`)
}

/**
 * Checks that a client's revision comes from the current history.
 *
 * @throws {Rejection} `compacted`, because the client must start over just as after a compaction
 */
export function checkHistoryId({ history }: StoreReplica, historyId: string): void {
  if (historyId === history.id) return

  reject(
    'compacted',
    'The revision belongs to an earlier history of the store, which has since been recovered, restored or ' +
      'started with empty disks. Start over',
  )
}

/**
 * Returns where a list starts. The first page fixes the revision, and the cursor carries it to all later pages.
 *
 * @throws {Rejection} `compacted`, `future-revision`
 */
export function findListStart(
  replica: StoreReplica,
  state: StoreState,
  cursor: string | undefined,
): Omit<KeySelection, 'ranges'> {
  if (cursor === undefined) return { revision: state.revision, first: keyAfter('') }

  const [revision, historyId = '', lastKey = ''] = cursor.split('.')
  checkHistoryId(replica, historyId)
  checkRevision(state, Number(revision))

  return { revision: Number(revision), first: keyAfter(cursorToKey(lastKey)) }
}

/** Runs `scan` over each range of a selection. The revision must not be compacted. */
export function* scanKeys(
  state: StoreState,
  { ranges, revision, first }: KeySelection,
): Iterable<StoredKey | undefined> {
  for (const range of ranges) {
    const remainingRange = first > range.from ? { ...range, from: first } : range
    yield* scan(state, remainingRange, positionAt(revision + 1))
  }
}

/** Each entry has its bare key in place of a cursor, so that only the last one needs `formatListCursor`. */
export function* listKeys(
  replica: StoreReplica,
  state: StoreState,
  selection: KeySelection,
): Iterable<PageEntry<KeyValue>> {
  for (const stored of scanKeys(state, selection)) {
    yield stored && [stored.key, toKeyValue(replica, state, stored)]
  }
}

export function formatListCursor(revision: number, historyId: string, lastKey: Key): string {
  return `${revision}.${historyId}.${keyToCursor(lastKey)}`
}

/**
 * Yields the changes of a key, newest first.
 *
 * @throws {Rejection} `compacted`
 */
export function* listHistory(
  replica: StoreReplica,
  state: StoreState,
  key: Key,
  cursor: string | undefined,
): Iterable<PageEntry<KeyRevision>> {
  const [cursorRevision, historyId = replica.history.id] = cursor?.split('.') ?? []
  checkHistoryId(replica, historyId)

  let lastListedRevision = cursorRevision === undefined ? Number.POSITIVE_INFINITY : Number(cursorRevision)
  const start = cursorRevision === undefined ? undefined : yield* findChange(state, key, lastListedRevision)

  for (const { modRevision: revision, value, version, lease, timeMs, by } of readHistory(state, key, start)) {
    // This skips what the earlier pages have listed. It also skips the first of two changes in one
    // transaction, because only the second was ever visible.
    if (revision >= lastListedRevision) {
      yield undefined
      continue
    }

    const content = value === null ? { value } : showValue(value)
    const change = { revision, ...content, created: version === 1, hasLease: lease !== null, timeMs, by }
    yield [`${revision}.${historyId}`, change]
    lastListedRevision = revision
  }
}

/** Returns a single key in the same form as `listKeys`, or `null` if it does not exist. */
export function findEntry(replica: StoreReplica, state: StoreState, key: string): KeyValue | null {
  const stored = readKey(state, encodeKey(key))
  return stored === undefined ? null : toKeyValue(replica, state, stored)
}

function toKeyValue(
  replica: StoreReplica,
  state: StoreState,
  { key, value, modRevision, lease }: StoredKey,
): KeyValue {
  const keyValue = Object.assign(showName(key), showValue(value), {
    revision: modRevision,
    expiresAtMs: findExpiry(replica, lease),
  })

  // Only a lease that a client was granted is shown, not the implicit lease behind a put with a TTL.
  const hasExplicitLease = lease !== null && state.leases.get(leaseKey(lease))?.isImplicit === false
  return hasExplicitLease ? Object.assign(keyValue, { lease: leaseKey(lease) }) : keyValue
}

/** Returns the cluster time at which a lease expires unless the group stalls; `null` if it does not exist. */
export function findExpiry(replica: StoreReplica, lease: bigint | null): number | null {
  if (lease === null) return null

  const [timeOfDay] = replica.timesOf(leaseTimer(lease))
  return timeOfDay === undefined ? null : timeOfDay - replica.timeOfDayOffsetMs
}
