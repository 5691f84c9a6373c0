// The generations of a group. There is only one until an operator forces a round. The forced INSTALL then
// starts another one, which shares its first entries with the earlier one. The invariants I1 to I6 hold in
// each generation (docs/protocol/invariants.md and R5.31).

import { type Index, type Log, noBallot, type State } from '@quorate/core/internal/simulation'
import type { Census } from '../census.ts'
import { Violation } from '../violation.ts'
import { CommittedEntries, EpochLogs, StateDigests } from './log.ts'
import { keyOf } from './promises.ts'
import { AppliedCommands, RealTime } from './responses.ts'
import { VoterSets } from './voters.ts'

/** Finds the generation that a replica is in. */
export class Generations {
  /** The generation with which the group started. */
  readonly first: Generation = new Generation()
  readonly #byBallot = new Map<string, Generation>([[keyOf(noBallot), this.first]])
  /**
   * By node: the last known generation of its process. It is used while the process's state has no group id.
   */
  readonly #last = new Map<number, Generation>()
  /** Random part of the group id; 0 before the first epoch. */
  #group = 0
  readonly #census: Census

  constructor(census: Census) {
    this.#census = census
  }

  /** True if anything was ever committed. */
  get hasCommits(): boolean {
    return [...this.#byBallot.values()].some(({ entries }) => entries.last > 0)
  }

  /** Returns a process's generation, or `undefined` if it is not known yet. */
  of(nodeid: number, { installed, group }: State): Generation | undefined {
    if (this.#byBallot.size === 1) return this.first
    const id = installed?.install.group ?? group
    if (id === null) return this.#last.get(nodeid)
    const found = this.#byBallot.get(keyOf(id.generation))
    if (found !== undefined) this.#last.set(nodeid, found)
    return found
  }

  started(nodeid: number, state: State): void {
    this.#last.delete(nodeid)
    const found = state.group === null ? undefined : this.of(nodeid, state)
    if (found !== undefined) this.#last.set(nodeid, found)
  }

  /**
   * Returns the generation of the epoch that a node has just adopted. The first node that adopts the epoch of
   * a forced INSTALL starts a new generation.
   */
  adopted(nodeid: number, { group, log }: State, base: Index): Generation {
    const { random, generation } = group as NonNullable<State['group']>
    this.#onlyGroup(nodeid, random)
    const key = keyOf(generation)
    const known = this.#byBallot.get(key)
    const found = known ?? this.#branch(log, base)
    this.#byBallot.set(key, found)
    this.#last.set(nodeid, found)
    return found
  }

  archived(nodeid: number): void {
    this.#last.delete(nodeid)
  }

  /**
   * A second group may start only if nothing was committed in the first one. A forced round keeps the group.
   */
  #onlyGroup(nodeid: number, random: number): void {
    if (this.#group === random) return
    if (this.#group !== 0 && this.hasCommits) {
      throw new Violation(
        'I1',
        `node ${nodeid} has joined group ${random}, although group ${this.#group} has committed entries`,
      )
    }
    this.#group = random
    // If the voters have lost their disks, the new group can have lower ballots than the one that never
    // started.
    this.first.epochLogs = new EpochLogs(this.first.entries)
  }

  /** Starts a new generation from the one that has most in common with this log. */
  #branch(log: Log, base: Index): Generation {
    let best = this.first
    let shared = 0
    for (const each of this.#byBallot.values()) {
      const index = sharedWith(each, log, base)
      if (index >= shared) {
        best = each
        shared = index
      }
    }
    if (shared < best.entries.last) this.#census.count('committed entries given up by force')
    return new Generation(best, shared)
  }
}

/**
 * Returns the last index up to which the log and the generation are equal. The chain at an index is a hash
 * over all entries up to there, so the function compares only chains.
 */
function sharedWith({ entries }: Generation, log: Log, base: Index): Index {
  for (let index = Math.min(entries.last, base); index > 0; index--) {
    const chain = log.chainAt(index)
    if (chain === undefined) return 0
    if (chain === entries.at(index).chain) return index
  }
  return 0
}

/** Everything that was committed, applied and confirmed in one generation. */
export class Generation {
  readonly entries: CommittedEntries
  epochLogs: EpochLogs
  readonly digests: StateDigests
  readonly commands: AppliedCommands
  readonly realTime: RealTime
  readonly voterSets: VoterSets = new VoterSets()

  /**
   * @param parent the earlier generation, if an operator has forced a round
   * @param index the last index that both generations share. Each check continues with what `parent` has up
   * to there
   */
  constructor(parent?: Generation, index: Index = 0) {
    this.entries = new CommittedEntries(parent?.entries, index)
    this.epochLogs = new EpochLogs(this.entries)
    this.digests = new StateDigests(parent?.digests, index)
    this.commands = new AppliedCommands(parent?.commands, index)
    this.realTime = new RealTime(parent?.realTime, index)
  }
}
