// Starts a client (client-process.ts) on the clients' node.

import type { BenchCluster } from '../bench-cluster.ts'
import { type Command, LineProgram, sourceCommand } from '../line-program.ts'

const program = new URL('client-process.ts', import.meta.url)

interface ClientOptions {
  /** See `LineProgram`. */
  readonly scheduling?: readonly string[]
  /** Access token for Quorate. */
  readonly token?: string | undefined
}

/** Resolves when the client has found the leader of the system. */
export async function connect(
  cluster: BenchCluster,
  system: string,
  { scheduling, token }: ClientOptions = {},
): Promise<LineProgram> {
  const addresses = cluster.servers.map(({ address }) => address)
  const variables = token === undefined ? [] : [`QUORATE_TOKEN=${token}`]
  const command: Command = ['env', ...variables, ...sourceCommand(program, system, ...addresses)]
  const client = new LineProgram(cluster.client, command, scheduling)
  await client.respond()
  return client
}
