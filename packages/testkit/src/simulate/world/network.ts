// The network between the Corosync daemons. It decides which nodes can reach each other, when each packet
// arrives, and when nodes form a new ring, the set of daemons that currently share one message order.
//
// Changing the connectivity changes no ring. As in a real cluster, the daemons notice only later (`reform`).

import { type Daemon, formRing } from '@quorate/core/internal/simulation'
import type { Environment } from './environment.ts'

/** In the faulty phase, a healthy ring loses its token and forms again at one in this many checks. */
const tokenLossOneIn = 100

/** Size of a node's receive window, which starts at the next packet to deliver. */
const receiveWindowPackets = 10

const partitionSidesMax = 3

/**
 * In the faulty phase, the chance that a new ring has all reachable nodes, or only the reachable nodes of the
 * old ring. In the remaining cases, it has a random subset.
 */
const allReachablePercent = 55
const oldRingPercent = 25

/** A daemon and its connectivity. */
interface Host {
  readonly daemon: Daemon

  /** Hosts on the same side of a partition can reach each other. */
  side: number

  /** Daemons whose packets do not arrive here, although the opposite direction works. */
  readonly blockedSenders: Set<Daemon>

  /** The live daemons in the same ring whose packets do arrive. Computed by `refresh`. */
  sources: readonly Daemon[]
}

export class Network {
  readonly #environment: Environment
  readonly #hosts: readonly Host[]

  /** @param daemons ordered by node id, starting at 1 */
  constructor(environment: Environment, daemons: readonly Daemon[]) {
    this.#environment = environment
    this.#hosts = daemons.map((daemon) => ({
      daemon,
      side: 0,
      blockedSenders: new Set<Daemon>(),
      sources: [],
    }))
    this.refresh()
  }

  /** Recomputes which daemons each host can receive from. Call this after a daemon has died or started. */
  refresh(): void {
    for (const host of this.#hosts) {
      const { daemon, blockedSenders } = host
      host.sources = this.#listReachable(host).filter(
        (peer) => peer.ring === daemon.ring && peer !== daemon && !blockedSenders.has(peer),
      )
    }
  }

  /** @param sides for each node, in order, the side of the partition that it is on */
  partition(sides: readonly number[]): void {
    this.#setConnectivity(sides, 'connectivity changed')
  }

  partitionAtRandom(): void {
    const { random } = this.#environment
    const sideCount = 1 + random.below(partitionSidesMax)
    this.partition(this.#hosts.map(() => random.below(sideCount)))
  }

  isolate(nodeid: number): void {
    this.partition(this.#hosts.map(({ daemon }) => (daemon.nodeid === nodeid ? 1 : 0)))
  }

  heal(): void {
    const sides = this.#hosts.map(() => 0)
    this.#setConnectivity(sides, 'connectivity restored')
  }

  /** Stops a node's packets from reaching a random subset of the other nodes. */
  makeOneWay(nodeid: number): void {
    const sender = this.#hostOf(nodeid).daemon
    if (!sender.alive) return

    for (const { daemon, blockedSenders } of this.#hosts) {
      if (daemon !== sender && this.#environment.random.oneIn(2)) blockedSenders.add(sender)
    }

    this.#environment.count('connection became one-way', nodeid)
    this.refresh()
  }

  /** Moves a node into a separate ring, as Corosync does when a node has received nothing for a long time. */
  formRingAlone(nodeid: number): void {
    const { daemon } = this.#hostOf(nodeid)
    if (!daemon.alive || daemon.ring.nodes.size === 1) return

    this.#environment.count('node moved into a separate ring')
    this.#formRing([daemon])
  }

  /** Lets a node receive some of the packets that it is missing. Returns whether it received any. */
  receive(nodeid: number): boolean {
    const { daemon, sources } = this.#hostOf(nodeid)
    if (!daemon.alive) return false

    const { random, isCalm } = this.#environment
    const windowEnd = Math.min(daemon.ring.packets.end, daemon.next + receiveWindowPackets)

    let hasReceived = false
    for (let position = daemon.next; position < windowEnd; position++) {
      if (!daemon.canReceive(position, sources)) continue

      if (isCalm || random.oneIn(2)) {
        daemon.receive(position)
        hasReceived = true
      }
    }
    return hasReceived
  }

  /** Lets a node check whether its ring still matches the network. Returns whether a new ring has formed. */
  reform(nodeid: number): boolean {
    const host = this.#hostOf(nodeid)
    const { daemon } = host
    if (!daemon.alive) return false

    const reachable = this.#listReachable(host)
    if (matchesRing(reachable, daemon)) return this.#maybeLoseToken(reachable)

    const members = this.#drawRingMembers(daemon, reachable)
    if (matchesRing(members, daemon)) return false

    if (members.length < reachable.length) this.#environment.count('ring that leaves reachable nodes out')
    this.#formRing(members)
    return true
  }

  /** Occasionally makes a healthy ring form again, and returns whether it did. */
  #maybeLoseToken(members: readonly Daemon[]): boolean {
    const { random, isCalm } = this.#environment
    if (isCalm || !random.oneIn(tokenLossOneIn)) return false

    this.#environment.count('ring reformed with the same nodes')
    this.#formRing(members)
    return true
  }

  /** Real daemons search for each other only for a limited time, so a new ring may lack reachable nodes. */
  #drawRingMembers(initiator: Daemon, reachable: readonly Daemon[]): readonly Daemon[] {
    const { random, isCalm } = this.#environment
    const roll = random.below(100)

    if (isCalm || roll < allReachablePercent) return reachable
    if (roll < allReachablePercent + oldRingPercent) {
      return reachable.filter(({ ring }) => ring === initiator.ring)
    }
    return reachable.filter((daemon) => daemon === initiator || random.oneIn(2))
  }

  #formRing(members: readonly Daemon[]): void {
    formRing(members)
    this.#environment.log(() => `new ring of nodes ${members.map(({ nodeid }) => nodeid)}`)
    this.refresh()
  }

  #setConnectivity(sides: readonly number[], event: 'connectivity changed' | 'connectivity restored'): void {
    for (const [index, host] of this.#hosts.entries()) {
      host.side = sides[index] ?? 0
      host.blockedSenders.clear()
    }

    this.#environment.count(event)
    this.#environment.log(
      () => `${event}: the nodes are now in the parts ${this.#hosts.map(({ side }) => side).join(' ')}`,
    )
    this.refresh()
  }

  /** Returns the live daemons on a host's side of the partition, including its own. */
  #listReachable(host: Host): Daemon[] {
    const reachable: Daemon[] = []
    for (const { daemon, side } of this.#hosts) {
      if (daemon.alive && side === host.side) reachable.push(daemon)
    }
    return reachable
  }

  #hostOf(nodeid: number): Host {
    return this.#hosts[nodeid - 1] as Host
  }
}

/** Returns whether `candidates` are exactly the members of a daemon's ring, and all are still in it. */
function matchesRing(candidates: readonly Daemon[], { ring }: Daemon): boolean {
  return candidates.length === ring.nodes.size && candidates.every((candidate) => candidate.ring === ring)
}
