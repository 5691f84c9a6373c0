// The faults that the nemesis can inject, and their combined effect when several are active. Each node runs
// two processes, a Corosync daemon and a replica, and has two kinds of traffic: Corosync's ring, and the
// direct channel between replicas.

export interface ProcessFault {
  /**
   * `kill-…` kills a process, and starts it again when the fault ends. `pause-…` pauses it (SIGSTOP), and
   * lets it continue when the fault ends. `…-node` affects both the daemon and the replica.
   */
  readonly kind: `${'kill' | 'pause'}-${'daemon' | 'replica' | 'node'}`

  readonly node: number
}

/** Kills all nodes' daemons and replicas together, like a power failure. Only for replicas with storage. */
export interface PowerFault {
  readonly kind: 'kill-all'
}

export interface PartitionFault {
  readonly kind: 'isolate' | 'split'

  /** Nodes in different groups cannot reach each other. Each node is in one group. */
  readonly groups: readonly (readonly number[])[]
}

/** Two nodes cannot reach each other, but both reach all others. Corosync then forms no stable ring. */
export interface PairFault {
  readonly kind: 'break-pair'
  readonly pair: readonly [number, number]
}

/** Delays or drops packets from these nodes. `…-direct` affects only the direct channel, not the ring. */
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

export type Fault = ProcessFault | PowerFault | PartitionFault | PairFault | LinkFault | MtuFault

export type FaultKind = Fault['kind']

/** Returns whether the fault kills one replica, which then loses everything that it has not stored. */
export function killsReplica(fault: Fault): fault is ProcessFault {
  return fault.kind === 'kill-replica' || fault.kind === 'kill-node'
}

/** Returns a short description for logs, such as `split 1,2 | 3,4,5`. */
export function describeFault(fault: Fault): string {
  if (isMtuFault(fault)) return `${fault.kind} ${fault.node} (${fault.mtuBytes} bytes)`
  if ('node' in fault) return `${fault.kind} ${fault.node}`
  if ('groups' in fault) return `${fault.kind} ${fault.groups.map((group) => group.join(',')).join(' | ')}`
  if ('pair' in fault) return `${fault.kind} ${fault.pair.join(' and ')}`
  if (isLinkFault(fault)) return `${fault.kind} ${fault.nodes.join(',')} (${describeImpairment(fault)})`
  return fault.kind
}

function describeImpairment({ delayMs, jitterMs, lossRatio }: LinkFault): string {
  if (lossRatio === 0) return `${delayMs} ± ${jitterMs} ms`
  return `${(100 * lossRatio).toFixed(1)} % lost`
}

export type ProcessCondition = 'running' | 'paused' | 'dead'

export interface NodeCondition {
  readonly daemon: ProcessCondition
  readonly replica: ProcessCondition

  /** The most recent active fault on the node's links. */
  readonly link: LinkFault | null

  /** The most recent active fault on the node's direct channel. */
  readonly direct: LinkFault | null

  readonly mtuBytes: number
}

/** Returns the combined effect of the active faults on a node. They must be listed by start time. */
export function nodeCondition(node: number, faults: readonly Fault[]): NodeCondition {
  const links = faults.filter(isLinkFault).filter(({ nodes }) => nodes.includes(node))
  const mtuFaults = faults.filter(isMtuFault).filter((fault) => fault.node === node)

  return {
    daemon: processCondition(node, faults, 'daemon'),
    replica: processCondition(node, faults, 'replica'),
    link: links.findLast(({ kind }) => !isDirectChannelFault(kind)) ?? null,
    direct: links.findLast(({ kind }) => isDirectChannelFault(kind)) ?? null,
    mtuBytes: Math.min(normalMtuBytes, ...mtuFaults.map(({ mtuBytes }) => mtuBytes)),
  }
}

function processCondition(
  node: number,
  faults: readonly Fault[],
  target: 'daemon' | 'replica',
): ProcessCondition {
  if (faults.some(({ kind }) => kind === 'kill-all')) return 'dead'

  const kinds = faults.filter((fault) => 'node' in fault && fault.node === node).map(({ kind }) => kind)
  if (kinds.includes(`kill-${target}`) || kinds.includes('kill-node')) return 'dead'
  if (kinds.includes(`pause-${target}`) || kinds.includes('pause-node')) return 'paused'
  return 'running'
}

/** Groups the nodes that can reach each other because they are on the same side of every active partition. */
export function connectedGroups(nodes: readonly number[], faults: readonly Fault[]): number[][] {
  const partitions = faults.filter(isPartition)
  const nodesBySides = new Map<string, number[]>()

  for (const node of nodes) {
    const sides = partitions.map(({ groups }) => groups.findIndex((group) => group.includes(node))).join()
    const peers = nodesBySides.get(sides) ?? []
    nodesBySides.set(sides, [...peers, node])
  }
  return [...nodesBySides.values()]
}

/** Returns the pairs of nodes that cannot reach each other, even if no partition separates them. */
export function brokenPairs(faults: readonly Fault[]): PairFault['pair'][] {
  return faults.filter((fault) => fault.kind === 'break-pair').map(({ pair }) => pair)
}

export const isMtuFault = (fault: Fault): fault is MtuFault => fault.kind === 'small-mtu'
export const isPartition = (fault: Fault): fault is PartitionFault => 'groups' in fault

const isLinkFault = (fault: Fault): fault is LinkFault => 'delayMs' in fault
const isDirectChannelFault = (kind: FaultKind): boolean => kind === 'slow-direct' || kind === 'cut-direct'

/**
 * Limits kills so that a majority of the replicas always keeps its state. A replica without storage is blank
 * after it was killed: it has forgotten what it acknowledged, and its vote does not count until it has caught
 * up (docs/protocol, R2.2). If a majority were blank together, the group could lose confirmed commands.
 */
export class KillBudget {
  readonly #blankMax: number
  readonly #blank = new Set<number>()

  /** @param voters number of voters, each on its own node */
  constructor(voters: number) {
    const majority = Math.floor(voters / 2) + 1
    this.#blankMax = voters - majority
  }

  /** Counts the replica on `node` as blank, or returns false if it must not be killed now. */
  spend(node: number): boolean {
    if (this.#blank.has(node)) return true
    if (this.#blank.size >= this.#blankMax) return false

    this.#blank.add(node)
    return true
  }

  /** Records that the replica on `node` has caught up. */
  restored(node: number): void {
    this.#blank.delete(node)
  }

  /** The nodes whose replicas are currently blank. */
  get blank(): readonly number[] {
    return [...this.#blank]
  }
}
