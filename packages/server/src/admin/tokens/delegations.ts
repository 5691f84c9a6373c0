// Delegations: short-lived tokens with which a command that root has started on the operator's socket
// continues at the other nodes. Root creates one with the permissions that the command needs. Its holder can
// only renew and delete it.

import { z } from 'zod'
import { findCa } from '../../adapters/tls/ca.ts'
import { RequestError } from '../../errors.ts'
import type { Call } from '../../service/call.ts'
import { strict } from '../../service/schemas.ts'
import { define } from '../define.ts'
import { credentialFields, readPermissions, sha256 } from './operations.ts'

/**
 * The TTL of a delegation. It is longer than any difference of clocks that the nodes accept without a
 * warning.
 */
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

/** @throws {RequestError} `forbidden` */
function checkHolder({ address, credential }: Call, hash: string): void {
  if (address === 'socket' || credential === hash) return
  throw new RequestError(
    403,
    'forbidden',
    "Only the operator's socket and its holder may change a delegation",
  )
}

const rule = { role: 'reader', names: 'scoped', idempotent: true } as const

export const delegationCommands = (prefixKinds: readonly string[]) => ({
  delegate: define.command({
    ...rule,
    summary: "Creates a short-lived token through the operator's socket, or lets its holder renew it",
    audit: ['role', 'prefixes'],
    input: strict({ sha256, ...credentialFields(prefixKinds) }).omit({ ttlMs: true }),
    result: delegation,
    async run({ sha256, ...fields }, call) {
      checkHolder(call, sha256)
      const {
        node,
        context: { endpoint },
      } = call
      const nodes = node.status.nodes.map((each) => ({
        node: each.node,
        urls: each.urls.filter((url) => url.startsWith('https:')),
      }))
      const permissions = call.address === 'socket' ? readPermissions('', fields) : null
      if (nodes.some(({ urls }) => urls.length > 0)) {
        await node.identities.delegate(sha256, permissions, Date.now() + ttlMs)
      }
      const ca = endpoint.hasOwnCertificate ? null : (findCa(node.replica)?.cert ?? null)
      return { node: node.nodeid, nodes, ca, ttlMs }
    },
  }),

  endDelegation: define.command({
    ...rule,
    summary: 'Revokes a delegation',
    survivesCredential: true,
    input: strict({ sha256 }),
    result: z.void(),
    run({ sha256 }, call) {
      checkHolder(call, sha256)
      return call.node.identities.endDelegation(sha256)
    },
  }),
})
