// Shares memory among clients. Each kind of client has a separate total.

import { type ClientKind, findKind, strangersShare } from './clients.ts'

export class Budget {
  readonly #byClient = new Map<string, number>()
  readonly #bytesMax: Readonly<Record<ClientKind, number>>
  readonly #freeBytes: Record<ClientKind, number>

  /** @param bytesMax the total of all identities, and also that of all users */
  constructor(bytesMax: number) {
    this.#bytesMax = { identities: bytesMax, users: bytesMax, strangers: strangersShare * bytesMax }
    this.#freeBytes = { ...this.#bytesMax }
  }

  /** A client may use as much as is still free, so it always leaves room for others. */
  hasRoom(client: string): boolean {
    return (this.#byClient.get(client) ?? 0) < this.#freeBytes[findKind(client)]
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
    const kind = findKind(client)
    const most = this.#bytesMax[kind] / 2
    this.#freeBytes[kind] -= Math.min(after, most) - Math.min(before, most)
  }
}
