// Committed entries stay, and give the same state everywhere: I1, I2 and I3.

import {
  type Ballot,
  type Chain,
  compareBallots,
  describeBallot,
  type Index,
  type Log,
} from '@quorate/core/internal/simulation'
import { Violation } from '../violation.ts'

interface Committed {
  readonly chain: Chain
  /**
   * Epoch of the replica that reported the commit first. The entry was committed in this epoch or a lower
   * one.
   */
  readonly epoch: Ballot
}

/** I1: each index has one committed entry, over all replicas and restarts. */
export class CommittedEntries {
  readonly #committed: Committed[] = []

  constructor(parent?: CommittedEntries, index: Index = 0) {
    if (parent !== undefined) this.#committed.push(...parent.#committed.slice(0, index))
  }

  get last(): Index {
    return this.#committed.length
  }

  /** @param index at most `last` */
  at(index: Index): Committed {
    return this.#committed[index - 1] as Committed
  }

  /** Records a commit. Returns true if no replica had committed this index before. */
  commit(nodeid: number, index: Index, chain: Chain, epoch: Ballot): boolean {
    const known = this.#committed[index - 1]
    if (known?.chain === chain) return false
    if (known !== undefined) {
      throw new Violation(
        'I1',
        `node ${nodeid} commits index ${index} in epoch ${describeBallot(epoch)}, but epoch ${describeBallot(known.epoch)} has committed other content there`,
      )
    }
    if (index !== this.last + 1) {
      throw new Violation(
        'I1',
        `node ${nodeid} commits index ${index}, but the highest committed index was ${this.last}`,
      )
    }
    this.#committed.push({ chain, epoch })
    return true
  }
}

interface Base {
  readonly ballot: Ballot
  readonly index: Index
  /** Log index that `chains[0]` belongs to. Earlier entries were compared when the epoch was adopted. */
  readonly first: Index
  /** Chains of the adopted log. */
  readonly chains: readonly (Chain | undefined)[]
}

/**
 * I2: what was committed is in the log of every later epoch. This is checked when an epoch is adopted, and
 * when a replica later reports a commit of an earlier epoch.
 */
export class EpochLogs {
  readonly #entries: CommittedEntries
  readonly #bases: Base[] = []

  constructor(entries: CommittedEntries) {
    this.#entries = entries
  }

  /** Called when an index is committed for the first time. */
  committed(nodeid: number, index: Index, chain: Chain, epoch: Ballot): void {
    for (const base of this.#bases) {
      if (compareBallots(base.ballot, epoch) <= 0 || holds(base, index, chain)) continue
      throw new Violation(
        'I2',
        `node ${nodeid} has committed index ${index} in epoch ${describeBallot(epoch)}, but the log of the higher epoch ${describeBallot(base.ballot)} does not contain it`,
      )
    }
  }

  /**
   * Called when a node adopts an epoch. Checks nothing if `log` does not know the chain at `base`, for
   * example because the node has joined with a newer snapshot.
   *
   * @param base index of the last entry of the log that the epoch started with
   */
  adopted(nodeid: number, ballot: Ballot, base: Index, log: Log): void {
    if (log.chainAt(base) === undefined) return
    this.#compare(nodeid, ballot, base, log)
    this.#remember(ballot, base, log)
  }

  #compare(nodeid: number, ballot: Ballot, base: Index, log: Log): void {
    const last = this.#lastBelow(ballot)
    if (last === 0) return
    const { chain, epoch } = this.#entries.at(last)
    if (base >= last && (log.chainAt(last) ?? chain) === chain) return
    const what = base < last ? `ends at ${base}` : 'has other content there'
    throw new Violation(
      'I2',
      `index ${last} was committed in epoch ${describeBallot(epoch)}, but node ${nodeid} adopts epoch ${describeBallot(ballot)} with a log that ${what}`,
    )
  }

  /** Returns the highest index that was committed in an epoch below `ballot`, or 0. */
  #lastBelow(ballot: Ballot): Index {
    let index = this.#entries.last
    while (index > 0 && compareBallots(this.#entries.at(index).epoch, ballot) >= 0) index -= 1
    return index
  }

  #remember(ballot: Ballot, index: Index, log: Log): void {
    if (this.#bases.some((base) => compareBallots(base.ballot, ballot) === 0)) return
    const first = Math.max(this.#entries.last, log.start) + 1
    const chains: (Chain | undefined)[] = []
    for (let each = first; each <= index; each++) chains.push(log.chainAt(each))
    this.#bases.push({ ballot, index, first, chains })
  }
}

function holds({ index: end, first, chains }: Base, index: Index, chain: Chain): boolean {
  if (end < index) return false
  return index < first || chains[index - first] === chain
}

/** Digests take time to compute. So only every fourth index and the last index of the run are compared. */
const every = 4

/** I3: the applied state depends only on the committed entries. Equal indexes have equal digests. */
export class StateDigests {
  readonly #digests = new Map<Index, number>()

  constructor(parent?: StateDigests, index: Index = 0) {
    if (parent === undefined) return
    for (const [each, digest] of parent.#digests) if (each <= index) this.#digests.set(each, digest)
  }

  applied(nodeid: number, index: Index, digest: () => number): void {
    if (index % every === 0) this.compare(nodeid, index, digest())
  }

  compare(nodeid: number, index: Index, digest: number): void {
    const known = this.#digests.get(index)
    if (known === undefined) this.#digests.set(index, digest)
    else if (known !== digest) {
      throw new Violation(
        'I3',
        `the state of node ${nodeid} at index ${index} differs from that of another replica`,
      )
    }
  }
}
