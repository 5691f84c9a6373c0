// The network between the nodes: which nodes reach each other, when each packet arrives, and when nodes form
// a new ring. Real nodes search for each other only for a limited time, so a new ring can lack reachable
// nodes.

import { type Daemon, formRing } from '@quorate/core/internal/simulation'
import type { Environment } from './environment.ts'

/**
 * While faults occur, a healthy ring loses its token and forms again with probability 1 / this number per
 * check.
 */
const tokenLossOneIn = 100
/** Size of a node's receive window, in packets. The window starts with the next packet to deliver. */
const receiveAhead = 10

export class Network {
  readonly #environment: Environment
  readonly #daemons: readonly Daemon[]
  /** For each daemon, the number of its part of the network. Nodes in one part reach each other. */
  readonly #parts: number[]
  /** For each daemon, the daemons from which it receives nothing although it reaches them. */
  readonly #deafTo: readonly Set<Daemon>[]
  /** For each daemon, the living daemons of its ring from which it can receive packets. */
  readonly #sources: (readonly Daemon[])[]

  constructor(environment: Environment, daemons: readonly Daemon[]) {
    this.#environment = environment
    this.#daemons = daemons
    this.#parts = daemons.map(() => 0)
    this.#deafTo = daemons.map(() => new Set())
    this.#sources = daemons.map(() => [])
    this.refresh()
  }

  /** Called after a daemon has died or started. */
  refresh(): void {
    for (const [place, daemon] of this.#daemons.entries()) {
      this.#sources[place] = this.#reachable(place).filter(
        (other) => other.ring === daemon.ring && other !== daemon && !this.#deafTo[place]?.has(other),
      )
    }
  }

  partition(): void {
    const { random } = this.#environment
    const count = 1 + random.below(3)
    this.divide(this.#parts.map(() => random.below(count)))
  }

  /** @param parts for each daemon, the number of its part */
  divide(parts: readonly number[]): void {
    this.#connect(parts, 'connectivity changed')
  }

  heal(): void {
    this.#connect([], 'connectivity restored')
  }

  /** Makes some nodes deaf to this one. */
  makeOneWay(place: number): void {
    const daemon = this.#daemons[place] as Daemon
    if (!daemon.alive) return
    const { random } = this.#environment
    for (const [other, ignored] of this.#deafTo.entries()) {
      if (other !== place && random.oneIn(2)) ignored.add(daemon)
    }
    this.#environment.count('connection became one-way', daemon.nodeid)
    this.refresh()
  }

  /** Moves a node into a separate ring, as totem does with a node that has received nothing for long. */
  ringAlone(place: number): void {
    const daemon = this.#daemons[place] as Daemon
    if (!daemon.alive || daemon.ring.nodes.size === 1) return
    this.#environment.count('node moved into a separate ring')
    this.#formRing([daemon])
  }

  /** Lets a node receive a random part of the packets that it lacks. Returns whether it received any. */
  receive(place: number): boolean {
    const daemon = this.#daemons[place] as Daemon
    if (!daemon.alive) return false
    const { random, calm } = this.#environment
    const sources = this.#sources[place] as readonly Daemon[]
    const end = Math.min(daemon.ring.packets.end, daemon.next + receiveAhead)
    let received = false
    for (let position = daemon.next; position < end; position++) {
      if (!daemon.canReceive(position, sources) || !(calm || random.oneIn(2))) continue
      daemon.receive(position)
      received = true
    }
    return received
  }

  /** Lets a node check whether its ring still fits the network. Returns whether a new ring has formed. */
  reform(place: number): boolean {
    const daemon = this.#daemons[place] as Daemon
    if (!daemon.alive) return false
    const reachable = this.#reachable(place)
    const fromSameRing = reachable.filter(({ ring }) => ring === daemon.ring)
    const stable = fromSameRing.length === reachable.length && fromSameRing.length === daemon.ring.nodes.size
    const chosen = stable ? this.#loseToken(fromSameRing) : this.#choose(daemon, reachable, fromSameRing)
    if (chosen.length === 0) return false
    this.#formRing(chosen)
    return true
  }

  #connect(parts: readonly number[], event: 'connectivity changed' | 'connectivity restored'): void {
    for (let place = 0; place < this.#parts.length; place++) this.#parts[place] = parts[place] ?? 0
    for (const ignored of this.#deafTo) ignored.clear()
    this.#environment.count(event)
    this.#environment.note(() => `${event}: the nodes are now in the parts ${this.#parts.join(' ')}`)
    this.refresh()
  }

  #formRing(daemons: readonly Daemon[]): void {
    formRing(daemons)
    this.#environment.note(() => `new ring of nodes ${daemons.map(({ nodeid }) => nodeid)}`)
    this.refresh()
  }

  #reachable(place: number): Daemon[] {
    return this.#daemons.filter((daemon, other) => daemon.alive && this.#parts[other] === this.#parts[place])
  }

  #loseToken(fromSameRing: readonly Daemon[]): readonly Daemon[] {
    if (this.#environment.calm || !this.#environment.random.oneIn(tokenLossOneIn)) return []
    this.#environment.count('ring reformed with the same nodes')
    return fromSameRing
  }

  /**
   * Returns the nodes that form a ring now, usually all reachable ones. Returns none if that ring exists
   * already.
   */
  #choose(daemon: Daemon, reachable: readonly Daemon[], fromSameRing: readonly Daemon[]): readonly Daemon[] {
    const { random, calm } = this.#environment
    const chance = random.below(100)
    if (calm || chance < 55) return reachable
    const chosen = chance < 80 ? fromSameRing : reachable.filter((each) => each === daemon || random.oneIn(2))
    const same = chosen.length === daemon.ring.nodes.size && chosen.every(({ ring }) => ring === daemon.ring)
    if (same) return []
    if (chosen.length < reachable.length) this.#environment.count('ring that leaves reachable nodes out')
    return chosen
  }
}
