// Accounts for the memory that short calls on WebSockets use while they run (C6.4). Each kind of client (see
// clients.ts) has its own pool.

import { type ClientKind, findKind, outsidersShare } from './clients.ts'

interface Pool {
  bytes: number
  readonly bytesMax: number
}

export class RunningCalls {
  readonly #bytesByClient = new Map<string, number>()
  readonly #pools: Readonly<Record<ClientKind, Pool>>
  #bytes = 0

  /** @param bytesMax size of the identities' pool, and also of the users' pool */
  constructor(bytesMax: number) {
    const createPool = (share: number): Pool => ({ bytes: 0, bytesMax: Math.floor(share * bytesMax) })
    this.#pools = {
      identities: createPool(1),
      users: createPool(1),
      outsiders: createPool(outsidersShare),
    }
  }

  /**
   * Memory used by all calls, capped at the size of each pool. Every connection may run one call even if its
   * pool is full, so without the cap, outsiders with many connections could take everybody else's memory.
   */
  get bytes(): number {
    return this.#bytes
  }

  /** A client may only use as much as remains free in its pool, so it always leaves room for others. */
  hasRoom(client: string): boolean {
    const { bytes, bytesMax } = this.#pools[findKind(client)]
    return (this.#bytesByClient.get(client) ?? 0) < bytesMax - bytes
  }

  /** Adds to a client's usage, even if it has no room. A negative number releases bytes. */
  add(client: string, bytes: number): void {
    const before = this.#bytesByClient.get(client) ?? 0
    const after = before + bytes
    if (after === 0) {
      this.#bytesByClient.delete(client)
    } else {
      this.#bytesByClient.set(client, after)
    }

    const pool = this.#pools[findKind(client)]
    const poolBefore = pool.bytes

    // A client counts for at most half of its pool, so that its excess takes nothing from the others.
    pool.bytes += cappedChange(Math.ceil(pool.bytesMax / 2), before, after)
    this.#bytes += cappedChange(pool.bytesMax, poolBefore, pool.bytes)
  }
}

/** Returns the change from `before` to `after`, ignoring anything above `cap`. */
function cappedChange(cap: number, before: number, after: number): number {
  return Math.min(after, cap) - Math.min(before, cap)
}
