import type { Machine } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { type NodeOptions, type OpenNode, openNode, type Service } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { patientLimits } from './bench-cluster.ts'

/** Opens a node on this host's Corosync, with a storage in `path`, and without tokens or a log. */
export async function openBenchNode<M extends Machine>(
  service: Service<M>,
  group: string,
  path: string,
  limits: NodeOptions['limits'] = {},
): Promise<OpenNode<M>> {
  // Turns the determinism guard off, as in production.
  process.env['NODE_ENV'] = 'production'
  const storage = await openStorage({ path })
  return openNode(service, {
    group,
    transport: cpgTransport(),
    storage,
    limits: { ...patientLimits, ...limits },
    insecure: true,
    log: null,
  })
}
