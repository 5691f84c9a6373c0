// A delegation is a short-lived token that lets a CLI command fail over to other nodes.
//
// Root needs no token on the operator's socket, but that socket only reaches the local node. Root therefore
// uses it to create a delegation with the permissions that the command needs, and presents this token to the
// other nodes over HTTPS. The holder of a delegation can renew or revoke it, but cannot create one or change
// its permissions.

import { z } from 'zod'
import { findCa } from '../../adapters/tls/ca.ts'
import { RequestError } from '../../errors.ts'
import type { Call } from '../../service/call.ts'
import { strict } from '../../service/schemas.ts'
import { define } from '../define.ts'
import { credentialFields, parsePermissions, tokenHash } from './operations.ts'

/** A delegation's TTL, which exceeds any clock skew that the nodes tolerate without a warning. */
const ttlMs = 600_000

const delegation = z
  .object({
    node: z.int().describe('Id of the node that responds'),
    nodes: z
      .array(z.object({ node: z.int(), urls: z.array(z.string()) }))
      .describe(
        "All nodes, with their HTTPS URLs on Corosync's links. If no node has one, no token was created",
      ),
    ca: z
      .string()
      .nullable()
      .describe("The group's CA certificate in PEM; `null` with the operator's own certificates"),
    ttlMs: z.number().describe('The token expires after this time, unless the request is repeated'),
  })
  .meta({ title: 'Delegation', description: 'Where a delegation can be used' })

/** Even a minimal delegation must be able to renew itself, so `checkMayChange` controls access. */
const commandOptions = { role: 'reader', names: 'scoped', idempotent: true } as const

/** @param prefixKinds the kinds of names that an identity can be restricted to by prefix */
export const delegationCommands = (prefixKinds: readonly string[]) => ({
  delegate: define.command({
    ...commandOptions,
    summary: "Creates a short-lived token through the operator's socket, or lets its holder renew it",
    audit: ['role', 'prefixes'],
    input: strict({ sha256: tokenHash, ...credentialFields(prefixKinds) }).omit({
      ttlMs: true,
      allowLongerNames: true,
    }),
    result: delegation,
    async run({ sha256, ...fields }, call) {
      checkMayChange(call, sha256)

      const { node, context } = call
      const nodes = node.status.nodes.map((report) => ({
        node: report.node,
        urls: report.urls.filter((url) => url.startsWith('https:')),
      }))

      // Only root chooses the permissions. For a renewal by the holder, `null` leaves them unchanged.
      const permissions = call.address === 'socket' ? parsePermissions('', fields) : null
      const isUsable = nodes.some(({ urls }) => urls.length > 0)
      if (isUsable) await node.identities.delegate(sha256, permissions, Date.now() + ttlMs)

      const groupCa = context.endpoint.hasOwnCertificate ? undefined : findCa(node.replica)
      return { node: node.nodeid, nodes, ca: groupCa?.cert ?? null, ttlMs }
    },
  }),

  endDelegation: define.command({
    ...commandOptions,
    summary: 'Revokes a delegation',
    survivesCredential: true,
    input: strict({ sha256: tokenHash }),
    result: z.void(),
    run({ sha256 }, call) {
      checkMayChange(call, sha256)
      return call.node.identities.endDelegation(sha256)
    },
  }),
})

/**
 * @throws {RequestError} `forbidden` unless the call comes from the operator's socket or the delegation's
 * holder
 */
function checkMayChange({ address, credential }: Call, delegationHash: string): void {
  if (address === 'socket' || credential === delegationHash) return

  const message = "Only the operator's socket and its holder may change a delegation"
  throw new RequestError(403, 'forbidden', message)
}
