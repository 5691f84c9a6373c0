// Generates the nemesis's faults from a seed, as an endless sequence of episodes. An episode is a quiet
// period followed by a short burst of faults. The same seed always yields the same sequence.

import { Random } from '../simulate/world/random.ts'
import {
  type Fault,
  type FaultKind,
  isMtuFault,
  isPartition,
  type LinkFault,
  type PartitionFault,
  type ProcessFault,
} from './faults.ts'

/** A few faults that overlap or follow one another closely. */
export interface Episode {
  /** Time in ms without faults before the episode. */
  readonly quietMs: number

  /**
   * Periods in which only some clients work. All clients are idle until the first shift starts. If there are
   * no shifts, all clients work throughout.
   */
  readonly shifts: readonly Shift[]

  readonly faults: readonly ScheduledFault[]
}

/** From `beginMs` on, only the clients of these nodes work. */
export interface Shift {
  /** Time in ms since the start of the episode. */
  readonly beginMs: number

  readonly working: readonly number[]
}

export interface ScheduledFault {
  /** Time in ms since the start of the episode. */
  readonly beginMs: number

  readonly lastsMs: number
  readonly fault: Fault
}

/** Relative frequency and maximum duration of each kind. `lastsMsMin` is added to the duration. */
const profiles: { readonly [Kind in FaultKind]: { readonly weight: number; readonly lastsMsMax: number } } = {
  'kill-daemon': { weight: 3, lastsMsMax: 3000 },
  'pause-daemon': { weight: 6, lastsMsMax: 4000 },
  'kill-replica': { weight: 4, lastsMsMax: 1500 },
  'pause-replica': { weight: 3, lastsMsMax: 4000 },
  'kill-node': { weight: 2, lastsMsMax: 3000 },
  'pause-node': { weight: 2, lastsMsMax: 3000 },
  'kill-all': { weight: 2, lastsMsMax: 1500 },
  isolate: { weight: 4, lastsMsMax: 3000 },
  split: { weight: 3, lastsMsMax: 3000 },
  // The longer ones last for several attempts to form a ring.
  'break-pair': { weight: 4, lastsMsMax: 10_000 },
  slow: { weight: 2, lastsMsMax: 4000 },
  lossy: { weight: 3, lastsMsMax: 4000 },
  // Half of these faults are survivable, and half stall the ring.
  'small-mtu': { weight: 6, lastsMsMax: 8000 },
  'slow-direct': { weight: 3, lastsMsMax: 4000 },
  // Connections survive the shorter cuts, and time out in the longer ones.
  'cut-direct': { weight: 3, lastsMsMax: 8000 },
}

/** Kinds of faults that `nextSingleFault` does not use. */
const excludedFromSingle: readonly FaultKind[] = [
  'kill-all',
  'split',
  'break-pair',
  'slow-direct',
  'cut-direct',
]

const lastsMsMin = 50
const quietMsMax = 1500
const faultsPerEpisodeMax = 4

/** One in this many episodes is special: one long fault if `longMs` is set, and a stale delivery if not. */
const specialEpisodeOneIn = 3

/** One in this many single faults is short, so that it ends while the group may still be reacting to it. */
const shortSingleFaultOneIn = 3

/** Maximum time between the starts of two faults, which is about as long as Corosync takes to form a ring. */
const gapMsMax = 1500

/** With the timeouts that the nemesis uses, every lease is renewed at least once in this period. */
const renewalPeriodMs = 5000

/** Corosync's packets still fit into this MTU if it uses the `knet_mtu` from `quorate cluster init`. */
const survivableMtuBytes = 1400

/** With this MTU, a node receives Corosync's token but no large packets, which stalls the whole ring. */
const stallingMtuBytes = 1000

const lossPerMilleMax = 100
const delayMsMax = { slow: 25, 'slow-direct': 250 }

/** The phases of a stale delivery episode. */
const staleDelivery = {
  /** Time to form a new ring: the token timeout of 500 ms, the consensus, and a margin for a busy host. */
  newRingMs: 1400,

  /** Time in which the clients of the other nodes commit commands. */
  commitMs: 300,

  /** The paused node's clients wait up to this time plus `lastsMsMin`, so their deadline must be longer. */
  waitMsMax: 600,
}

export interface ScheduleOptions {
  /** True if services keep their state when killed, in which case they are sometimes all killed together. */
  readonly durable: boolean

  /**
   * If set, about every third episode is a single fault of this duration, which can be chosen to exceed the
   * TTL of leases. Clients are then never idle.
   */
  readonly longMs?: number
}

export class Schedule {
  readonly #random: Random

  /** Each kind of fault, repeated according to its weight. */
  readonly #weightedKinds: readonly FaultKind[]

  readonly #nodes: readonly number[]
  readonly #longMs: number | undefined

  constructor(seed: number, nodeCount: number, { durable, longMs }: ScheduleOptions) {
    this.#random = new Random(seed)
    this.#nodes = Array.from({ length: nodeCount }, (_, index) => index + 1)
    this.#longMs = longMs

    // Without storage, a group would not survive `kill-all`.
    this.#weightedKinds = Object.entries(profiles)
      .filter(([kind]) => durable || kind !== 'kill-all')
      .flatMap(([kind, { weight }]) => Array<FaultKind>(weight).fill(kind as FaultKind))
  }

  next(): Episode {
    const quietMs = this.#random.below(quietMsMax)
    const isSpecial = this.#random.oneIn(specialEpisodeOneIn)

    if (!isSpecial) return this.#drawBurst(quietMs)
    if (this.#longMs === undefined) return this.#drawStaleDelivery(quietMs)

    const longFault = { ...this.#drawTimedFault(), beginMs: 0, lastsMs: this.#longMs }
    return { quietMs, shifts: [], faults: [longFault] }
  }

  /**
   * Draws a fault that affects only the returned `node` and usually lasts for `longMs`. Its start is delayed
   * at random, so that it can hit a lease at any point between two renewals.
   */
  nextSingleFault(longMs: number): ScheduledFault & { readonly node: number } {
    const kinds = this.#weightedKinds.filter((kind) => !excludedFromSingle.includes(kind))
    const { fault, lastsMs: shortMs } = this.#drawTimedFault(kinds)

    const beginMs = this.#random.below(renewalPeriodMs)
    const lastsMs = this.#random.oneIn(shortSingleFaultOneIn) ? shortMs : longMs
    return { beginMs, lastsMs, ...this.#confineToOneNode(fault) }
  }

  #confineToOneNode(fault: Fault): { fault: Fault; node: number } {
    // The smaller MTU would stall the other nodes too.
    if (isMtuFault(fault)) return { fault: { ...fault, mtuBytes: survivableMtuBytes }, node: fault.node }
    if ('node' in fault) return { fault, node: fault.node }

    if (isPartition(fault)) {
      const isolatedNode = fault.groups[0]?.[0] as number
      return { fault, node: isolatedNode }
    }

    const node = this.#random.pick(this.#nodes)
    return { fault: { ...(fault as LinkFault), nodes: [node] }, node }
  }

  #drawBurst(quietMs: number): Episode {
    const count = 1 + this.#random.below(faultsPerEpisodeMax)
    const faults: ScheduledFault[] = []

    let beginMs = 0
    while (faults.length < count) {
      faults.push({ beginMs, ...this.#drawTimedFault() })
      beginMs += this.#random.below(gapMsMax)
    }
    return { quietMs, shifts: [], faults }
  }

  /**
   * Draws an episode that provokes a stale delivery:
   *
   * 1. One daemon is paused while all clients are idle.
   * 2. Once the other nodes have formed a ring without it, their clients commit a few commands.
   * 3. The clients on the paused node send commands, and its daemon resumes.
   *
   * The daemon often still delivers those commands in the old ring, to its own replica alone. A replica that
   * trusted such a delivery would lose commands and return stale reads.
   */
  #drawStaleDelivery(quietMs: number): Episode {
    const { newRingMs, commitMs, waitMsMax } = staleDelivery
    const node = this.#random.pick(this.#nodes)
    const otherNodes = this.#nodes.filter((other) => other !== node)

    const sendAtMs = newRingMs + commitMs
    const lastsMs = sendAtMs + lastsMsMin + this.#random.below(waitMsMax)

    return {
      quietMs,
      shifts: [
        { beginMs: newRingMs, working: otherNodes },
        { beginMs: sendAtMs, working: [node] },
      ],
      faults: [{ beginMs: 0, lastsMs, fault: { kind: 'pause-daemon', node } }],
    }
  }

  #drawTimedFault(kinds: readonly FaultKind[] = this.#weightedKinds): Omit<ScheduledFault, 'beginMs'> {
    const kind = this.#random.pick(kinds)
    const lastsMs = lastsMsMin + this.#random.below(profiles[kind].lastsMsMax)
    return { lastsMs, fault: drawFault(this.#random, kind, this.#nodes) }
  }
}

function drawFault(random: Random, kind: FaultKind, nodes: readonly number[]): Fault {
  switch (kind) {
    case 'isolate':
    case 'split':
      return drawPartition(random, kind, nodes)
    case 'slow':
    case 'lossy':
    case 'slow-direct':
    case 'cut-direct':
      return drawLinkFault(random, kind, nodes)
    case 'break-pair':
      return { kind, pair: shuffle(random, nodes).slice(0, 2) as [number, number] }
    case 'kill-all':
      return { kind }
    case 'small-mtu':
      return { kind, node: random.pick(nodes), mtuBytes: random.pick([stallingMtuBytes, survivableMtuBytes]) }
    default:
      return { kind, node: random.pick(nodes) } satisfies ProcessFault
  }
}

function drawPartition(
  random: Random,
  kind: PartitionFault['kind'],
  nodes: readonly number[],
): PartitionFault {
  const shuffled = shuffle(random, nodes)
  const firstGroupSize = kind === 'isolate' ? 1 : Math.floor(nodes.length / 2)

  const groups = [shuffled.slice(0, firstGroupSize), shuffled.slice(firstGroupSize)]
  return { kind, groups: groups.map(sortNodes) }
}

function drawLinkFault(random: Random, kind: LinkFault['kind'], allNodes: readonly number[]): LinkFault {
  const shuffled = shuffle(random, allNodes)
  const count = 1 + random.below(allNodes.length)
  const nodes = sortNodes(shuffled.slice(0, count))

  if (kind === 'lossy') {
    const lossPerMille = 1 + random.below(lossPerMilleMax)
    return { kind, nodes, delayMs: 0, jitterMs: 0, lossRatio: lossPerMille / 1000 }
  }
  if (kind === 'cut-direct') return { kind, nodes, delayMs: 0, jitterMs: 0, lossRatio: 1 }

  const delayMs = 1 + random.below(delayMsMax[kind])
  return { kind, nodes, delayMs, jitterMs: random.below(delayMs), lossRatio: 0 }
}

function sortNodes(nodes: readonly number[]): number[] {
  return nodes.toSorted((a, b) => a - b)
}

/** Returns the nodes in random order, using a Fisher-Yates shuffle. */
function shuffle(random: Random, nodes: readonly number[]): number[] {
  const shuffled = [...nodes]

  for (let index = shuffled.length - 1; index > 0; index--) {
    const swapIndex = random.below(index + 1)
    const node = shuffled[index] as number
    shuffled[index] = shuffled[swapIndex] as number
    shuffled[swapIndex] = node
  }
  return shuffled
}
