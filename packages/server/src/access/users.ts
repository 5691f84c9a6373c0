// The users of a service: clients that the service's own `authenticate` function admits, without a token of the group.

import { inspect } from 'node:util'
import type { Identity } from '@quorate/client'
import type { Caller } from '@quorate/core'
import { z } from 'zod'
import { ServiceBug } from '../http/failures.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /** True if the service's users may call the route. All other routes reject their tokens. */
    admitsUsers?: boolean
  }
}

/** A user that `authenticate` has recognized. */
export interface User {
  /** Identifies the user, in 1 to 200 characters. As a caller, the user has the name `user:NAME`. */
  readonly name: string
  /** Facts that reducers and queries get as `caller.claims`. They must be JSON, and are logged with each command. */
  readonly claims?: Readonly<Record<string, unknown>> | undefined
  /** When the user's token expires, in milliseconds since 1970. Open watches are closed then. Default: never. */
  readonly expiresAtMs?: number | undefined
}

/** Checks a bearer token that the group does not know. Returns `null` if the token is not valid. */
export type Authenticate = (token: string) => User | null | Promise<User | null>

export interface UserIdentity extends Identity {
  readonly user: User
}

const result = z
  .object({
    name: z.string().min(1).max(200),
    claims: z.record(z.string(), z.json().optional()).optional(),
    expiresAtMs: z.number().optional(),
  })
  .nullable()

/** @throws {ServiceBug} `authenticate-failed` */
export async function findUser(authenticate: Authenticate, token: string): Promise<UserIdentity | null> {
  try {
    const found = await authenticate(token)
    const { data: user, error } = result.safeParse(found)
    if (error !== undefined)
      throw new TypeError(
        `authenticate must return a user or null (got ${inspect(found)}): ${z.prettifyError(error)}`,
      )
    // The names of the group's identities cannot contain a colon, so no user shares their keys or limits.
    return user && { name: `user:${user.name}`, role: 'client', prefixes: null, isProven: true, user }
  } catch (cause) {
    throw new ServiceBug(500, 'authenticate-failed', "The service's function authenticate has failed", cause)
  }
}

const isUser = (identity: Identity): identity is UserIdentity => 'user' in identity

/** Returns what reducers, queries and watches learn about a client. */
export function callerOf(identity: Identity): Caller {
  const { name, role } = identity
  const claims = isUser(identity) ? identity.user.claims : undefined
  return claims === undefined ? { name, role } : { name, role, claims }
}
