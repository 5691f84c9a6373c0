// Starts the servers for the `locks` benchmark.

import { join } from 'node:path'
import type { BenchmarkCluster } from '../support/bench-cluster.ts'
import { LineProgram, sourceCommand } from '../support/line-program.ts'

const nodeSource = new URL('node.ts', import.meta.url)

/**
 * Starts the lock service on every server node, and waits until all of them are ready.
 *
 * @param folder the parent of the nodes' data directories
 */
export function startLockService(cluster: BenchmarkCluster, folder: string): Promise<LineProgram[]> {
  const starting = cluster.servers.map((node) => {
    const dataDir = join(folder, `node-${node.id}`)
    return LineProgram.start(node, sourceCommand(nodeSource, dataDir))
  })
  return Promise.all(starting)
}
