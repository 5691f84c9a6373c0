// Delegations: short-lived tokens with which a command that root has started on the operator's socket continues at the
// other nodes. Root creates one with the permissions that the command needs. Its holder can only renew and delete it.

import type { FastifyRequest } from 'fastify'
import { z } from 'zod'
import { readToken, usesOperatorSocket } from '../../access/admission.ts'
import { allow } from '../../access/rules.ts'
import { hashToken } from '../../access/tokens.ts'
import { RequestError } from '../../adapters/http/failures.ts'
import { failures, nothing, type Routes, strict } from '../../adapters/http/schemas.ts'
import { findCa } from '../../adapters/tls/ca.ts'
import type { Endpoint } from '../../adapters/tls/endpoint.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { credentialFields, readPermissions, sha256 } from './operations.ts'

/** The TTL of a delegation. It is longer than any difference of clocks that the nodes accept without a warning. */
const ttlMs = 600_000

const delegation = z
  .object({
    urls: z
      .array(z.string())
      .describe('HTTPS URLs of all nodes. Empty without TLS, and no token was then created'),
    ownUrl: z.string().nullable().describe('URL of the node that responds'),
    ca: z
      .string()
      .nullable()
      .describe("The group's CA certificate in PEM; `null` with the operator's own certificates"),
    hasPeers: z.boolean().describe('Whether the group has other nodes'),
    ttlMs: z.number().describe('The token expires after this time, unless the request is repeated'),
  })
  .meta({ title: 'Delegation', description: 'The response of PUT /delegations/:sha256' })

/** @throws {RequestError} `forbidden` */
function checkHolder(request: FastifyRequest, hash: string): void {
  if (usesOperatorSocket(request) || hashToken(readToken(request.headers.authorization) ?? '') === hash)
    return
  throw new RequestError(
    403,
    'forbidden',
    "Only the operator's socket and its holder may change a delegation",
  )
}

export function delegationRoutes(
  app: Routes,
  node: ServiceNode,
  endpoint: Endpoint,
  prefixKinds: readonly string[],
): void {
  const params = strict({ sha256 })
  const { role, prefixes } = credentialFields(prefixKinds)

  app.put(
    '/delegations/:sha256',
    {
      schema: {
        summary: "Creates a short-lived token through the operator's socket, or lets its holder renew it",
        params,
        body: strict({ role, prefixes }),
        response: { 200: delegation, ...failures },
      },
      ...allow('reader', 'nameless'),
      audit: ['role', 'prefixes'],
    },
    async (request) => {
      checkHolder(request, request.params.sha256)
      const { nodes } = node.status
      const urls = nodes.flatMap(({ url }) => (url?.startsWith('https:') ? url : []))
      const permissions = usesOperatorSocket(request) ? readPermissions('', request.body) : null
      if (urls.length > 0)
        await node.identities.delegate(request.params.sha256, permissions, Date.now() + ttlMs)
      const ca = endpoint.hasOwnCertificate ? null : (findCa(node.replica)?.cert ?? null)
      return { urls, ownUrl: endpoint.advertisedUrl, ca, hasPeers: nodes.length > 1, ttlMs }
    },
  )

  app.delete(
    '/delegations/:sha256',
    {
      schema: { summary: 'Revokes a delegation', params, response: { 204: nothing, ...failures } },
      config: { ...allow('reader', 'nameless').config, survivesCredential: true },
    },
    async (request, reply) => {
      checkHolder(request, request.params.sha256)
      await node.identities.endDelegation(request.params.sha256)
      return reply.code(204).send()
    },
  )
}
