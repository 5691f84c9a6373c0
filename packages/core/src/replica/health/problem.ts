// The items of `status.problems`.

import type { Explanation } from '@quorate/util'

/** Something that is wrong right now. Its `hint` says what to do. */
export interface Problem extends Explanation {
  /** Identifies the kind of problem, such as `no-quorum` or `memory-full`. */
  readonly code: string

  /** The node that has the problem; `null` if it concerns the whole group. */
  readonly node: number | null

  /** True if a replica or the group does not work. */
  readonly isCritical: boolean
}
