// The users of a service: clients that the service's own `authenticate` function admits, without a token of
// the group.

import { inspect } from 'node:util'
import type { Identity } from '@quorate/client'
import type { Caller, Claims } from '@quorate/core'
import { z } from 'zod'
import { ServiceBug } from '../errors.ts'

/** A user that `authenticate` has recognized. */
export interface User {
  /** Identifies the user, in 1 to 200 characters. As a caller, the user has the name `user:NAME`. */
  readonly name: string
  /** Facts that reducers and queries get as `caller.claims`. `Claims` says how to declare their type. */
  readonly claims?: Claims | undefined
  /**
   * When the user's token expires, in milliseconds since 1970. Open watches are closed then. Default: never.
   */
  readonly expiresAtMs?: number | undefined
}

/**
 * Checks a bearer token that is not one of the group's. Returns `null` if the token is not valid.
 *
 * While a token has open streams or waits, their node checks it again every 10 s. `null` closes them, and
 * another name or other claims restart them. If the function throws, they continue until `expiresAtMs`.
 */
export type Authenticate = (token: string) => User | null | Promise<User | null>

/** One version of a service that has users. */
export interface UserSource {
  readonly namespace: string | undefined
  readonly authenticate: Authenticate
}

/** Its name has the namespace, so that the users of two services share no idempotency keys or limits. */
export interface UserIdentity extends Identity {
  readonly user: User
  readonly source: UserSource
}

const result = z
  .object({
    name: z.string().min(1).max(200),
    claims: z.record(z.string(), z.json().optional()).optional(),
    expiresAtMs: z.number().optional(),
  })
  .nullable()

/**
 * Returns the user of the first service that knows the token. A bug in one service does not lock out the
 * users of another.
 *
 * @throws {ServiceBug} `authenticate-failed`
 */
export async function findUser(sources: readonly UserSource[], token: string): Promise<UserIdentity | null> {
  const bugs: unknown[] = []
  for (const source of sources) {
    const user = await askService(source, token).catch((bug) => void bugs.push(bug))
    if (user) return user
  }
  if (bugs.length > 0) throw bugs[0]
  return null
}

/** @throws {ServiceBug} `authenticate-failed` */
export async function askService(source: UserSource, token: string): Promise<UserIdentity | null> {
  const { namespace, authenticate } = source
  try {
    const found = await authenticate(token)
    const { data: user, error } = result.safeParse(found)
    if (error !== undefined) {
      throw new TypeError(
        `authenticate must return a user or null (got ${inspect(found)}): ${z.prettifyError(error)}`,
      )
    }
    // The names of the group's identities cannot contain a colon, so no user shares their keys or limits.
    return (
      user && {
        name: namespace === undefined ? `user:${user.name}` : `user:${namespace}:${user.name}`,
        role: 'client',
        prefixes: null,
        isProven: true,
        user: user as User,
        source,
      }
    )
  } catch (cause) {
    throw new ServiceBug(500, 'authenticate-failed', "The service's function authenticate has failed", cause)
  }
}

export const isUser = (identity: Identity): identity is UserIdentity => 'user' in identity

/** Returns what reducers, queries and watches learn about a client. */
export function callerOf(identity: Identity): Caller {
  const { role } = identity
  if (!isUser(identity)) return { name: identity.name, role }
  const name = `user:${identity.user.name}`
  const { claims } = identity.user
  return claims === undefined ? { name, role } : { name, role, claims }
}
