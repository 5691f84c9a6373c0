// Roles, and the rule with which each route says who may use it.

import type { Identity } from '@quorate/client'
import { RequestError } from '../failures.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Role that a route needs, or `null` if it needs no token. */
    role?: Role | null
  }
}

/** The lowest role comes first. Each role may do everything that the lower ones may do. */
export const roles = ['reader', 'client', 'operator'] as const satisfies Role[]
export type Role = Identity['role']

/** Configures a route: the role that it needs, or `null` if it needs no token. */
export const allow = (role: Role | null): { readonly config: { readonly role: Role | null } } => ({
  config: { role },
})

/** @throws {RequestError} the client's role is lower than `role` */
export function checkRole(identity: Identity, role: Role): void {
  if (roles.indexOf(identity.role) >= roles.indexOf(role)) return
  throw new RequestError(
    403,
    'forbidden',
    `This request needs the role ${role}, but the token has the role ${identity.role}`,
  )
}
