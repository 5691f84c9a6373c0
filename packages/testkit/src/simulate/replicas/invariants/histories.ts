// Keeps one set of checkers for each group of a run (docs/protocol/README.md).
//
// A run has a single group until an operator recovers it (R5.57). The recovered group branches off the old
// one: it shares a prefix of the log, but lacks any later entries even if they were committed, and the old
// group may continue beside it. I1 to I6 therefore hold only within one group's history.

import {
  type GroupId,
  type Index,
  isRecovered,
  noBallot,
  type State,
} from '@quorate/core/internal/simulation'
import type { Stored } from '@quorate/core/ports'
import { Violation } from '../violation.ts'
import { CommittedEntries, EpochLogs, StateDigests } from './log.ts'
import { AppliedCommands, RealTimeOrder } from './responses.ts'
import { VoterSets } from './voters.ts'

type StoredLog = Pick<Stored, 'record' | 'start' | 'entries'>

export class Histories {
  /** The history of the group with which the run started. */
  readonly first: GroupHistory = new GroupHistory()

  /** The histories of the recovered groups, by the random part of their ids. */
  readonly #recovered = new Map<number, GroupHistory>()

  /** The random part of the first group's id; `null` before the first epoch. */
  #firstRandom: number | null = null

  /** True if anything was ever committed. */
  get hasCommits(): boolean {
    return this.first.entries.last > 0 || this.#recovered.size > 0
  }

  /** Returns the history of the group that a replica belongs to, or is joining. */
  of({ installed, group }: Pick<State, 'installed' | 'group'>): GroupHistory {
    return this.#find(installed?.install.group ?? group)
  }

  /** Called when a replica has adopted an epoch. A second group may start only if the first never committed. */
  onAdopted(nodeid: number, group: GroupId): void {
    if (isRecovered(group) || group.random === this.#firstRandom) return

    if (this.#firstRandom !== null && this.hasCommits) {
      throw new Violation(
        'I1',
        `node ${nodeid} has joined group ${group.random}, although group ${this.#firstRandom} has committed entries`,
      )
    }
    this.#firstRandom = group.random

    // Forget the old group's epochs, because the new group can have lower ballots if voters lost their disks.
    this.first.epochLogs = new EpochLogs(this.first.entries)
  }

  /**
   * Starts the history of a recovered group, in which the whole stored log is committed.
   *
   * @param old the node's data before the recovery
   * @returns whether the old group has committed entries that the new one lacks
   */
  onRecovered(nodeid: number, old: StoredLog, group: GroupId): boolean {
    const parent = this.#find(old.record.group)
    const branchIndex = findLastSharedIndex(parent, old)
    const history = new GroupHistory(parent, branchIndex)

    for (const [offset, { chain }] of old.entries.entries()) {
      history.entries.recordCommit(nodeid, old.start.index + 1 + offset, chain, noBallot)
    }

    this.#recovered.set(group.random, history)
    return branchIndex < parent.entries.last
  }

  #find(group: GroupId | null): GroupHistory {
    return (group && this.#recovered.get(group.random)) ?? this.first
  }
}

/** Returns the index up to which a stored log matches the committed entries. Its start is always committed. */
function findLastSharedIndex({ entries: committed }: GroupHistory, { start, entries }: StoredLog): Index {
  const lastSharedOffset = entries.findLastIndex(({ chain }, offset) => {
    const index = start.index + 1 + offset
    return index <= committed.last && committed.at(index).chain === chain
  })

  return start.index + 1 + lastSharedOffset
}

/** Everything that was committed, applied and confirmed in one group. */
class GroupHistory {
  readonly entries: CommittedEntries
  epochLogs: EpochLogs
  readonly digests: StateDigests
  readonly commands: AppliedCommands
  readonly realTimeOrder: RealTimeOrder
  readonly voterSets: VoterSets = new VoterSets()

  /**
   * @param parent the history of the group from which this one was recovered
   * @param branchIndex the last index that both share, up to which each checker inherits the parent's records
   */
  constructor(parent?: GroupHistory, branchIndex: Index = 0) {
    this.entries = new CommittedEntries(parent?.entries, branchIndex)
    this.epochLogs = new EpochLogs(this.entries)
    this.digests = new StateDigests(parent?.digests, branchIndex)
    this.commands = new AppliedCommands(parent?.commands, branchIndex)
    this.realTimeOrder = new RealTimeOrder(parent?.realTimeOrder, branchIndex)
  }
}
