// Enforces a single limit on the memory that a node uses for calls, across all protocols. That memory falls
// into three categories:
//
// - Reserved: the cost of a long poll, a stream or a large input is known up front, so the node either
//   reserves it or rejects the call (C6.3).
// - Running: short calls on a WebSocket are never rejected. If there is no room, they are left unread (C6.4).
// - Held: an incomplete request, an unread response or the old state that a backup reads cannot be rejected.
//   If these take too much memory, the client that holds the most loses connections. A client that is still
//   reading gets backpressure first (C6.5, backpressure.ts).
//
// Identities, users and outsiders are the three kinds of client, which clients.ts defines.

import { getHeapStatistics } from 'node:v8'
import { QuorateError } from '@quorate/core'
import { TransientMap } from '@quorate/util'
import { type ClientKind, findKind, outsidersShare } from './clients.ts'
import { orderForEviction } from './eviction.ts'
import { RunningCalls } from './running-calls.ts'

/** An eighth of the heap. docs/reference/limits.md says what the rest is for. */
const defaultBytesMax = Math.floor(getHeapStatistics().heap_size_limit / 8)

/** The fraction of the limit that calls can reserve. */
const reservableShare = 3 / 4

/** The fraction of the limit reserved for the running calls of identities, and again for those of users. */
const runningShare = 1 / 16

/**
 * A single response counts for at most this fraction of `heldBytesMax`. That allows a response of any length,
 * but only one at a time, because two would exceed the limit.
 */
const singleHolderShare = 5 / 8

/** Eviction must examine all holders, so it frees extra memory, down to this fraction of `heldBytesMax`. */
const evictionTarget = 7 / 8

/** Anything smaller than this takes less memory than the connection itself, and is not counted. */
const negligibleBytes = 4 * 1024

/** A connection or a call that holds memory, which the node can free by disconnecting it. */
export interface Holder {
  readonly client: string
  disconnect(): void
}

interface Held {
  readonly bytes: number
  readonly response: Buffer | null

  /** Time of the holder's last progress, from `performance.now`. Minus infinity for an old state. */
  readonly progressAtMs: number
}

export class CallMemory {
  readonly bytesMax: number

  /** The holder that has made no progress for the longest time comes first. */
  readonly #held = new TransientMap<Holder, Held>()

  /** Reference counts for responses. Thousands of long polls may share one, which counts only once. */
  readonly #sharedResponses = new Map<Buffer, { holders: number; readonly bytes: number }>()

  readonly #reservedByClient = new Map<string, number>()
  readonly #reservedByKind: Record<ClientKind, number> = { identities: 0, users: 0, outsiders: 0 }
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

  get heldBytes(): number {
    return this.#heldBytes
  }

  /** Holders may use whatever the reservations and the running calls leave free. */
  get heldBytesMax(): number {
    const reservedBytes = Math.min(this.#reservedBytes, reservableShare * this.bytesMax)
    return this.bytesMax - reservedBytes - this.#running.bytes
  }

  /**
   * Reserves memory until the returned function is called.
   *
   * @throws {QuorateError} `Overloaded`
   */
  reserve(client: string, bytes: number): () => void {
    if (!this.#mayReserve(client)) {
      throw new QuorateError(
        'Overloaded',
        'This node has no memory left for further streams, waits and large inputs of this client. Try again, or ask another node',
      )
    }

    this.#addReserved(client, bytes)
    this.#evictIfOverLimit()
    return () => this.#addReserved(client, -bytes)
  }

  /** Returns whether the node has room for another short call of a client. */
  mayRun(client: string): boolean {
    return this.#running.hasRoom(client)
  }

  /** Counts a short call, even without room, until the returned function is called. */
  countRunning(client: string, bytes: number): () => void {
    this.#running.add(client, bytes)
    this.#evictIfOverLimit()
    return () => this.#running.add(client, -bytes)
  }

  /**
   * Records how much memory a holder uses from now on. This may disconnect any holder, including this one.
   *
   * @param response a response that other holders may share, and that `bytes` does not include
   */
  set(holder: Holder, bytes: number, response: Buffer | null = null): void {
    this.delete(holder)
    if (bytes < negligibleBytes && response === null) return

    this.#add(holder, { bytes: this.#capped(bytes), response, progressAtMs: performance.now() })
  }

  /** Like `set`, but for an old state. Its growth is not progress, so it never causes backpressure. */
  pin(holder: Holder, bytes: number): void {
    this.delete(holder)
    this.#add(holder, { bytes: this.#capped(bytes), response: null, progressAtMs: Number.NEGATIVE_INFINITY })
  }

  delete(holder: Holder): void {
    const held = this.#held.get(holder)
    if (held === undefined) return

    this.#held.delete(holder)
    this.#heldBytes -= held.bytes
    if (held.response !== null) this.#releaseResponse(held.response)
  }

  /** Returns the bytes of a client's holders that keep at least `bytesMin` and progressed after `sinceMs`. */
  countActive(client: string, bytesMin: number, sinceMs: number): number {
    let sum = 0
    for (const [holder, { bytes, response, progressAtMs }] of this.#held) {
      const size = bytes + (response?.length ?? 0)
      if (size >= bytesMin && progressAtMs > sinceMs && holder.client === client) sum += size
    }
    return sum
  }

  /**
   * Estimates how much outsiders hold beyond their share. This borrowed memory is evicted first, so nobody
   * has to wait for it.
   */
  countBorrowed(): number {
    let sum = 0
    for (const [{ client }, held] of this.#held) {
      if (findKind(client) === 'outsiders') sum += this.#measure(held)
    }
    return Math.max(0, sum - outsidersShare * this.bytesMax)
  }

  /** Returns the bytes of a holder, including its part of a shared response. */
  #measure({ bytes, response }: Held): number {
    const shared = response === null ? undefined : this.#sharedResponses.get(response)
    return bytes + (shared === undefined ? 0 : shared.bytes / shared.holders)
  }

  /**
   * A client may only reserve as much as remains free, so it always leaves room for others. The same goes for
   * all users together, and outsiders are further limited to a small share.
   */
  #mayReserve(client: string): boolean {
    const kind = findKind(client)
    const kindBytes = this.#reservedByKind[kind]
    if (kind === 'outsiders' && kindBytes >= outsidersShare * this.bytesMax) return false

    const clientBytes = this.#reservedByClient.get(client) ?? 0
    const usedBytes = kind === 'identities' ? clientBytes : clientBytes + kindBytes
    const freeBytes = reservableShare * this.bytesMax - this.#reservedBytes
    return usedBytes < freeBytes
  }

  #addReserved(client: string, bytes: number): void {
    const clientBytes = (this.#reservedByClient.get(client) ?? 0) + bytes
    if (clientBytes === 0) {
      this.#reservedByClient.delete(client)
    } else {
      this.#reservedByClient.set(client, clientBytes)
    }

    this.#reservedBytes += bytes
    this.#reservedByKind[findKind(client)] += bytes
  }

  #capped(bytes: number): number {
    return Math.min(bytes, Math.floor(singleHolderShare * this.heldBytesMax))
  }

  #add(holder: Holder, held: Held): void {
    this.#held.set(holder, held)
    this.#heldBytes += held.bytes
    if (held.response !== null) this.#retainResponse(held.response)

    this.#evictIfOverLimit()
  }

  #retainResponse(response: Buffer): void {
    const shared = this.#sharedResponses.get(response)
    if (shared !== undefined) {
      shared.holders += 1
      return
    }

    const bytes = this.#capped(response.length)
    this.#sharedResponses.set(response, { holders: 1, bytes })
    this.#heldBytes += bytes
  }

  #releaseResponse(response: Buffer): void {
    const shared = this.#sharedResponses.get(response)
    if (shared === undefined) return

    shared.holders -= 1
    if (shared.holders === 0) {
      this.#sharedResponses.delete(response)
      this.#heldBytes -= shared.bytes
    }
  }

  #evictIfOverLimit(): void {
    if (this.#heldBytes <= this.heldBytesMax) return

    const candidates = Array.from(this.#held, ([holder, held]) => ({
      holder,
      client: holder.client,
      bytes: this.#measure(held),
    }))

    for (const { holder } of orderForEviction(candidates, this.countBorrowed())) {
      if (this.#heldBytes <= evictionTarget * this.heldBytesMax) return

      this.delete(holder)
      holder.disconnect()
    }
  }
}
