// The group's knowledge of its nodes. These facts are replicated, because every replica must base the same
// decisions on them:
//
// - How long a node's transport takes to detect a failure determines the default TTL of leases (R14.7).
// - A node that is draining, on request or because it is shutting down, gets no new effects (R14.12).
// - A node's capacity is its `limits.stateBytesMax`. The lowest among the voters determines how large the
//   state may grow (R10.11).

import type { Process } from '../../model/identity.ts'
import type { Journal } from '../data/journal.ts'
import type { GroupMember } from './sessions.ts'

/** Upper bound for the TTL of a worker's lease, and for the delay between two attempts at an effect. */
export const waitMsMax = 3_600_000

const defaultLeaseMsMin = 15_000

/** A holder stops relying on its lease up to this long, plus a tenth of the TTL, before it expires. */
const clockMarginMs = 7_000

/**
 * A holder renews after a third of the time for which it relies on its lease. With this factor, the other two
 * thirds amount to 1.5 times the failure detection time, less half a second.
 */
const failureDetectionFactor = 2.5

/**
 * Returns the default TTL of a lease. When a host dies, no lease can be renewed until the transport has
 * detected the failure, and the leases of healthy holders must survive that (R14.7).
 */
function defaultLeaseMs(failureDetectionMs: number): number {
  const neededMs = Math.ceil(clockMarginMs + failureDetectionFactor * failureDetectionMs)
  return Math.min(Math.max(defaultLeaseMsMin, neededMs), waitMsMax)
}

/** The input of `$report`: facts that only the process itself knows. It replaces any earlier report. */
export interface ProcessReport {
  /** How long the transport on its node takes to notice that another node is lost; 0 if that is unknown. */
  readonly failureDetectionMs: number

  /** Whether the process is draining because it is about to exit. */
  readonly isStopping: boolean

  /** The process's `limits.stateBytesMax`; `null` if it has not reported it. */
  readonly stateBytesMax: number | null
}

/** The values that apply until a process sends its first report. */
const noReport: ProcessReport = { failureDetectionMs: 0, isStopping: false, stateBytesMax: null }

/** The input of `$drain`. */
export interface DrainRequest {
  readonly nodeid: number
  readonly isDraining: boolean
}

/** The event that ends a drain: a call to `resume`, or the next start of a replica on the node. */
export type DrainEnd = 'resume' | 'restart'

type NodeProcess = Pick<Process, 'nodeid' | 'incarnation'>

export interface SavedNodes {
  readonly members: readonly (ProcessReport & NodeProcess & Pick<GroupMember, 'role'>)[]

  /** Nodes that are draining until somebody resumes them, in ascending order. */
  readonly drained: readonly number[]

  /** Nodes whose last member left while it was stopping, in ascending order. They are expected back. */
  readonly stopped: readonly number[]

  /** The last `stateBytesMax` that each voter reported, by node id. It is kept while a voter is absent. */
  readonly capacities: ReadonlyMap<number, number>
}

export const noNodes: SavedNodes = { members: [], drained: [], stopped: [], capacities: new Map() }

export class Nodes {
  readonly #journal: Journal
  readonly #onChange: () => void

  /** Replaced as a whole on each change, so that it can be saved and rolled back without copying. */
  #state: SavedNodes

  /** The minimum of the capacities, which is cached because every command needs it. */
  #stateBytesMax: number

  /** @param onChange called after each change, including a rollback */
  constructor(saved: SavedNodes, journal: Journal, onChange: () => void) {
    this.#state = saved
    this.#stateBytesMax = Math.min(...saved.capacities.values())
    this.#journal = journal
    this.#onChange = onChange
  }

  /** The longest failure detection time that any voter in the current view has reported. */
  get failureDetectionMs(): number {
    const voters = this.#state.members.filter(({ role }) => role === 'voter')
    return Math.max(0, ...voters.map(({ failureDetectionMs }) => failureDetectionMs))
  }

  /** The lowest state limit of any voter, or `Infinity` if none has reported one. */
  get stateBytesMax(): number {
    return this.#stateBytesMax
  }

  /** The default TTL of a lease. */
  get leaseMs(): number {
    return defaultLeaseMs(this.failureDetectionMs)
  }

  /** Ids of the nodes that are members or draining, in ascending order. */
  get nodeids(): readonly number[] {
    const { members, drained, stopped } = this.#state
    return sortedUnique([...members.map(({ nodeid }) => nodeid), ...drained, ...stopped])
  }

  save(): SavedNodes {
    return this.#state
  }

  lastReport({ incarnation }: NodeProcess): ProcessReport {
    return this.#state.members.find((member) => member.incarnation === incarnation) ?? noReport
  }

  /** Returns what will end a node's drain, or `null` if the node is not draining. */
  drainEnd(nodeid: number): DrainEnd | null {
    const { members, drained, stopped } = this.#state
    if (drained.includes(nodeid)) return 'resume'

    const nodeMembers = members.filter((member) => member.nodeid === nodeid)
    const isStopping = nodeMembers.length > 0 && nodeMembers.every((member) => member.isStopping)
    return isStopping || stopped.includes(nodeid) ? 'restart' : null
  }

  /** Whether a process must not get effects. A process that is stopping does not drain others on its node. */
  isDraining(process: NodeProcess): boolean {
    return this.#state.drained.includes(process.nodeid) || this.lastReport(process).isStopping
  }

  /** Records a member's report. */
  report({ incarnation }: NodeProcess, report: ProcessReport): void {
    const { failureDetectionMs, isStopping, stateBytesMax } = report
    const members = this.#state.members.map((member) => {
      if (member.incarnation !== incarnation) return member
      return { ...member, failureDetectionMs, isStopping, stateBytesMax }
    })

    const capacities = mergeCapacities(this.#state.capacities, members)
    this.#set({ ...this.#state, members, capacities })
  }

  /** Drains or resumes a node. Once resumed, a node that has stopped is no longer expected back. */
  drain({ nodeid, isDraining }: DrainRequest): void {
    const { drained, stopped } = this.#state

    if (isDraining) {
      this.#set({ ...this.#state, drained: sortedUnique([...drained, nodeid]) })
    } else {
      this.#set({ ...this.#state, drained: without(drained, nodeid), stopped: without(stopped, nodeid) })
    }
  }

  /** Applies a change of membership. The members that remain keep their reports. */
  setMembers(groupMembers: readonly GroupMember[], voters: readonly number[]): void {
    const previous = this.#state
    const members = groupMembers.map(({ nodeid, incarnation, role }) => {
      const { failureDetectionMs, isStopping, stateBytesMax } = this.lastReport({ nodeid, incarnation })
      return { nodeid, incarnation, role, failureDetectionMs, isStopping, stateBytesMax }
    })

    const stopping = previous.members.filter(({ isStopping }) => isStopping).map(({ nodeid }) => nodeid)
    const isAbsent = (nodeid: number): boolean => !members.some((member) => member.nodeid === nodeid)
    const stopped = sortedUnique([...previous.stopped, ...stopping].filter(isAbsent))

    // An absent voter keeps its capacity, or the state could outgrow it while it restarts (R10.11).
    const voterCapacities = [...previous.capacities].filter(([nodeid]) => voters.includes(nodeid))
    const capacities = mergeCapacities(voterCapacities, members)

    this.#set({ members, drained: previous.drained, stopped, capacities })
  }

  #set(state: SavedNodes): void {
    const previous = this.#state
    this.#journal.record(() => this.#setUnjournaled(previous))
    this.#setUnjournaled(state)
  }

  #setUnjournaled(state: SavedNodes): void {
    this.#state = state
    this.#stateBytesMax = Math.min(...state.capacities.values())
    this.#onChange()
  }
}

/** Returns the known capacities, updated with the latest reports of the voters among `members`. */
function mergeCapacities(
  known: Iterable<[number, number]>,
  members: SavedNodes['members'],
): SavedNodes['capacities'] {
  const capacities = new Map(known)
  for (const { nodeid, role, stateBytesMax } of members) {
    if (role === 'voter' && stateBytesMax !== null) capacities.set(nodeid, stateBytesMax)
  }
  return capacities
}

function sortedUnique(nodeids: readonly number[]): number[] {
  return [...new Set(nodeids)].sort((a, b) => a - b)
}

function without(nodeids: readonly number[], excluded: number): number[] {
  return nodeids.filter((nodeid) => nodeid !== excluded)
}
