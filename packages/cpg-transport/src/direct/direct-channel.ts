// The direct channel carries messages from one member of a group to another over TLS, bypassing Corosync's
// ring but using the same network addresses.
//
// Members discover each other through the group. After a view (a new list of members), a member that lacks a
// connection multicasts an announcement with its public key and the endpoints that it listens on. A member
// whose announcement we have received becomes a peer, and one side of each pair then dials the other.

import type { Member } from '@quorate/core'
import type { DirectListener } from '@quorate/core/ports'
import type { Announcement, Endpoint } from '../frames.ts'
import { Acceptor } from './acceptor.ts'
import { Peer } from './peer.ts'
import { KeyPair } from './tls.ts'

/** Ticks drive both the heartbeats and the repeated announcements. */
const tickIntervalMs = 1000

interface DirectChannelOptions {
  readonly self: Member
  readonly messageBytesMax: number
  readonly listener: DirectListener

  /** Multicasts an announcement to the group. Returns false if nothing was sent. */
  announce(announcement: Announcement): boolean
}

/** Maintains this process's direct connections from its join until it leaves the group. */
export class DirectChannel {
  readonly #options: DirectChannelOptions
  readonly #localName: string
  readonly #keys = new KeyPair()
  readonly #localEndpoints: Endpoint[] = []

  readonly #peersByName = new Map<string, Peer>()
  readonly #acceptor = new Acceptor((name) => this.#peersByName.get(name))

  /** Names of the other members in the current view, whether or not they have announced themselves. */
  #otherMembers: readonly string[] = []

  readonly #tickTimer = setInterval(() => this.#tick(), tickIntervalMs).unref()
  #ticksSinceView = 0
  #nextAnnouncementTick = 0

  constructor(options: DirectChannelOptions) {
    this.#options = options
    this.#localName = memberName(options.self)
  }

  /**
   * Listens on each of the addresses, which must happen before the first view. A failure only causes a
   * warning, because this member can still dial the others, and the ring works without direct connections.
   *
   * @param port the TCP port, or 0 for any free port
   */
  async listen(hostLookup: Promise<readonly string[]>, port: number): Promise<void> {
    const hosts = await hostLookup.catch(warnOfListenFailure)
    if (hosts === undefined) return

    for (const host of hosts) {
      const endpoint = await this.#acceptor.listen({ host, port }).catch(warnOfListenFailure)
      if (endpoint !== undefined) this.#localEndpoints.push(endpoint)
    }
  }

  /** Disconnects from the members that have left, and announces this member to any new ones. */
  handleView(members: readonly Member[]): void {
    this.#otherMembers = members.map(memberName).filter((name) => name !== this.#localName)

    for (const name of this.#peersByName.keys()) {
      if (!this.#otherMembers.includes(name)) this.#removePeer(name)
    }

    this.#ticksSinceView = 0
    this.#nextAnnouncementTick = 0
    this.#announceIfDue()
  }

  /** Makes the sender of an announcement a peer, replacing the existing peer if its key has changed. */
  handleAnnouncement(member: Member, { publicKey, endpoints }: Announcement): void {
    const name = memberName(member)
    const isRepeat = this.#peersByName.get(name)?.publicKey === publicKey
    if (isRepeat || !this.#otherMembers.includes(name)) return

    const shouldDial = this.#shouldDial(name, endpoints)
    const clientName = shouldDial ? this.#localName : name
    const serverName = shouldDial ? name : this.#localName
    const psk = this.#keys.derivePsk(publicKey, clientName, serverName)
    if (psk === undefined) return

    const peer = this.#createPeer(member, publicKey, psk)
    this.#removePeer(name)
    this.#peersByName.set(name, peer)

    if (shouldDial) peer.dial(endpoints, this.#localName)
  }

  /** See `Channel.sendTo`. */
  sendTo(member: Member, bytes: Uint8Array): void {
    this.#peersByName.get(memberName(member))?.send(bytes)
  }

  close(): void {
    clearInterval(this.#tickTimer)
    this.#acceptor.close()

    // An empty view disconnects all peers.
    this.handleView([])
  }

  /** Both members of a pair apply this rule, so that at most one of them dials. */
  #shouldDial(peerName: string, peerEndpoints: readonly Endpoint[]): boolean {
    if (peerEndpoints.length === 0) return false
    if (this.#localEndpoints.length === 0) return true
    return this.#localName < peerName
  }

  #createPeer(member: Member, publicKey: string, psk: Buffer): Peer {
    const { messageBytesMax, listener } = this.#options

    return new Peer({
      member,
      publicKey,
      psk,
      messageBytesMax,
      onMessage: (bytes) => listener({ type: 'direct', from: member, bytes }),
      onConnectionChange: () => listener({ type: 'connections', members: this.#listConnectedMembers() }),
    })
  }

  #removePeer(name: string): void {
    this.#peersByName.get(name)?.close()
    this.#peersByName.delete(name)
  }

  #listConnectedMembers(): Member[] {
    const peers = [...this.#peersByName.values()]
    return peers.filter((peer) => peer.isConnected).map((peer) => peer.member)
  }

  #tick(): void {
    for (const peer of this.#peersByName.values()) peer.tick()

    this.#ticksSinceView += 1
    this.#announceIfDue()
  }

  /**
   * Repeats our announcement while any member is unconnected, since it may have missed the announcement when
   * two rings merged (F2 in docs/internals/corosync.md). The interval doubles each time, because that member
   * may also be behind a firewall or have no direct channel at all.
   */
  #announceIfDue(): void {
    if (this.#ticksSinceView < this.#nextAnnouncementTick) return

    const isFullyConnected = this.#listConnectedMembers().length === this.#otherMembers.length
    if (isFullyConnected) return

    const announcement = { publicKey: this.#keys.publicKey, endpoints: this.#localEndpoints }
    const wasSent = this.#options.announce(announcement)
    if (wasSent) this.#nextAnnouncementTick = 2 * this.#ticksSinceView + 1
  }
}

/** Returns the name by which a member identifies itself in the TLS handshake. */
function memberName({ nodeid, pid }: Member): string {
  return `${nodeid}:${pid}`
}

function warnOfListenFailure(error: Error): undefined {
  const message =
    `The direct channel cannot listen: ${error.message}. ` +
    'Reads and state transfers may have to use the ring, which is slower. ' +
    'Free the port or choose another one, and restart this process.'
  process.emitWarning(message, { code: 'QUORATE_DIRECT_PORT' })
}
