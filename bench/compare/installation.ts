// One of the compared systems while it runs: its nodes, its servers and a client. All have the priority that
// Debian's units give them.

import { readFileSync } from 'node:fs'
import type { ClusterNode } from '@quorate/testkit'
import { pingIntervalMs, totemSettings } from 'quorate'
import { BenchCluster, type BenchClusterOptions } from '../support/bench-cluster.ts'
import { run } from '../support/compile.ts'
import { eventually } from '../support/eventually.ts'
import { type LineProgram, readCpuMs } from '../support/line-program.ts'
import { type ServerSystem, Servers } from '../support/servers/servers.ts'
import { operatorSocket, type Shipped } from './shipped.ts'

const isShipped = (system: ServerSystem): system is Shipped => 'program' in system

interface InstallationOptions extends Pick<BenchClusterOptions, 'servers' | 'realtime'> {
  /** Settings that replace those of `quorate cluster init`. */
  readonly totem?: Partial<typeof totemSettings>
}

export class Installation {
  readonly cluster: BenchCluster
  readonly servers: Servers
  readonly client: LineProgram
  /** Access token of the client. Only Quorate needs one. */
  readonly token: string | undefined

  private constructor(
    cluster: BenchCluster,
    servers: Servers,
    client: LineProgram,
    token: string | undefined,
  ) {
    this.cluster = cluster
    this.servers = servers
    this.client = client
    this.token = token
  }

  /** Resolves when all servers answer. Quorate's Corosync has the settings of `quorate cluster init`. */
  static async start(
    system: ServerSystem,
    folder: string,
    { totem, ...options }: InstallationOptions = {},
  ): Promise<Installation> {
    const cluster = await BenchCluster.start({
      ...options,
      corosync: system.name === 'quorate',
      crypto: true,
      configure(conf) {
        for (const [key, value] of Object.entries({ ...totemSettings, ...totem })) {
          conf.set(`totem.${key}`, value)
        }
        conf
          .set('totem.interface.0.linknumber', 0)
          .set('totem.interface.0.knet_ping_interval', pingIntervalMs)
        // No system compacts its history during a run, and one client makes all puts.
        conf.set('quorate.store.bytesPerClientMax', 2 ** 30)
        conf.set('quorate.limits.stateBytesMax', 2 ** 31)
      },
    })
    try {
      const servers = new Servers(cluster.servers, system, folder, []).start()
      const token = isShipped(system) ? await createToken(cluster.node(1), system) : undefined
      const client = await servers.connect(cluster, token)
      if (system.connect === undefined) {
        for (const { id } of cluster.servers) await client.call(`untilRecovered ${id}`)
      }
      return new Installation(cluster, servers, client, token)
    } catch (error) {
      await cluster[Symbol.asyncDispose]()
      throw error
    }
  }

  /** Processor time that all servers and their Corosync daemons have taken, in ms. */
  get cpuMs(): number {
    const pids = this.cluster.servers.flatMap((node) =>
      [this.servers.pid(node), node.daemon.pid ?? []].flat(),
    )
    return pids.reduce((sum, pid) => sum + readCpuMs(pid), 0)
  }

  /** CPU time of the server on node 2, without its daemon, in ms. */
  get followerCpuMs(): number {
    return readCpuMs(this.servers.pid(this.cluster.node(2)))
  }

  /** Lets all Corosync daemons share the first core. */
  pinDaemons(): void {
    for (const { daemon } of this.cluster.servers) {
      run('taskset', '--all-tasks', '--pid', '1', `${daemon.pid}`)
    }
  }

  /** Resident memory of the largest server, without Corosync. */
  get memoryMb(): number {
    const readKibibytes = (node: ClusterNode): number =>
      Number(/^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${this.servers.pid(node)}/status`, 'utf8'))?.[1])
    return (Math.max(...this.cluster.servers.map(readKibibytes)) * 1024) / 1e6
  }

  /** Kills all programs of a node with SIGKILL. */
  async kill(node: ClusterNode): Promise<void> {
    await Promise.all([this.servers.kill(node), node.daemon.running && node.daemon.kill()])
  }

  /** Starts the programs of a node in the order of their units. Does not wait until they serve. */
  async restart(node: ClusterNode): Promise<void> {
    if (this.token !== undefined) await node.daemon.start()
    this.servers.start([node])
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster[Symbol.asyncDispose]()
  }
}

const createToken = (node: ClusterNode, { program: cli }: Shipped): Promise<string> =>
  eventually('an access token', async () => {
    const args = ['token', 'create', 'bench', '--role', 'client', '--url', `unix:${operatorSocket}`]
    const { code, stdout, stderr } = await node.exec(cli[0], [...cli.slice(1), ...args])
    if (code !== 0) throw new Error(stderr)
    return stdout.trim()
  })
