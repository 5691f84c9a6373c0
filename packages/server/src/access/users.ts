// The users of a service: clients that the service's own `authenticate` function admits, without a token of the group.

import { inspect } from 'node:util'
import type { Identity } from '@quorate/client'
import type { Caller } from '@quorate/core'
import type { FastifyContextConfig } from 'fastify'
import { z } from 'zod'
import { ServiceBug } from '../adapters/http/failures.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /**
     * The users who may call the route: those of the service with this function, or those of `any` service on the node.
     * Default: none.
     */
    users?: Authenticate | 'any' | undefined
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
  /** The function that has admitted the user. It stands for the user's service. */
  readonly admittedBy: Authenticate
}

const result = z
  .object({
    name: z.string().min(1).max(200),
    claims: z.record(z.string(), z.json().optional()).optional(),
    expiresAtMs: z.number().optional(),
  })
  .nullable()

/**
 * Returns the user of the first service that knows the token. A bug in one service does not lock out the users of another.
 *
 * @throws {ServiceBug} `authenticate-failed`
 */
export async function findUser(
  services: readonly Authenticate[],
  token: string,
): Promise<UserIdentity | null> {
  const bugs: unknown[] = []
  for (const authenticate of services) {
    const user = await askService(authenticate, token).catch((bug) => void bugs.push(bug))
    if (user) return user
  }
  if (bugs.length > 0) throw bugs[0]
  return null
}

async function askService(authenticate: Authenticate, token: string): Promise<UserIdentity | null> {
  try {
    const found = await authenticate(token)
    const { data: user, error } = result.safeParse(found)
    if (error !== undefined)
      throw new TypeError(
        `authenticate must return a user or null (got ${inspect(found)}): ${z.prettifyError(error)}`,
      )
    // The names of the group's identities cannot contain a colon, so no user shares their keys or limits.
    return (
      user && {
        name: `user:${user.name}`,
        role: 'client',
        prefixes: null,
        isProven: true,
        user,
        admittedBy: authenticate,
      }
    )
  } catch (cause) {
    throw new ServiceBug(500, 'authenticate-failed', "The service's function authenticate has failed", cause)
  }
}

const isUser = (identity: Identity): identity is UserIdentity => 'user' in identity

/** Whether the identity is a user whom a route does not admit. */
export const isForeignUser = (identity: Identity, { users }: FastifyContextConfig): boolean =>
  isUser(identity) && users !== 'any' && users !== identity.admittedBy

/** Returns what reducers, queries and watches learn about a client. */
export function callerOf(identity: Identity): Caller {
  const { name, role } = identity
  const claims = isUser(identity) ? identity.user.claims : undefined
  return claims === undefined ? { name, role } : { name, role, claims }
}
