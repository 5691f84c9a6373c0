// The faults of the nemesis, their random schedule, and what several concurrent faults mean for each node.

import { Random } from '../simulate/world/random.ts'

export interface ProcessFault {
  /**
   * `kill-…` kills a process, and starts it again when the fault ends. `pause-…` pauses it (SIGSTOP), and
   * lets it continue when the fault ends. `…-node` affects both the daemon and the replica.
   */
  readonly kind: `${'kill' | 'pause'}-${'daemon' | 'replica' | 'node'}`
  readonly node: number
}

/**
 * Kills the daemons and replicas of all nodes together, as a power failure does. Only for replicas with
 * storage.
 */
export interface PowerFault {
  readonly kind: 'kill-all'
}

export interface PartitionFault {
  readonly kind: 'isolate' | 'split'
  /** Nodes of different groups do not reach each other. Each node is in one group. */
  readonly groups: readonly (readonly number[])[]
}

/** Two nodes do not reach each other, but both reach all others. Corosync then forms no stable ring. */
export interface PairFault {
  readonly kind: 'break-pair'
  readonly pair: readonly [number, number]
}

/**
 * Delays or loses packets that these nodes send. `…-direct` affects only the direct channel, and not the
 * ring.
 */
export interface LinkFault {
  readonly kind: 'slow' | 'lossy' | 'slow-direct' | 'cut-direct'
  readonly nodes: readonly number[]
  readonly delayMs: number
  readonly jitterMs: number
  readonly lossRatio: number
}

/** The node's MTU shrinks, so that larger packets to this node are silently lost. */
export interface MtuFault {
  readonly kind: 'small-mtu'
  readonly node: number
  readonly mtuBytes: number
}

const normalMtuBytes = 1500

/** Corosync's packets still fit if it has the `knet_mtu` of `quorate cluster init`. */
const survivableMtuBytes = 1400

/** The node receives Corosync's token, but no large packet, which stalls the whole ring. */
const stallingMtuBytes = 1000

export type Fault = ProcessFault | PowerFault | PartitionFault | PairFault | LinkFault | MtuFault

export type FaultKind = Fault['kind']

/** Returns whether the fault kills one replica, which then loses everything that it has not stored. */
export function killsReplica(fault: Fault): fault is ProcessFault {
  return fault.kind === 'kill-replica' || fault.kind === 'kill-node'
}

export function describeFault(fault: Fault): string {
  if (isMtuFault(fault)) return `${fault.kind} ${fault.node} (${fault.mtuBytes} bytes)`
  if ('node' in fault) return `${fault.kind} ${fault.node}`
  if ('groups' in fault) return `${fault.kind} ${fault.groups.map((group) => group.join(',')).join(' | ')}`
  if ('pair' in fault) return `${fault.kind} ${fault.pair.join(' and ')}`
  if (!('nodes' in fault)) return fault.kind
  const { kind, nodes, delayMs, jitterMs, lossRatio } = fault
  const what = lossRatio === 0 ? `${delayMs} ± ${jitterMs} ms` : `${(100 * lossRatio).toFixed(1)} % lost`
  return `${kind} ${nodes.join(',')} (${what})`
}

export type ProcessCondition = 'running' | 'paused' | 'dead'

export interface NodeCondition {
  readonly daemon: ProcessCondition
  readonly replica: ProcessCondition
  /** The latest fault of the node's links. */
  readonly link: LinkFault | null
  /** The latest fault of the node's direct channel. */
  readonly direct: LinkFault | null
  readonly mtuBytes: number
}

/**
 * Returns the condition that all current faults together cause. `faults` is in the order in which they
 * started.
 */
export function nodeCondition(node: number, faults: readonly Fault[]): NodeCondition {
  const links = faults.filter(isLinkFault).filter(({ nodes }) => nodes.includes(node))
  const mtuFaults = faults.filter(isMtuFault).filter((fault) => fault.node === node)

  return {
    daemon: processCondition(node, faults, 'daemon'),
    replica: processCondition(node, faults, 'replica'),
    link: links.findLast(({ kind }) => !isDirect(kind)) ?? null,
    direct: links.findLast(({ kind }) => isDirect(kind)) ?? null,
    mtuBytes: Math.min(normalMtuBytes, ...mtuFaults.map(({ mtuBytes }) => mtuBytes)),
  }
}

/** Returns groups of nodes that reach each other, because no present partition separates them. */
export function connectedGroups(nodes: readonly number[], faults: readonly Fault[]): number[][] {
  const partitions = faults.filter(isPartition)
  const sideOf = (node: number): string =>
    partitions.map(({ groups }) => groups.findIndex((group) => group.includes(node))).join()
  const groups = new Map<string, number[]>()
  for (const node of nodes) groups.set(sideOf(node), [...(groups.get(sideOf(node)) ?? []), node])
  return [...groups.values()]
}

/** Returns the pairs of nodes that do not reach each other, even if no partition separates them. */
export const brokenPairs = (faults: readonly Fault[]): PairFault['pair'][] =>
  faults.flatMap((fault) => ('pair' in fault ? [fault.pair] : []))

function processCondition(
  node: number,
  faults: readonly Fault[],
  what: 'daemon' | 'replica',
): ProcessCondition {
  const kinds = faults.flatMap((fault) => ('node' in fault && fault.node === node ? [fault.kind] : []))
  const hit = (how: 'kill' | 'pause'): boolean =>
    kinds.includes(`${how}-${what}`) || kinds.includes(`${how}-node`)
  if (hit('kill') || faults.some(({ kind }) => kind === 'kill-all')) return 'dead'
  return hit('pause') ? 'paused' : 'running'
}

const isLinkFault = (fault: Fault): fault is LinkFault => 'delayMs' in fault
const isMtuFault = (fault: Fault): fault is MtuFault => fault.kind === 'small-mtu'
const isDirect = (kind: FaultKind) => kind === 'slow-direct' || kind === 'cut-direct'
const isPartition = (fault: Fault): fault is PartitionFault => 'groups' in fault

/** A few faults that overlap or follow one another closely. */
export interface Episode {
  /** Time in ms without faults before the episode. */
  readonly quietMs: number
  /**
   * Periods in which only some clients work. Before the first one, all are idle. If the list is empty, all
   * work.
   */
  readonly shifts: readonly Shift[]
  readonly faults: readonly Scheduled[]
}

/** From `beginMs` on, only the clients of these nodes work. */
export interface Shift {
  /** Time in ms since the start of the episode. */
  readonly beginMs: number
  readonly working: readonly number[]
}

export interface Scheduled {
  /** Time in ms since the start of the episode. */
  readonly beginMs: number
  readonly lastsMs: number
  readonly fault: Fault
}

/** Relative frequency and maximum duration of each kind. `lastsMsMin` is added to the duration. */
const kinds: { readonly [Kind in FaultKind]: { readonly weight: number; readonly lastsMsMax: number } } = {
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

const lastsMsMin = 50
const quietMsMax = 1500
const faultsMax = 4
/**
 * One in this many episodes is special: a single long fault if `longMs` is given, and `#deliversAlone`
 * otherwise.
 */
const aloneEvery = 3
/** Maximum time in ms between the beginnings of two faults. Corosync takes about as long to form a ring. */
const gapMsMax = 1500
/** Time in ms in which each lease is renewed at least once, with the timeouts of the nemesis. */
const renewalMs = 5000
// Durations of `#deliversAlone`, which pauses the daemon of one node:
/**
 * Time in ms for a new ring: a token timeout of 500 ms, the consensus after it, and some time for a busy
 * host.
 */
const ringMs = 1400
/** Time in ms in which the clients of the other nodes commit commands. */
const othersMs = 300
/**
 * The clients of the paused node wait for its daemon for at most `lastsMsMin + askedMsMax` ms. The deadline
 * of their commands must be longer.
 */
const askedMsMax = 600

export interface ScheduleOptions {
  /**
   * True if services keep their state when they are killed. Then all of them are sometimes killed at the same
   * time.
   */
  readonly durable: boolean
  /**
   * If given, about every third episode is a single fault of this duration in ms, for example longer than
   * leases. With this option, clients are never idle.
   */
  readonly longMs?: number
}

/** The endless sequence of episodes of one seed. */
export class Schedule {
  readonly #random: Random
  /** Each kind of fault, as often as its weight says. */
  readonly #bag: readonly FaultKind[]
  readonly #nodes: readonly number[]
  readonly #longMs: number | undefined

  constructor(seed: number, nodes: number, { durable, longMs }: ScheduleOptions) {
    this.#random = new Random(seed)
    this.#longMs = longMs
    this.#bag = Object.entries(kinds)
      // Without storage, a group would not survive `kill-all`.
      .filter(([kind]) => durable || kind !== 'kill-all')
      .flatMap(([kind, { weight }]) => Array<FaultKind>(weight).fill(kind as FaultKind))
    this.#nodes = Array.from({ length: nodes }, (_, place) => place + 1)
  }

  next(): Episode {
    const quietMs = this.#random.below(quietMsMax)
    if (!this.#random.oneIn(aloneEvery)) return this.#many(quietMs)
    const lastsMs = this.#longMs
    if (lastsMs === undefined) return this.#deliversAlone(quietMs)
    return { quietMs, shifts: [], faults: [{ ...this.#draw(), beginMs: 0, lastsMs }] }
  }

  /**
   * Returns a fault that touches only `node`. `beginMs` lets it hit leases at any point between two renewals.
   *
   * @param longMs duration of two in three faults. The others end while the group may still be reacting to
   * them
   */
  single(longMs: number): Scheduled & { readonly node: number } {
    const random = this.#random
    const wider: readonly FaultKind[] = ['kill-all', 'split', 'break-pair']
    const { fault, lastsMs } = this.#draw(
      this.#bag.filter((kind) => !wider.includes(kind) && !isDirect(kind)),
    )
    const times = { beginMs: random.below(renewalMs), lastsMs: random.oneIn(3) ? lastsMs : longMs }

    if (isMtuFault(fault)) {
      // The smaller MTU would stall the other nodes, too.
      return { ...times, fault: { ...fault, mtuBytes: survivableMtuBytes }, node: fault.node }
    }
    if ('node' in fault) return { ...times, fault, node: fault.node }
    if (isPartition(fault)) return { ...times, fault, node: fault.groups[0]?.[0] as number }
    const node = random.pick(this.#nodes)
    return { ...times, fault: { ...(fault as LinkFault), nodes: [node] }, node }
  }

  #many(quietMs: number): Episode {
    const random = this.#random
    let beginMs = 0
    const faults = Array.from({ length: 1 + random.below(faultsMax) }, () => {
      const scheduled = { beginMs, ...this.#draw() }
      beginMs += random.below(gapMsMax)
      return scheduled
    })
    return { quietMs, shifts: [], faults }
  }

  /**
   * Pauses a daemon while all clients are idle. When the other nodes have a ring without it, their clients
   * commit a few commands. Then the clients of the paused daemon's node send commands, and the daemon
   * continues. The daemon often still delivers these commands in the old ring, to its own replica alone. A
   * replica that trusted such a delivery would lose commands and return stale reads.
   */
  #deliversAlone(quietMs: number): Episode {
    const node = this.#random.pick(this.#nodes)
    const others = this.#nodes.filter((other) => other !== node)
    const askMs = ringMs + othersMs
    const lastsMs = askMs + lastsMsMin + this.#random.below(askedMsMax)
    return {
      quietMs,
      shifts: [
        { beginMs: ringMs, working: others },
        { beginMs: askMs, working: [node] },
      ],
      faults: [{ beginMs: 0, lastsMs, fault: { kind: 'pause-daemon', node } }],
    }
  }

  #draw(bag: readonly FaultKind[] = this.#bag): Omit<Scheduled, 'beginMs'> {
    const kind = this.#random.pick(bag)
    const lastsMs = lastsMsMin + this.#random.below(kinds[kind].lastsMsMax)
    return { lastsMs, fault: drawFault(this.#random, kind, this.#nodes) }
  }
}

function drawFault(random: Random, kind: FaultKind, all: readonly number[]): Fault {
  if (kind === 'isolate' || kind === 'split') return drawPartition(random, kind, all)
  if (kind === 'slow' || kind === 'lossy' || isDirect(kind)) return drawLinks(random, kind, all)
  if (kind === 'break-pair') return { kind, pair: shuffle(random, all).slice(0, 2) as [number, number] }
  if (kind === 'kill-all') return { kind }
  if (kind === 'small-mtu') {
    return { kind, node: random.pick(all), mtuBytes: random.pick([stallingMtuBytes, survivableMtuBytes]) }
  }
  return { kind, node: random.pick(all) } satisfies ProcessFault
}

function drawPartition(random: Random, kind: PartitionFault['kind'], all: readonly number[]): PartitionFault {
  const shuffled = shuffle(random, all)
  const size = kind === 'isolate' ? 1 : Math.floor(all.length / 2)
  const parts = [shuffled.slice(0, size), shuffled.slice(size)]
  return { kind, groups: parts.map((part) => part.sort((a, b) => a - b)) }
}

function drawLinks(random: Random, kind: LinkFault['kind'], all: readonly number[]): LinkFault {
  const nodes = shuffle(random, all).slice(0, 1 + random.below(all.length))
  nodes.sort((a, b) => a - b)
  if (kind === 'lossy') {
    return { kind, nodes, delayMs: 0, jitterMs: 0, lossRatio: (1 + random.below(100)) / 1000 }
  }
  if (kind === 'cut-direct') return { kind, nodes, delayMs: 0, jitterMs: 0, lossRatio: 1 }
  const delayMs = 1 + random.below(kind === 'slow' ? 25 : 250)
  return { kind, nodes, delayMs, jitterMs: random.below(delayMs), lossRatio: 0 }
}

/** Returns the items in random order (Fisher and Yates). */
function shuffle(random: Random, items: readonly number[]): number[] {
  const shuffled = [...items]
  for (let last = shuffled.length - 1; last > 0; last--) {
    const other = random.below(last + 1)
    ;[shuffled[last], shuffled[other]] = [shuffled[other] as number, shuffled[last] as number]
  }
  return shuffled
}

/**
 * Prevents that a majority of the replicas is blank at the same time. A replica without storage is blank
 * after it was killed: it has forgotten what it has acked, and its vote counts only after it has caught up
 * (docs/protocol, R2.2). If a majority forgets, the group may lose confirmed commands.
 */
export class KillBudget {
  readonly #blankMax: number
  readonly #blank = new Set<number>()

  /** @param voters number of voters, each on its own node */
  constructor(voters: number) {
    this.#blankMax = voters - (Math.floor(voters / 2) + 1)
  }

  /** Returns whether the replica on `node` may be killed now. If it may, it then counts as blank. */
  spend(node: number): boolean {
    if (!this.#blank.has(node) && this.#blank.size >= this.#blankMax) return false
    this.#blank.add(node)
    return true
  }

  restored(node: number): void {
    this.#blank.delete(node)
  }

  /** Nodes whose replica has forgotten its acks and has not caught up yet. */
  get blank(): readonly number[] {
    return [...this.#blank]
  }
}
