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
