// The part of the memory for calls that short calls on WebSockets use while they run (C6.4). Each kind of
// client has a separate total.

import { type ClientKind, findKind, strangersShare } from './clients.ts'

interface Total {
  bytes: number
  readonly bytesMax: number
}

export class RunningCalls {
  readonly #byClient = new Map<string, number>()
  readonly #totals: Readonly<Record<ClientKind, Total>>
  #bytes = 0

  /** @param bytesMax the total of all identities, and also that of all users */
  constructor(bytesMax: number) {
    const createTotal = (share: number): Total => ({ bytes: 0, bytesMax: Math.floor(share * bytesMax) })
    this.#totals = {
      identities: createTotal(1),
      users: createTotal(1),
      strangers: createTotal(strangersShare),
    }
  }

  /**
   * The bytes of all calls, up to the total of each kind. Each connection may run one call without room. If
   * these counted, strangers with many connections could take the memory of everybody else.
   */
  get bytes(): number {
    return this.#bytes
  }

  /** A client may use as much as is still free, so it always leaves room for others. */
  hasRoom(client: string): boolean {
    const { bytes, bytesMax } = this.#totals[findKind(client)]
    return (this.#byClient.get(client) ?? 0) < bytesMax - bytes
  }

  /** Counts bytes, even without room. A negative number gives them back. */
  add(client: string, bytes: number): void {
    const before = this.#byClient.get(client) ?? 0
    const after = before + bytes
    if (after === 0) this.#byClient.delete(client)
    else this.#byClient.set(client, after)
    const total = this.#totals[findKind(client)]
    const totalBefore = total.bytes
    // A client that exceeds its half takes nothing more from the others.
    total.bytes += growthUpTo(Math.ceil(total.bytesMax / 2), before, after)
    this.#bytes += growthUpTo(total.bytesMax, totalBefore, total.bytes)
  }
}

const growthUpTo = (most: number, before: number, after: number): number =>
  Math.min(after, most) - Math.min(before, most)
