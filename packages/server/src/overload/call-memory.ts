// The one limit for the memory that a node keeps for its clients' calls, whatever their protocol is.
//
// - A node knows beforehand what a wait or a large input takes. It reserves these bytes, or rejects the call
//   (C6.3).
// - Short calls on a WebSocket are never rejected. Without room, they wait unread (C6.4).
// - It cannot reject an incomplete request, an unread response, or the old state that a backup reads. If
//   there are too many such bytes, the client with the most loses connections. A client that is reading gets
//   backpressure before that: see backpressure.ts (C6.5).

import { getHeapStatistics } from 'node:v8'
import { TransientMap } from '@quorate/client/internal'
import { QuorateError } from '@quorate/core'
import { type ClientKind, findKind, strangersShare } from './clients.ts'
import { RunningCalls } from './running-calls.ts'

/** An eighth of the heap. docs/core/memory.md says what the rest is for. */
const defaultBytesMax = Math.floor(getHeapStatistics().heap_size_limit / 8)

/** The part of the limit that calls can reserve. */
const reservableShare = 3 / 4

/**
 * The part of the limit for the running calls of all identities. All users get as much. Reservations cannot
 * take it.
 */
const runningShare = 1 / 16

/** Fewer bytes than this take less memory than the connection itself, so they do not count. */
const shortBytes = 4 * 1024

/** Holders with fewer bytes than this are disconnected last. A new gRPC call is among them. */
const smallBytes = 16 * 1024

/** A connection, as the memory for calls sees it. */
export interface Holder {
  readonly client: string
  disconnect(): void
}

interface Held {
  readonly bytes: number
  readonly response: Buffer | null
  /** Time of the holder's last progress, from `performance.now`. Minus infinity for an old state. */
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

export class CallMemory {
  readonly bytesMax: number
  /** The holder that has made no progress for the longest time comes first. */
  readonly #held = new TransientMap<Holder, Held>()
  /** The holders of each response. Thousands of long polls may share one response, which counts only once. */
  readonly #shared = new Map<Buffer, { holders: number; readonly bytes: number }>()
  readonly #reservedByClient = new Map<string, number>()
  readonly #reservedByKind: Record<ClientKind, number> = { identities: 0, users: 0, strangers: 0 }
  readonly #running: RunningCalls
  #reservedBytes = 0
  #heldBytes = 0

  constructor(bytesMax = defaultBytesMax) {
    this.bytesMax = bytesMax
    this.#running = new RunningCalls(runningShare * bytesMax)
  }

  get bytes(): number {
    return this.#heldBytes + this.#reservedBytes + this.#running.bytes
  }

  /** The bytes of all holders. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  /** The limit of `heldBytes`: what the reservations and the running calls leave. */
  get heldBytesMax(): number {
    return (
      this.bytesMax - Math.min(this.#reservedBytes, reservableShare * this.bytesMax) - this.#running.bytes
    )
  }

  /**
   * Counts bytes until the returned function is called. A client may reserve as much as is still free, so it
   * always leaves room for others. This also holds for all users together. All strangers get only a small
   * part.
   *
   * @throws {QuorateError} `Overloaded`
   */
  reserve(client: string, bytes: number): () => void {
    const kind = findKind(client)
    const used =
      (this.#reservedByClient.get(client) ?? 0) + (kind === 'identities' ? 0 : this.#reservedByKind[kind])
    const isOverShare = kind === 'strangers' && this.#reservedByKind[kind] >= strangersShare * this.bytesMax
    if (isOverShare || used >= reservableShare * this.bytesMax - this.#reservedBytes) {
      throw new QuorateError(
        'Overloaded',
        'This node has no memory left for further streams, waits and large inputs of this client. Try again, or ask another node',
      )
    }
    this.#addReserved(client, bytes)
    this.#makeRoom()
    return () => this.#addReserved(client, -bytes)
  }

  /** Returns whether the node has room for another short call of a client. */
  mayRun(client: string): boolean {
    return this.#running.hasRoom(client)
  }

  /** Counts a short call, even without room, until the returned function is called. */
  countRunning(client: string, bytes: number): () => void {
    this.#running.add(client, bytes)
    this.#makeRoom()
    return () => this.#running.add(client, -bytes)
  }

  /**
   * Records what the node keeps for a connection from now on. This can disconnect any connection, also this
   * one.
   *
   * @param response a response that other connections may share. `bytes` does not include it
   */
  set(holder: Holder, bytes: number, response: Buffer | null = null): void {
    this.delete(holder)
    if (bytes < shortBytes && response === null) return
    this.#add(holder, { bytes: this.#capped(bytes), response, atMs: performance.now() })
  }

  /** Like `set`, for an old state. Its growth is no progress, so it delays no responses. */
  pin(holder: Holder, bytes: number): void {
    this.delete(holder)
    this.#add(holder, { bytes: this.#capped(bytes), response: null, atMs: Number.NEGATIVE_INFINITY })
  }

  delete(holder: Holder): void {
    const held = this.#held.get(holder)
    if (held === undefined) return
    this.#held.delete(holder)
    this.#count(held, -1)
  }

  /**
   * Returns the bytes of a client's holders that keep at least `bytesMin`, and have made progress after
   * `sinceMs`.
   */
  countActive(client: string, bytesMin: number, sinceMs: number): number {
    let sum = 0
    for (const [holder, { bytes, response, atMs }] of this.#held) {
      const size = bytes + (response?.length ?? 0)
      if (size >= bytesMin && atMs > sinceMs && holder.client === client) sum += size
    }
    return sum
  }

  /**
   * Returns about the bytes that strangers keep beyond their share. They lose these first, so nobody must
   * wait for them.
   */
  countBorrowed(): number {
    let sum = 0
    for (const [{ client }, held] of this.#held) {
      if (findKind(client) === 'strangers') sum += this.#measure(held)
    }
    return Math.max(0, sum - strangersShare * this.bytesMax)
  }

  /** Returns the bytes of a holder, including its part of a shared response. */
  #measure({ bytes, response }: Held): number {
    const shared = response === null ? undefined : this.#shared.get(response)
    return bytes + (shared === undefined ? 0 : shared.bytes / shared.holders)
  }

  #addReserved(client: string, bytes: number): void {
    const own = (this.#reservedByClient.get(client) ?? 0) + bytes
    if (own === 0) this.#reservedByClient.delete(client)
    else this.#reservedByClient.set(client, own)
    this.#reservedBytes += bytes
    this.#reservedByKind[findKind(client)] += bytes
  }

  /** Lets a response of any length be sent, but only one at a time: two of them exceed the limit. */
  #capped(bytes: number): number {
    return Math.min(bytes, Math.floor((this.heldBytesMax * 5) / 8))
  }

  #add(holder: Holder, held: Held): void {
    this.#held.set(holder, held)
    this.#count(held, 1)
    this.#makeRoom()
  }

  #count({ bytes, response }: Held, sign: 1 | -1): void {
    this.#heldBytes += sign * bytes
    if (response === null) return
    const shared = this.#shared.get(response) ?? { holders: 0, bytes: this.#capped(response.length) }
    const others = sign === 1 ? shared.holders : shared.holders - 1
    if (others === 0) this.#heldBytes += sign * shared.bytes
    shared.holders += sign
    if (shared.holders === 0) this.#shared.delete(response)
    else this.#shared.set(response, shared)
  }

  /**
   * Beyond the limit, frees an eighth of it immediately, because this looks at all holders. All users count
   * as one, and so do all strangers. But strangers first lose what they have borrowed.
   */
  #makeRoom(): void {
    if (this.#heldBytes <= this.heldBytesMax) return
    const byClient = new Map<string, Share[]>()
    for (const [holder, held] of this.#held) {
      const queue = byClient.get(holder.client) ?? []
      queue.push({ holder, bytes: this.#measure(held) })
      byClient.set(holder.client, queue)
    }
    const queues: Record<ClientKind, Share[][]> = { identities: [], users: [], strangers: [] }
    for (const [client, queue] of byClient) {
      // Small holders free almost nothing. One may also be another client at this address that is not
      // authenticated yet.
      queue.sort((a, b) => Number(a.bytes < smallBytes) - Number(b.bytes < smallBytes))
      queues[findKind(client)].push(queue)
    }
    const strangers = mergeLargestFirst(queues.strangers)
    let borrowers = 0
    for (let bytes = this.countBorrowed(); bytes > 0; ) bytes -= (strangers[borrowers++] as Share).bytes
    const others = [strangers.slice(borrowers), mergeLargestFirst(queues.users), ...queues.identities]
    for (const { holder } of [...strangers.slice(0, borrowers), ...mergeLargestFirst(others)]) {
      if (this.#heldBytes <= (this.heldBytesMax * 7) / 8) return
      this.delete(holder)
      holder.disconnect()
    }
  }
}
