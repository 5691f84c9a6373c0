import type { ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { clusterUnavailable } from './availability.ts'
import { type CorosyncConf, formatCorosyncConf } from './corosync-conf.ts'
import {
  addressOf,
  authkeyFile,
  type ConfOptions,
  confFile,
  corosyncConf,
  isQuorum,
  nodesMax,
  switchId,
} from './corosync-files.ts'
import { completeImpairment, Impairer, type Impairment, type Traffic } from './impairment.ts'
import { Network } from './network.ts'
import { ClusterNode, type RingStatus } from './node.ts'
import { waitFor } from './wait.ts'

export interface ClusterOptions extends Partial<ConfOptions> {
  /** Number of nodes, from 1 to 128. Their nodeids count from 1. */
  readonly nodes: number
  /** Nodes whose daemon is started; all by default. The others can be started later. */
  readonly daemons?: readonly number[]
  /** Changes each node's configuration before the daemons start. */
  readonly configure?: (conf: CorosyncConf, nodeid: number) => void
}

export interface ImpairOptions extends Impairment {
  /** Nodes whose sent packets are impaired; all by default. */
  readonly from?: readonly number[]
  /** Only packets to these nodes are impaired; all by default. */
  readonly to?: readonly number[]
  /**
   * `'direct'` impairs only the direct channel of replicas, and leaves the ring alone. It is recognized as
   * TCP between ephemeral ports or port 5405. Its impairment adds to that of `'all'`, the default.
   */
  readonly traffic?: Traffic
}

export interface WaitOptions {
  /** Timeout in ms; 300,000 by default. */
  readonly timeoutMs?: number
}

/**
 * A cluster of corosync daemons, each in its own network namespace on this host. It needs no root where the
 * system allows user namespaces.
 *
 * Several clusters can run concurrently. When this process exits, even by SIGKILL, the kernel kills the
 * cluster's processes and removes its networks and files.
 */
export class CorosyncCluster {
  /** All nodes, in order of nodeid. */
  readonly nodes: readonly ClusterNode[]
  /** A place for a process such as a load balancer. No partition or impairment separates it from a node. */
  readonly switch: {
    /** The IPv4 address at which the nodes reach it. */
    readonly address: string
    /** Starts a process there, as `ClusterNode.spawn` does. */
    spawn(command: string, args: readonly string[]): ChildProcess
  }
  readonly #network: Network
  readonly #impairer: Impairer
  #closing: Promise<void> | undefined

  private constructor(network: Network) {
    this.#network = network
    this.switch = { address: addressOf(switchId), spawn: (...given) => network.switch.spawn(...given) }
    this.#impairer = new Impairer(network)
    this.nodes = [...network.nodes].map(([id, namespace]) => new ClusterNode(id, namespace))
  }

  /**
   * Starts a cluster. Resolves when all started daemons are in one ring and, if their votes suffice, quorate.
   *
   * @throws {Error} this host cannot run a cluster (see `clusterUnavailable`), or a daemon does not start. No
   *   process is left running
   */
  static async start(options: ClusterOptions): Promise<CorosyncCluster> {
    const reason = clusterUnavailable()
    if (reason !== null) throw new Error(`No cluster can be started here: ${reason}`)
    const { nodes } = options
    if (!Number.isInteger(nodes) || nodes < 1 || nodes > nodesMax) {
      throw new RangeError(`A cluster has 1 to ${nodesMax} nodes, not ${nodes}.`)
    }
    const ids = Array.from({ length: nodes }, (_, place) => place + 1)
    const network = await Network.create(ids)
    try {
      const cluster = new CorosyncCluster(network)
      await cluster.#startDaemons(ids, options)
      return cluster
    } catch (error) {
      await network.close()
      throw error
    }
  }

  /** @throws {RangeError} there is no node with this id */
  node(id: number): ClusterNode {
    const node = this.nodes[id - 1]
    if (node === undefined) {
      throw new RangeError(`There is no node ${id}; nodeids are 1 to ${this.nodes.length}.`)
    }
    return node
  }

  /**
   * Splits the network. Nodes of one group reach only each other, and a node in no group is alone. Replaces
   * all earlier partitions and blocks.
   *
   * @param brokenPairs pairs of nodes that do not reach each other, even within a group
   */
  async partition(
    groups: readonly (readonly number[])[],
    brokenPairs: readonly (readonly [number, number])[] = [],
  ): Promise<void> {
    const groupOf = (id: number): number => groups.findIndex((group) => group.includes(id))
    for (const id of [...groups, ...brokenPairs].flat()) this.node(id)
    await this.#network.setBlocked(
      (from, to) =>
        groupOf(from) !== groupOf(to) ||
        groupOf(from) === -1 ||
        brokenPairs.some((pair) => pair.includes(from) && pair.includes(to)),
    )
  }

  /** Drops everything that `from` sends to `to`. The other direction is not affected. */
  async block(from: number, to: number): Promise<void> {
    await this.#setDirection(from, to, true)
  }

  async unblock(from: number, to: number): Promise<void> {
    await this.#setDirection(from, to, false)
  }

  /** Removes all partitions and blocks, but no impairment. */
  async heal(): Promise<void> {
    await this.#network.setBlocked(() => false)
  }

  /**
   * Delays or drops packets that nodes send to their peers. Replaces earlier impairments of the same nodes
   * and `traffic`. If all nodes are impaired, a round trip takes `2 * delayMs` longer.
   *
   * @throws {RangeError} a time is not from 0 to 60,000 ms, or the ratio is not from 0 to 1
   */
  async impair({ from = this.#ids, to = this.#ids, traffic = 'all', ...rest }: ImpairOptions): Promise<void> {
    const impairment = completeImpairment(rest)
    await Promise.all(
      from.map((id) => this.#impairer.impair({ from: this.node(id).id, to, traffic, impairment })),
    )
  }

  /** Removes the impairment of the nodes `from` (all by default) that was made with this `traffic`. */
  unimpair(from: readonly number[] = this.#ids, traffic: Traffic = 'all'): Promise<void> {
    return this.impair({ from, to: [], traffic })
  }

  /**
   * Sets the MTU of a node's network device, which is 1500 at first. Larger packets to this node are silently
   * lost.
   */
  async setMtu(id: number, bytes: number): Promise<void> {
    await this.#network.namespaceOf(this.node(id).id).ip([`link set eth0 mtu ${bytes}`])
  }

  /**
   * Waits until the named nodes agree on one ring with exactly these members.
   *
   * @throws {Error} it takes too long; the message contains each node's response and the end of its log
   */
  async waitForRing(ids: readonly number[], options: WaitOptions = {}): Promise<void> {
    await this.#waitUntil(`a ring with exactly these members: ${ids.join(', ')}`, ids, options, (statuses) =>
      isRingOf(statuses, ids),
    )
  }

  /** Waits until each of these nodes (all by default) is quorate. Throws as `waitForRing` does. */
  async waitForQuorate(ids: readonly number[] = this.#ids, options: WaitOptions = {}): Promise<void> {
    await this.#waitForQuorum(ids, true, options)
  }

  /** Waits until each of these nodes (all by default) runs without quorum. Throws as `waitForRing` does. */
  async waitForInquorate(ids: readonly number[] = this.#ids, options: WaitOptions = {}): Promise<void> {
    await this.#waitForQuorum(ids, false, options)
  }

  /** Changes the configuration of every node; see `ClusterNode.configure`. */
  configure(edit: (conf: CorosyncConf, nodeid: number) => void): void {
    for (const node of this.nodes) node.configure((conf) => edit(conf, node.id))
  }

  /** Kills everything that runs in the cluster. A second call waits for the first. */
  close(): Promise<void> {
    this.#closing ??= this.#network.close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  get #ids(): number[] {
    return this.nodes.map((node) => node.id)
  }

  async #startDaemons(ids: readonly number[], options: ClusterOptions): Promise<void> {
    const { configure, daemons = ids } = options
    const conf = formatCorosyncConf(corosyncConf(ids, { tokenMs: 1000, ...options }))
    const authkey = randomBytes(256)
    for (const node of this.nodes) {
      writeFileSync(node.path(confFile), conf)
      if (options.crypto === true) writeFileSync(node.path(authkeyFile), authkey, { mode: 0o400 })
    }
    if (configure !== undefined) this.configure(configure)
    await Promise.all(daemons.map((id) => this.node(id).daemon.start()))
    await this.waitForRing(daemons)
    if (isQuorum(daemons, ids, options.quorum)) await this.waitForQuorate(daemons)
  }

  async #setDirection(from: number, to: number, blocked: boolean): Promise<void> {
    const source = this.node(from).id
    const target = this.node(to).id
    await this.#network.setBlocked((one, other) =>
      one === source && other === target ? blocked : this.#network.isBlocked(one, other),
    )
  }

  async #waitForQuorum(ids: readonly number[], quorate: boolean, options: WaitOptions): Promise<void> {
    const what = `these nodes to be ${quorate ? 'quorate' : 'without quorum'}: ${ids.join(', ')}`
    await this.#waitUntil(what, ids, options, (statuses) =>
      statuses.every((status) => status?.quorate === quorate),
    )
  }

  /** Asks the nodes until `holds` returns true. The status of a node that does not respond is `undefined`. */
  async #waitUntil(
    what: string,
    ids: readonly number[],
    options: WaitOptions,
    holds: (statuses: readonly (RingStatus | undefined)[]) => boolean,
  ): Promise<void> {
    const nodes = ids.map((id) => this.node(id))
    let statuses: readonly (RingStatus | undefined)[] = []
    await waitFor({
      ...options,
      what,
      // Each look starts a process on each node. More frequent looks would slow the cluster down.
      intervalMs: 100,
      look: async () => {
        statuses = await Promise.all(nodes.map((node) => node.status()))
        return holds(statuses) || undefined
      },
      seen: () => nodes.map((node, index) => describeNode(node, statuses[index])).join('\n'),
    })
  }
}

/** Returns whether all responses name one ring of exactly these members. */
export function isRingOf(statuses: readonly (RingStatus | undefined)[], members: readonly number[]): boolean {
  const wanted = [...members].sort((a, b) => a - b).join(' ')
  const ringId = statuses[0]?.ringId
  return statuses.every((status) => status?.ringId === ringId && status?.members.join(' ') === wanted)
}

function describeNode(node: ClusterNode, status: RingStatus | undefined): string {
  const result = !node.daemon.running
    ? 'its daemon is not running'
    : status === undefined
      ? 'no response'
      : `ring ${status.ringId} of ${status.members.join(', ')}, ${status.quorate ? '' : 'not '}quorate`
  return `node${node.id}: ${result}. The last lines of its log:\n${node.logTail()}`
}
