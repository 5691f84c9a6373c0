// One process in one group of a `MemoryNetwork`. Events wait here, because none may be delivered while the
// process calls the channel.

import { isolated } from '../errors.ts'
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
import { type GroupChange, ViewMerger } from '../ports/view-merger.ts'
import type { Client, Daemon } from './daemon.ts'
import type { Packet, Ring } from './ring.ts'

export interface ChannelOptions {
  readonly queueMessagesMax: number
  readonly messageBytesMax: number
  /** Whether the quorum service reports on a new ring before or after the ring's view. */
  readonly quorum: 'before' | 'after'
}

export interface Node {
  readonly daemon: Daemon
  /** The channels of the node's processes, whether their membership is up or down. */
  readonly channels: Set<MemoryChannel>
}

/** The functions of the network that a channel calls. */
export interface ChannelNetwork {
  /** Notifies the network that it has something to do. */
  wake(): void
  /** Whether the direct channel connects two processes. */
  connects(a: Member, b: Member): boolean
  sendTo(to: Member, delivery: DirectDelivery): void
}

export class MemoryChannel implements Channel, Client {
  readonly self: Member
  readonly group: string
  readonly messageBytesMax: number
  /** Fulfilled once the first membership has started. */
  readonly joined: Promise<Channel>
  readonly #node: Node
  readonly #options: ChannelOptions
  readonly sendTo?: (member: Member, bytes: Uint8Array) => void
  readonly #network: ChannelNetwork
  readonly #events: Fifo<TransportEvent | DirectEvent> = new Fifo()
  #listener: TransportListener | undefined
  readonly #direct: DirectListener | undefined
  /** The members of the last view, and those to which the direct channel is connected. */
  #members: readonly Member[] = []
  #connections: readonly Member[] = []
  #settle!: { resolve(channel: Channel): void; reject(error: Error): void }
  /** `killed`: the process counts as dead. Its code still runs, but `send` returns false. */
  #state: 'joining' | 'up' | 'down' | 'closed' | 'killed' = 'joining'
  #views: ViewMerger
  /** Ring of the quorum service's last report; `undefined` once the process has read it. */
  #quorumUnread: Ring | undefined
  /** True once `join` has returned the channel. No event is delivered before. */
  #handedOver = false
  #dispatching = false
  /** True if a `send` was rejected and no `drain` has followed. */
  #rejected = false
  /** Number of messages that were accepted and are not ordered yet. */
  #queued = 0
  /**
   * Position in `#events` after the first view of this membership. If the daemon dies, unread events from
   * this position on are lost.
   */
  #firstViewEnd = 0
  #drainPosition = -1

  constructor(
    node: Node,
    self: Member,
    group: string,
    {
      listener,
      direct,
    }: { readonly listener: TransportListener; readonly direct: DirectListener | undefined },
    options: ChannelOptions,
    network: ChannelNetwork,
  ) {
    this.#node = node
    this.self = self
    this.group = group
    this.#listener = listener
    this.#options = options
    this.messageBytesMax = options.messageBytesMax
    this.#network = network
    this.#direct = direct
    if (direct !== undefined) {
      this.sendTo = (member, bytes) => {
        checkMember(member)
        checkMessage(bytes, this.messageBytesMax)
        if (this.#isConnected(member)) {
          network.sendTo(member, { type: 'direct', from: self, bytes: new Uint8Array(bytes) })
        }
      }
    }
    this.#views = new ViewMerger(self)
    this.joined = new Promise((resolve, reject) => {
      this.#settle = { resolve, reject }
    })
  }

  /** Connects to the node's daemon: at first, and after each restart of the daemon. */
  connect(): void {
    this.#views = new ViewMerger(this.self)
    this.#node.daemon.connect(this)
    this.#network.wake()
  }

  send(bytes: Uint8Array): boolean {
    if (this.#state === 'closed') throw new Error('The channel is closed; join the group again to send.')
    checkMessage(bytes, this.messageBytesMax)
    if (this.#state !== 'up' || this.#queued >= this.#options.queueMessagesMax) {
      this.#rejected = true
      return false
    }
    this.#queued += 1
    this.#node.daemon.outgoing.push({
      kind: 'message',
      group: this.group,
      from: this.self,
      bytes: new Uint8Array(bytes),
      acceptedIn: this.#node.daemon.ring,
      onOrdered: this.#onOrdered,
      assemblers: null,
    })
    this.#network.wake()
    return true
  }

  /** Leaves the group. The daemon still sends all accepted messages. */
  async close(): Promise<void> {
    this.end('left')
  }

  /**
   * Ends the membership, because the process has closed the channel or died. The other members are notified.
   */
  end(reason: 'left' | 'process-died'): void {
    if (this.#state === 'closed' || this.#state === 'killed') return
    this.#state = reason === 'left' ? 'closed' : 'killed'
    this.#listener = undefined
    this.#node.daemon.disconnect(this, reason)
    this.#node.channels.delete(this)
    this.#network.wake()
  }

  message({ from, bytes }: Packet): void {
    this.#events.push({ type: 'message', from, bytes: new Uint8Array(bytes) })
  }

  receiveDirect(delivery: DirectDelivery): void {
    if (this.#isConnected(delivery.from)) this.#events.push(delivery)
  }

  /** Connects to the members of the view that the direct channel reaches, and reports a change. */
  updateConnections(): void {
    const { self } = this
    const members = this.#members.filter(
      (each) => !sameMember(each, self) && this.#network.connects(self, each),
    )
    if (members.length === this.#connections.length && members.every((each) => this.#isConnected(each))) {
      return
    }
    this.#connections = members
    this.#events.push({ type: 'connections', members })
  }

  #isConnected(member: Member): boolean {
    return this.#state === 'up' && this.#connections.some((each) => sameMember(each, member))
  }

  groupChanged(change: GroupChange): void {
    this.#deliver(this.#views.groupChanged(change))
  }

  ringChanged({ id, nodes }: Ring): void {
    this.#deliver(this.#views.ringChanged({ ring: id, nodeids: [...nodes] }))
  }

  /**
   * While the process joins, it reads the report immediately. Its first view can then say whether the ring is
   * quorate.
   */
  quorumReported(ring: Ring): void {
    this.#quorumUnread = ring
    if (this.#state !== 'up' || this.#options.quorum === 'before') this.readQuorum()
  }

  /** Reads what the quorum service has reported. Returns whether there was a report. */
  readQuorum(): boolean {
    const ring = this.#quorumUnread
    if (ring === undefined) return false
    this.#quorumUnread = undefined
    this.#deliver(this.#views.quorumReported({ ring: ring.id, quorate: ring.isQuorate }))
    return true
  }

  /** Ends the membership or the join, because the daemon has died. */
  lose(error: Error): void {
    this.#quorumUnread = undefined
    if (this.#state === 'joining') {
      this.#state = 'closed'
      this.#node.channels.delete(this)
      this.#settle.reject(error)
    }
    if (this.#state !== 'up') return
    this.#state = 'down'
    // If a `drain` is among the lost events, deliver another one later.
    if (this.#drainPosition >= Math.max(this.#firstViewEnd, this.#events.start)) this.#rejected = true
    this.#events.dropFrom(this.#firstViewEnd)
    this.#events.push({ type: 'down', error })
    this.#members = []
    this.#connections = []
    if (this.#direct !== undefined) this.#events.push({ type: 'connections', members: [] })
  }

  get hasEvents(): boolean {
    return this.#handedOver && !this.#dispatching && this.#listener !== undefined && this.#events.length > 0
  }

  get hasUnreadQuorum(): boolean {
    return this.#quorumUnread !== undefined
  }

  /**
   * Hands over the events that wait now, but none that the listener causes. Returns whether any event waited.
   */
  dispatchAll(): boolean {
    const happened = this.hasEvents
    for (let left = happened ? this.#events.length : 0; left > 0; left--) this.dispatch()
    return happened
  }

  /** Hands the oldest event to the process. */
  dispatch(): void {
    const event = this.#events.shift()
    if (event === undefined) return
    this.#dispatching = true
    isolated(() =>
      event.type === 'direct' || event.type === 'connections'
        ? this.#direct?.(event)
        : this.#listener?.(event),
    )
    this.#dispatching = false
  }

  #deliver(event: TransportEvent | undefined): void {
    if (event === undefined) return
    if (this.#state === 'up') this.#events.push(event)
    else this.#begin(event)
    if (event.type !== 'view') return
    this.#members = event.members
    this.updateConnections()
  }

  /** Delivers the first view of a membership. */
  #begin(view: TransportEvent): void {
    const isFirst = this.#state === 'joining'
    this.#state = 'up'
    this.#queued = 0
    if (!isFirst) this.#events.push({ type: 'up', self: this.self })
    this.#events.push(view)
    this.#firstViewEnd = this.#events.end
    this.#drainIfRoom()
    if (!isFirst) return
    this.#settle.resolve(this)
    void this.joined.then(() => {
      this.#handedOver = true
      this.#network.wake()
    })
  }

  readonly #onOrdered = (): void => {
    this.#queued -= 1
    this.#drainIfRoom()
  }

  #drainIfRoom(): void {
    if (!this.#rejected || this.#state !== 'up') return
    this.#rejected = false
    this.#drainPosition = this.#events.end
    this.#events.push({ type: 'drain' })
  }
}
