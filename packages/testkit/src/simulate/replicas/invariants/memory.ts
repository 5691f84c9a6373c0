// I8: the memory of a replica is bounded. Checks its retained entries, uncommitted entries and queued
// proposals.

import type { ReplicaLimits } from '@quorate/core'
import type { Input, State } from '@quorate/core/internal/simulation'
import { nodeCount, type Setting } from '../setting.ts'
import { Violation } from '../violation.ts'

type Joiner = NonNullable<State['joiner']>

export class Memory {
  readonly #setting: Setting
  /** By node: bytes of the queued proposals after the node's last step as a joiner. */
  readonly #queued = new Map<number, number>()

  constructor(setting: Setting) {
    this.#setting = setting
  }

  stepped(nodeid: number, input: Input, state: State): void {
    const { joiner, donor, limits } = state
    this.#checkTail(nodeid, state)
    // A replica deletes old entries only when it has applied later ones.
    if (input.type === 'applied') this.#checkRetained(nodeid, state)
    if (joiner !== null) this.#checkQueue(nodeid, joiner, limits)
    if (donor !== null) check(nodeid, 'the index of a sent snapshot', donor.at.index, state.commit)
  }

  /** Proposals that were queued before the limit was lowered may stay. */
  #checkQueue(nodeid: number, joiner: Joiner, { queuedBytesMax }: ReplicaLimits): void {
    const { overflowed, queue, queuedBytes } = joiner
    if (overflowed) check(nodeid, 'queued proposals after an overflow', queue.length, 0)
    else if (queuedBytes > (this.#queued.get(nodeid) ?? 0)) {
      check(nodeid, 'queued proposals', queuedBytes, queuedBytesMax)
    }
    this.#queued.set(nodeid, queuedBytes)
  }

  #checkTail(nodeid: number, { log, commit }: State): void {
    const { uncommittedEntriesMax, proposalsInFlightMax } = this.#setting.limits
    check(nodeid, 'commit', commit, log.last)
    // Uncommitted entries of one process: its commands, and TICK and VIEW entries of epochs that committed
    // nothing.
    const ofOne = uncommittedEntriesMax + proposalsInFlightMax + otherEntriesMax
    check(nodeid, 'uncommitted entries', log.last - commit, nodeCount(this.#setting) * ofOne)
  }

  #checkRetained(nodeid: number, state: State): void {
    const { log, applied, written, writes, adoptions, donor, snapshotWanted, limits } = state
    if (snapshotWanted) return
    // A replica's next ack contains the chain at the acked index. So the log must not start after that index.
    // Writes from before the latest adoption of an epoch cause no ack.
    const nextAck = writes.find(({ covers }) => covers?.adoption === adoptions)?.covers?.last
    const deletable = Math.min(applied, written, donor?.at.index ?? applied, nextAck ?? applied)
    check(nodeid, 'retained entries', deletable - log.start, limits.retainedEntriesMax)
  }
}

/** Maximum number of TICK and VIEW entries that one process appends without a commit during a run. */
const otherEntriesMax = 64

function check(nodeid: number, what: string, value: number, most: number): void {
  if (value <= most) return
  throw new Violation('I8', `node ${nodeid}: ${what} must be at most ${most} (got ${value})`)
}
