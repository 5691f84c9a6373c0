// Checks that replicas stay true to their PROMISEs and ACKs: I4 and R7.5.

import {
  type Ballot,
  type Chain,
  compareBallots,
  describeBallot,
  type Index,
  noBallot,
  type Output,
  type State,
  type StoreId,
} from '@quorate/core/internal/simulation'
import type { Before } from '../step.ts'
import { Violation } from '../violation.ts'

/** The ballots in the last PROMISE and the last ACK of a replica. */
interface Announced {
  readonly promised: Ballot
  readonly epoch: Ballot
}

/**
 * I4: an epoch has one base, and a replica's `promised` and `epoch` never decrease while its store exists.
 * This includes restarts: the replica must still know the ballots that it has sent in PROMISE and ACK. There
 * is one exception: `epoch` starts over when the replica archives its state.
 */
export class Ballots {
  /**
   * The base of each epoch. `chain` is `undefined` until a replica whose log contains the base adopts the
   * epoch.
   */
  readonly #bases = new Map<string, { readonly index: Index; readonly chain: Chain | undefined }>()
  readonly #announced = new Map<StoreId, Announced>()

  /**
   * @param chain chain of the adopted log at the base `index`; `undefined` if the log starts after the base
   */
  adopted(nodeid: number, ballot: Ballot, index: Index, chain: Chain | undefined): void {
    const key = keyOf(ballot)
    const known = this.#bases.get(key)
    if (known !== undefined && known.index !== index) {
      throw new Violation(
        'I4',
        `epoch ${describeBallot(ballot)} has two bases: ${known.index}, and ${index} at node ${nodeid}`,
      )
    }
    if (known?.chain !== undefined && chain !== undefined && known.chain !== chain) {
      throw new Violation(
        'I4',
        `epoch ${describeBallot(ballot)} has two logs up to its base ${index}, one of them at node ${nodeid}`,
      )
    }
    this.#bases.set(key, { index, chain: known?.chain ?? chain })
  }

  started(nodeid: number, state: State): void {
    const announced = this.#announced.get(state.storeId)
    if (announced === undefined) return
    notBelow(nodeid, 'promised', announced.promised, state.promised)
    notBelow(nodeid, 'epoch', announced.epoch, state.epoch.ballot)
  }

  stepped(nodeid: number, before: Announced, state: State, outputs: readonly Output[]): void {
    if (before.promised !== state.promised) notBelow(nodeid, 'promised', before.promised, state.promised)
    if (before.epoch !== state.epoch.ballot) {
      if (outputs.some(({ type }) => type === 'archive')) this.#announce(state.storeId, { epoch: noBallot })
      else notBelow(nodeid, 'epoch', before.epoch, state.epoch.ballot)
    }
    for (const output of outputs) {
      if (output.type !== 'send') continue
      const { type } = output.message
      if (type === 'promise') this.#announce(state.storeId, { promised: output.message.ballot })
      else if (type === 'ack') this.#announce(state.storeId, { epoch: output.message.ballot })
    }
  }

  #announce(storeId: StoreId, changed: Partial<Announced>): void {
    const known = this.#announced.get(storeId) ?? { promised: noBallot, epoch: noBallot }
    this.#announced.set(storeId, { ...known, ...changed })
  }
}

function notBelow(nodeid: number, what: keyof Announced, before: Ballot, now: Ballot): void {
  if (compareBallots(now, before) >= 0) return
  throw new Violation(
    'I4',
    `${what} of node ${nodeid} decreases from ${describeBallot(before)} to ${describeBallot(now)}`,
  )
}

/**
 * R7.5: when a voter leaves an epoch, its PROMISE contains a limit, `possible`. No replica may count a higher
 * ack of this voter in that epoch. The next round chooses its log by this limit. A wrong limit does not
 * always lose entries, so the check of I2 can miss it.
 */
export class AckBounds {
  /** By epoch and voter: the highest ack that any replica has counted. */
  readonly #counted = new Map<string, Index>()
  /** By epoch and voter: the `possible` in the voter's PROMISE. */
  readonly #possible = new Map<string, Index>()
  /**
   * Stores of voters that have cut the end of their log, because committed entries contradict it (R8.3). The
   * cut also lowers `possible`, although others may have counted acks of the cut entries. So the PROMISEs of
   * these voters are not checked.
   */
  readonly #withCutAcks = new Set<StoreId>()

  stepped(nodeid: number, before: Before, state: State, outputs: readonly Output[]): void {
    if (before.adoptions !== state.adoptions) this.#withCutAcks.delete(state.storeId)
    else if (!before.active && state.possible < before.possible) this.#withCutAcks.add(state.storeId)
    this.#notePromises(nodeid, state, outputs)
  }

  /** Called after the delivery of a message from `voter` that can contain an ack. */
  counted(nodeid: number, { active, installed }: State, voter: number): void {
    const ack = active ? installed?.acks.get(voter) : undefined
    if (ack !== undefined && installed !== null) {
      this.#count(nodeid, voter, installed.install.ballot, ack.index)
    }
  }

  /** Called when an epoch is adopted. Acks that arrived earlier count from now on. */
  adopted(nodeid: number, state: State): void {
    for (const voter of state.installed?.acks.keys() ?? []) this.counted(nodeid, state, voter)
  }

  #count(nodeid: number, voter: number, epoch: Ballot, index: Index): void {
    const key = `${keyOf(epoch)}/${voter}`
    if (index <= (this.#counted.get(key) ?? 0)) return
    this.#counted.set(key, index)
    const possible = this.#possible.get(key)
    if (possible !== undefined && possible < index) {
      throw new Violation(
        'R7.5',
        `node ${nodeid} counts ack ${index} of node ${voter} in epoch ${describeBallot(epoch)}, but the voter's PROMISE said that at most ${possible} can be counted`,
      )
    }
  }

  #notePromises(nodeid: number, state: State, outputs: readonly Output[]): void {
    if (state.role !== 'voter' || state.blank || this.#withCutAcks.has(state.storeId)) return
    for (const output of outputs) {
      if (output.type !== 'send' || output.message.type !== 'promise' || output.message.blank) continue
      const { epoch, possible } = output.message
      const key = `${keyOf(epoch.ballot)}/${nodeid}`
      this.#possible.set(key, possible)
      const counted = this.#counted.get(key) ?? 0
      if (counted > possible) {
        throw new Violation(
          'R7.5',
          `node ${nodeid} promises that its acks in epoch ${describeBallot(epoch.ballot)} were counted ` +
            `at most up to ${possible}, but they were counted up to ${counted}`,
        )
      }
    }
  }
}

export const keyOf = ({ number, nodeid, incarnation }: Ballot): string => `${number}.${nodeid}.${incarnation}`
