// Role-based access control. Every operation and route has a rule, which names the role that a caller needs
// and says how to treat callers that are restricted to prefixes.

import type { Identity } from '@quorate/client'
import { RequestError } from '../errors.ts'
import { checkUnrestricted, type PrefixRule } from './prefixes.ts'

/** The hierarchy of roles, lowest first. Each role includes the permissions of those before it. */
export const roles = ['reader', 'client', 'operator'] as const satisfies Role[]

export type Role = Identity['role']

/** All roles. `fencer` stands apart: it includes no other role, and only `operator` includes it. */
export const identityRoles = [...roles, 'fencer'] as const satisfies Role[]

export interface Rule {
  /** `null` if no token is needed. */
  readonly role: Role | null

  readonly prefixes: PrefixRule | undefined
}

const includedRoles: Readonly<Record<Role, readonly Role[]>> = {
  reader: ['reader'],
  client: ['reader', 'client'],
  operator: identityRoles,
  fencer: ['fencer'],
}

/**
 * Checks an identity against a rule. All protocols use this function. The names in a request are checked
 * separately, after it has been parsed.
 *
 * @throws {RequestError} `forbidden`
 */
export function checkRule(identity: Identity, { role, prefixes = 'unrestricted' }: Rule): void {
  if (role === null) return

  if (!includedRoles[identity.role].includes(role)) {
    throw new RequestError(
      403,
      'forbidden',
      `This request needs the role ${role}, but the token has the role ${identity.role}`,
    )
  }

  if (prefixes === 'unrestricted') checkUnrestricted(identity, 'This request')
}
