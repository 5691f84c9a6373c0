// Builds a test cluster's network. Each node is a network namespace with one device, eth0, which is plugged
// into a bridge. The bridge lives in a separate namespace, called the switch.
//
// Instead of using ARP, a node has a permanent neighbour entry with each peer's hardware address. To block
// one direction of a link, we point the sender's entry for the receiver at an address that no device has.

import {
  addressOf,
  blackHoleAddress,
  hardwareAddressOf,
  hostnameOf,
  privateDirectories,
  switchId,
} from './corosync-files.ts'
import { addMountPoints } from './mount-points.ts'
import { Namespace, temporaryDirectory } from './namespace.ts'

/** A tmpfs on the switch in which `addMountPoints` can work. */
const scratchDirectory = '/dev/shm'

export class Network {
  /** The namespace that contains the bridge. It does not run Corosync. */
  readonly switch: Namespace

  /** The nodes' namespaces by nodeid, in ascending order. */
  readonly nodes: ReadonlyMap<number, Namespace>

  /** The `directionKey` of each blocked direction. */
  readonly #blocked = new Set<string>()

  /** The devices through which each node sends to its peers. Every device has its own neighbour entries. */
  readonly #devices: ReadonlyMap<number, string[]>

  private constructor(switchNamespace: Namespace, nodes: ReadonlyMap<number, Namespace>) {
    this.switch = switchNamespace
    this.nodes = nodes
    this.#devices = new Map(this.ids.map((id) => [id, ['eth0']]))
  }

  /**
   * Creates a namespace for each node and connects it to the switch.
   *
   * @throws {Error} if the kernel rejects a step. No namespace is left behind
   */
  static async create(ids: readonly number[]): Promise<Network> {
    const switchNamespace = await Namespace.create('switch', [scratchDirectory, temporaryDirectory])
    const nodes = new Map<number, Namespace>()

    try {
      await addMountPoints(switchNamespace, privateDirectories, scratchDirectory)

      // Wait for every node even if one fails, so that we can close all that were created.
      const outcomes = await Promise.allSettled(
        ids.map((id) => switchNamespace.derive(hostnameOf(id), privateDirectories)),
      )
      for (const [index, id] of ids.entries()) {
        const outcome = outcomes[index]
        if (outcome?.status === 'fulfilled') nodes.set(id, outcome.value)
      }

      const failure = outcomes.find((outcome) => outcome.status === 'rejected')
      if (failure !== undefined) throw failure.reason

      await switchNamespace.ip(switchCommands(nodes))
      await Promise.all([...nodes].map(([id, node]) => node.ip(nodeCommands(id, ids))))
      return new Network(switchNamespace, nodes)
    } catch (error) {
      await Promise.all([switchNamespace, ...nodes.values()].map((namespace) => namespace.close()))
      throw error
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.switch, ...this.nodes.values()].map((namespace) => namespace.close()))
  }

  get ids(): number[] {
    return [...this.nodes.keys()]
  }

  namespaceOf(id: number): Namespace {
    return this.nodes.get(id) as Namespace
  }

  peersOf(id: number): number[] {
    return this.ids.filter((other) => other !== id)
  }

  isBlocked(from: number, to: number): boolean {
    return this.#blocked.has(directionKey(from, to))
  }

  /** Adds a device through which `from` sends to its peers. The current blocks apply to it as well. */
  async addDevice(from: number, device: string): Promise<void> {
    this.#devices.get(from)?.push(device)

    const commands = this.peersOf(from).map((to) => this.#peerCommand(from, to, device))
    await this.namespaceOf(from).ip(commands)
  }

  /** Blocks the directions for which `shouldBlock` returns true, and unblocks all others. */
  async setBlocked(shouldBlock: (from: number, to: number) => boolean): Promise<void> {
    await Promise.all(this.ids.map((from) => this.#setBlockedPeers(from, (to) => shouldBlock(from, to))))
  }

  async #setBlockedPeers(from: number, shouldBlock: (to: number) => boolean): Promise<void> {
    const changedPeers = this.peersOf(from).filter((to) => shouldBlock(to) !== this.isBlocked(from, to))
    for (const to of changedPeers) {
      if (this.isBlocked(from, to)) {
        this.#blocked.delete(directionKey(from, to))
      } else {
        this.#blocked.add(directionKey(from, to))
      }
    }

    const devices = this.#devices.get(from) ?? []
    const commands = devices.flatMap((device) =>
      changedPeers.map((to) => this.#peerCommand(from, to, device)),
    )
    if (commands.length > 0) await this.namespaceOf(from).ip(commands)
  }

  /** Returns the ip(8) command that brings one neighbour entry in line with the current blocks. */
  #peerCommand(from: number, to: number, device: string): string {
    const hardwareAddress = this.isBlocked(from, to) ? blackHoleAddress : hardwareAddressOf(to)
    return neighbourCommand(to, hardwareAddress, device)
  }
}

function directionKey(from: number, to: number): string {
  return `${from} ${to}`
}

/** Returns the ip(8) commands that create the bridge and connect each node to it with a veth pair. */
function switchCommands(nodes: Network['nodes']): string[] {
  const portCommands = [...nodes].flatMap(([id, node]) => [
    `link add port${id} type veth peer name eth0 address ${hardwareAddressOf(id)} netns ${node.pid}`,
    `link set port${id} master br0 up`,
    neighbourCommand(id, hardwareAddressOf(id), 'br0'),
  ])

  return [
    'link set lo up',
    `link add br0 address ${hardwareAddressOf(switchId)} type bridge mcast_snooping 0`,
    `address add ${addressOf(switchId)}/24 dev br0`,
    'link set br0 up',
    ...portCommands,
  ]
}

/** Returns the ip(8) commands that configure a node's end of its veth pair. */
function nodeCommands(id: number, ids: readonly number[]): string[] {
  const neighbourIds = [...ids.filter((other) => other !== id), switchId]
  return [
    'link set lo up',
    `address add ${addressOf(id)}/24 dev eth0`,
    'link set eth0 up',
    ...neighbourIds.map((other) => neighbourCommand(other, hardwareAddressOf(other), 'eth0')),
  ]
}

function neighbourCommand(id: number, hardwareAddress: string, device: string): string {
  return `neigh replace ${addressOf(id)} lladdr ${hardwareAddress} dev ${device} nud permanent`
}
