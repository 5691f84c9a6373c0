// Lists the keys folder by folder. A subfolder costs a few lookups, however many keys it contains.

import { isUtf8 } from 'node:buffer'
import type { FolderItem } from '@quorate/client'
import type { PageEntry } from '@quorate/server'
import { type KeyValue, readVersion } from '../machine/reads.ts'
import { type Key, keyBytes, type Position, type StoreState, toBounds, withPrefix } from '../machine/state.ts'
import { showName, showValue } from './encoding.ts'
import type { KeyScope } from './key-scope.ts'

const previewBytes = 100

interface FolderQuery {
  readonly prefix: Key
  /** Unless this is empty, the list has the matching keys of all subfolders, and no folder. */
  readonly text: string
  /** The first key of the page, in base64url. */
  readonly cursor?: string | undefined
}

/** Yields the keys and subfolders after a prefix. Keys outside of `scope` neither appear nor count. */
export function* listFolder(
  state: StoreState,
  scope: KeyScope,
  { prefix, text, cursor = '' }: FolderQuery,
): Iterable<PageEntry<FolderItem>> {
  const wanted = text.toLowerCase()
  let next = Buffer.from(cursor, 'base64url').toString('latin1')
  for (const { from, below } of scope.narrow(prefix).map(toBounds)) {
    for (;;) {
      if (next < from) next = from
      const [found] = state.keys.range({ from: next, below, limit: 1 })
      if (found === undefined) break
      const [key, position] = found
      const folder = text === '' ? findFolder(key, prefix) : null
      next = folder === null ? `${key}\0` : (withPrefix(folder).below as Key)
      const after = keyBytes(next).toString('base64url')
      if (folder !== null) {
        const count = scope.narrow(folder).reduce((sum, range) => sum + state.keys.count(toBounds(range)), 0)
        yield [after, { type: 'folder', key: showName(folder).key, count }]
      } else {
        yield [
          after,
          showName(key).key.toLowerCase().includes(wanted) ? showItem(state, position) : undefined,
        ]
      }
    }
  }
}

/**
 * Returns the subfolder that contains a key. A name that is not UTF-8 is no folder, because no client could
 * open it.
 */
function findFolder(key: Key, prefix: Key): Key | null {
  const folder = key.slice(0, key.indexOf('/', prefix.length) + 1)
  return folder !== '' && isUtf8(keyBytes(folder)) ? folder : null
}

function showItem(state: StoreState, position: Position): FolderItem {
  const { key, value, modRevision: revision } = readVersion(state, position) as KeyValue
  let end = previewBytes
  // A string that is cut within a character would seem binary.
  while (end > previewBytes - 3 && ((value[end] ?? 0) & 0xc0) === 0x80) end -= 1
  return { type: 'key', ...showName(key), revision, preview: showValue(value.subarray(0, end)) }
}
