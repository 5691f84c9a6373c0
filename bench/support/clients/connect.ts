// Starts client-process.ts on the cluster's client node.

import type { BenchmarkCluster } from '../bench-cluster.ts'
import { type CommandLine, LineProgram, type Priority, sourceCommand } from '../line-program.ts'

const clientSource = new URL('client-process.ts', import.meta.url)

interface ClientOptions {
  /** Default: `highestPriority`. */
  readonly priority?: Priority

  /** Access token for Quorate. */
  readonly token?: string | undefined
}

/** Starts a client, and waits until it has found the system's leader. */
export function connect(
  cluster: BenchmarkCluster,
  systemName: string,
  { priority, token }: ClientOptions = {},
): Promise<LineProgram> {
  const addresses = cluster.servers.map(({ address }) => address)
  const environment = token === undefined ? [] : [`QUORATE_TOKEN=${token}`]
  const commandLine: CommandLine = [
    'env',
    ...environment,
    ...sourceCommand(clientSource, systemName, ...addresses),
  ]

  return LineProgram.start(cluster.client, commandLine, priority)
}
