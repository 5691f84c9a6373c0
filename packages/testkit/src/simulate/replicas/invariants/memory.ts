// Checks that a replica's memory use is bounded (I8). Three things could grow without limit: the uncommitted
// tail of its log, the old entries it retains, and the proposals it queues while catching up as a joiner.

import type { ReplicaLimits } from '@quorate/core'
import type { State } from '@quorate/core/internal/simulation'
import { nodeCount, type Setting } from '../setting.ts'
import type { Step } from '../step.ts'
import { Violation } from '../violation.ts'

type Joiner = NonNullable<State['joiner']>

/** Maximum number of TICK and VIEW entries that one process appends without a commit during a run. */
const protocolEntriesMax = 64

export class MemoryBounds {
  readonly #setting: Setting

  /** The size of each node's proposal queue after its last step as a joiner. */
  readonly #queuedBytesByNode = new Map<number, number>()

  constructor(setting: Setting) {
    this.#setting = setting
  }

  onStep({ nodeid, input, state }: Step): void {
    const { joiner, donor, limits } = state
    this.#checkUncommitted(nodeid, state)

    // A replica deletes old entries only when it has applied later ones.
    if (input.type === 'applied') this.#checkRetained(nodeid, state)

    if (joiner !== null) this.#checkQueue(nodeid, joiner, limits)
    if (donor !== null) checkAtMost(nodeid, 'the index of a sent snapshot', donor.at.index, state.commit)
  }

  #checkUncommitted(nodeid: number, { log, commit }: State): void {
    checkAtMost(nodeid, 'commit', commit, log.last)

    // Each process contributes its commands, plus the TICK and VIEW entries of epochs that committed nothing.
    const { uncommittedEntriesMax, proposalsInFlightMax } = this.#setting.limits
    const entriesPerProcess = uncommittedEntriesMax + proposalsInFlightMax + protocolEntriesMax
    checkAtMost(
      nodeid,
      'uncommitted entries',
      log.last - commit,
      nodeCount(this.#setting) * entriesPerProcess,
    )
  }

  #checkRetained(nodeid: number, state: State): void {
    const { log, applied, adoptions, donor, snapshotWanted, limits } = state
    const { written, writes } = state.disk
    if (snapshotWanted) return

    // The replica's next ack carries the chain at the acked index, so the log must still include that index.
    // Only writes made since it adopted the current epoch lead to an ack.
    const nextAckedWrite = writes.find(({ covers }) => covers?.adoption === adoptions)
    const neededForAck = nextAckedWrite?.covers?.last ?? applied
    const neededAsDonor = donor?.at.index ?? applied

    const lastDeletable = Math.min(applied, written, neededAsDonor, neededForAck)
    checkAtMost(nodeid, 'retained entries', lastDeletable - log.start, limits.retainedEntriesMax)
  }

  #checkQueue(nodeid: number, joiner: Joiner, { queuedBytesMax }: ReplicaLimits): void {
    const { overflowed, queue, queuedBytes } = joiner
    const previousBytes = this.#queuedBytesByNode.get(nodeid) ?? 0

    if (overflowed) {
      checkAtMost(nodeid, 'queued proposals after an overflow', queue.length, 0)
    } else if (queuedBytes > previousBytes) {
      // Only growth is checked, because proposals that were queued before the limit was lowered may stay.
      checkAtMost(nodeid, 'queued proposals', queuedBytes, queuedBytesMax)
    }

    this.#queuedBytesByNode.set(nodeid, queuedBytes)
  }
}

function checkAtMost(nodeid: number, label: string, value: number, limit: number): void {
  if (value <= limit) return
  throw new Violation('I8', `node ${nodeid}: ${label} must be at most ${limit} (got ${value})`)
}
