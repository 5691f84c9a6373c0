// Configuration maps for the nodes of a `DevGroup`, which a test changes as corosync-cmapctl would.

import { MemoryMap } from '@quorate/cmap-config'

/** Returns a function that gives each node its own map, and the same one at each call. */
export function createNodeMaps(): (nodeid: number) => MemoryMap {
  const maps = new Map<number, MemoryMap>()
  return (nodeid) => {
    const map = maps.get(nodeid) ?? new MemoryMap()
    maps.set(nodeid, map)
    return map
  }
}

/** Makes a map contain exactly these nested values, in one reload. Lists become keys with positions. */
export async function reloadMap(map: MemoryMap, values: object): Promise<void> {
  const deletions = (await map.entries()).map(({ key }) => [key, undefined])
  map.change(Object.fromEntries([...deletions, ...flatten(values, '')]), 'reload')
}

const flatten = (values: object, prefix: string): (readonly [string, string])[] =>
  Object.entries(values).flatMap(([name, value]) =>
    typeof value === 'object' ? flatten(value, `${prefix}${name}.`) : [[prefix + name, `${value}`] as const],
  )
