// The cluster that a benchmark runs on: several server nodes, plus one client node on the same network from
// which the load is generated. Only the server nodes can run Corosync.

import type { CorosyncConf } from '@quorate/testkit'
import { type ClusterNode, type ClusterOptions, CorosyncCluster, type ImpairOptions } from '@quorate/testkit'
import { runTool } from './compile.ts'
import { canUseRealTime, corosyncPriority } from './line-program.ts'

/** Corosync's default token timeout. A shorter one would expire while many processes are starting. */
export const relaxedTokenMs = 3000

/** Limits for Quorate's nodes under which a slow response is measured instead of failing the benchmark. */
export const relaxedHttpLimits = { deadlineMs: 60_000 }

export interface BenchmarkClusterOptions extends Pick<ClusterOptions, 'tokenMs' | 'crypto' | 'realtime'> {
  /** Whether to start Corosync on the server nodes. */
  readonly corosync: boolean

  /** Number of server nodes. Default: 3. */
  readonly servers?: number

  /** Makes further changes to corosync.conf. By default, it applies `relaxedHttpLimits`. */
  readonly configure?: (conf: CorosyncConf) => void
}

export class BenchmarkCluster {
  readonly #cluster: CorosyncCluster

  private constructor(cluster: CorosyncCluster) {
    this.#cluster = cluster
  }

  static async start({
    corosync,
    servers = 3,
    realtime = true,
    configure = (conf) => conf.set('quorate.http.deadlineMs', relaxedHttpLimits.deadlineMs),
    ...options
  }: BenchmarkClusterOptions): Promise<BenchmarkCluster> {
    const serverIds = Array.from({ length: servers }, (_, index) => index + 1)

    const cluster = await CorosyncCluster.start({
      nodes: servers + 1,
      ...options,
      // Real-time daemons that share two cores can starve each other for minutes while they form a ring.
      realtime: false,
      daemons: corosync ? serverIds : [],
      configure(conf) {
        // Remove the client node, which comes last, so that it does not count toward the majority.
        conf.sections('nodelist')[0]?.entries.pop()
        configure(conf)
      },
    })

    if (realtime && canUseRealTime) raiseToRealTime(cluster)
    return new BenchmarkCluster(cluster)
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
    const serverIds = this.servers.map(({ id }) => id)
    return this.#cluster.impair({ from: serverIds, to: serverIds, ...options })
  }

  /** Sets the one-way delay between the servers. A delay of 0 removes all impairments. */
  setDelay(delayMs: number): Promise<void> {
    return delayMs === 0 ? this.#cluster.unimpair() : this.impair({ delayMs })
  }

  /** Kills all processes on these nodes. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.close()
  }
}

/** Gives the daemons Corosync's default priority, both now and after a restart. */
function raiseToRealTime(cluster: CorosyncCluster): void {
  cluster.configure((conf) => {
    conf.delete('system.sched_rr')
    conf.delete('system.priority')
  })

  for (const { daemon } of cluster.nodes) {
    if (daemon.running) runTool('chrt', '--all-tasks', '--rr', '--pid', corosyncPriority, `${daemon.pid}`)
  }
}
