// Limits that a node applies to client requests. Those in `httpLimits` are settings, and can change while the
// node is running.

import type { Identity } from '@quorate/client'
import { isUserName } from '@quorate/core/internal'
import { z } from 'zod'
import { RequestError } from '../errors.ts'

/** Maximum size of a request's body, in bytes. */
export const bodyBytesMax = 64 * 1024

/** JSON may escape any character as `\uXXXX`. */
const bytesPerCharacterMax = 6

/** Returns an `inputBytesMax` with room for this many characters, in addition to an ordinary body. */
export const bodyBytesFor = (characters: number): number => bodyBytesMax + bytesPerCharacterMax * characters

/** After this long, a search returns what it has found, and the client can continue with another request. */
export const searchMs = 1_000

const dayMs = 86_400_000
const advanced = { advanced: true }
const positiveInt = (defaultValue: number, description: string) =>
  z.int().min(1).default(defaultValue).describe(description)

export const httpLimits = z.object({
  deadlineMs: z
    .int()
    .min(50)
    .max(dayMs)
    .default(2_000)
    .describe(
      'How long a command or a read may take. While commits are slow, it gets three times as long as they take',
    ),
  pollsPerClientMax: positiveInt(
    10_000,
    'Requests of one client that may wait for delayed responses at the same time',
  ).meta(advanced),
  streamsPerClientMax: positiveInt(
    1_000,
    'Streams that one client may read at the same time, in all protocols together. Each session needs one',
  ).meta(advanced),
})

export type HttpLimits = Readonly<z.infer<typeof httpLimits>>

export const defaultHttpLimits: HttpLimits = httpLimits.parse({})

/**
 * Limits how many requests of one kind, such as event streams, each client may have open at the same time.
 *
 * There are also two totals, one for all users and one for all other clients, so that users cannot lock out
 * the group's own identities (C6.7). Each is a multiple of the per-client limit.
 */
export class Quota {
  readonly #limit: () => number
  readonly #createError: (client: string, limit: number) => RequestError
  readonly #usedByClient = new Map<string, number>()
  readonly #userPool = { used: 0, limitMultiple: 10 }
  readonly #otherPool = { used: 0, limitMultiple: 50 }

  constructor(limit: () => number, createError: (client: string, limit: number) => RequestError) {
    this.#limit = limit
    this.#createError = createError
  }

  /** Number of open requests of all clients. */
  get used(): number {
    return this.#userPool.used + this.#otherPool.used
  }

  /**
   * Counts a request as open, until the returned function is called.
   *
   * @throws {RequestError} if the client or its pool is at the limit
   */
  take(client: string): () => void {
    const used = this.#usedByClient.get(client) ?? 0
    const limit = this.#limit()
    if (used >= limit) throw this.#createError(client, limit)

    const pool = isUserName(client) ? this.#userPool : this.#otherPool
    if (pool.used >= pool.limitMultiple * limit) {
      const { status, code } = this.#createError(client, limit)
      throw new RequestError(
        status,
        code,
        `All clients together already have ${pool.used} such requests here. Ask another node`,
      )
    }

    pool.used += 1
    this.#usedByClient.set(client, used + 1)

    return () => {
      pool.used -= 1
      this.#release(client)
    }
  }

  #release(client: string): void {
    const remaining = (this.#usedByClient.get(client) ?? 0) - 1
    if (remaining > 0) {
      this.#usedByClient.set(client, remaining)
    } else {
      this.#usedByClient.delete(client)
    }
  }
}

/**
 * Returns whether an identity is limited to a share of common resources, such as the space for keys. Only
 * unrestricted operators are exempt, because they could delete other clients' data anyway.
 */
export const hasShare = ({ role, prefixes }: Pick<Identity, 'role' | 'prefixes'>): boolean =>
  role !== 'operator' || prefixes !== null
