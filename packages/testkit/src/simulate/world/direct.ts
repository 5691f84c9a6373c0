// The direct channel of one node. Its faults are independent of the ring: it can connect nodes that the ring
// has lost, and fail between nodes of one ring.

import type { Member } from '@quorate/core'
import { sameMember } from '@quorate/core/internal/simulation'
import type { DirectDelivery, DirectEvent } from '@quorate/core/ports'
import type { Environment } from './environment.ts'

/**
 * A node's direct channel. `cut` closes its connections. `silent` drops all messages while the connections
 * stay open.
 */
export type DirectState = 'open' | 'cut' | 'silent'

/** One end of the direct channel: the connections and unread messages of one process. */
export class DirectEnd {
  /** The processes to which this end tries to connect. */
  #peers: readonly Member[] = []
  #connections: readonly Member[] = []
  readonly #inbox: DirectDelivery[] = []
  /** Copies of delivered messages. Each arrives again, just before a later message. */
  readonly #duplicates: DirectDelivery[] = []
  readonly #self: Member
  readonly #environment: Environment
  readonly #network: DirectNetwork

  constructor(self: Member, environment: Environment) {
    this.#self = self
    this.#environment = environment
    this.#network = environment.direct
    this.#network.ends[self.nodeid] = this
  }

  get isEmpty(): boolean {
    return this.#inbox.length === 0
  }

  /** Connects to the members of a view. In some runs, the connections to nodes that have left stay open. */
  view(members: readonly Member[]): void {
    const hasLeft = ({ nodeid }: Member): boolean => members.every((member) => member.nodeid !== nodeid)
    this.#peers = [...members, ...(this.#environment.traits.keepsDirect ? this.#peers.filter(hasLeft) : [])]
  }

  sendTo(to: Member, bytes: Uint8Array): void {
    const { states, ends } = this.#network
    const end = ends[to.nodeid]
    if (end === undefined || !sameMember(end.#self, to) || !this.#isConnected(to)) return
    const environment = this.#environment
    const { random, traits, calm } = environment
    const isOpen = [to, this.#self].every(({ nodeid }) => (states[nodeid] ?? 'open') === 'open')
    if (!isOpen || (!calm && random.oneIn(traits.directLossOneIn))) environment.count('direct message lost')
    else end.#inbox.push({ type: 'direct', from: this.#self, bytes })
  }

  /** Returns the next event for the process; `undefined` if there is none. */
  take(): DirectEvent | undefined {
    const reachable = this.#peers.filter((member) => this.#network.connects(this.#self, member))
    if (
      reachable.length !== this.#connections.length ||
      !reachable.every((each) => this.#isConnected(each))
    ) {
      this.#connections = reachable
      return { type: 'connections', members: reachable }
    }
    const { random, traits, calm, nowUs } = this.#environment
    if (this.isEmpty || (this.#network.slowUntilUs[this.#self.nodeid] ?? 0) > nowUs) return undefined
    const isDisordered = (): boolean => !calm && random.oneIn(traits.directDisorderOneIn)
    let delivery = isDisordered() ? this.#duplicates.shift() : undefined
    if (delivery !== undefined) this.#environment.count('direct message duplicated')
    else {
      const place = isDisordered() ? random.below(this.#inbox.length) : 0
      if (place > 0) this.#environment.count('direct messages reordered')
      delivery = this.#inbox.splice(place, 1)[0] as DirectDelivery
      if (isDisordered()) this.#duplicates.push(delivery)
    }
    return { ...delivery, bytes: new Uint8Array(delivery.bytes) }
  }

  #isConnected(member: Member): boolean {
    return this.#connections.some((each) => sameMember(each, member))
  }
}

/** The direct channels of all nodes. Each list is indexed by node id. */
export class DirectNetwork {
  /** The end of the node's latest process. */
  readonly ends: DirectEnd[] = []
  readonly states: DirectState[] = []
  /** Virtual time until which the node receives no direct message. */
  readonly slowUntilUs: number[] = []

  connects(a: Member, b: Member): boolean {
    return a.nodeid !== b.nodeid && this.states[a.nodeid] !== 'cut' && this.states[b.nodeid] !== 'cut'
  }
}
