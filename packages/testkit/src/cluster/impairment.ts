// Impairs the network by delaying or dropping a node's outgoing packets. The node routes them into a VXLAN
// tunnel that leads to the relay process (relay.ts), which decides the fate of each packet. Linux's netem
// would do the same job, but not every kernel includes it.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { addressOf, hardwareAddressOf, switchId } from './corosync-files.ts'
import { directPorts, vxlanPort } from './frame.ts'
import { nodeArguments } from './namespace.ts'
import type { Network } from './network.ts'
import type { RelayRule } from './relay.ts'
import { detach, ended, isAlive, within } from './wait.ts'

const delayMsMax = 60_000
const tunnelDevice = 'vx0'

/** A packet on the direct channel falls back to the main table if its own table has no route for it. */
const routingTables = { all: 'main', direct: '100' } as const

/** Delay and loss, drawn at random for each packet. With jitter, packets can overtake each other. */
export interface Impairment {
  /** Added one-way latency; 0 by default. */
  readonly delayMs?: number

  /** Each packet's delay varies between `delayMs - jitterMs` and `delayMs + jitterMs`; 0 by default. */
  readonly jitterMs?: number

  /** Fraction of packets to drop, from 0 to 1; 0 by default. */
  readonly lossRatio?: number
}

/**
 * Validates an impairment and fills in the defaults.
 *
 * @throws {RangeError} if a value is out of range
 */
export function completeImpairment(impairment: Impairment): Required<Impairment> {
  const { delayMs = 0, jitterMs = 0, lossRatio = 0 } = impairment

  checkRange('delayMs', delayMs, delayMsMax)
  checkRange('jitterMs', jitterMs, delayMsMax)
  checkRange('lossRatio', lossRatio, 1)
  return { delayMs, jitterMs, lossRatio }
}

function checkRange(name: string, value: number, max: number): void {
  const isInRange = value >= 0 && value <= max
  if (!isInRange) throw new RangeError(`${name} is ${value}; it must be 0 to ${max}.`)
}

/** All packets, or only those on the replicas' direct channel. */
export type Traffic = 'all' | 'direct'

/** Manages the relay process and the routes that divert packets to it. */
export class Impairer {
  readonly #network: Network

  /** For each kind of traffic, maps a sender to the peers that it currently reaches through the relay. */
  readonly #relayedPeers = { all: new Map<number, number[]>(), direct: new Map<number, number[]>() }

  /** Started lazily, on the first impairment. */
  #relay: Promise<ChildProcess> | undefined

  constructor(network: Network) {
    this.#network = network
  }

  /** Replaces the rule for one sender and kind of traffic. A rule with an empty `to` ends the impairment. */
  async impair(rule: RelayRule): Promise<void> {
    const { from, to, traffic } = rule
    const peers = this.#network.peersOf(from).filter((peer) => to.includes(peer))
    const oldPeers = this.#relayedPeers[traffic].get(from) ?? []
    if (oldPeers.length === 0 && peers.length === 0) return

    this.#relayedPeers[traffic].set(from, peers)
    await this.#sendRule({ ...rule, to: peers })

    const removedPeers = oldPeers.filter((peer) => !peers.includes(peer))
    const commands = [
      ...removedPeers.map((peer) => `route del ${formatRoute(rule, peer)}`),
      ...peers.map((peer) => `route replace ${formatRoute(rule, peer)}`),
    ]
    await this.#network.namespaceOf(from).ip(commands)
  }

  async #sendRule(rule: RelayRule): Promise<void> {
    this.#relay ??= this.#startRelay()
    const relay = await this.#relay
    if (!isAlive(relay)) throw new Error('The relay for impaired packets has exited; see its standard error.')

    relay.send(rule)
  }

  async #startRelay(): Promise<ChildProcess> {
    await Promise.all(this.#network.ids.map((id) => this.#addTunnel(id)))

    const script = fileURLToPath(new URL(`./relay${extname(import.meta.url)}`, import.meta.url))
    const relay = this.#network.switch.spawn(process.execPath, nodeArguments(script), {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      detached: true,
    })

    const listeningOrExited = Promise.race([once(relay, 'message'), ended(relay)])
    await within(listeningOrExited, 'the relay for impaired packets')
    if (!isAlive(relay)) {
      throw new Error('The relay for impaired packets did not start; see its standard error.')
    }

    detach(relay)
    relay.channel?.unref()
    return relay
  }

  async #addTunnel(id: number): Promise<void> {
    const vxlanOptions = `id 5 local ${addressOf(id)} remote ${addressOf(switchId)} dstport ${vxlanPort} nolearning`

    await this.#network.namespaceOf(id).ip([
      `link add ${tunnelDevice} address ${hardwareAddressOf(id)} mtu 1500 type vxlan ${vxlanOptions}`,
      // Without gso_max_segs 1, the relay would get many TCP packets as one, and delay or drop them together.
      `link set ${tunnelDevice} up gso_max_segs 1`,
      ...directChannelCommands(),
    ])
    await this.#network.addDevice(id, tunnelDevice)
  }
}

function formatRoute({ from, traffic }: RelayRule, peer: number): string {
  return `${addressOf(peer)}/32 dev ${tunnelDevice} src ${addressOf(from)} table ${routingTables[traffic]}`
}

/** Returns the ip(8) commands that make the direct channel use its own routing table. */
function directChannelCommands(): string[] {
  const portRanges = directPorts.map(({ min, max }) => `${min}-${max}`)
  return portRanges.flatMap((sport) =>
    portRanges.map(
      (dport) => `rule add ipproto tcp sport ${sport} dport ${dport} table ${routingTables.direct}`,
    ),
  )
}
