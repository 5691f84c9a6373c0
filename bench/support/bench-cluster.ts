// The nodes of a benchmark: three for the servers that it measures, and a fourth on the same network for the clients.
// Corosync runs on the first three nodes if the servers need it.

import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'

const servers = [1, 2, 3]
const client = 4

/** Corosync's default token timeout. A shorter one would expire while many programs start at once. */
export const patientTokenMs = 3000

/** HTTP limits of our nodes. A bench measures slow answers, and must not fail because of them. */
export const patientLimits = { deadlineMs: 60_000 }

export interface BenchClusterOptions {
  readonly corosync: boolean
  readonly tokenMs?: number
}

export class BenchCluster {
  readonly #cluster: CorosyncCluster

  private constructor(cluster: CorosyncCluster) {
    this.#cluster = cluster
  }

  /** @param tokenMs token timeout in ms: how long a daemon may be silent */
  static async start({ corosync, tokenMs = 1000 }: BenchClusterOptions): Promise<BenchCluster> {
    const cluster = await CorosyncCluster.start({
      nodes: client,
      tokenMs,
      daemons: corosync ? servers : [],
      configure(conf) {
        // Corosync must not know the client's node, so that two nodes are a majority.
        conf.sections('nodelist')[0]?.entries.pop()
        conf.set('quorate.http.deadlineMs', patientLimits.deadlineMs)
      },
    })
    return new BenchCluster(cluster)
  }

  node(id: number): ClusterNode {
    return this.#cluster.node(id)
  }

  get servers(): ClusterNode[] {
    return servers.map((id) => this.node(id))
  }

  get client(): ClusterNode {
    return this.node(client)
  }

  /** Kills all processes on these nodes. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.close()
  }
}
