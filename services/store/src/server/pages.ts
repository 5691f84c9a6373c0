// Produces the entries of paginated responses: lists of keys, and the history of one key. A node keeps no
// state between pages, so each entry comes with a cursor that holds everything needed to resume after it. An
// `undefined` entry stands for a row that was skipped.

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
  keyAfter,
  leaseKey,
  leaseTimer,
  positionAt,
  type StoreState,
} from '../machine/state.ts'
import { cursorToKey, keyToCursor, showName, showValue } from './encoding.ts'

/** The keys in a list of ranges as of a revision, starting at the key `first`. */
export interface KeySelection {
  readonly ranges: readonly KeyRange[]
  readonly revision: number
  readonly first: Key
}

/** `REVISION.KEY`: the revision of the list, and the last key of the previous page in base64url. */
export const listCursor = cursorSchema(/^[1-9]\d{0,15}\.[\w-]+$/)

/** The key at which the page starts, in base64url. */
export const folderCursor = cursorSchema(/^[\w-]+$/)

/** The revision of the last change on the previous page. */
export const historyCursor = cursorSchema(/^[1-9]\d{0,15}$/)

function cursorSchema(pattern: RegExp): z.ZodOptional<z.ZodString> {
  return pageFields.cursor
    .unwrap()
    .regex(pattern, 'It must be the cursor of the previous page')
    .optional()
    .describe(`${pageFields.cursor.description}`)
}

/** Returns where a list resumes. Without a cursor, the revision is 0, and the caller has to choose one. */
export function parseListCursor(cursor: string | undefined): Omit<KeySelection, 'ranges'> {
  if (cursor === undefined) return { revision: 0, first: keyAfter('') }

  const [revision, lastKey = ''] = cursor.split('.')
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

export function* listKeys(
  replica: StoreReplica,
  state: StoreState,
  selection: KeySelection,
): Iterable<PageEntry<KeyValue>> {
  for (const stored of scanKeys(state, selection)) {
    if (stored === undefined) {
      yield undefined
      continue
    }

    const cursor = `${selection.revision}.${keyToCursor(stored.key)}`
    yield [cursor, toKeyValue(replica, state, stored)]
  }
}

/** Yields the changes of a key, newest first. */
export function* listHistory(
  state: StoreState,
  key: Key,
  cursor: string | undefined,
): Iterable<PageEntry<KeyRevision>> {
  let lastListedRevision = cursor === undefined ? Number.POSITIVE_INFINITY : Number(cursor)

  for (const { modRevision: revision, value, version, timeMs, by } of readHistory(state, key)) {
    // This skips the earlier pages. It also skips the first of two changes in one transaction, because only
    // the second was ever visible.
    if (revision >= lastListedRevision) {
      yield undefined
      continue
    }

    const content = value === null ? { value } : showValue(value)
    yield [`${revision}`, { revision, ...content, created: version === 1, timeMs, by }]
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

/**
 * Returns the cluster time at which a lease will expire unless the group stalls; `null` if it does not exist.
 */
export function findExpiry(replica: StoreReplica, lease: bigint | null): number | null {
  if (lease === null) return null

  const [timeOfDay] = replica.timesOf(leaseTimer(lease))
  return timeOfDay === undefined ? null : timeOfDay - replica.timeOfDayOffsetMs
}
