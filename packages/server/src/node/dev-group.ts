// Three nodes of a service in this process, for development, demonstrations and tests. They need no Corosync.
// Their disks are in memory, so the state survives any crashes of nodes, but not the end of the process.

import { type Machine, MemoryDisk, MemoryNetwork, type Transport } from '@quorate/core'
import type { TokenOptions } from '../access/identities.ts'
import { generateToken } from '../access/tokens.ts'
import type { Service } from '../service/define-service.ts'
import { type NodeOptions, type OpenNode, openNode } from './node.ts'

export interface DevOptions<M extends Machine = Machine>
  extends Omit<NodeOptions, 'group' | 'transport' | 'voters' | 'storage' | 'signal'> {
  /**
   * Returns the options that differ between the nodes, such as `map` or another `storage`. Called at each
   * start of a node.
   */
  readonly optionsOf?: (
    nodeid: number,
    transport: Transport,
  ) => Partial<NodeOptions> | Promise<Partial<NodeOptions>>
  /** Called at each start of a node, once it listens. */
  onOpen?(node: OpenNode<M>): Promise<void>
  /** Default: `dev`. */
  readonly group?: string
  /** False: requests need a token, as they do outside of development. Default: true. */
  readonly insecure?: boolean | undefined
  /** Address to listen on. Default: 127.0.0.1. */
  readonly host?: string | undefined
  /**
   * Port of the first node. The other nodes use the next two ports. 0 gives each node any free port.
   * Default: 0.
   */
  readonly port?: number
}

const nodeids: readonly number[] = [1, 2, 3]

function checkRuns({ version, previous }: Machine, needed: number): void {
  if (version <= needed) return
  if (previous === undefined) {
    throw new Error(`The group runs version ${needed}. Give version ${version} of the machine its 'previous'`)
  }
  checkRuns(previous, needed)
}

export class DevGroup<M extends Machine> {
  /** Connects the nodes. Tests can use it to inject faults, such as partitions. */
  readonly network = new MemoryNetwork({ nodes: nodeids })
  readonly #service: Service<M>
  readonly #options: DevOptions<M>
  readonly #open = new Map<number, OpenNode<M>>()
  readonly #urls = new Map<number, string>()
  readonly #disks = new Map(nodeids.map((nodeid) => [nodeid, new MemoryDisk()]))

  private constructor(service: Service<M>, options: DevOptions<M>) {
    this.#service = service
    this.#options = options
  }

  /**
   * Starts three nodes, and waits until they can commit.
   *
   * @throws {Error} a port is in use. Nothing is left running then
   */
  static async open<M extends Machine>(
    service: Service<M>,
    options: DevOptions<NoInfer<M>> = {},
  ): Promise<DevGroup<M>> {
    const group = new DevGroup(service, options)
    try {
      // Start the nodes together: a node that starts alone warns that the others are missing.
      const started = await Promise.allSettled(nodeids.map((nodeid) => group.restart(nodeid)))
      for (const each of started) if (each.status === 'rejected') throw each.reason
      await Promise.all(group.nodes.map(({ replica }) => replica.ready()))
      return group
    } catch (error) {
      await group.close()
      throw error
    }
  }

  /** The nodes that run, sorted by node id. */
  get nodes(): readonly OpenNode<M>[] {
    return nodeids.flatMap((nodeid) => this.#open.get(nodeid) ?? [])
  }

  node(nodeid: number): OpenNode<M> {
    const node = this.#open.get(nodeid)
    if (node === undefined) throw new RangeError(`Node ${nodeid} does not run`)
    return node
  }

  /** Returns the URL of a node, which stays the same after a restart. */
  url(nodeid: number): string {
    return this.#urls.get(nodeid) ?? ''
  }

  /**
   * Creates a token, and returns it. All nodes that run must have a majority.
   *
   * @param options `token` is the token to use. Default: a random one
   */
  async createToken(
    name: string,
    { token = generateToken(), ...options }: TokenOptions & { readonly token?: string },
  ): Promise<string> {
    await this.nodes[0]?.service.identities.addToken(name, token, options)
    await Promise.all(this.nodes.map(({ service }) => service.barrier()))
    return token
  }

  /** Kills a node. Its disk remains for `restart`. */
  async crash(nodeid: number): Promise<void> {
    const node = this.node(nodeid)
    this.#open.delete(nodeid)
    this.network.killProcess(node.replica.status.self)
    node.app.server.closeAllConnections()
    await node.close()
  }

  /**
   * Starts a node that has crashed. `open` also uses it for the first start.
   *
   * @param service another version of the service, to play an upgrade. `node` keeps the types of the first
   * version
   * @throws {Error} `service` cannot run the version of the group, so its node could never join. Or the port
   * is in use
   */
  async restart<Other extends Machine = M>(nodeid: number, service?: Service<Other>): Promise<void> {
    const {
      port: first = 0,
      host = '127.0.0.1',
      group = 'dev',
      insecure = true,
      log,
      optionsOf,
      onOpen,
      ...options
    } = this.#options
    const needed = this.nodes[0]?.replica.version
    if (service !== undefined && needed) checkRuns(service.machine, needed)
    if (this.#open.has(nodeid)) throw new RangeError(`Node ${nodeid} still runs. Call crash(${nodeid}) first`)

    const transport = this.network.node(nodeid)
    const disk = this.#disks.get(nodeid)
    // The disk is still open if the last start failed early, or used another storage.
    disk?.crash()
    const node = await openNode((service as Service<M> | undefined) ?? this.#service, {
      ...options,
      group,
      insecure,
      transport,
      voters: nodeids,
      storage: disk?.open(),
      log: log?.child({}, { msgPrefix: `Node ${nodeid}: ` }) ?? log,
      ...(await optionsOf?.(nodeid, transport)),
    })
    this.#open.set(nodeid, node)

    const before = this.#urls.get(nodeid)
    const port = before === undefined ? first && first + nodeid - 1 : Number(new URL(before).port)
    try {
      this.#urls.set(nodeid, await node.listen(port, host))
      await onOpen?.(node)
    } catch (error) {
      // After a failed first start, `open` closes all nodes.
      if (before !== undefined) await this.crash(nodeid)
      throw error
    }
  }

  async close(): Promise<void> {
    // Respond to all open requests before any replica closes: a response may need the other replicas.
    await Promise.all(this.nodes.map(({ app }) => app.close()))
    await Promise.all(this.nodes.map((node) => node.close()))
    this.#open.clear()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
