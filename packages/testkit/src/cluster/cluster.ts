// Runs real Corosync daemons on one host, and injects faults into the network between them. A partition or
// a block drops all packets between certain nodes, whereas an impairment delays packets or drops some at
// random. A ring is Corosync's term for a set of nodes that have agreed on their membership.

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
  createCorosyncConf,
  isQuorateAfterColdStart,
  nodesMax,
  switchId,
} from './corosync-files.ts'
import { completeImpairment, Impairer, type Impairment, type Traffic } from './impairment.ts'
import { Network } from './network.ts'
import { ClusterNode, type RingStatus } from './node.ts'
import { waitFor } from './wait.ts'

const defaultTokenMs = 1000
const authkeyBytes = 256

/** Each poll starts a process on every node, so polling more often would slow the cluster down. */
const statusPollIntervalMs = 100

export interface ClusterOptions extends Partial<ConfOptions> {
  /** Number of nodes, from 1 to 128. Nodeids start at 1. */
  readonly nodes: number

  /** Nodes whose daemon is started; all by default. The others can be started later. */
  readonly daemons?: readonly number[]

  /** Changes each node's configuration before the daemons start. */
  readonly configure?: (conf: CorosyncConf, nodeid: number) => void
}

export interface ImpairOptions extends Impairment {
  /** Nodes whose outgoing packets are impaired; all by default. */
  readonly from?: readonly number[]

  /** Only packets to these nodes are impaired; all by default. */
  readonly to?: readonly number[]

  /**
   * `'direct'` impairs only the replicas' direct channel and leaves the ring alone. Any TCP connection whose
   * ports are ephemeral or 5405 counts as that channel. The effect is added to that of `'all'`, the default.
   */
  readonly traffic?: Traffic
}

export interface WaitOptions {
  /** Timeout in ms; 300,000 by default. */
  readonly timeoutMs?: number
}

/**
 * A cluster of Corosync daemons, each in its own network namespace on this host. It does not need root if the
 * system allows user namespaces.
 *
 * Several clusters can run concurrently. When this process exits, even by SIGKILL, the kernel kills the
 * cluster's processes and removes its networks and files.
 */
export class CorosyncCluster {
  /** All nodes, in order of nodeid. */
  readonly nodes: readonly ClusterNode[]

  /**
   * The switch that connects the nodes. Partitions and impairments do not affect it, which makes it a good
   * place to run a load balancer.
   */
  readonly switch: {
    /** The IPv4 address at which the nodes reach it. */
    readonly address: string

    /** Starts a process on the switch. See `ClusterNode.spawn`. */
    spawn(command: string, args: readonly string[]): ChildProcess
  }

  readonly #network: Network
  readonly #impairer: Impairer
  #closing: Promise<void> | undefined

  private constructor(network: Network) {
    this.#network = network
    this.switch = { address: addressOf(switchId), spawn: (...args) => network.switch.spawn(...args) }
    this.#impairer = new Impairer(network)
    this.nodes = [...network.nodes].map(([id, namespace]) => new ClusterNode(id, namespace))
  }

  /**
   * Starts a cluster. Resolves once the started daemons have formed one ring and, if they have enough votes,
   * are quorate.
   *
   * @throws {Error} if this host cannot run a cluster (see `clusterUnavailable`) or a daemon fails to start.
   *   No process is left running
   */
  static async start(options: ClusterOptions): Promise<CorosyncCluster> {
    const reason = clusterUnavailable()
    if (reason !== null) throw new Error(`No cluster can be started here: ${reason}`)

    const { nodes } = options
    if (!Number.isInteger(nodes) || nodes < 1 || nodes > nodesMax) {
      throw new RangeError(`A cluster has 1 to ${nodesMax} nodes, not ${nodes}.`)
    }

    const ids = Array.from({ length: nodes }, (_, index) => index + 1)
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

  /** @throws {RangeError} if there is no node with this id */
  node(id: number): ClusterNode {
    this.#checkNodeid(id)
    return this.nodes[id - 1] as ClusterNode
  }

  /**
   * Splits the network so that only nodes in the same group can reach each other. A node that is in no group
   * is isolated. Replaces all earlier partitions and blocks.
   *
   * @param brokenPairs pairs of nodes that cannot reach each other even if they are in the same group
   */
  async partition(
    groups: readonly (readonly number[])[],
    brokenPairs: readonly (readonly [number, number])[] = [],
  ): Promise<void> {
    for (const id of [...groups, ...brokenPairs].flat()) this.#checkNodeid(id)

    const findGroup = (id: number) => groups.find((group) => group.includes(id))
    await this.#network.setBlocked((from, to) => {
      const group = findGroup(from)
      if (group === undefined || group !== findGroup(to)) return true
      return brokenPairs.some((pair) => pair.includes(from) && pair.includes(to))
    })
  }

  /** Drops everything that `from` sends to `to`. The other direction is not affected. */
  async block(from: number, to: number): Promise<void> {
    await this.#setDirection(from, to, 'blocked')
  }

  /** Lets the packets that `from` sends to `to` through again. */
  async unblock(from: number, to: number): Promise<void> {
    await this.#setDirection(from, to, 'open')
  }

  /** Removes all partitions and blocks. Impairments stay in place. */
  async heal(): Promise<void> {
    await this.#network.setBlocked(() => false)
  }

  /**
   * Delays or drops packets that nodes send to their peers. Replaces earlier impairments of the same nodes
   * and `traffic`. If all nodes are impaired, a round trip takes `2 * delayMs` longer.
   *
   * @throws {RangeError} if a duration is not between 0 and 60,000 ms, or `lossRatio` is not between 0 and 1
   */
  async impair({ from = this.#ids, to = this.#ids, traffic = 'all', ...rest }: ImpairOptions): Promise<void> {
    const impairment = completeImpairment(rest)
    await Promise.all(
      from.map((id) => this.#impairer.impair({ from: this.node(id).id, to, traffic, impairment })),
    )
  }

  /** Undoes `impair` for the nodes in `from` (all by default) and for one kind of `traffic`. */
  unimpair(from: readonly number[] = this.#ids, traffic: Traffic = 'all'): Promise<void> {
    return this.impair({ from, to: [], traffic })
  }

  /**
   * Sets the MTU of a node's network device, which is initially 1500. Larger packets to this node are
   * silently lost.
   */
  async setMtu(id: number, bytes: number): Promise<void> {
    await this.#network.namespaceOf(this.node(id).id).ip([`link set eth0 mtu ${bytes}`])
  }

  /**
   * Waits until the given nodes agree on one ring with exactly these members.
   *
   * @throws {Error} on timeout. The message contains each node's response and the end of its log
   */
  async waitForRing(ids: readonly number[], options: WaitOptions = {}): Promise<void> {
    const what = `a ring with exactly these members: ${ids.join(', ')}`
    await this.#waitForStatuses(what, ids, options, (statuses) => isRingOf(statuses, ids))
  }

  /** Waits until each of these nodes (all by default) is quorate. Throws as `waitForRing` does. */
  async waitForQuorate(ids: readonly number[] = this.#ids, options: WaitOptions = {}): Promise<void> {
    await this.#waitForQuorum(ids, 'quorate', options)
  }

  /** Waits until each of these nodes (all by default) runs without quorum. Throws as `waitForRing` does. */
  async waitForInquorate(ids: readonly number[] = this.#ids, options: WaitOptions = {}): Promise<void> {
    await this.#waitForQuorum(ids, 'without quorum', options)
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

  #checkNodeid(id: number): void {
    if (this.nodes[id - 1] === undefined) {
      throw new RangeError(`There is no node ${id}; nodeids are 1 to ${this.nodes.length}.`)
    }
  }

  async #startDaemons(ids: readonly number[], options: ClusterOptions): Promise<void> {
    const { configure, daemons = ids } = options
    const conf = formatCorosyncConf(createCorosyncConf(ids, { tokenMs: defaultTokenMs, ...options }))
    const authkey = randomBytes(authkeyBytes)

    for (const node of this.nodes) {
      writeFileSync(node.path(confFile), conf)
      if (options.crypto === true) writeFileSync(node.path(authkeyFile), authkey, { mode: 0o400 })
    }
    if (configure !== undefined) this.configure(configure)

    await Promise.all(daemons.map((id) => this.node(id).daemon.start()))
    await this.waitForRing(daemons)
    if (isQuorateAfterColdStart(daemons, ids, options.quorum)) await this.waitForQuorate(daemons)
  }

  async #setDirection(from: number, to: number, state: 'blocked' | 'open'): Promise<void> {
    const source = this.node(from)
    const target = this.node(to)

    await this.#network.setBlocked((sender, receiver) => {
      if (sender === source.id && receiver === target.id) return state === 'blocked'
      return this.#network.isBlocked(sender, receiver)
    })
  }

  async #waitForQuorum(
    ids: readonly number[],
    state: 'quorate' | 'without quorum',
    options: WaitOptions,
  ): Promise<void> {
    const what = `these nodes to be ${state}: ${ids.join(', ')}`
    const shouldBeQuorate = state === 'quorate'

    await this.#waitForStatuses(what, ids, options, (statuses) =>
      statuses.every((status) => status?.quorate === shouldBeQuorate),
    )
  }

  /** Polls the nodes until `condition` holds. The status of a node that does not respond is `undefined`. */
  async #waitForStatuses(
    what: string,
    ids: readonly number[],
    options: WaitOptions,
    condition: (statuses: readonly (RingStatus | undefined)[]) => boolean,
  ): Promise<void> {
    const nodes = ids.map((id) => this.node(id))
    let statuses: readonly (RingStatus | undefined)[] = []

    await waitFor({
      ...options,
      what,
      intervalMs: statusPollIntervalMs,
      look: async () => {
        statuses = await Promise.all(nodes.map((node) => node.status()))
        return condition(statuses) ? true : undefined
      },
      seen: () => nodes.map((node, index) => describeNode(node, statuses[index])).join('\n'),
    })
  }
}

/** Returns whether all statuses report the same ring, with exactly these members. */
export function isRingOf(statuses: readonly (RingStatus | undefined)[], members: readonly number[]): boolean {
  const expectedMembers = members.toSorted((a, b) => a - b).join(' ')
  const ringId = statuses[0]?.ringId
  return statuses.every(
    (status) => status?.ringId === ringId && status?.members.join(' ') === expectedMembers,
  )
}

function describeNode(node: ClusterNode, status: RingStatus | undefined): string {
  const summary = node.daemon.running ? describeStatus(status) : 'its daemon is not running'
  return `node${node.id}: ${summary}. The last lines of its log:\n${node.logTail()}`
}

function describeStatus(status: RingStatus | undefined): string {
  if (status === undefined) return 'no response'

  const quorum = status.quorate ? 'quorate' : 'not quorate'
  return `ring ${status.ringId} of ${status.members.join(', ')}, ${quorum}`
}
