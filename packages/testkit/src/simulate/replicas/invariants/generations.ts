// Tracks the generations of a group (docs/protocol/invariants.md and R5.31).
//
// A group has a single generation until an operator forces a round. The forced INSTALL starts a new
// generation, which branches off an earlier one: it shares a prefix of the log, but may give up later entries
// even if they were committed. I1 to I6 therefore hold only within a generation, and each generation has its
// own checkers.

import { type Index, type Log, noBallot, type State } from '@quorate/core/internal/simulation'
import type { Census } from '../census.ts'
import { Violation } from '../violation.ts'
import { CommittedEntries, EpochLogs, StateDigests } from './log.ts'
import { ballotKey } from './promises.ts'
import { AppliedCommands, RealTimeOrder } from './responses.ts'
import { VoterSets } from './voters.ts'

export class Generations {
  /** The generation with which the group started. */
  readonly first: Generation = new Generation()

  readonly #byBallot = new Map<string, Generation>([[ballotKey(noBallot), this.first]])

  /** The last known generation of each node's process, for use while its state has no group id. */
  readonly #lastKnownByNode = new Map<number, Generation>()

  /** The random part of the group id; `null` before the first epoch. */
  #groupRandom: number | null = null

  readonly #census: Census

  constructor(census: Census) {
    this.#census = census
  }

  /** True if anything was ever committed. */
  get hasCommits(): boolean {
    return [...this.#byBallot.values()].some(({ entries }) => entries.last > 0)
  }

  /**
   * Looks up a process's generation and remembers it. Returns `undefined` if the generation is not known yet.
   */
  resolve(nodeid: number, { installed, group }: State): Generation | undefined {
    if (this.#byBallot.size === 1) return this.first

    const groupId = installed?.install.group ?? group
    if (groupId === null) return this.#lastKnownByNode.get(nodeid)

    const generation = this.#byBallot.get(ballotKey(groupId.generation))
    if (generation !== undefined) this.#lastKnownByNode.set(nodeid, generation)
    return generation
  }

  onStart(nodeid: number, state: State): void {
    this.#lastKnownByNode.delete(nodeid)
    if (state.group === null) return

    const generation = this.resolve(nodeid, state)
    if (generation !== undefined) this.#lastKnownByNode.set(nodeid, generation)
  }

  onArchived(nodeid: number): void {
    this.#lastKnownByNode.delete(nodeid)
  }

  /**
   * Moves a node into the generation of the epoch that it has just adopted, and returns that generation. The
   * first node to adopt a forced epoch creates it.
   *
   * @param base index of the last entry of the log with which the epoch started
   */
  enter(nodeid: number, { group, log }: State, base: Index): Generation {
    const groupId = group as NonNullable<State['group']>
    if (groupId.random !== this.#groupRandom) this.#onNewGroup(nodeid, groupId.random)

    const key = ballotKey(groupId.generation)
    const generation = this.#byBallot.get(key) ?? this.#createBranch(log, base)
    this.#byBallot.set(key, generation)
    this.#lastKnownByNode.set(nodeid, generation)
    return generation
  }

  /**
   * A second group may start only if the first never committed anything. A forced round keeps the same group.
   */
  #onNewGroup(nodeid: number, groupRandom: number): void {
    if (this.#groupRandom !== null && this.hasCommits) {
      throw new Violation(
        'I1',
        `node ${nodeid} has joined group ${groupRandom}, although group ${this.#groupRandom} has committed entries`,
      )
    }
    this.#groupRandom = groupRandom

    // Forget the old group's epochs, because the new group can have lower ballots if the voters lost their
    // disks.
    this.first.epochLogs = new EpochLogs(this.first.entries)
  }

  /** Branches off the generation that shares the longest prefix with this log. In a tie, the newest wins. */
  #createBranch(log: Log, base: Index): Generation {
    let parent = this.first
    let branchIndex = 0

    for (const candidate of this.#byBallot.values()) {
      const sharedIndex = findLastSharedIndex(candidate, log, base)
      if (sharedIndex >= branchIndex) {
        parent = candidate
        branchIndex = sharedIndex
      }
    }

    if (branchIndex < parent.entries.last) this.#census.count('committed entries given up by force')
    return new Generation(parent, branchIndex)
  }
}

/**
 * Returns the index up to which the log matches the generation's committed entries. One matching chain is
 * enough, because the chain at an index is a hash of all entries up to that index.
 */
function findLastSharedIndex({ entries }: Generation, log: Log, base: Index): Index {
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
  readonly realTimeOrder: RealTimeOrder
  readonly voterSets: VoterSets = new VoterSets()

  /**
   * @param parent the earlier generation, if an operator has forced a round
   * @param branchIndex the last index that both share, up to which each checker inherits the parent's records
   */
  constructor(parent?: Generation, branchIndex: Index = 0) {
    this.entries = new CommittedEntries(parent?.entries, branchIndex)
    this.epochLogs = new EpochLogs(this.entries)
    this.digests = new StateDigests(parent?.digests, branchIndex)
    this.commands = new AppliedCommands(parent?.commands, branchIndex)
    this.realTimeOrder = new RealTimeOrder(parent?.realTimeOrder, branchIndex)
  }
}
