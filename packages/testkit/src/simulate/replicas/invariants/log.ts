// Checks that committed entries never change (I1), are never lost (I2), and produce the same state everywhere
// (I3).
//
// Logs are compared by their chain at an index, which is a hash of all entries up to that index. Each checker
// covers one group. After a recovery, it inherits the old group's records up to `branchIndex` (histories.ts).

import {
  type Ballot,
  type Chain,
  compareBallots,
  describeBallot,
  type Index,
  type Log,
} from '@quorate/core/internal/simulation'
import { Violation } from '../violation.ts'

/** Digests are expensive, so only every fourth index is sampled, in addition to the run's final state. */
const digestInterval = 4

interface Commit {
  readonly chain: Chain

  /** Epoch of the first replica to report the commit. The entry was committed in this epoch or earlier. */
  readonly epoch: Ballot
}

/** I1: each index has only one committed entry, across all replicas and restarts. */
export class CommittedEntries {
  /** Log indexes start at 1, so the commit of an index is at `index - 1`. */
  readonly #commits: Commit[]

  constructor(parent?: CommittedEntries, branchIndex: Index = 0) {
    this.#commits = parent === undefined ? [] : parent.#commits.slice(0, branchIndex)
  }

  get last(): Index {
    return this.#commits.length
  }

  /** @param index between 1 and `last` */
  at(index: Index): Commit {
    return this.#commits[index - 1] as Commit
  }

  /**
   * Records a commit, and returns true if no replica had committed this index before.
   *
   * @throws {Violation} if the commit contradicts an earlier one or leaves a gap
   */
  recordCommit(nodeid: number, index: Index, chain: Chain, epoch: Ballot): boolean {
    const known = this.#commits[index - 1]
    if (known?.chain === chain) return false

    if (known !== undefined) {
      throw new Violation(
        'I1',
        `node ${nodeid} commits index ${index} in epoch ${describeBallot(epoch)}, ` +
          `but epoch ${describeBallot(known.epoch)} has committed other content there`,
      )
    }
    if (index !== this.last + 1) {
      throw new Violation(
        'I1',
        `node ${nodeid} commits index ${index}, but the highest committed index was ${this.last}`,
      )
    }

    this.#commits.push({ chain, epoch })
    return true
  }
}

/** The log with which an epoch started. */
interface InitialLog {
  readonly ballot: Ballot

  /** Index of its last entry. */
  readonly base: Index

  /** Index to which `chains[0]` belongs. Earlier entries were checked when the epoch was adopted. */
  readonly firstIndex: Index

  readonly chains: readonly (Chain | undefined)[]
}

/**
 * I2: a committed entry is in the log of every later epoch. A replica may report a commit after a later epoch
 * has started, so we check both new epochs against known commits and new commits against known epochs.
 */
export class EpochLogs {
  readonly #entries: CommittedEntries
  readonly #initialLogs: InitialLog[] = []

  constructor(entries: CommittedEntries) {
    this.#entries = entries
  }

  onFirstCommit(nodeid: number, index: Index, chain: Chain, epoch: Ballot): void {
    for (const initialLog of this.#initialLogs) {
      const isLaterEpoch = compareBallots(initialLog.ballot, epoch) > 0
      if (isLaterEpoch && !containsEntry(initialLog, index, chain)) {
        throw new Violation(
          'I2',
          `node ${nodeid} has committed index ${index} in epoch ${describeBallot(epoch)}, ` +
            `but the log of the higher epoch ${describeBallot(initialLog.ballot)} does not contain it`,
        )
      }
    }
  }

  /** @param base index of the last entry of the log with which the epoch started */
  onAdopted(nodeid: number, ballot: Ballot, base: Index, log: Log): void {
    // There is nothing to compare if the log lacks the base, for example after joining with a newer snapshot.
    if (log.chainAt(base) === undefined) return

    this.#checkEarlierCommits(nodeid, ballot, base, log)
    this.#recordInitialLog(ballot, base, log)
  }

  /** Checking the last earlier commit is enough, because its chain covers all entries before it. */
  #checkEarlierCommits(nodeid: number, ballot: Ballot, base: Index, log: Log): void {
    const index = this.#findLastCommitBefore(ballot)
    if (index === 0) return

    const { chain, epoch } = this.#entries.at(index)
    const mismatch = describeMismatch(log, base, index, chain)
    if (mismatch !== undefined) {
      throw new Violation(
        'I2',
        `index ${index} was committed in epoch ${describeBallot(epoch)}, ` +
          `but node ${nodeid} adopts epoch ${describeBallot(ballot)} with a log that ${mismatch}`,
      )
    }
  }

  /** Returns the highest index that was committed in an epoch before `ballot`, or 0 if there is none. */
  #findLastCommitBefore(ballot: Ballot): Index {
    for (let index = this.#entries.last; index > 0; index--) {
      if (compareBallots(this.#entries.at(index).epoch, ballot) < 0) return index
    }
    return 0
  }

  #recordInitialLog(ballot: Ballot, base: Index, log: Log): void {
    const isRecorded = this.#initialLogs.some((initialLog) => compareBallots(initialLog.ballot, ballot) === 0)
    if (isRecorded) return

    const firstIndex = Math.max(this.#entries.last, log.start) + 1
    const chains: (Chain | undefined)[] = []
    for (let index = firstIndex; index <= base; index++) chains.push(log.chainAt(index))

    this.#initialLogs.push({ ballot, base, firstIndex, chains })
  }
}

function containsEntry({ base, firstIndex, chains }: InitialLog, index: Index, chain: Chain): boolean {
  if (index > base) return false
  return index < firstIndex || chains[index - firstIndex] === chain
}

/** Says how an adopted log contradicts a commit, if it does. A compacted entry counts as a match. */
function describeMismatch(log: Log, base: Index, index: Index, committedChain: Chain): string | undefined {
  if (base < index) return `ends at ${base}`

  const chain = log.chainAt(index)
  if (chain !== undefined && chain !== committedChain) return 'has other content there'
  return undefined
}

/** I3: the state depends only on the committed entries, so all replicas have the same digest per index. */
export class StateDigests {
  readonly #digests = new Map<Index, number>()

  constructor(parent?: StateDigests, branchIndex: Index = 0) {
    if (parent === undefined) return

    for (const [index, digest] of parent.#digests) {
      if (index <= branchIndex) this.#digests.set(index, digest)
    }
  }

  onApplied(nodeid: number, index: Index, computeDigest: () => number): void {
    if (index % digestInterval === 0) this.check(nodeid, index, computeDigest())
  }

  /** Records the first digest that is reported for an index, and compares all later reports with it. */
  check(nodeid: number, index: Index, digest: number): void {
    const knownDigest = this.#digests.get(index)

    if (knownDigest === undefined) {
      this.#digests.set(index, digest)
    } else if (knownDigest !== digest) {
      throw new Violation(
        'I3',
        `the state of node ${nodeid} at index ${index} differs from that of another replica`,
      )
    }
  }
}
