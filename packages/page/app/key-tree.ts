// The keys as a tree. Each slash ends the name of a folder, except a slash at the end of a key.

export interface KeyRow {
  /** The whole key, or the beginning that all keys of a folder share, such as `app/db/`. */
  readonly path: string
  /** The part of `path` below the folder that contains it. */
  readonly name: string
  /** The outermost rows have level 1. */
  readonly level: number
  /** `null` for a key. */
  readonly folder: { readonly isOpen: boolean; readonly keys: number } | null
}

/** Returns the rows to show. `keys` must be sorted by code units, so that the keys of a folder are neighbours. */
export function rowsOf(keys: readonly string[], isOpen: (folder: string) => boolean): KeyRow[] {
  return [...rowsBelow({ path: '', level: 1, keys }, isOpen)]
}

interface Folder {
  readonly path: string
  readonly level: number
  readonly keys: readonly string[]
}

function* rowsBelow({ path, level, keys }: Folder, isOpen: (folder: string) => boolean): Iterable<KeyRow> {
  for (let place = 0; place < keys.length; ) {
    const key = keys[place] as string
    const slash = key.indexOf('/', path.length)
    if (slash < 0 || slash === key.length - 1) {
      yield { path: key, name: key.slice(path.length), level, folder: null }
      place++
      continue
    }
    const folder = key.slice(0, slash + 1)
    const end = endOf(keys, folder, place)
    const open = isOpen(folder)
    yield {
      path: folder,
      name: key.slice(path.length, slash + 1),
      level,
      folder: { isOpen: open, keys: end - place },
    }
    if (open) yield* rowsBelow({ path: folder, level: level + 1, keys: keys.slice(place, end) }, isOpen)
    place = end
  }
}

/** Returns the place after the last key of a folder, by binary search. */
function endOf(keys: readonly string[], folder: string, from: number): number {
  let [low, high] = [from, keys.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (keys[middle]?.startsWith(folder)) low = middle + 1
    else high = middle
  }
  return low
}

/** Returns all folders that contain the key. */
export const foldersOf = (key: string): string[] =>
  [...key.matchAll(/\/(?=.)/gs)].map(({ index }) => key.slice(0, index + 1))
