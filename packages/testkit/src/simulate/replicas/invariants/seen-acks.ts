// Checks that R2.3 never accuses a healthy voter. A false accusation rarely blocks a group, because that takes
// the loss of other voters at the same time, so each PROMISE is compared with all evidence in its group.

import { describeBallot, hasForgotten, type SeenAck, type StoreId } from '@quorate/core/internal/simulation'
import type { Step } from '../step.ts'
import { Violation } from '../violation.ts'

export class SeenAcks {
  /** By group and witness: the acks in the witness's last PROMISE. */
  readonly #evidence = new Map<number, Map<number, readonly SeenAck[]>>()

  readonly #rolledBack = new Set<StoreId>()

  onRolledBack(storeId: StoreId): void {
    this.#rolledBack.add(storeId)
  }

  onStep({ nodeid, state, outputs }: Step): void {
    for (const output of outputs) {
      if (output.type !== 'send' || output.message.type !== 'promise') continue

      const promise = output.message
      if (promise.group === null) continue

      const witnesses = this.#evidence.get(promise.group.random) ?? new Map<number, readonly SeenAck[]>()
      this.#evidence.set(promise.group.random, witnesses.set(nodeid, promise.seenAcks ?? []))
      if (this.#rolledBack.has(state.storeId)) continue

      const forgotten = [...witnesses.values()]
        .flat()
        .find((ack) => ack.nodeid === nodeid && hasForgotten(promise, ack))
      if (forgotten === undefined) continue

      throw new Violation(
        'R2.3',
        `node ${nodeid} seems to have forgotten its ack of entry ${forgotten.index} in epoch ` +
          `${describeBallot(forgotten.ballot)}, although its disk was not rolled back`,
      )
    }
  }
}
