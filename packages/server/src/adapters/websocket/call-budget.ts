// Limits the memory of the calls on all WebSockets of a node. Over HTTP, the number of connections does that.

import { isUserName } from '@quorate/core/internal'
import { Backlog } from '../../overload/backlog.ts'
import { Budget } from '../../overload/budget.ts'
import { type JsonSize, jsonValueBytes } from '../../overload/json-values.ts'

/** For the calls that run. One client gets at most half of it, which is about 2,000 short calls. */
const runningBytesMax = 32 * 1024 * 1024

/** For the calls that wait for news, and for streams: about 16,000 of users, and as many of other clients. */
const waitingBytesMax = 128 * 1024 * 1024

/** Returns the estimated memory of a call. Its input exists as text, as JSON, and as its schema has parsed it. */
export const estimateCallBytes = (message: string, body: JsonSize): number =>
  8 * 1024 + Math.max(8 * message.length, jsonValueBytes * body.values)

export class CallBudget {
  readonly running = new Budget(runningBytesMax)
  readonly #waiting = { users: new Backlog(waitingBytesMax), others: new Backlog(waitingBytesMax) }

  /** If this backlog overflows, the client with the most calls in it loses some. */
  waitingOf(identity: string): Backlog {
    return isUserName(identity) ? this.#waiting.users : this.#waiting.others
  }
}
