// Replicated facts about the nodes: how long their transports take to notice a failure, which of them are
// draining, and how much state they can hold. The first determines the default TTL of all leases (R14.7). The
// second keeps effects away (R14.12). The third limits the state (R10.11).

import type { Process } from '../../model/identity.ts'
import type { Journal } from '../data/journal.ts'
import type { GroupMember } from './sessions.ts'

/** Longest lease, and longest time between two attempts. */
export const waitMsMax = 3_600_000

/**
 * Returns the default TTL of a lease. When a host dies, nobody can renew a lease until the transport has
 * noticed the failure, and a lease must survive that (R14.7).
 *
 * Holders stop up to 7 s and a tenth of the TTL early, and renew after a third of the rest. So one and a half
 * times `failureDetectionMs` is always left, less half a second.
 */
const defaultLeaseMs = (failureDetectionMs: number): number =>
  Math.min(Math.max(15_000, Math.ceil(7_000 + 2.5 * failureDetectionMs)), waitMsMax)

/**
 * The input of `$report`: what only the process itself knows. A report replaces the last one of the same
 * process.
 */
export interface ProcessReport {
  /** How long the transport on its node takes to notice that another node is lost; 0 if that is unknown. */
  readonly failureDetectionMs: number
  /** Whether the process drains because it is about to end. */
  readonly isStopping: boolean
  /** The process's `limits.stateBytesMax`; `null` if it has not reported it. */
  readonly stateBytesMax: number | null
}

/** Stands for the report of a process that has not sent one. */
const noReport: ProcessReport = { failureDetectionMs: 0, isStopping: false, stateBytesMax: null }

/** The input of `$drain`. */
export interface DrainOrder {
  readonly nodeid: number
  readonly isDraining: boolean
}

/** The end of a drain: a call of `resume`, or the next start of a replica on the node. */
export type DrainEnd = 'resume' | 'restart'

type NodeProcess = Pick<Process, 'nodeid' | 'incarnation'>

export interface SavedNodes {
  readonly members: readonly (ProcessReport & NodeProcess & Pick<GroupMember, 'role'>)[]
  /** Nodes that are draining until somebody resumes them, in ascending order. */
  readonly drained: readonly number[]
  /** Nodes whose last member left while it was stopping, in ascending order. They are expected back. */
  readonly stopped: readonly number[]
  /** The last `stateBytesMax` that each voter has reported, also if the voter is absent. */
  readonly capacities: ReadonlyMap<number, number>
}

export const noNodes: SavedNodes = { members: [], drained: [], stopped: [], capacities: new Map() }

export class Nodes {
  readonly #journal: Journal
  readonly #changed: () => void
  #saved: SavedNodes
  #stateBytesMax: number

  /** @param changed called after each change, and after a change was undone */
  constructor(saved: SavedNodes, journal: Journal, changed: () => void) {
    this.#saved = saved
    this.#stateBytesMax = Math.min(...saved.capacities.values())
    this.#journal = journal
    this.#changed = changed
  }

  /** The longest time that a voter in the view has reported. */
  get failureDetectionMs(): number {
    const voters = this.#saved.members.filter(({ role }) => role === 'voter')
    return Math.max(0, ...voters.map(({ failureDetectionMs }) => failureDetectionMs))
  }

  /** The lowest limit of a voter; infinite if none has reported one. */
  get stateBytesMax(): number {
    return this.#stateBytesMax
  }

  /** The default TTL of a lease. */
  get leaseMs(): number {
    return defaultLeaseMs(this.failureDetectionMs)
  }

  /** Ids of the nodes that are members or draining, in ascending order. */
  get nodeids(): readonly number[] {
    const { members, drained, stopped } = this.#saved
    return ascending([...members.map(({ nodeid }) => nodeid), ...drained, ...stopped])
  }

  save(): SavedNodes {
    return this.#saved
  }

  lastReport({ incarnation }: NodeProcess): ProcessReport {
    return this.#saved.members.find((member) => member.incarnation === incarnation) ?? noReport
  }

  /** Returns when the drain of a node ends; `null` if the node is not draining. */
  drainEnd(nodeid: number): DrainEnd | null {
    const { members, drained, stopped } = this.#saved
    if (drained.includes(nodeid)) return 'resume'
    const present = members.filter((member) => member.nodeid === nodeid)
    const isStopping = present.length > 0 && present.every((member) => member.isStopping)
    return isStopping || stopped.includes(nodeid) ? 'restart' : null
  }

  /** Whether a process must not get effects. A process that is stopping does not drain others on its node. */
  isDraining(process: NodeProcess): boolean {
    return this.#saved.drained.includes(process.nodeid) || this.lastReport(process).isStopping
  }

  report(
    { incarnation }: NodeProcess,
    { failureDetectionMs, isStopping, stateBytesMax }: ProcessReport,
  ): void {
    const members = this.#saved.members.map((member) =>
      member.incarnation === incarnation
        ? { ...member, failureDetectionMs, isStopping, stateBytesMax }
        : member,
    )
    this.#set({ ...this.#saved, members, capacities: withReports(this.#saved.capacities, members) })
  }

  /** Drains or resumes a node. Resuming also ends the wait for a node that has stopped. */
  drain({ nodeid, isDraining }: DrainOrder): void {
    const { drained, stopped } = this.#saved
    const without = (nodeids: readonly number[]) => nodeids.filter((each) => each !== nodeid)
    if (isDraining) this.#set({ ...this.#saved, drained: ascending([...drained, nodeid]) })
    else this.#set({ ...this.#saved, drained: without(drained), stopped: without(stopped) })
  }

  setMembers(present: readonly GroupMember[], voters: readonly number[]): void {
    const { members: before, drained, stopped } = this.#saved
    const members = present.map(({ nodeid, incarnation, role }) => {
      const { failureDetectionMs, isStopping, stateBytesMax } = this.lastReport({ nodeid, incarnation })
      return { nodeid, incarnation, role, failureDetectionMs, isStopping, stateBytesMax }
    })
    const stopping = before.filter(({ isStopping }) => isStopping).map(({ nodeid }) => nodeid)
    const isAbsent = (nodeid: number): boolean => !present.some((member) => member.nodeid === nodeid)
    const kept = [...this.#saved.capacities].filter(([nodeid]) => voters.includes(nodeid))
    this.#set({
      members,
      drained,
      stopped: ascending([...stopped, ...stopping].filter(isAbsent)),
      capacities: withReports(kept, members),
    })
  }

  #set(saved: SavedNodes): void {
    const before = this.#saved
    this.#journal.note(() => this.#put(before))
    this.#put(saved)
  }

  #put(saved: SavedNodes): void {
    this.#saved = saved
    this.#stateBytesMax = Math.min(...saved.capacities.values())
    this.#changed()
  }
}

function withReports(
  known: Iterable<[number, number]>,
  members: SavedNodes['members'],
): SavedNodes['capacities'] {
  const capacities = new Map(known)
  for (const { nodeid, role, stateBytesMax } of members) {
    if (role === 'voter' && stateBytesMax !== null) capacities.set(nodeid, stateBytesMax)
  }
  return capacities
}

const ascending = (nodeids: readonly number[]): number[] => [...new Set(nodeids)].sort((a, b) => a - b)
