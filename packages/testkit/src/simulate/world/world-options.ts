// The options of a simulated world: its nodes, its faults, and the code under test.

import type { DiskLife } from './disk.ts'
import type { FaultPlan } from './fault-plan.ts'
import type { StartSubject } from './process.ts'
import type { Random } from './random.ts'

/** Options of a {@link World}. The same options always produce the same run. */
export interface WorldOptions {
  /** A 32-bit seed. */
  readonly seed: number

  /** Number of nodes, from 1 to 30. Their ids start at 1. */
  readonly nodes: number

  /** Starts the code under test in a new process. Called again after each crash. */
  readonly start: StartSubject

  /** Missing fields are taken from {@link denseFaults}. */
  readonly faults?: Partial<FaultPlan>

  /** Returns whether a node has a disk. By default, every node does. */
  readonly hasDisk?: (nodeid: number) => boolean

  /**
   * If provided, the run records the history of its disks here: one array per disk, with an item for each
   * process that opened the disk.
   */
  readonly diskLives?: DiskLife[][] | undefined

  /** Returns whether a ring of these nodes is quorate. By default it needs more than half of all nodes. */
  readonly quorate?: (nodeids: readonly number[]) => boolean

  /**
   * Lets a node's client submit something. Called only in the faulty phase, while the node's process can
   * respond.
   */
  readonly client?: (nodeid: number, random: Random) => void

  /** Lets the caller inject its own faults. Called under the same conditions as `client`. */
  readonly disturb?: (nodeid: number, random: Random) => void

  /** Returns whether a node may lose its data now. By default, it always may. */
  readonly mayLose?: (nodeid: number) => boolean

  /**
   * Called when a node has lost its data, because its disk was wiped or because it has no disk and its
   * process died.
   */
  readonly storeLost?: (nodeid: number) => void

  /** Number of trace lines to keep. Default: 0. */
  readonly traceLines?: number
}
