// Roles, and the rule with which each operation or route says who may use it.

import type { Identity } from '@quorate/client'
import { RequestError } from '../errors.ts'
import type { PrefixRule } from './prefixes.ts'
import { checkUnrestricted } from './prefixes.ts'

/** The lowest role comes first. Each role may do everything that the lower ones may do. */
export const roles = ['reader', 'client', 'operator'] as const satisfies Role[]
export type Role = Identity['role']

/** `fencer` stands beside the others. It includes none of them, and only `operator` includes it. */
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
 * The one check of roles, for all protocols. The names in a request are checked once it is parsed.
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
