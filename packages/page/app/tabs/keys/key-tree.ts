// The keys as a tree. Each slash ends the name of a folder.

import type { FolderItem, Page } from '@quorate/client'

/** The row `more` follows the loaded items of a folder that has further ones. Its `key` is the folder. */
export type KeyRow = (FolderItem | { readonly type: 'more'; readonly key: string }) & {
  /** The part of `key` below the folder that contains it. */
  readonly name: string
  /** The outermost rows have level 1. */
  readonly level: number
}

/** The loaded items of each folder. The root is the folder ''. */
export type Folders = ReadonlyMap<string, Page<FolderItem>>

/** Returns the rows of a folder and of its open subfolders. */
export function listRows(
  folders: Folders,
  isOpen: (folder: string) => boolean,
  folder = '',
  level = 1,
): KeyRow[] {
  const { items = [], cursor = null } = folders.get(folder) ?? {}
  const rows = items.flatMap((item) => [
    // A key can have the name of its folder.
    { ...item, name: item.key.slice(folder.length) || item.key, level },
    ...(item.type === 'folder' && isOpen(item.key) ? listRows(folders, isOpen, item.key, level + 1) : []),
  ])
  return cursor === null ? rows : [...rows, { type: 'more', key: folder, name: 'Show more …', level }]
}

/** Returns all folders that contain the key. */
export const foldersOf = (key: string): string[] =>
  [...key.matchAll(/\//g)].map(({ index }) => key.slice(0, index + 1))
