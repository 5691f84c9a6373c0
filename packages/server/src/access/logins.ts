// A user's stream or wait can last for days. So the node keeps asking the service whether its token still
// counts.

import { isDeepStrictEqual } from 'node:util'
import { askService, callerOf, type UserIdentity } from './users.ts'

/** Time after which the token of an open call is authenticated again, in milliseconds. */
const intervalMs = 10_000

/** The authentication on which a user's call rests. */
export class UserLogin {
  readonly token: string
  readonly identity: UserIdentity
  /** Time of the next authentication, on the clock of `performance.now()`. */
  dueMs: number = performance.now() + intervalMs
  #expiresAtMs: number | undefined
  #isOutdated = false

  constructor(token: string, identity: UserIdentity) {
    this.token = token
    this.identity = identity
    this.#expiresAtMs = identity.user.expiresAtMs
  }

  /** The reason why the call must not continue; `undefined` while it may. */
  get problem(): string | undefined {
    if (this.#isOutdated) return 'The token was revoked, or its user has changed'
    return Date.now() < (this.#expiresAtMs ?? Number.POSITIVE_INFINITY) ? undefined : 'The token has expired'
  }

  /** Takes a later result of `authenticate`. */
  update(found: UserIdentity | null): void {
    if (found === null || !isDeepStrictEqual(callerOf(found), callerOf(this.identity))) {
      this.#isOutdated = true
    } else {
      this.#expiresAtMs = found.user.expiresAtMs
    }
  }
}

/** The logins that have the same token for the same service. One call of `authenticate` serves them all. */
type Group = [UserLogin, ...UserLogin[]]

/**
 * Returns the groups in which a login is due, and starts their next interval. So a hanging `authenticate` is
 * called again.
 */
export function takeDue(logins: readonly UserLogin[]): Group[] {
  const nowMs = performance.now()
  const isDue = ({ dueMs }: UserLogin): boolean => dueMs <= nowMs
  const byToken = new Map<string, Group[]>(logins.filter(isDue).map(({ token }) => [token, []]))
  for (const login of logins) {
    const groups = byToken.get(login.token)
    if (groups === undefined) continue
    login.dueMs = nowMs + intervalMs
    const group = groups.find(([{ identity }]) => identity.source === login.identity.source)
    if (group === undefined) groups.push([login])
    else group.push(login)
  }
  return [...byToken.values()].flat()
}

/**
 * @throws {ServiceBug} `authenticate-failed`. The logins stay valid, because an outage of the login service
 * is no ban
 */
export async function authenticateAgain(group: Group): Promise<void> {
  const [{ identity, token }] = group
  const found = await askService(identity.source, token)
  for (const login of group) login.update(found)
}
