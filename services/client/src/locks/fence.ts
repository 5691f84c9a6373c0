// Protects a resource, such as a file store or a database, from former holders of a lock. A holder that was
// paused may write after another process has acquired the lock. Because that late write carries a lower
// fencing token than the new holder's, the resource can reject it.

import { ServiceError } from '../base/errors.ts'

/** Stores the highest token seen for each lock. A `Map` works, but loses them when the process exits. */
export interface Seen {
  get(lock: string): number | undefined
  set(lock: string, token: number): unknown
}

/**
 * Remembers the highest token of each lock, and rejects lower ones. Works only for exclusive locks. The
 * holders of a shared lock have different tokens, and the lower ones would be rejected despite being valid.
 *
 * ```ts
 * const fence = new Fence()
 * function write(part: string, token: number): void {
 *   fence.check('reports/daily', token)
 *   file.write(part)
 * }
 * ```
 */
export class Fence {
  readonly #seen: Seen

  /** @param seen where to store the tokens. Default: a new `Map` */
  constructor(seen: Seen = new Map()) {
    this.#seen = seen
  }

  /**
   * Accepts and records a token, unless a higher one has already been seen for this lock.
   *
   * @throws {ServiceError} `stale-token` if the lock has had a later holder, or `bad-request` if `token` is
   * not an integer
   */
  check(lock: string, token: number): void {
    // NaN is not lower than anything, so it would always pass.
    if (!Number.isSafeInteger(token)) {
      throw new ServiceError('bad-request', `${token} is not a fencing token of '${lock}'`)
    }

    const highest = this.#seen.get(lock) ?? 0
    if (token < highest) {
      throw new ServiceError(
        'stale-token',
        `Token ${token} of '${lock}' is outdated, because a later holder has used token ${highest}: stop your work`,
      )
    }

    if (token > highest) this.#seen.set(lock, token)
  }
}
