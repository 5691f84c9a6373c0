// An installation is a running instance of one of the compared systems: a cluster, its servers and a client.
// Every process has the scheduling priority that Debian's systemd units would give it.

import type { ClusterNode, CorosyncConf } from '@quorate/testkit'
import { pingIntervalMs, totemSettings } from 'quorate'
import { BenchmarkCluster, type BenchmarkClusterOptions } from '../support/bench-cluster.ts'
import { runTool } from '../support/compile.ts'
import { readCpuMs } from '../support/cpu-time.ts'
import { eventually } from '../support/eventually.ts'
import { type LineProgram, normalPriority } from '../support/line-program.ts'
import { readResidentBytes } from '../support/replicas/memory-use.ts'
import { type ServerSystem, Servers } from '../support/servers/servers.ts'
import { operatorSocket, type Shipped } from './shipped.ts'

const gibibyte = 2 ** 30

/** A node that serves no callers, because they use node 1. */
const followerId = 2

/** The CPU affinity mask that selects only the first core. */
const firstCoreMask = '1'

interface InstallationOptions extends Pick<BenchmarkClusterOptions, 'servers' | 'realtime'> {
  /** Overrides for the Corosync settings of `quorate cluster init`. */
  readonly totem?: Partial<typeof totemSettings>
}

/** CPU time, summed over all nodes. */
export interface CpuTimes {
  readonly serversMs: number

  /** The time of the Corosync daemons, which only Quorate has. */
  readonly daemonsMs: number
}

export class Installation {
  readonly cluster: BenchmarkCluster
  readonly servers: Servers
  readonly client: LineProgram

  /** Access token of the client. Only Quorate needs one. */
  readonly token: string | undefined

  private constructor(
    cluster: BenchmarkCluster,
    servers: Servers,
    client: LineProgram,
    token: string | undefined,
  ) {
    this.cluster = cluster
    this.servers = servers
    this.client = client
    this.token = token
  }

  /** Starts the system on a new cluster, and waits until all of its servers respond. */
  static async start(
    system: ServerSystem,
    folder: string,
    { totem, ...options }: InstallationOptions = {},
  ): Promise<Installation> {
    const cluster = await BenchmarkCluster.start({
      ...options,
      corosync: system.name === 'quorate',
      crypto: true,
      configure: (conf) => configureCorosync(conf, totem),
    })

    try {
      const servers = new Servers(cluster.servers, system, folder, normalPriority)
      servers.start()

      const token = isShipped(system) ? await createToken(cluster.node(1), system) : undefined
      const client = await servers.connect(cluster, token)

      // The default client has only waited for a leader, so check that every server accepts writes.
      if (system.connect === undefined) {
        for (const { id } of cluster.servers) await client.call(`untilRecovered ${id}`)
      }

      return new Installation(cluster, servers, client, token)
    } catch (error) {
      await cluster[Symbol.asyncDispose]()
      throw error
    }
  }

  /** Returns the CPU time that the processes have used so far. */
  readCpuTimes(): CpuTimes {
    let serversMs = 0
    let daemonsMs = 0

    for (const node of this.cluster.servers) {
      serversMs += readCpuMs(this.servers.pid(node))
      if (node.daemon.pid !== undefined) daemonsMs += readCpuMs(node.daemon.pid)
    }
    return { serversMs, daemonsMs }
  }

  /** Returns the CPU time that one server without callers has used so far, excluding its daemon. */
  readFollowerCpuMs(): number {
    return readCpuMs(this.servers.pid(this.cluster.node(followerId)))
  }

  /** Returns the resident memory of the largest server, excluding its daemon. */
  readMemoryMb(): number {
    const sizes = this.cluster.servers.map((node) => readResidentBytes(this.servers.pid(node)))
    return Math.max(...sizes) / 1e6
  }

  /** Confines all Corosync daemons to the first core. */
  pinDaemons(): void {
    for (const { daemon } of this.cluster.servers) {
      runTool('taskset', '--all-tasks', '--pid', firstCoreMask, `${daemon.pid}`)
    }
  }

  /** Kills a node's server and daemon with SIGKILL. */
  async kill(node: ClusterNode): Promise<void> {
    const exits: Promise<unknown>[] = [this.servers.kill(node)]
    if (node.daemon.running) exits.push(node.daemon.kill())

    await Promise.all(exits)
  }

  /** Starts a node's daemon and then its server, as systemd would. Does not wait until the server is up. */
  async restart(node: ClusterNode): Promise<void> {
    const isQuorate = this.token !== undefined
    if (isQuorate) await node.daemon.start()

    this.servers.start([node])
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster[Symbol.asyncDispose]()
  }
}

function isShipped(system: ServerSystem): system is Shipped {
  return 'cli' in system
}

/** Applies the settings that `quorate cluster init` would write. */
export function configureTotem(conf: CorosyncConf, overrides: InstallationOptions['totem'] = {}): void {
  for (const [key, value] of Object.entries({ ...totemSettings, ...overrides })) {
    conf.set(`totem.${key}`, value)
  }
  conf.set('totem.interface.0.linknumber', 0)
  conf.set('totem.interface.0.knet_ping_interval', pingIntervalMs)
}

function configureCorosync(conf: CorosyncConf, overrides: InstallationOptions['totem']): void {
  configureTotem(conf, overrides)

  // The limits must be high because no system compacts its history in a run, and one client makes all puts.
  conf.set('quorate.store.bytesPerClientMax', gibibyte)
  conf.set('quorate.limits.stateBytesMax', 2 * gibibyte)
}

/** Creates an access token, retrying while the server starts up. */
function createToken(node: ClusterNode, { cli }: Shipped): Promise<string> {
  const [executable, ...cliArgs] = cli
  const args = [...cliArgs, 'token', 'create', 'bench', '--role', 'client', '--url', `unix:${operatorSocket}`]

  return eventually('an access token', async () => {
    const { code, stdout, stderr } = await node.exec(executable, args)
    if (code !== 0) throw new Error(stderr)
    return stdout.trim()
  })
}
