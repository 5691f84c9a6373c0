// Arranges the store's keys as a tree. A folder is any key prefix that ends with a slash, such as `app/`.

import type { FolderItem, Page } from '@quorate/client'

export const rootFolder = ''

/** The last row of a folder that is only partly loaded. Its `key` is the folder. */
interface MoreItem {
  readonly type: 'more'
  readonly key: string
}

export type KeyRow = (FolderItem | MoreItem) & {
  /** The part of `key` below the folder that contains it. */
  readonly name: string

  /** The outermost rows have level 1. */
  readonly level: number
}

/** The loaded items of each folder. */
export type Folders = ReadonlyMap<string, Page<FolderItem>>

/** Returns the rows of a folder and of its open subfolders, in display order. */
export function listRows(
  folders: Folders,
  isOpen: (folder: string) => boolean,
  folder: string = rootFolder,
  level = 1,
): KeyRow[] {
  const { items = [], cursor = null } = folders.get(folder) ?? {}
  const rows = items.flatMap((item): KeyRow[] => {
    // A key may have the same name as its folder, in which case it is shown in full.
    const name = item.key.slice(folder.length) || item.key
    const row = { ...item, name, level }

    if (item.type !== 'folder' || !isOpen(item.key)) return [row]
    return [row, ...listRows(folders, isOpen, item.key, level + 1)]
  })

  if (cursor !== null) rows.push({ type: 'more', key: folder, name: 'Show more …', level })
  return rows
}

/** Returns the folders that contain a key, except for the root. For `a/b/c`, these are `a/` and `a/b/`. */
export function listParentFolders(key: string): string[] {
  const slashes = [...key.matchAll(/\//g)]
  return slashes.map(({ index }) => key.slice(0, index + 1))
}
