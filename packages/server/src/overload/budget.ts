// Shares memory among clients. The users of a service have a separate total, so they cannot take the room of the group's own
// identities.

import { isUserClient } from './fair-scheduler.ts'

export class Budget {
  readonly #byClient = new Map<string, number>()
  readonly #freeBytes: { users: number; others: number }
  readonly #clientBytesMax: number

  /** @param bytesMax the total of all users, and also that of all other clients */
  constructor(bytesMax: number) {
    this.#freeBytes = { users: bytesMax, others: bytesMax }
    this.#clientBytesMax = bytesMax / 2
  }

  /** A client may use as much as is still free, so it always leaves room for others. */
  hasRoom(client: string): boolean {
    return (this.#byClient.get(client) ?? 0) < this.#freeBytes[choosePool(client)]
  }

  /** Counts bytes as used, even without room, until the returned function is called. */
  take(client: string, bytes: number): () => void {
    this.#add(client, bytes)
    return () => this.#add(client, -bytes)
  }

  #add(client: string, bytes: number): void {
    const before = this.#byClient.get(client) ?? 0
    const after = before + bytes
    if (after === 0) this.#byClient.delete(client)
    else this.#byClient.set(client, after)
    // A client that exceeds its half takes nothing more from the others.
    const most = this.#clientBytesMax
    this.#freeBytes[choosePool(client)] -= Math.min(after, most) - Math.min(before, most)
  }
}

const choosePool = (client: string) => (isUserClient(client) ? 'users' : 'others')
