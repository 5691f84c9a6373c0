// Operations that manage identities and their tokens.
//
// An identity is a name with permissions: a role, and optionally prefixes that restrict which keys, locks and
// other names it may use. A client proves its identity with a credential, which is a token or a certificate.
//
// The client generates a new token itself and sends only its hash. This keeps the token off the network while
// it is being created, and makes the request safe to retry.

import type { Permissions } from '@quorate/client'
import { z } from 'zod'
import { anybody, checkProven, operator } from '../../access/admission.ts'
import { delegationPrefix } from '../../access/identities.ts'
import { identityRoles } from '../../access/rules.ts'
import { tokenPrefix } from '../../access/tokens.ts'
import { RequestError } from '../../errors.ts'
import { bodyBytesFor } from '../../overload/limits.ts'
import { strict } from '../../service/schemas.ts'
import { define, onceOptions, readCurrent, unsequencedCommand } from '../define.ts'

const hourMs = 3_600_000
const yearMs = 365 * 24 * hourMs

const ttlMsMax = 100 * yearMs
const pageTokenTtlMs = hourMs

/** Colons are not allowed, because they mark a service's own users, as in `user:ann`. */
export const identityName = z
  .string()
  .regex(
    /^\w[\w.@-]{0,59}$/,
    'must be a name of 1 to 60 letters, digits and _ . @ -, and start with none of . @ -',
  )
  .describe('Name of the identity')

const prefixesByKind = z.record(z.string(), z.array(z.string()).readonly()).meta({
  title: 'Prefixes',
  description:
    "Prefixes of the names that an identity may use, by kind: `{ keys: ['app/'], locks: ['app/'] }`. It has no access to kinds that are omitted",
})

const permissionFields = {
  role: z
    .enum(identityRoles)
    .describe(
      'A reader may read, a client may also change data, and an operator may do everything. A fencer may only report fenced nodes',
    ),
  prefixes: prefixesByKind.nullable().describe('`null` if the identity may use all names'),
}

const credentialInfo = z
  .object({
    id: z.string().describe('Names the credential in a request to revoke it'),
    kind: z.enum(['token', 'certificate']),
    expiresAtMs: z.number().nullable().describe('Milliseconds since 1970; `null` if it never expires'),
    createdAtMs: z.number().describe('Milliseconds since 1970'),
    createdBy: z.string().describe('Name of the identity that created it'),
  })
  .meta({ title: 'CredentialInfo', description: 'A token or a client certificate, without its secret' })

export const identityInfo = z
  .object({ name: z.string(), ...permissionFields, credentials: z.array(credentialInfo).readonly() })
  .meta({ title: 'IdentityInfo', description: 'An identity with its credentials' })

export const tokenHash = z
  .string()
  .regex(/^[0-9a-f]{64}$/, 'must be 64 hexadecimal digits in lower case')
  .describe(`SHA-256 of the token, which must be long and random, and start with ${tokenPrefix}`)

const prefixLengthMax = 1_024
const prefixesPerKindMax = 100

/** Returns the `inputBytesMax` of a request with `credentialFields`. */
export const credentialBytesMax = (prefixKinds: readonly string[]): number =>
  bodyBytesFor(prefixKinds.length * prefixesPerKindMax * prefixLengthMax)

/** Returns the input fields that all requests for a new credential share. */
export function credentialFields(prefixKinds: readonly string[]) {
  const prefixList = z.array(z.string().max(prefixLengthMax)).max(prefixesPerKindMax).optional()
  const listsByKind = Object.fromEntries(prefixKinds.map((kind) => [kind, prefixList]))

  return {
    role: z
      .enum(identityRoles)
      .optional()
      .describe('If omitted, the identity must already exist, and keeps its permissions'),
    prefixes: strict(listsByKind)
      .optional()
      .describe(
        'Restricts the identity to names with these prefixes. It has no access to kinds that are omitted',
      ),
    allowLongerNames: z
      .boolean()
      .optional()
      .describe(
        'Lets a new identity have a prefix that ends in a letter or digit. `app` then also admits `apple`',
      ),
    ttlMs: z.int().min(1).max(ttlMsMax).optional().describe('Default: no limit'),
  }
}

type CredentialFields = z.output<z.ZodObject<ReturnType<typeof credentialFields>>>

/**
 * Returns the permissions that a request asks for, or `null` if it specifies none.
 *
 * @throws {RequestError} `bad-request` if the identity's name is reserved, or there are prefixes but no role
 */
export function parsePermissions(name: string, { role, prefixes }: CredentialFields): Permissions | null {
  if (name === operator.name || name === anybody.name || name.startsWith(delegationPrefix)) {
    throw new RequestError(400, 'bad-request', `The name '${name}' is reserved. Choose another one`)
  }
  if (role === undefined && prefixes !== undefined) {
    throw new RequestError(400, 'bad-request', 'Prefixes need a role: reader, client or operator')
  }

  if (role === undefined) return null
  return { role, prefixes: prefixes === undefined ? null : normalizePrefixes(prefixes) }
}

/** Sorts the prefixes and drops duplicates and empty lists, so that permissions can be compared. */
function normalizePrefixes(prefixes: NonNullable<CredentialFields['prefixes']>): Record<string, string[]> {
  const normalized: Record<string, string[]> = {}
  for (const [kind, list = []] of Object.entries(prefixes)) {
    if (list.length > 0) normalized[kind] = [...new Set(list)].sort()
  }
  return normalized
}

const pageAccess = z
  .object({
    url: z.string().nullable().describe('URL of the web page; `null` if the node does not listen on a port'),
    expiresAtMs: z.number().describe('Milliseconds since 1970'),
    isLocal: z.boolean().describe('Whether only this node accepts the token, because it has no majority'),
  })
  .meta({ title: 'PageAccess', description: 'Where and how long a token opens the web page' })

const callerIdentity = z
  .object({
    name: z.string(),
    ...permissionFields,
    isProven: z
      .boolean()
      .describe(
        "Whether a credential or the operator's socket proves this identity. Otherwise, the client may be anybody",
      ),
  })
  .meta({ title: 'Identity', description: 'An authenticated client' })

export const identityQueries = {
  identity: define.query({
    summary: 'Returns the name and the permissions of the client',
    role: 'reader',
    names: 'scoped',
    input: z.void(),
    result: callerIdentity,
    run: (_, { identity }) => identity,
  }),

  identities: define.query({
    summary: 'Lists all identities with their tokens and certificates. Needs a proven identity',
    role: 'operator',
    input: z.void(),
    result: z.array(identityInfo),
    run(_, call) {
      checkProven(call.identity, 'list identities')
      return readCurrent(call, () => call.node.identities.list())
    },
  }),
}

/** @param prefixKinds the kinds of names that an identity can be restricted to by prefix */
export const tokenCommands = (prefixKinds: readonly string[]) => ({
  createToken: define.command({
    ...unsequencedCommand,
    summary: 'Adds a token to an identity, and creates the identity if it is new. Needs a proven identity',
    audit: ['identity', 'role', 'prefixes', 'ttlMs'],
    inputBytesMax: credentialBytesMax(prefixKinds),
    input: strict({ identity: identityName, sha256: tokenHash, ...credentialFields(prefixKinds) }),
    result: identityInfo,
    run({ identity: name, sha256, ...fields }, { identity, node }) {
      checkProven(identity, 'create tokens')

      const expiresAtMs = fields.ttlMs === undefined ? null : Date.now() + fields.ttlMs
      const credential = { kind: 'token', sha256, expiresAtMs } as const
      return node.identities.add(name, parsePermissions(name, fields), credential, identity.name, fields)
    },
  }),

  revoke: define.command({
    role: 'operator',
    summary: 'Revokes the tokens and certificates of an identity, and returns them. Needs a proven identity',
    survivesCredential: true,
    audit: ['identity', 'id'],
    input: strict({
      identity: identityName,
      id: z.string().max(64).optional().describe('Revokes only this credential'),
    }),
    result: identityInfo,
    run({ identity: name, id }, call) {
      checkProven(call.identity, 'revoke tokens')
      return call.node.identities.revoke(name, id, onceOptions(call))
    },
  }),

  createPageToken: define.command({
    ...unsequencedCommand,
    summary: "Adds a token for one hour to the client's own identity. Needs a proven identity",
    input: strict({ sha256: tokenHash }),
    result: pageAccess,
    async run({ sha256 }, { identity, address, node }) {
      checkProven(identity, 'create tokens')

      const { name, role, prefixes } = identity
      const expiresAtMs = Date.now() + pageTokenTtlMs

      // Root needs the web page most when the group is down. A token cannot be replicated then, so it is only
      // valid on this node.
      const isLocal = address === 'socket' && !node.replica.status.primary
      if (isLocal) {
        node.identities.addLocally(sha256, { name, role, prefixes, expiresAtMs })
      } else {
        // The client already has these prefixes.
        const credential = { kind: 'token', sha256, expiresAtMs } as const
        await node.identities.add(name, { role, prefixes }, credential, name, { allowLongerNames: true })
      }

      return { url: node.pageUrl, expiresAtMs, isLocal }
    },
  }),
})
