// Limits the memory of the calls on all WebSockets of a node. Over HTTP, the number of connections does that.

import { isUserName } from '@quorate/core/internal'
import { Backlog } from '../../overload/backlog.ts'

/** For the calls that run. One client gets at most half of it, which is about 2,000 short calls. */
const runningBytesMax = 32 * 1024 * 1024

/** For the calls that wait for news, and for streams: about 16,000 of users, and as many of other clients. */
const waitingBytesMax = 128 * 1024 * 1024

/** Returns the estimated memory of a call. Its input exists as text, as JSON, and as its schema has parsed it. */
export const estimateCallBytes = (message: string): number => 8 * 1024 + 8 * message.length

export class CallBudget {
  readonly #byClient = new Map<string, number>()
  readonly #waiting = { users: new Backlog(waitingBytesMax), others: new Backlog(waitingBytesMax) }
  #freeBytes = runningBytesMax

  /** A client may use as much as is still free, so it always leaves room for others. */
  hasRoom(client: string): boolean {
    return (this.#byClient.get(client) ?? 0) < this.#freeBytes
  }

  /** @param bytes negative when a call stops running */
  add(client: string, bytes: number): void {
    const sum = (this.#byClient.get(client) ?? 0) + bytes
    if (sum === 0) this.#byClient.delete(client)
    else this.#byClient.set(client, sum)
    this.#freeBytes -= bytes
  }

  /** If this backlog overflows, the client with the most calls in it loses some. */
  waitingOf(identity: string): Backlog {
    return isUserName(identity) ? this.#waiting.users : this.#waiting.others
  }
}
