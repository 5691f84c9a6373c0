// Connects one process to one group of a `MemoryNetwork`. The process sees it as a `Channel`, and the node's
// daemon (daemon.ts) sees it as a `Client`.
//
// A listener must never run while its process is calling the channel. The channel therefore only queues the
// events that the daemon reports, and the network *dispatches* them to the listener in a separate step.

import { runIsolated } from '../errors.ts'
import { Fifo } from '../fifo.ts'
import { sameMember } from '../model/identity.ts'
import type {
  Channel,
  DirectDelivery,
  DirectEvent,
  DirectListener,
  Member,
  TransportEvent,
  TransportListener,
} from '../ports/transport.ts'
import { checkMember, checkMessage } from '../ports/transport-arguments.ts'
import { type GroupChange, type RingChange, type RingQuorum, ViewMerger } from '../ports/view-merger.ts'
import type { Client, Daemon } from './daemon.ts'
import type { ResolvedNetworkOptions } from './memory-network-options.ts'
import type { Packet } from './ring.ts'

/** The node on which a channel's process runs. */
export interface ChannelHost {
  readonly daemon: Daemon

  /** The channels of all processes on the node, whether their membership is up or down. */
  readonly channels: Set<MemoryChannel>
}

/** The part of the network that a channel needs. */
export interface ChannelNetwork {
  /** Notifies the network that it has work to do. */
  wake(): void

  /** Whether two processes can reach each other on the direct channel. */
  canConnect(a: Member, b: Member): boolean

  sendTo(to: Member, delivery: DirectDelivery): void
}

interface ChannelSetup {
  readonly self: Member
  readonly group: string
  readonly listener: TransportListener
  readonly directListener: DirectListener | undefined
  readonly host: ChannelHost
  readonly network: ChannelNetwork
  readonly options: ResolvedNetworkOptions
}

/** In the state `'killed'`, the process counts as dead. Its code keeps running, but `send` returns false. */
type ChannelState = 'joining' | 'up' | 'down' | 'closed' | 'killed'

export class MemoryChannel implements Channel, Client {
  readonly self: Member
  readonly group: string
  readonly messageBytesMax: number

  /** Fulfilled once the first membership has started. */
  readonly joined: Promise<Channel>

  readonly sendTo?: (member: Member, bytes: Uint8Array) => void

  readonly #host: ChannelHost
  readonly #network: ChannelNetwork
  readonly #options: ResolvedNetworkOptions
  readonly #directListener: DirectListener | undefined
  #listener: TransportListener | undefined
  #joinResolvers!: { resolve(channel: Channel): void; reject(error: Error): void }

  #state: ChannelState = 'joining'
  #views: ViewMerger
  #viewMembers: readonly Member[] = []
  #directPeers: readonly Member[] = []

  /** The ring on which the quorum service last reported, until the process has read that report. */
  #unreadQuorum: RingQuorum | undefined

  readonly #events: Fifo<TransportEvent | DirectEvent> = new Fifo()
  #hasJoinReturned = false
  #isDispatching = false

  /**
   * Position in `#events` after the first view of this membership. If the daemon dies, unread events from
   * this position on are lost.
   */
  #firstViewEnd = 0

  /** Number of accepted messages that the daemon has not ordered yet. */
  #unorderedCount = 0

  /** True if a `send` was rejected and no `drain` has followed. */
  #owesDrain = false

  /** Position of the latest `drain` in `#events`. */
  #drainPosition = -1

  constructor({ self, group, listener, directListener, host, network, options }: ChannelSetup) {
    this.self = self
    this.group = group
    this.messageBytesMax = options.messageBytesMax
    this.#host = host
    this.#network = network
    this.#options = options
    this.#listener = listener
    this.#directListener = directListener
    this.#views = new ViewMerger(self)

    if (directListener !== undefined) this.sendTo = (member, bytes) => this.#sendDirect(member, bytes)

    this.joined = new Promise((resolve, reject) => {
      this.#joinResolvers = { resolve, reject }
    })
  }

  // Called by the process

  send(bytes: Uint8Array): boolean {
    if (this.#state === 'closed') throw new Error('The channel is closed; join the group again to send.')
    checkMessage(bytes, this.messageBytesMax)

    if (this.#state !== 'up' || this.#unorderedCount >= this.#options.queueMessagesMax) {
      this.#owesDrain = true
      return false
    }

    this.#unorderedCount += 1
    this.#host.daemon.outgoing.push({
      kind: 'message',
      group: this.group,
      from: this.self,
      bytes: new Uint8Array(bytes),
      acceptedIn: this.#host.daemon.ring,
      onOrdered: this.#onOrdered,
      assemblers: null,
    })
    this.#network.wake()
    return true
  }

  #sendDirect(member: Member, bytes: Uint8Array): void {
    checkMember(member)
    checkMessage(bytes, this.messageBytesMax)
    if (!this.#isConnectedTo(member)) return

    this.#network.sendTo(member, { type: 'direct', from: this.self, bytes: new Uint8Array(bytes) })
  }

  /** Leaves the group. The daemon still sends all accepted messages. */
  async close(): Promise<void> {
    this.disconnect('left')
  }

  // Called by the daemon

  message({ from, bytes }: Packet): void {
    this.#events.push({ type: 'message', from, bytes: new Uint8Array(bytes) })
  }

  groupChanged(change: GroupChange): void {
    this.#enqueue(this.#views.groupChanged(change))
  }

  ringChanged(change: RingChange): void {
    this.#enqueue(this.#views.ringChanged(change))
  }

  quorumReported(quorum: RingQuorum): void {
    this.#unreadQuorum = quorum

    // A joining process reads the report immediately, so its first view says whether the ring is quorate.
    if (this.#state !== 'up' || this.#options.quorum === 'before') this.readQuorum()
  }

  readonly #onOrdered = (): void => {
    this.#unorderedCount -= 1
    this.#enqueueDrainIfOwed()
  }

  // Called by the network

  /** Connects to the node's daemon, either for the first time or after the daemon has restarted. */
  connect(): void {
    this.#views = new ViewMerger(this.self)
    this.#host.daemon.connect(this)
    this.#network.wake()
  }

  /** Removes the process from the group permanently. The daemon passes `reason` on to the other members. */
  disconnect(reason: 'left' | 'process-died'): void {
    if (this.#state === 'closed' || this.#state === 'killed') return

    this.#state = reason === 'left' ? 'closed' : 'killed'
    this.#listener = undefined
    this.#host.daemon.disconnect(this, reason)
    this.#host.channels.delete(this)
    this.#network.wake()
  }

  daemonDied(error: Error): void {
    this.#unreadQuorum = undefined

    if (this.#state === 'joining') this.#failJoin(error)
    else if (this.#state === 'up') this.#loseMembership(error)
  }

  receiveDirect(delivery: DirectDelivery): void {
    if (this.#isConnectedTo(delivery.from)) this.#events.push(delivery)
  }

  /** Works out which members of the view the direct channel can reach, and reports any change. */
  updateConnections(): void {
    const peers = this.#viewMembers.filter(
      (member) => !sameMember(member, this.self) && this.#network.canConnect(this.self, member),
    )
    const isUnchanged =
      peers.length === this.#directPeers.length && peers.every((peer) => this.#isConnectedTo(peer))
    if (isUnchanged) return

    this.#directPeers = peers
    this.#events.push({ type: 'connections', members: peers })
  }

  get hasUnreadQuorum(): boolean {
    return this.#unreadQuorum !== undefined
  }

  readQuorum(): void {
    const quorum = this.#unreadQuorum
    if (quorum === undefined) return

    this.#unreadQuorum = undefined
    this.#enqueue(this.#views.quorumReported(quorum))
  }

  /** The network must check this before it calls `dispatch` or `dispatchAll`. */
  get canDispatch(): boolean {
    const isListening = this.#hasJoinReturned && this.#listener !== undefined
    return isListening && !this.#isDispatching && this.#events.length > 0
  }

  /** Dispatches the events that are already queued, but not those that the listener causes meanwhile. */
  dispatchAll(): void {
    for (let remaining = this.#events.length; remaining > 0; remaining--) this.dispatch()
  }

  /** Passes the oldest event to its listener. */
  dispatch(): void {
    const event = this.#events.shift()
    if (event === undefined) return

    this.#isDispatching = true
    runIsolated(() => {
      if (event.type === 'direct' || event.type === 'connections') this.#directListener?.(event)
      else this.#listener?.(event)
    })
    this.#isDispatching = false
  }

  // Membership

  /** Queues the output of the `ViewMerger`, whose first event is always the first view of a membership. */
  #enqueue(event: TransportEvent | undefined): void {
    if (event === undefined) return

    if (this.#state === 'up') this.#events.push(event)
    else this.#startMembership(event)

    if (event.type === 'view') {
      this.#viewMembers = event.members
      this.updateConnections()
    }
  }

  #startMembership(firstView: TransportEvent): void {
    const isRejoin = this.#state !== 'joining'
    this.#state = 'up'
    this.#unorderedCount = 0

    if (isRejoin) this.#events.push({ type: 'up', self: this.self })
    this.#events.push(firstView)
    this.#firstViewEnd = this.#events.end
    this.#enqueueDrainIfOwed()

    if (!isRejoin) this.#completeJoin()
  }

  #loseMembership(error: Error): void {
    this.#state = 'down'

    // If a `drain` is among the events that are about to be lost, the process needs another one later.
    const firstLostPosition = Math.max(this.#firstViewEnd, this.#events.start)
    if (this.#drainPosition >= firstLostPosition) this.#owesDrain = true
    this.#events.dropFrom(firstLostPosition)
    this.#events.push({ type: 'down', error })

    this.#viewMembers = []
    this.#directPeers = []
    if (this.#directListener !== undefined) this.#events.push({ type: 'connections', members: [] })
  }

  #completeJoin(): void {
    this.#joinResolvers.resolve(this)

    // No event may be dispatched before `join` has returned the channel.
    void this.joined.then(() => {
      this.#hasJoinReturned = true
      this.#network.wake()
    })
  }

  #failJoin(error: Error): void {
    this.#state = 'closed'
    this.#host.channels.delete(this)
    this.#joinResolvers.reject(error)
  }

  #enqueueDrainIfOwed(): void {
    if (!this.#owesDrain || this.#state !== 'up') return

    this.#owesDrain = false
    this.#drainPosition = this.#events.end
    this.#events.push({ type: 'drain' })
  }

  #isConnectedTo(member: Member): boolean {
    return this.#state === 'up' && this.#directPeers.some((peer) => sameMember(peer, member))
  }
}
