// Authenticates the users of a service. Unlike the identities that the group manages, users bring tokens from
// elsewhere, which only the service's own `authenticate` function can verify.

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

  /** When the token expires and the user's open watches are closed, in Unix milliseconds. Default: never. */
  readonly expiresAtMs?: number | undefined
}

/**
 * Verifies a bearer token that the group did not issue. Returns `null` if the token is invalid.
 *
 * While a token has open streams or long polls, the node checks it again every 10 s. A result of `null`
 * closes them, and a different name or different claims restart them. If the function throws, they continue
 * until `expiresAtMs`.
 */
export type Authenticate = (token: string) => User | null | Promise<User | null>

/** One version of a service that has users. */
export interface UserSource {
  readonly namespace: string | undefined
  readonly authenticate: Authenticate
}

/**
 * The identity of a user. Its name includes the service's namespace, so that users of different services
 * never share idempotency keys or limits.
 */
export interface UserIdentity extends Identity {
  readonly user: User
  readonly source: UserSource
}

const authenticateResult = z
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
  const errors: unknown[] = []

  for (const source of sources) {
    const user = await authenticateUser(source, token).catch((error) => {
      errors.push(error)
      return null
    })
    if (user !== null) return user
  }

  if (errors.length > 0) throw errors[0]
  return null
}

/**
 * Asks one service about a token, and returns `null` if the service does not accept it.
 *
 * @throws {ServiceBug} `authenticate-failed`
 */
export async function authenticateUser(source: UserSource, token: string): Promise<UserIdentity | null> {
  const { authenticate } = source

  try {
    const user = parseUser(await authenticate(token))
    return user === null ? null : createIdentity(user, source)
  } catch (cause) {
    throw new ServiceBug(500, 'authenticate-failed', "The service's function authenticate has failed", cause)
  }
}

function parseUser(value: unknown): User | null {
  const { data, error } = authenticateResult.safeParse(value)
  if (error !== undefined) {
    throw new TypeError(
      `authenticate must return a user or null (got ${inspect(value)}): ${z.prettifyError(error)}`,
    )
  }
  return data as User | null
}

function createIdentity(user: User, source: UserSource): UserIdentity {
  const { namespace } = source

  // The names of the group's identities cannot contain a colon, so no user shares their keys or limits.
  const name = namespace === undefined ? `user:${user.name}` : `user:${namespace}:${user.name}`
  return { name, role: 'client', prefixes: null, isProven: true, user, source }
}

export function isUser(identity: Identity): identity is UserIdentity {
  return 'user' in identity
}

/** Returns a client as reducers, queries and watches see it. A user's name has no namespace there. */
export function callerOf(identity: Identity): Caller {
  const { role } = identity
  if (!isUser(identity)) return { name: identity.name, role }

  const name = `user:${identity.user.name}`
  const { claims } = identity.user
  return claims === undefined ? { name, role } : { name, role, claims }
}
