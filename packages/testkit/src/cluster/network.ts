// The network of a cluster. Each node is a network namespace with the device eth0. A bridge in another
// namespace, the switch, connects them. For each peer, a node has a fixed neighbour entry with the peer's
// hardware address. To block packets, the sender's entry for the receiver gets an address that nobody has.

import {
  addressOf,
  hardwareAddressOf,
  hostnameOf,
  nobody,
  privateDirectories,
  switchId,
} from './corosync-files.ts'
import { addMountPoints } from './mount-points.ts'
import { Namespace } from './namespace.ts'

export class Network {
  /** Contains the bridge, and no Corosync. */
  readonly switch: Namespace
  /** By nodeid, in ascending order. */
  readonly nodes: ReadonlyMap<number, Namespace>
  readonly #blocked = new Set<string>()
  /**
   * By nodeid: devices through which the node sends to its peers. Each device has its own neighbour entries.
   */
  readonly #devices: ReadonlyMap<number, string[]>

  private constructor(hub: Namespace, nodes: ReadonlyMap<number, Namespace>) {
    this.switch = hub
    this.nodes = nodes
    this.#devices = new Map(this.ids.map((id) => [id, ['eth0']]))
  }

  /**
   * Creates a namespace for each node, and connects them to the switch.
   *
   * @throws {Error} the kernel rejects a step. No namespace is left
   */
  static async create(ids: readonly number[]): Promise<Network> {
    const scratch = '/dev/shm'
    const hub = await Namespace.create('switch', [scratch])
    let nodes: Namespace[] = []
    try {
      await addMountPoints(hub, privateDirectories, scratch)
      const outcomes = await Promise.allSettled(
        ids.map((id) => hub.derive(hostnameOf(id), privateDirectories)),
      )
      nodes = outcomes.filter((outcome) => outcome.status === 'fulfilled').map(({ value }) => value)
      for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason
      const network = new Network(hub, new Map(nodes.map((node, place) => [ids[place] as number, node])))
      await hub.ip(switchCommands(network.nodes))
      await Promise.all([...network.nodes].map(([id, node]) => node.ip(nodeCommands(id, ids))))
      return network
    } catch (error) {
      await Promise.all([hub, ...nodes].map((namespace) => namespace.close()))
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
    return this.#blocked.has(`${from} ${to}`)
  }

  /** Adds a device through which `from` sends to its peers. The current blocks apply to it as well. */
  async addDevice(from: number, device: string): Promise<void> {
    this.#devices.get(from)?.push(device)
    await this.namespaceOf(from).ip(this.peersOf(from).map((to) => this.#neighbour(from, to, device)))
  }

  /** Blocks exactly the directions for which `isBlocked` returns true. */
  async setBlocked(isBlocked: (from: number, to: number) => boolean): Promise<void> {
    const changes = this.ids.map(async (from) => {
      const changed = this.peersOf(from).filter((to) => isBlocked(from, to) !== this.isBlocked(from, to))
      for (const to of changed) {
        if (this.isBlocked(from, to)) this.#blocked.delete(`${from} ${to}`)
        else this.#blocked.add(`${from} ${to}`)
      }
      const devices = this.#devices.get(from) ?? []
      const commands = devices.flatMap((device) => changed.map((to) => this.#neighbour(from, to, device)))
      if (commands.length > 0) await this.namespaceOf(from).ip(commands)
    })
    await Promise.all(changes)
  }

  #neighbour(from: number, to: number, device: string): string {
    return neighbour(to, this.isBlocked(from, to) ? nobody : hardwareAddressOf(to), device)
  }
}

function switchCommands(nodes: Network['nodes']): string[] {
  const ports = [...nodes].flatMap(([id, node]) => [
    `link add port${id} type veth peer name eth0 address ${hardwareAddressOf(id)} netns ${node.pid}`,
    `link set port${id} master br0 up`,
    neighbour(id, hardwareAddressOf(id), 'br0'),
  ])
  return [
    'link set lo up',
    `link add br0 address ${hardwareAddressOf(switchId)} type bridge mcast_snooping 0`,
    `address add ${addressOf(switchId)}/24 dev br0`,
    'link set br0 up',
    ...ports,
  ]
}

function nodeCommands(id: number, ids: readonly number[]): string[] {
  const others = [...ids.filter((other) => other !== id), switchId]
  return [
    'link set lo up',
    `address add ${addressOf(id)}/24 dev eth0`,
    'link set eth0 up',
    ...others.map((other) => neighbour(other, hardwareAddressOf(other), 'eth0')),
  ]
}

function neighbour(id: number, hardwareAddress: string, device: string): string {
  return `neigh replace ${addressOf(id)} lladdr ${hardwareAddress} dev ${device} nud permanent`
}
