// Decides which stores a run may lose.

import {
  type Ballot,
  compareBallots,
  electorates,
  isMajority,
  noBallot,
  type Output,
  type VoterSet,
} from '@quorate/core/internal/simulation'
import type { Step } from './step.ts'

type Install = Extract<Extract<Output, { type: 'send' }>['message'], { type: 'install' }>

interface Epoch {
  readonly generation: Ballot
  readonly ballot: Ballot
  readonly voters: VoterSet
}

const epochOf = ({ group, ballot, voters }: Install): Epoch => ({
  generation: group.generation,
  ballot,
  voters,
})

const isBefore = (a: Epoch, b: Epoch): boolean =>
  (compareBallots(a.generation, b.generation) || compareBallots(a.ballot, b.ballot)) < 0

/**
 * The losses of stores that a run permits.
 *
 * - `survivable`: those from which the group must recover automatically (docs/protocol/invariants.md). A
 *   majority of the voters keeps the group's data. With the policy `votequorum`, all voters keep it, because
 *   a single voter can continue the group, and then only its store has the latest entries.
 * - `all-but-one`: one voter keeps its store, however old that is. The group may then have to wait for its
 *   operator, but must not lose a committed entry on its own.
 *
 * During a change, the limit holds for the old voters and for the new ones.
 */
export type LossLimit = 'survivable' | 'all-but-one'

/** Keeps track of the voters that have the group's data. */
export class FaultModel {
  /** The last epoch that has committed an entry, and all later ones. The group may continue any of them. */
  #epochs: Epoch[]
  /**
   * By node: the generation of the group that its store contains. Nodes that have lost their store are left
   * out.
   */
  readonly #remembered = new Map<number, Ballot>()
  /**
   * The latest generation. A voter with an earlier one counts as blank, because an operator has given up its
   * data.
   */
  #latest = noBallot
  #hasArchived = false
  /** True once a loss was not `survivable`. */
  hasLostTooMany = false

  constructor(voters: VoterSet) {
    this.#epochs = [{ generation: noBallot, ballot: noBallot, voters }]
  }

  /** True from the INSTALL of a joint epoch until a later epoch that is not joint has committed an entry. */
  get isChanging(): boolean {
    return this.#epochs.some(({ voters }) => voters.next !== undefined)
  }

  /** Returns whether the node may lose its store now. */
  mayLose(nodeid: number, limit: LossLimit): boolean {
    return this.#epochs.every(({ voters }) =>
      electorates(voters).every((electorate) => this.#staysWithin(limit, electorate, voters, nodeid)),
    )
  }

  /** Notes the epochs that a replica installs, and those that it sees committed. */
  stepped({ before, state, outputs }: Step): void {
    for (const output of outputs) {
      if (output.type === 'send' && output.message.type === 'install') {
        this.#epochs.push(epochOf(output.message))
      }
    }
    if (before.sawCommit === state.sawCommit || state.installed === null) return
    const committed = epochOf(state.installed.install)
    this.#epochs = this.#epochs.filter((epoch) => !isBefore(epoch, committed))
  }

  archived(nodeid: number): void {
    this.#hasArchived = true
    this.#remembered.delete(nodeid)
  }

  lost(nodeid: number): void {
    if (!this.mayLose(nodeid, 'survivable')) this.hasLostTooMany = true
    this.#remembered.delete(nodeid)
  }

  /** Called when a voter or standby has stored an epoch of this generation. */
  remembers(nodeid: number, generation: Ballot): void {
    if (compareBallots(generation, this.#latest) > 0) this.#latest = generation
    this.#remembered.set(nodeid, generation)
  }

  #staysWithin(
    limit: LossLimit,
    electorate: readonly number[],
    { policy }: VoterSet,
    nodeid: number,
  ): boolean {
    const keeping = electorate.filter((each) => !this.#isBlank(each))
    // If all voters have archived their state, the only copy may be that of a learner.
    if (this.#hasArchived && keeping.length === 0) return false
    if (!keeping.includes(nodeid)) return true
    const others = keeping.filter((each) => each !== nodeid)
    if (limit === 'all-but-one') return others.length > 0
    return policy === 'majority' && isMajority(electorate, others)
  }

  #isBlank(nodeid: number): boolean {
    const generation = this.#remembered.get(nodeid)
    return generation === undefined || compareBallots(generation, this.#latest) < 0
  }
}
