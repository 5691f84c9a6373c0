// The direct channel, which carries point-to-point messages outside of Corosync's ring. It can lose, delay,
// duplicate and reorder messages. Its faults are independent of the ring, so it may connect nodes that are in
// different rings, and fail between nodes in the same ring.

import type { Member } from '@quorate/core'
import { sameMember } from '@quorate/core/internal/simulation'
import type { DirectDelivery, DirectEvent } from '@quorate/core/ports'
import type { Environment } from './environment.ts'

/** `cut` closes a node's connections, whereas `silent` keeps them open but drops all messages. */
export type DirectState = 'open' | 'cut' | 'silent'

/** The connections and unread messages of one process. */
export class DirectEndpoint {
  /** The processes to which this endpoint tries to connect. */
  #peers: readonly Member[] = []

  /** The connections that were last reported to the process. */
  #connections: readonly Member[] = []

  readonly #inbox: DirectDelivery[] = []

  /** Copies of delivered messages. Each may arrive again, just before a later message. */
  readonly #duplicates: DirectDelivery[] = []

  readonly #self: Member
  readonly #environment: Environment
  readonly #network: DirectNetwork

  constructor(self: Member, environment: Environment) {
    this.#self = self
    this.#environment = environment
    this.#network = environment.direct
    this.#network.endpoints[self.nodeid] = this
  }

  get isEmpty(): boolean {
    return this.#inbox.length === 0
  }

  /** Connects to the members of a view. In some runs, the connections to nodes that have left stay open. */
  updatePeers(members: readonly Member[]): void {
    const hasLeft = (peer: Member): boolean => members.every(({ nodeid }) => nodeid !== peer.nodeid)
    const lingeringPeers = this.#environment.traits.keepsDirect ? this.#peers.filter(hasLeft) : []
    this.#peers = [...members, ...lingeringPeers]
  }

  sendTo(receiver: Member, bytes: Uint8Array): void {
    // The receiver's node may have started another process in the meantime.
    const endpoint = this.#network.endpoints[receiver.nodeid]
    if (endpoint === undefined || !sameMember(endpoint.#self, receiver)) return
    if (!this.#isConnected(receiver)) return

    const isOpen = this.#network.isOpen(receiver) && this.#network.isOpen(this.#self)
    const isLost = !isOpen || this.#drawFault(this.#environment.traits.directLossOneIn)
    if (isLost) {
      this.#environment.count('direct message lost')
    } else {
      endpoint.#inbox.push({ type: 'direct', from: this.#self, bytes })
    }
  }

  /** Returns the next event for the process, if any. A change of connections comes before all messages. */
  readNext(): DirectEvent | undefined {
    const reachable = this.#peers.filter((peer) => this.#network.canConnect(this.#self, peer))
    if (!this.#matchesConnections(reachable)) {
      this.#connections = reachable
      return { type: 'connections', members: reachable }
    }

    const slowUntilUs = this.#network.slowUntilUs[this.#self.nodeid] ?? 0
    if (this.isEmpty || slowUntilUs > this.#environment.nowUs) return undefined

    const delivery = this.#maybeDequeueDuplicate() ?? this.#dequeueMessage()
    return { ...delivery, bytes: new Uint8Array(delivery.bytes) }
  }

  #maybeDequeueDuplicate(): DirectDelivery | undefined {
    if (!this.#drawFault(this.#environment.traits.directDisorderOneIn)) return undefined

    const duplicate = this.#duplicates.shift()
    if (duplicate !== undefined) this.#environment.count('direct message duplicated')
    return duplicate
  }

  /** Removes a message from the inbox, usually the oldest, and sometimes keeps a copy to deliver again. */
  #dequeueMessage(): DirectDelivery {
    const { random, traits } = this.#environment

    const index = this.#drawFault(traits.directDisorderOneIn) ? random.below(this.#inbox.length) : 0
    if (index > 0) this.#environment.count('direct messages reordered')

    const delivery = this.#inbox.splice(index, 1)[0] as DirectDelivery
    if (this.#drawFault(traits.directDisorderOneIn)) this.#duplicates.push(delivery)
    return delivery
  }

  #drawFault(oneIn: number): boolean {
    const { isCalm, random } = this.#environment
    return !isCalm && random.oneIn(oneIn)
  }

  #matchesConnections(peers: readonly Member[]): boolean {
    return peers.length === this.#connections.length && peers.every((peer) => this.#isConnected(peer))
  }

  #isConnected(member: Member): boolean {
    return this.#connections.some((peer) => sameMember(peer, member))
  }
}

/** The direct channels of all nodes. Each list is indexed by node id. */
export class DirectNetwork {
  /** The endpoint of the node's latest process. */
  readonly endpoints: DirectEndpoint[] = []

  readonly states: DirectState[] = []

  /** Virtual time until which the node receives no direct message. */
  readonly slowUntilUs: number[] = []

  isOpen({ nodeid }: Member): boolean {
    const state = this.states[nodeid] ?? 'open'
    return state === 'open'
  }

  canConnect(a: Member, b: Member): boolean {
    return a.nodeid !== b.nodeid && this.states[a.nodeid] !== 'cut' && this.states[b.nodeid] !== 'cut'
  }
}
