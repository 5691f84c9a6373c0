// Presents the flat key space as a tree of folders, where a folder is any prefix that ends with a slash. A
// listing jumps over each subfolder, which therefore costs only a few lookups however many keys it contains.

import { isUtf8 } from 'node:buffer'
import type { FolderItem } from '@quorate/client'
import type { PageEntry } from '@quorate/server'
import { type KeyValue, readVersion } from '../machine/reads.ts'
import {
  type Key,
  keyAfter,
  keyBytes,
  type Position,
  type StoreState,
  toBounds,
  unpackValue,
  withPrefix,
} from '../machine/state.ts'
import { cursorToKey, keyToCursor, showName, showValue } from './encoding.ts'
import type { KeyScope } from './key-scope.ts'

const previewBytesMax = 100

/** A UTF-8 character consists of a leading byte and at most this many continuation bytes. */
const continuationBytesMax = 3

interface FolderQuery {
  readonly prefix: Key

  /** A search term. Unless it is empty, the listing has the matching keys at any depth, and no folders. */
  readonly text: string

  /** The key at which the page starts, in base64url. */
  readonly cursor?: string | undefined
}

/** Yields the keys and subfolders under a prefix. Keys outside `scope` are neither listed nor counted. */
export function* listFolder(
  state: StoreState,
  scope: KeyScope,
  { prefix, text, cursor = '' }: FolderQuery,
): Iterable<PageEntry<FolderItem>> {
  const searchTerm = text.toLowerCase()
  let nextKey = cursorToKey(cursor)

  for (const { from, below } of scope.narrow(prefix).map(toBounds)) {
    if (nextKey < from) nextKey = from

    for (;;) {
      const [row] = state.keys.range({ from: nextKey, below, limit: 1 })
      if (row === undefined) break

      const [key, position] = row
      const folder = searchTerm === '' ? findSubfolder(key, prefix) : null
      if (folder !== null) {
        // A prefix that ends with a slash always has an upper bound.
        nextKey = withPrefix(folder).below as Key
        yield [keyToCursor(nextKey), describeFolder(state, scope, folder)]
        continue
      }

      // A key that does not match yields no item, but still advances the cursor.
      const isMatch = showName(key).key.toLowerCase().includes(searchTerm)
      nextKey = keyAfter(key)
      yield [keyToCursor(nextKey), isMatch ? describeKey(state, position) : undefined]
    }
  }
}

/**
 * Returns the direct subfolder of `prefix` that contains a key, if any. A name that is not valid UTF-8 does
 * not count as a folder, because no client could open it.
 */
function findSubfolder(key: Key, prefix: Key): Key | null {
  const slashIndex = key.indexOf('/', prefix.length)
  if (slashIndex === -1) return null

  const folder = key.slice(0, slashIndex + 1)
  return isUtf8(keyBytes(folder)) ? folder : null
}

function describeFolder(state: StoreState, scope: KeyScope, folder: Key): FolderItem {
  const count = scope.narrow(folder).reduce((sum, range) => sum + state.keys.count(toBounds(range)), 0)
  return { type: 'folder', key: showName(folder).key, count }
}

function describeKey(state: StoreState, position: Position): FolderItem {
  const { key, value, modRevision: revision } = readVersion(state, position) as KeyValue
  return {
    type: 'key',
    ...showName(key),
    revision,
    preview: showValue(truncateForPreview(unpackValue(value))),
  }
}

/** Cuts at a character boundary, because text that ends in the middle of a character would look binary. */
function truncateForPreview(value: Uint8Array): Uint8Array {
  const endMin = previewBytesMax - continuationBytesMax
  let end = previewBytesMax
  while (end > endMin && isContinuationByte(value[end] ?? 0)) end -= 1
  return value.subarray(0, end)
}

const isContinuationByte = (byte: number): boolean => (byte & 0b1100_0000) === 0b1000_0000
