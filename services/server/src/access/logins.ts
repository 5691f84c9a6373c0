// Reauthenticates users. A stream or a long poll can stay open for days, so the node periodically asks the
// service whether the token behind it is still valid.

import { isDeepStrictEqual } from 'node:util'
import type { CredentialEnd } from './identities.ts'
import { authenticateUser, callerOf, type UserIdentity } from './users.ts'

const recheckIntervalMs = 10_000

/** Tracks whether the token that a user presented for one call is still valid. */
export class UserLogin {
  readonly token: string
  readonly identity: UserIdentity

  /** Time of the next authentication, on the clock of `performance.now()`. */
  dueMs: number = performance.now() + recheckIntervalMs

  #expiresAtMs: number | undefined
  #isOutdated = false

  constructor(token: string, identity: UserIdentity) {
    this.token = token
    this.identity = identity
    this.#expiresAtMs = identity.user.expiresAtMs
  }

  /** How the token has ended; `undefined` while it is valid. A change of its user counts as a revocation. */
  get end(): CredentialEnd | undefined {
    // This comes first, because `authenticate` rejects an expired token just like a revoked one.
    if (this.#expiresAtMs !== undefined && this.#expiresAtMs <= Date.now()) return 'expiry'
    return this.#isOutdated ? 'revocation' : undefined
  }

  /** Applies a newer result of `authenticate`. Once a login is outdated, it never becomes valid again. */
  update(latest: UserIdentity | null): void {
    const isSameUser = latest !== null && isDeepStrictEqual(callerOf(latest), callerOf(this.identity))
    if (isSameUser) {
      this.#expiresAtMs = latest.user.expiresAtMs
    } else {
      this.#isOutdated = true
    }
  }
}

/** Logins with the same token for the same service, which a single call of `authenticate` covers. */
type LoginBatch = [UserLogin, ...UserLogin[]]

/**
 * Returns the batches whose token is due for a check, and schedules their next check. That happens now rather
 * than after the check, so that an `authenticate` that hangs is still called again.
 */
export function claimDueBatches(logins: readonly UserLogin[]): LoginBatch[] {
  const nowMs = performance.now()
  const dueLogins = logins.filter(({ dueMs }) => dueMs <= nowMs)
  const batchesByToken = new Map<string, LoginBatch[]>(dueLogins.map(({ token }) => [token, []]))

  for (const login of logins) {
    const batches = batchesByToken.get(login.token)
    if (batches === undefined) continue

    login.dueMs = nowMs + recheckIntervalMs

    const batch = batches.find(([first]) => first.identity.source === login.identity.source)
    if (batch === undefined) {
      batches.push([login])
    } else {
      batch.push(login)
    }
  }
  return [...batchesByToken.values()].flat()
}

/**
 * Checks a batch's token again and updates its logins. If the check fails, they stay valid, because an outage
 * of the login service must not act as a ban.
 *
 * @throws {ServiceBug} `authenticate-failed`
 */
export async function reauthenticate(batch: LoginBatch): Promise<void> {
  const { identity, token } = batch[0]
  const latest = await authenticateUser(identity.source, token)

  for (const login of batch) login.update(latest)
}
