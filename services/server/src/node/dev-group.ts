// Runs three nodes of a service in this process, for development, demos and tests, without needing Corosync.
// Their disks are kept in memory, so the state survives any number of node crashes but is lost when the
// process exits.

import { type Machine, MemoryDisk, MemoryNetwork, type Transport } from '@quorate/core'
import { isProduction } from '@quorate/core/internal'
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

  /** Called every time a node starts, as soon as it is listening. */
  onOpen?(node: OpenNode<M>): Promise<void>

  /** Default: `dev`. */
  readonly group?: string

  /** If false, requests need a token, as they do outside of development. Default: true. */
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

/** Throws if a machine is newer than the group's version and its `previous` chain does not reach it. */
function checkSupportsVersion({ version, previous }: Machine, groupVersion: number): void {
  if (version <= groupVersion) return

  if (previous === undefined) {
    throw new Error(
      `The group runs version ${groupVersion}. Give version ${version} of the machine its 'previous'`,
    )
  }
  checkSupportsVersion(previous, groupVersion)
}

/** Like `Promise.all`, but rejects only once all promises have settled, so that nothing is left half done. */
async function waitForAll(promises: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(promises)
  await Promise.all(promises)
}

export class DevGroup<M extends Machine> {
  /** Connects the nodes. Tests can use it to inject faults, such as partitions. */
  readonly network = new MemoryNetwork({ nodes: nodeids })

  readonly #service: Service<M>
  readonly #options: DevOptions<M>
  readonly #running = new Map<number, OpenNode<M>>()
  readonly #urls = new Map<number, string>()
  readonly #disks = new Map(nodeids.map((nodeid) => [nodeid, new MemoryDisk()]))

  private constructor(service: Service<M>, options: DevOptions<M>) {
    this.#service = service
    this.#options = options
  }

  /**
   * Starts three nodes, and waits until they can commit.
   *
   * @throws {Error} if a port is in use, in which case nothing is left running
   */
  static async open<M extends Machine>(
    service: Service<M>,
    options: DevOptions<NoInfer<M>> = {},
  ): Promise<DevGroup<M>> {
    const group = new DevGroup(service, options)
    try {
      // Start the nodes together: a node that starts alone warns that the others are missing.
      await waitForAll(nodeids.map((nodeid) => group.restart(nodeid)))
      await Promise.all(group.nodes.map(({ replica }) => replica.ready()))
      return group
    } catch (error) {
      await group.close()
      throw error
    }
  }

  /** The running nodes, sorted by node id. */
  get nodes(): readonly OpenNode<M>[] {
    return nodeids.flatMap((nodeid) => this.#running.get(nodeid) ?? [])
  }

  node(nodeid: number): OpenNode<M> {
    const node = this.#running.get(nodeid)
    if (node === undefined) throw new RangeError(`Node ${nodeid} does not run`)
    return node
  }

  /** Returns the URL of a node, which stays the same after a restart. */
  url(nodeid: number): string {
    return this.#urls.get(nodeid) ?? ''
  }

  /**
   * Creates and returns a token. All running nodes must have a majority.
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
    this.#running.delete(nodeid)

    this.network.killProcess(node.replica.status.self)
    node.app.server.closeAllConnections()
    await node.close()
  }

  /**
   * Restarts a node after `crash`. `open` also uses this for the first start.
   *
   * @param service another version of the service, to simulate an upgrade. `node` keeps the types of the
   * first version
   * @throws {Error} if the port is in use, or if `service` cannot run the group's version, so that the node
   * could never join
   */
  async restart<Other extends Machine = M>(nodeid: number, service?: Service<Other>): Promise<void> {
    const {
      port: firstPort = 0,
      host = '127.0.0.1',
      group = 'dev',
      insecure = true,
      log,
      optionsOf,
      onOpen,
      ...options
    } = this.#options

    const groupVersion = this.nodes[0]?.replica.version
    if (service !== undefined && groupVersion) checkSupportsVersion(service.machine, groupVersion)
    if (this.#running.has(nodeid)) {
      throw new RangeError(`Node ${nodeid} still runs. Call crash(${nodeid}) first`)
    }

    const transport = this.network.node(nodeid)
    const disk = this.#disks.get(nodeid)

    // The disk is still open if the last start failed early, or used a different storage backend.
    disk?.crash()

    const node = await openNode((service as Service<M> | undefined) ?? this.#service, {
      guard: !isProduction(),
      ...options,
      group,
      insecure,
      transport,
      voters: nodeids,
      storage: disk?.open(),
      log: log?.child({}, { msgPrefix: `Node ${nodeid}: ` }) ?? log,
      ...(await optionsOf?.(nodeid, transport)),
    })
    this.#running.set(nodeid, node)

    const isFirstStart = !this.#urls.has(nodeid)
    const port = this.#choosePort(nodeid, firstPort)
    try {
      this.#urls.set(nodeid, await node.listen(port, host))
      await onOpen?.(node)
    } catch (error) {
      // After a failed first start, `open` closes all nodes.
      if (!isFirstStart) await this.crash(nodeid)
      throw error
    }
  }

  #choosePort(nodeid: number, firstPort: number): number {
    const previousUrl = this.#urls.get(nodeid)
    if (previousUrl !== undefined) return Number(new URL(previousUrl).port)

    return firstPort === 0 ? 0 : firstPort + nodeid - 1
  }

  async close(): Promise<void> {
    const { nodes } = this

    try {
      // Respond to all open requests before any replica closes: a response may need the other replicas.
      await waitForAll(nodes.map(({ app }) => app.close()))
    } finally {
      await waitForAll(nodes.map((node) => node.close()))
    }
    this.#running.clear()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
