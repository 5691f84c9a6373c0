// Limits of one node's HTTP interface. Those in `httpLimits` can change while the node runs.

import type { Identity } from '@quorate/client'
import { isUserName } from '@quorate/core/internal'
import { z } from 'zod'
import { RequestError } from '../errors.ts'

/** Maximum size of a request's body, in bytes. */
export const bodyBytesMax = 64 * 1024

/**
 * After this many milliseconds, a search returns what it has found. The client can continue it with another
 * request.
 */
export const searchMs = 1_000

const advanced = { advanced: true }
const count = (value: number, description: string) => z.int().min(1).default(value).describe(description)

export const httpLimits = z.object({
  deadlineMs: z
    .int()
    .min(50)
    .max(86_400_000)
    .default(2_000)
    .describe(
      'How long a command or a read may take. While commits are slow, it gets three times as long as they take',
    ),
  pollsPerClientMax: count(
    10_000,
    'Requests of one client that may wait for delayed responses at the same time',
  ).meta(advanced),
  streamsPerClientMax: count(
    1_000,
    'Streams that one client may read at the same time, in all protocols together. Each session needs one',
  ).meta(advanced),
})

export type HttpLimits = Readonly<z.infer<typeof httpLimits>>

export const defaultHttpLimits: HttpLimits = httpLimits.parse({})

/**
 * Limits how many requests of one kind, such as event streams, each client has open at the same time. All
 * users together may have 10 times as many, and all other clients 50 times. So users cannot lock out the
 * group's own identities (C6.7).
 */
export class Quota {
  readonly #most: () => number
  readonly #reject: (client: string, most: number) => RequestError
  readonly #used = new Map<string, number>()
  readonly #users = { used: 0, shares: 10 }
  readonly #others = { used: 0, shares: 50 }

  constructor(most: () => number, reject: (client: string, most: number) => RequestError) {
    this.#most = most
    this.#reject = reject
  }

  /** Number of open requests of all clients. */
  get used(): number {
    return this.#users.used + this.#others.used
  }

  /**
   * Counts a request as open, until the returned function is called.
   *
   * @throws {RequestError} the client has too many
   */
  take(client: string): () => void {
    const used = this.#used.get(client) ?? 0
    const most = this.#most()
    if (used >= most) throw this.#reject(client, most)
    const pool = isUserName(client) ? this.#users : this.#others
    if (pool.used >= pool.shares * most) {
      const { status, code } = this.#reject(client, most)
      throw new RequestError(
        status,
        code,
        `All clients together already have ${pool.used} such requests here. Ask another node`,
      )
    }
    pool.used += 1
    this.#used.set(client, used + 1)
    return () => {
      pool.used -= 1
      this.#giveBack(client)
    }
  }

  #giveBack(client: string): void {
    const left = (this.#used.get(client) ?? 0) - 1
    if (left > 0) this.#used.set(client, left)
    else this.#used.delete(client)
  }
}

/**
 * Returns whether an identity may use only a share of what all clients use together, such as the room for
 * keys. This holds for all but operators without restrictions, who could delete the data of others anyway.
 */
export const hasShare = ({ role, prefixes }: Identity): boolean => role !== 'operator' || prefixes !== null
