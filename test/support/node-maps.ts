// Configuration maps for the nodes of a `DevGroup`, which a test changes as corosync-cmapctl would.

import { MemoryMap } from '@quorate/cmap-config'

/** Returns a function that looks up a node's map, creating it on first use. */
export function createNodeMaps(): (nodeid: number) => MemoryMap {
  const maps = new Map<number, MemoryMap>()
  return (nodeid) => {
    const map = maps.get(nodeid) ?? new MemoryMap()
    maps.set(nodeid, map)
    return map
  }
}

/** Replaces the contents of a map with these nested values, in a single reload. */
export async function reloadMap(map: MemoryMap, values: object): Promise<void> {
  const deletions = (await map.entries()).map(({ key }) => [key, undefined])
  map.change(Object.fromEntries([...deletions, ...flatten(values, '')]), 'reload')
}

/** Converts nested values to entries with dotted keys. For example, `{ a: [5] }` becomes `[['a.0', '5']]`. */
function flatten(values: object, prefix: string): (readonly [key: string, value: string])[] {
  return Object.entries(values).flatMap(([name, value]) => {
    const key = prefix + name
    if (typeof value === 'object') return flatten(value, `${key}.`)
    return [[key, `${value}`] as const]
  })
}
