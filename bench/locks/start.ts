// Starts the servers of the locks bench, one on each of three nodes.

import { join } from 'node:path'
import type { BenchCluster } from '../support/bench-cluster.ts'
import { LineProgram, sourceCommand } from '../support/line-program.ts'

const program = new URL('node.ts', import.meta.url)

/**
 * Starts three nodes of the lock service.
 *
 * @param folder for their storages
 */
export async function startLockService(cluster: BenchCluster, folder: string): Promise<LineProgram[]> {
  const nodes = cluster.servers.map(
    (node) => new LineProgram(node, sourceCommand(program, join(folder, `node-${node.id}`))),
  )
  await Promise.all(nodes.map((node) => node.respond()))
  return nodes
}
