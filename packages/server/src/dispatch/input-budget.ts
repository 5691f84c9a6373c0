// Limits the memory of the inputs of open calls. A limit for their number is not enough: 64 kB of JSON can take 3 MB.

import { QuorateError } from '@quorate/core'
import { Budget } from '../overload/budget.ts'
import { clientName } from '../overload/fair-scheduler.ts'
import { jsonValueBytes } from '../overload/json-values.ts'
import type { CheckedCall } from './dispatcher.ts'

const bytesMax = 64 * 1024 * 1024

/** A smaller input takes no more than its call does anyway. It never counts, so renewals and releases always pass. */
const smallBytes = 8 * 1024

export class InputBudget {
  readonly #budget = new Budget(bytesMax)

  /**
   * Counts an input until its call is closed, and the returned function has been called. Returns `null` if it is small.
   *
   * @throws {QuorateError} `Overloaded`
   */
  take({ operation, request: { peer, bodySize, holdMs } }: CheckedCall): (() => void) | null {
    // Strings do not grow by parsing, so they pile up only in calls that wait. A character takes up to two bytes.
    const waits = holdMs > 0 || operation.kind === 'watches'
    const bytes = jsonValueBytes * bodySize.values + (waits ? 2 * bodySize.bytes : 0)
    if (bytes < smallBytes) return null
    const client = clientName(peer.client)
    if (!this.#budget.hasRoom(client))
      throw new QuorateError(
        'Overloaded',
        'Too many calls with large inputs are open at this node. Try again, or ask another node',
      )
    const giveBack = this.#budget.take(client, bytes)
    return () => {
      if (peer.isClosed) giveBack()
      else peer.onClose(giveBack)
    }
  }
}
