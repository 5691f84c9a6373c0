// Roles, and the rule with which each route says who may use it.

import type { Identity } from '@quorate/client'
import { RequestError } from '../adapters/http/failures.ts'
import type { PrefixRule } from './prefixes.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Role that a route needs, or `null` if it needs no token. */
    role?: Role | null
  }
}

/** The lowest role comes first. Each role may do everything that the lower ones may do. */
export const roles = ['reader', 'client', 'operator'] as const satisfies Role[]
export type Role = Identity['role']

/** `fencer` stands beside the others. It includes none of them, and only `operator` includes it. */
export const identityRoles = [...roles, 'fencer'] as const satisfies Role[]

interface Rule {
  readonly role: Role | null
  readonly prefixes: PrefixRule | undefined
}

/**
 * Says who may use a route, as in `allow('client', { keys: 'key' })`.
 *
 * @param role the role that the route needs, or `null` if it needs no token
 * @param prefixes how it treats identities that have prefixes. Default: it rejects them
 */
export const allow = (role: Role | null, prefixes?: PrefixRule): { readonly config: Rule } => ({
  config: { role, prefixes },
})

/** Returns the rule of a route as fields of the OpenAPI document. */
export const describeRule = ({ role = 'operator', prefixes }: Partial<Rule> = {}): object =>
  role === null ? { security: [] } : { 'x-role': role, 'x-prefixes': prefixes }

const includedRoles: Readonly<Record<Role, readonly Role[]>> = {
  reader: ['reader'],
  client: ['reader', 'client'],
  operator: identityRoles,
  fencer: ['fencer'],
}

/** @throws {RequestError} the client's role does not include `role` */
export function checkRole(identity: Identity, role: Role): void {
  if (includedRoles[identity.role].includes(role)) return
  throw new RequestError(
    403,
    'forbidden',
    `This request needs the role ${role}, but the token has the role ${identity.role}`,
  )
}
