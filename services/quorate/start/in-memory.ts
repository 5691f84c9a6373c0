// The nodes of `npm start -- --once`: three replicas in this process. Each has a map in memory in the place of CMAP.

import { MemoryMap } from '@quorate/cmap-config'
import { DevGroup } from '@quorate/server'
import type { Stage } from '../../store/tour/tour.ts'
import { service } from '../src/serve.ts'

/** @throws {Error} a port is in use */
export async function openMemoryStage(port: number): Promise<Stage> {
  const maps = new Map<number, MemoryMap>()
  const createMap = (node: number): MemoryMap => maps.set(node, new MemoryMap()).get(node) as MemoryMap
  const group = await DevGroup.open(service, { port, log: null, createMap, prefix: 'quorate.' })
  const { network } = group
  return {
    network,
    url: (node) => group.url(node),
    configure: async (node, key, value) => maps.get(node)?.set(key, 'uint32', value),
    async crash(node) {
      network.crashNode(node)
      await group.node(node).close()
    },
    async restart(node) {
      network.restartNode(node)
      await group.restart(node)
    },
    close: () => group.close(),
  }
}
