// The nodes of a benchmark: by default three for the servers that it measures, and one more on the same
// network for the clients. Corosync runs on the servers' nodes if they need it.

import type { CorosyncConf } from '@quorate/testkit'
import { type ClusterNode, type ClusterOptions, CorosyncCluster, type ImpairOptions } from '@quorate/testkit'

/** Corosync's default token timeout. A shorter one would expire while many programs start at once. */
export const patientTokenMs = 3000

/** HTTP limits of our nodes. A bench measures slow answers, and must not fail because of them. */
export const patientLimits = { deadlineMs: 60_000 }

export interface BenchClusterOptions extends Pick<ClusterOptions, 'tokenMs' | 'crypto' | 'realtime'> {
  readonly corosync: boolean
  /** Default: 3. */
  readonly servers?: number
  /** Further changes of corosync.conf. Default: it sets `patientLimits`. */
  readonly configure?: (conf: CorosyncConf) => void
}

export class BenchCluster {
  readonly #cluster: CorosyncCluster

  private constructor(cluster: CorosyncCluster) {
    this.#cluster = cluster
  }

  static async start({
    corosync,
    servers = 3,
    configure = (conf) => conf.set('quorate.http.deadlineMs', patientLimits.deadlineMs),
    ...options
  }: BenchClusterOptions): Promise<BenchCluster> {
    const cluster = await CorosyncCluster.start({
      nodes: servers + 1,
      ...options,
      daemons: corosync ? Array.from({ length: servers }, (_, place) => place + 1) : [],
      configure(conf) {
        // Corosync must not know the client's node, which would count for the majority.
        conf.sections('nodelist')[0]?.entries.pop()
        configure(conf)
      },
    })
    return new BenchCluster(cluster)
  }

  node(id: number): ClusterNode {
    return this.#cluster.node(id)
  }

  get servers(): ClusterNode[] {
    return this.#cluster.nodes.slice(0, -1)
  }

  get client(): ClusterNode {
    return this.node(this.#cluster.nodes.length)
  }

  /** Delays or drops packets between the servers, in each direction. */
  impair(options: ImpairOptions): Promise<void> {
    const servers = this.servers.map(({ id }) => id)
    return this.#cluster.impair({ from: servers, to: servers, ...options })
  }

  /** 0 removes the delay. */
  delay(delayMs: number): Promise<void> {
    return delayMs === 0 ? this.#cluster.unimpair() : this.impair({ delayMs })
  }

  /** Kills all processes on these nodes. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.close()
  }
}
