// Starts a client (client-process.ts) on the clients' node.

import type { BenchCluster } from '../bench-cluster.ts'
import { LineProgram, sourceCommand } from '../line-program.ts'

const program = new URL('client-process.ts', import.meta.url)

/** Resolves when the client has found the leader of the system. */
export async function connect(
  cluster: BenchCluster,
  system: 'etcd' | 'zookeeper' | 'quorate' | 'grpc',
): Promise<LineProgram> {
  const addresses = cluster.servers.map(({ address }) => address)
  const client = new LineProgram(cluster.client, sourceCommand(program, system, ...addresses))
  await client.answer()
  return client
}
