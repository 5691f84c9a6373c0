import type { Machine } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { type NodeOptions, type OpenNode, openNode, type Service } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { relaxedHttpLimits } from './bench-cluster.ts'

/** Opens a node on this host's Corosync, with `path` as its data directory and no authentication or logs. */
export async function openBenchmarkNode<M extends Machine>(
  service: Service<M>,
  group: string,
  path: string,
  limits: NodeOptions['limits'] = {},
): Promise<OpenNode<M>> {
  // This turns the determinism guard off, as in production.
  process.env['NODE_ENV'] = 'production'

  const storage = await openStorage({ path })
  return openNode(service, {
    group,
    transport: cpgTransport(),
    storage,
    limits: { ...relaxedHttpLimits, ...limits },
    insecure: true,
    log: null,
  })
}
