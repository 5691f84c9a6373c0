// Delays and drops packets that a node sends. The node routes them into a VXLAN tunnel, at whose other end
// relay.ts receives them. Linux has netem for the same purpose, but not in every kernel.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { addressOf, hardwareAddressOf, switchId } from './corosync-files.ts'
import { directPorts } from './frame.ts'
import { nodeArguments } from './namespace.ts'
import type { Network } from './network.ts'
import type { RelayOrder } from './relay.ts'
import { detach, ended, isAlive, within } from './wait.ts'

/** Delay and loss, drawn at random for each packet. With jitter, packets can overtake each other. */
export interface Impairment {
  /** Additional time in ms from sender to receiver; 0 by default. */
  readonly delayMs?: number
  /** The delay of each packet is random, from `delayMs - jitterMs` to `delayMs + jitterMs`; 0 by default. */
  readonly jitterMs?: number
  /** Part of the packets that is lost, from 0 to 1; 0 by default. */
  readonly lossRatio?: number
}

/** Checks the values, and adds the defaults. */
export function completeImpairment(impairment: Impairment): Required<Impairment> {
  const { delayMs = 0, jitterMs = 0, lossRatio = 0 } = impairment
  for (const [name, value] of Object.entries({ delayMs, jitterMs })) {
    if (!(value >= 0 && value <= 60_000)) throw new RangeError(`${name} is ${value}; it must be 0 to 60000.`)
  }
  if (!(lossRatio >= 0 && lossRatio <= 1)) {
    throw new RangeError(`lossRatio is ${lossRatio}; it must be 0 to 1.`)
  }
  return { delayMs, jitterMs, lossRatio }
}

/** All packets, or only those of the replicas' direct channel. */
export type Traffic = 'all' | 'direct'

const device = 'vx0'
/** Routing tables. A packet without a route in the table of the direct channel uses the main table. */
const tables = { all: 'main', direct: '100' } as const

export class Impairer {
  readonly #network: Network
  /** By node: the nodes to which its packets go through the relay. */
  readonly #detours = { all: new Map<number, number[]>(), direct: new Map<number, number[]>() }
  /** Started with the first impairment. */
  #relay: Promise<ChildProcess> | undefined

  constructor(network: Network) {
    this.#network = network
  }

  async impair({ to, ...order }: RelayOrder): Promise<void> {
    const { from, traffic } = order
    const peers = this.#network.peersOf(from).filter((peer) => to.includes(peer))
    const before = this.#detours[traffic].get(from) ?? []
    if (before.length === 0 && peers.length === 0) return
    this.#detours[traffic].set(from, peers)
    await this.#order({ ...order, to: peers })
    const route = (peer: number): string =>
      `${addressOf(peer)}/32 dev ${device} src ${addressOf(from)} table ${tables[traffic]}`
    await this.#network
      .namespaceOf(from)
      .ip([
        ...before.filter((peer) => !peers.includes(peer)).map((peer) => `route del ${route(peer)}`),
        ...peers.map((peer) => `route replace ${route(peer)}`),
      ])
  }

  async #order(order: RelayOrder): Promise<void> {
    this.#relay ??= this.#start()
    const relay = await this.#relay
    if (!isAlive(relay)) throw new Error('The relay for impaired packets has exited; see its standard error.')
    relay.send(order)
  }

  async #start(): Promise<ChildProcess> {
    await Promise.all(this.#network.ids.map((id) => this.#addTunnel(id)))
    const program = fileURLToPath(new URL(`./relay${extname(import.meta.url)}`, import.meta.url))
    const relay = this.#network.switch.spawn(process.execPath, nodeArguments(program), {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      detached: true,
    })
    const listens = Promise.race([once(relay, 'message'), ended(relay)])
    await within(listens, 'the relay for impaired packets')
    if (!isAlive(relay)) {
      throw new Error('The relay for impaired packets did not start; see its standard error.')
    }
    detach(relay)
    relay.channel?.unref()
    return relay
  }

  async #addTunnel(id: number): Promise<void> {
    const tunnel = `id 5 local ${addressOf(id)} remote ${addressOf(switchId)} dstport 4789 nolearning`
    const ports = directPorts.map(({ min, max }) => `${min}-${max}`)
    await this.#network.namespaceOf(id).ip([
      `link add ${device} address ${hardwareAddressOf(id)} mtu 1500 type vxlan ${tunnel}`,
      // Without gso_max_segs 1, the relay would receive many TCP packets as one, and delay or drop them
      // together.
      `link set ${device} up gso_max_segs 1`,
      ...ports.flatMap((sport) =>
        ports.map((dport) => `rule add ipproto tcp sport ${sport} dport ${dport} table ${tables.direct}`),
      ),
    ])
    await this.#network.addDevice(id, device)
  }
}
