// Limits the bytes that a node keeps for its connections: requests that it has not read completely, and responses that
// clients have not read. If there are too many, the client with the most bytes loses connections. All users of a
// service count as one. A client that is reading gets backpressure before that: see backpressure.ts.

import { TransientMap } from '@quorate/client/base'
import { isUserClient } from './fair-scheduler.ts'

/** Bytes that a node keeps for all connections together. */
export const backlogBytesMax = 32 * 1024 * 1024

/** Fewer bytes than this take less memory than the connection itself, so they do not count. */
const shortBytes = 4 * 1024

/** Holders with fewer bytes than this are disconnected last. A new gRPC call is among them. */
const smallBytes = 16 * 1024

/** A connection, as the backlog sees it. */
export interface Holder {
  readonly client: string
  disconnect(): void
}

interface Held {
  readonly bytes: number
  readonly response: Buffer | null
  /** Time of the holder's last progress, from `performance.now`. */
  readonly atMs: number
}

/** The bytes of a holder, including its part of a shared response. */
interface Share {
  readonly holder: Holder
  readonly bytes: number
}

/** Merges queues, so that each share comes from the queue that has the most bytes left. */
function mergeLargestFirst(queues: readonly (readonly Share[])[]): Share[] {
  const ranked: { share: Share; leftBytes: number }[] = []
  for (const queue of queues) {
    let leftBytes = queue.reduce((sum, { bytes }) => sum + bytes, 0)
    for (const share of queue) {
      ranked.push({ share, leftBytes })
      leftBytes -= share.bytes
    }
  }
  return ranked.sort((a, b) => b.leftBytes - a.leftBytes).map(({ share }) => share)
}

export class Backlog {
  readonly #bytesMax: number
  /** The holder that has made no progress for the longest time comes first. */
  readonly #held = new TransientMap<Holder, Held>()
  /** Number of holders of each response. Thousands of long polls may share one response, which counts only once. */
  readonly #sharers = new Map<Buffer, number>()
  #bytes = 0

  constructor(bytesMax = backlogBytesMax) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /**
   * Records what the node keeps for a connection from now on. This can disconnect any connection, also this one.
   *
   * @param response a response that other connections may share. `bytes` does not include it
   */
  set(holder: Holder, bytes: number, response: Buffer | null = null): void {
    this.delete(holder)
    if (bytes < shortBytes && response === null) return
    const held = { bytes: this.#capped(bytes), response, atMs: performance.now() }
    this.#held.set(holder, held)
    this.#count(held, 1)
    if (this.#bytes > this.#bytesMax) this.#makeRoom()
  }

  delete(holder: Holder): void {
    const held = this.#held.get(holder)
    if (held === undefined) return
    this.#held.delete(holder)
    this.#count(held, -1)
  }

  /** Returns the bytes of a client's holders that keep at least `bytesMin`, and have made progress after `sinceMs`. */
  countActive(client: string, bytesMin: number, sinceMs: number): number {
    let sum = 0
    for (const [holder, { bytes, response, atMs }] of this.#held) {
      const size = bytes + (response?.length ?? 0)
      if (size >= bytesMin && atMs > sinceMs && holder.client === client) sum += size
    }
    return sum
  }

  /** Lets nothing count as more than a quarter of the limit, so that a response of any length can be sent. */
  #capped(bytes: number): number {
    return Math.min(bytes, this.#bytesMax / 4)
  }

  #count({ bytes, response }: Held, sign: 1 | -1): void {
    this.#bytes += sign * bytes
    if (response === null) return
    const others = (this.#sharers.get(response) ?? 0) - (sign === 1 ? 0 : 1)
    if (others === 0) this.#bytes += sign * this.#capped(response.length)
    if (others === 0 && sign === -1) this.#sharers.delete(response)
    else this.#sharers.set(response, sign === 1 ? others + 1 : others)
  }

  /** Frees an eighth of the limit immediately, because each call looks at all holders. */
  #makeRoom(): void {
    const users = new Map<string, Share[]>()
    const others = new Map<string, Share[]>()
    for (const [holder, { bytes, response }] of this.#held) {
      const sharedBytes =
        response === null ? 0 : this.#capped(response.length) / (this.#sharers.get(response) as number)
      const clients = isUserClient(holder.client) ? users : others
      const queue = clients.get(holder.client) ?? []
      queue.push({ holder, bytes: bytes + sharedBytes })
      clients.set(holder.client, queue)
    }
    // Small holders free almost nothing. One may also be another client at this address that is not authenticated yet.
    for (const queue of [...users.values(), ...others.values()])
      queue.sort((a, b) => Number(a.bytes < smallBytes) - Number(b.bytes < smallBytes))
    const allUsers = mergeLargestFirst([...users.values()])
    for (const { holder } of mergeLargestFirst([allUsers, ...others.values()])) {
      if (this.#bytes <= (this.#bytesMax * 7) / 8) return
      this.delete(holder)
      holder.disconnect()
    }
  }
}
