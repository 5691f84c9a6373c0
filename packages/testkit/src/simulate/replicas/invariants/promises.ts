// Checks that replicas honor the PROMISE and ACK messages that they have sent (I4 and R7.5).
//
// Each epoch is identified by a ballot, and starts with the log up to an index called its base. Logs are
// compared by their chain at an index, which is a hash of all entries up to that index.

import {
  type Ballot,
  type Chain,
  compareBallots,
  describeBallot,
  type Index,
  noBallot,
  type State,
  type StoreId,
} from '@quorate/core/internal/simulation'
import { hasAdopted, type Step } from '../step.ts'
import { Violation } from '../violation.ts'

/** The ballots in the last PROMISE and the last ACK of a replica. */
interface AnnouncedBallots {
  readonly promised: Ballot
  readonly epoch: Ballot
}

interface EpochBase {
  readonly index: Index

  /** `undefined` until the epoch is adopted by a replica whose log still contains the base. */
  readonly chain: Chain | undefined
}

/**
 * I4: an epoch has one base, and a replica's `promised` and `epoch` never decrease while its store exists.
 * This includes restarts: the replica must still know the ballots that it has sent in PROMISE and ACK. There
 * is one exception: `epoch` starts over when the replica archives its state.
 */
export class Ballots {
  readonly #baseByEpoch = new Map<string, EpochBase>()
  readonly #announcedByStore = new Map<StoreId, AnnouncedBallots>()

  /** @param chain the adopted log's chain at `base`, or `undefined` if the log starts after the base */
  onAdopted(nodeid: number, ballot: Ballot, base: Index, chain: Chain | undefined): void {
    const key = ballotKey(ballot)
    const known = this.#baseByEpoch.get(key)

    if (known !== undefined && known.index !== base) {
      throw new Violation(
        'I4',
        `epoch ${describeBallot(ballot)} has two bases: ${known.index}, and ${base} at node ${nodeid}`,
      )
    }
    if (known?.chain !== undefined && chain !== undefined && known.chain !== chain) {
      throw new Violation(
        'I4',
        `epoch ${describeBallot(ballot)} has two logs up to its base ${base}, one of them at node ${nodeid}`,
      )
    }

    this.#baseByEpoch.set(key, { index: base, chain: known?.chain ?? chain })
  }

  onRolledBack(storeId: StoreId): void {
    this.#announcedByStore.delete(storeId)
  }

  onStart(nodeid: number, state: State): void {
    const announced = this.#announcedByStore.get(state.storeId)
    if (announced === undefined) return

    checkNotDecreased(nodeid, 'promised', announced.promised, state.promised)
    checkNotDecreased(nodeid, 'epoch', announced.epoch, state.epoch.ballot)
  }

  onStep({ nodeid, before, state, outputs }: Step): void {
    if (before.promised !== state.promised) {
      checkNotDecreased(nodeid, 'promised', before.promised, state.promised)
    }

    if (before.epoch !== state.epoch.ballot) {
      const hasArchived = outputs.some(({ type }) => type === 'archive')
      if (hasArchived) {
        this.#updateAnnounced(state.storeId, { epoch: noBallot })
      } else {
        checkNotDecreased(nodeid, 'epoch', before.epoch, state.epoch.ballot)
      }
    }

    for (const output of outputs) {
      if (output.type !== 'send') continue

      const { message } = output
      if (message.type === 'promise') this.#updateAnnounced(state.storeId, { promised: message.ballot })
      if (message.type === 'ack') this.#updateAnnounced(state.storeId, { epoch: message.ballot })
    }
  }

  #updateAnnounced(storeId: StoreId, update: Partial<AnnouncedBallots>): void {
    const current = this.#announcedByStore.get(storeId) ?? { promised: noBallot, epoch: noBallot }
    this.#announcedByStore.set(storeId, { ...current, ...update })
  }
}

function checkNotDecreased(
  nodeid: number,
  field: keyof AnnouncedBallots,
  before: Ballot,
  after: Ballot,
): void {
  if (compareBallots(after, before) < 0) {
    throw new Violation(
      'I4',
      `${field} of node ${nodeid} decreases from ${describeBallot(before)} to ${describeBallot(after)}`,
    )
  }
}

/**
 * R7.5: when a voter leaves an epoch, its PROMISE states a limit, `possible`, and no replica may count a
 * higher ack from that voter in that epoch. The next round relies on this limit to choose its log. We check
 * it directly because a wrong limit does not always lose entries, so the check of I2 can miss it.
 *
 * An ack can be counted before or after the PROMISE is sent, so each is recorded and compared with the other.
 */
export class AckBounds {
  /** By epoch and voter: the highest ack that any replica has counted. */
  readonly #countedAcks = new Map<string, Index>()

  /** By epoch and voter: the `possible` in the voter's PROMISE. */
  readonly #promisedLimits = new Map<string, Index>()

  /**
   * Stores whose log was truncated because committed entries contradicted its tail (R8.3). Truncating lowers
   * `possible` even though acks of the removed entries may have been counted, so the PROMISEs of these voters
   * are exempt until they adopt another epoch. The same holds for a store that was rolled back.
   */
  readonly #truncatedStores = new Set<StoreId>()

  onRolledBack(storeId: StoreId): void {
    this.#truncatedStores.add(storeId)
  }

  onStep(step: Step): void {
    const { nodeid, before, state, outputs } = step

    if (hasAdopted(step)) {
      this.#truncatedStores.delete(state.storeId)
    } else if (!before.active && state.possible < before.possible) {
      this.#truncatedStores.add(state.storeId)
    }

    const isExempt = state.role !== 'voter' || state.blank || this.#truncatedStores.has(state.storeId)
    if (isExempt) return

    for (const output of outputs) {
      if (output.type === 'send' && output.message.type === 'promise' && !output.message.blank) {
        this.#checkPromise(nodeid, output.message.epoch.ballot, output.message.possible)
      }
    }
  }

  /** Acks that arrived before a replica adopted their epoch start to count when it does. */
  onAdopted(nodeid: number, state: State): void {
    if (state.installed === null) return

    for (const voter of state.installed.acks.keys()) this.checkCountedAck(nodeid, state, voter)
  }

  /** Records and checks the ack that a replica currently counts for `voter`, if any. */
  checkCountedAck(nodeid: number, { active, installed }: State, voter: number): void {
    if (!active || installed === null) return

    const ack = installed.acks.get(voter)
    if (ack === undefined) return

    const epoch = installed.install.ballot
    const key = epochVoterKey(epoch, voter)
    if (ack.index <= (this.#countedAcks.get(key) ?? 0)) return
    this.#countedAcks.set(key, ack.index)

    const limit = this.#promisedLimits.get(key)
    if (limit !== undefined && ack.index > limit) {
      throw new Violation(
        'R7.5',
        `node ${nodeid} counts ack ${ack.index} of node ${voter} in epoch ${describeBallot(epoch)}, ` +
          `but the voter's PROMISE said that at most ${limit} can be counted`,
      )
    }
  }

  #checkPromise(voter: number, epoch: Ballot, limit: Index): void {
    const key = epochVoterKey(epoch, voter)
    this.#promisedLimits.set(key, limit)

    const counted = this.#countedAcks.get(key) ?? 0
    if (counted > limit) {
      throw new Violation(
        'R7.5',
        `node ${voter} promises that its acks in epoch ${describeBallot(epoch)} were counted ` +
          `at most up to ${limit}, but they were counted up to ${counted}`,
      )
    }
  }
}

/** Returns a string that identifies a ballot in maps and sets. */
function ballotKey({ number, nodeid, incarnation }: Ballot): string {
  return `${number}.${nodeid}.${incarnation}`
}

function epochVoterKey(epoch: Ballot, voter: number): string {
  return `${ballotKey(epoch)}/${voter}`
}
