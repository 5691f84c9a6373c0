// The direct channel: TLS connections between the members of a group, on the addresses of Corosync's links.

import { CmapConnection } from '@quorate/cmap-config'
import type { Member } from '@quorate/core'
import type { DirectListener } from '@quorate/core/ports'
import type { Announcement, Endpoint } from '../frames.ts'
import { Peer } from './peer.ts'
import { Acceptor, KeyPair } from './tls.ts'

/** Interval of heartbeats. */
const tickMs = 1000

/** Corosync's default of `knet_link_priority`. */
const defaultLinkPriority = 1

interface DirectChannelOptions {
  readonly self: Member
  readonly messageBytesMax: number
  readonly listener: DirectListener
  /** Multicasts to the group. Returns false if nothing was sent. */
  announce(announcement: Announcement): boolean
}

const nameOf = ({ nodeid, pid }: Member): string => `${nodeid}:${pid}`

/** The direct connections of one membership. */
export class DirectChannel {
  readonly #options: DirectChannelOptions
  readonly #name: string
  readonly #keys = new KeyPair()
  readonly #endpoints: Endpoint[] = []
  /** By name. */
  readonly #peers = new Map<string, Peer>()
  readonly #acceptor = new Acceptor((name) => this.#peers.get(name))
  readonly #timer = setInterval(() => this.#tick(), tickMs).unref()
  /** Names of the other members of the view. */
  #others: readonly string[] = []
  #ticksSinceView = 0
  #nextAnnouncementTick = 0

  constructor(options: DirectChannelOptions) {
    this.#options = options
    this.#name = nameOf(options.self)
  }

  /**
   * Listens on each of the addresses. Call it before the first view. A failure causes only a warning: this
   * member can still dial the others, and the ring needs no connections.
   *
   * @param port 0 for any free port
   */
  async listen(hosts: Promise<readonly string[]>, port: number): Promise<void> {
    for (const host of (await hosts.catch(warnOfNoPort)) ?? []) {
      const endpoint = await this.#acceptor.listen({ host, port }).catch(warnOfNoPort)
      if (endpoint !== undefined) this.#endpoints.push(endpoint)
    }
  }

  /** Closes the connections to members that have left, and announces this member to new ones. */
  viewChanged(members: readonly Member[]): void {
    this.#others = members.map(nameOf).filter((name) => name !== this.#name)
    for (const name of this.#peers.keys()) if (!this.#others.includes(name)) this.#remove(name)
    this.#ticksSinceView = 0
    this.#nextAnnouncementTick = 0
    this.#announceIfDue()
  }

  /** Handles an announcement that the group has delivered. */
  announced(member: Member, { publicKey, endpoints }: Announcement): void {
    const name = nameOf(member)
    if (!this.#others.includes(name) || this.#peers.get(name)?.publicKey === publicKey) return
    // Both members reach the same decision, so a pair has one connection.
    const dials = endpoints.length > 0 && (this.#endpoints.length === 0 || this.#name < name)
    const [client, server] = dials ? [this.#name, name] : [name, this.#name]
    const psk = this.#keys.derivePsk(publicKey, client, server)
    if (psk === undefined) return
    const { messageBytesMax, listener } = this.#options
    const peer = new Peer({
      member,
      publicKey,
      psk,
      messageBytesMax,
      deliver: (bytes) => listener({ type: 'direct', from: member, bytes }),
      changed: () => listener({ type: 'connections', members: this.#connected() }),
    })
    this.#remove(name)
    this.#peers.set(name, peer)
    if (dials) peer.dial(endpoints, this.#name)
  }

  /** See `Channel.sendTo`. */
  sendTo(member: Member, bytes: Uint8Array): void {
    this.#peers.get(nameOf(member))?.send(bytes)
  }

  close(): void {
    clearInterval(this.#timer)
    this.#acceptor.close()
    this.viewChanged([])
  }

  #connected(): Member[] {
    return [...this.#peers.values()].filter((peer) => peer.connected).map((peer) => peer.member)
  }

  #remove(name: string): void {
    this.#peers.get(name)?.close()
    this.#peers.delete(name)
  }

  #tick(): void {
    for (const peer of this.#peers.values()) peer.tick()
    this.#ticksSinceView++
    this.#announceIfDue()
  }

  /**
   * A member without a connection may have missed the announcement in a merge (F2), so it is repeated. The
   * interval doubles, because the member may also be behind a firewall, or have no direct channel.
   */
  #announceIfDue(): void {
    if (this.#ticksSinceView < this.#nextAnnouncementTick) return
    if (this.#connected().length === this.#others.length) return
    const isSent = this.#options.announce({ publicKey: this.#keys.publicKey, endpoints: this.#endpoints })
    if (isSent) this.#nextAnnouncementTick = 2 * this.#ticksSinceView + 1
  }
}

/** Returns the IP addresses of this node's links, in the order in which Corosync prefers them. */
export async function readLinkAddresses(nodeid: number): Promise<string[]> {
  await using cmap = await CmapConnection.open({}, { autoDispatch: false })
  // The value looks like `r(0) ip(10.0.0.1) r(1) ip(10.1.0.1)`. Corosync has already resolved any host names.
  const links = await cmap.getOnThread(`runtime.members.${nodeid}.ip`, 'string')
  const keys = await cmap.keysOnThread('totem.interface.')
  const found: { address: string; priority: number }[] = []
  for (const [, link, address = ''] of links.matchAll(/r\((\d+)\) ip\(([^)]+)\)/g)) {
    const key = `totem.interface.${link}.knet_link_priority`
    found.push({
      address,
      priority: keys.includes(key) ? await cmap.getOnThread(key, 'uint8') : defaultLinkPriority,
    })
  }
  return found.sort((a, b) => b.priority - a.priority).map(({ address }) => address)
}

function warnOfNoPort(error: Error): undefined {
  const message =
    `The direct channel cannot listen: ${error.message}. Reads and state transfers may have to use the ring, which is ` +
    'slower. Free the port or choose another one, and restart this process.'
  process.emitWarning(message, { code: 'QUORATE_DIRECT_PORT' })
}
