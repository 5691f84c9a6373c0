// The options of a simulated world: its nodes, its faults, and the code under test.

import type { DiskLife } from './disk.ts'
import type { FaultPlan } from './fault-plan.ts'
import type { StartSubject } from './process.ts'
import type { Random } from './random.ts'

/** Options of a {@link World}. Equal options give equal runs. */
export interface WorldOptions {
  /** Seed of 32 bits. */
  readonly seed: number
  /** Number of nodes, from 1 to 30. Their ids start at 1. */
  readonly nodes: number
  /** Starts a process on a node. Called again after each crash. */
  readonly start: StartSubject
  /** Missing fields are taken from {@link denseFaults}. */
  readonly faults?: Partial<FaultPlan>
  /** Returns whether a node has a disk. By default all have one. */
  readonly hasDisk?: (nodeid: number) => boolean
  /**
   * An array for the run to fill. It gets one list per disk, with an item for each process that opens the
   * disk.
   */
  readonly diskLives?: DiskLife[][] | undefined
  /** Returns whether a ring of these nodes is quorate. By default it needs more than half of all nodes. */
  readonly quorate?: (nodeids: readonly number[]) => boolean
  /**
   * Lets a node's client submit something. Called only in the faulty phase, while the node's process can
   * respond.
   */
  readonly client?: (nodeid: number, random: Random) => void
  /** Lets the caller cause its own faults. Called under the same conditions as `client`. */
  readonly disturb?: (nodeid: number, random: Random) => void
  /** Returns whether a node may lose what it has stored. By default it always may. */
  readonly mayLose?: (nodeid: number) => boolean
  /** Called when a node has lost what it had stored: its disk, or its process if it has no disk. */
  readonly storeLost?: (nodeid: number) => void
  /** Number of trace lines to keep. 0 by default. */
  readonly traceLines?: number
}
