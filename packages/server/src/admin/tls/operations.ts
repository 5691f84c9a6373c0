// The routes for the CA and for client certificates, and the rejection of requests that should have used TLS.

import { createPublicKey, type KeyObject, X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { z } from 'zod'
import { checkProven } from '../../access/admission.ts'
import { allow } from '../../access/rules.ts'
import { hashCertificate } from '../../access/tokens.ts'
import { RequestError } from '../../adapters/http/failures.ts'
import { isExposed } from '../../adapters/http/port.ts'
import { failures, nothing, type Routes, strict } from '../../adapters/http/schemas.ts'
import { deleteCa, ensureCa, findCa, loadCertificates } from '../../adapters/tls/ca.ts'
import type { Certified } from '../../adapters/tls/certificates.ts'
import type { Endpoint } from '../../adapters/tls/endpoint.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { credentialFields, identityInfo, identityName, readPermissions } from '../tokens/operations.ts'

const enabled = z.object({
  ca: z.string().describe("The CA's certificate in PEM"),
  url: z.string().nullable().describe('URL of this node for other hosts; null if they cannot reach it'),
  hasOwnCertificate: z.boolean().describe('Whether this node uses the certificate of --tls-cert instead'),
})

const issued = identityInfo.extend({ cert: z.string().describe('The certificate in PEM') })

export type Enabled = z.infer<typeof enabled>
export type Issued = z.infer<typeof issued>

export function tlsRoutes(app: Routes, node: ServiceNode, endpoint: Endpoint): void {
  const { replica } = node
  app.put(
    '/tls',
    {
      schema: {
        summary:
          'Creates a certificate authority unless the group has one. All nodes then offer TLS to the network',
        response: { 200: enabled, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    async ({ identity }) => {
      checkProven(identity, 'enable TLS')
      await node.barrier()
      const { cert } = await ensureCa(replica, node.limits.deadlineMs)
      await endpoint.update()
      if (endpoint.problem !== null)
        throw new RequestError(409, 'port-closed', `TLS is enabled. ${endpoint.problem}`)
      return { ca: cert, url: endpoint.advertisedUrl, hasOwnCertificate: endpoint.hasOwnCertificate }
    },
  )
  app.delete(
    '/tls',
    {
      schema: {
        summary: 'Deletes the certificate authority. All nodes then listen as they did before it was created',
        response: { 204: nothing, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    async ({ identity }, reply) => {
      checkProven(identity, 'disable TLS')
      await node.barrier()
      await deleteCa(replica, node.limits.deadlineMs)
      await endpoint.update()
      return reply.code(204).send()
    },
  )
  app.get(
    '/tls/ca',
    {
      schema: {
        summary: "Returns the certificate of the group's CA in PEM, as this node knows it",
        response: { 200: { content: { 'text/plain': { schema: z.string() } } }, ...failures },
      },
      ...allow(null),
    },
    () => needCa(node).cert,
  )
}

/** @param prefixKinds kinds of names to which an identity can be restricted */
export function certificateRoute(app: Routes, node: ServiceNode, prefixKinds: readonly string[]): void {
  const publicKey = z.string().max(1_024).describe('Public key of ECDSA P-256, in PEM')
  app.post(
    '/identities/:identity/certificates',
    {
      schema: {
        summary:
          'Issues a client certificate, and creates its identity if it is new. Needs a proven identity',
        params: strict({ identity: identityName }),
        body: strict({ publicKey, ...credentialFields(prefixKinds) }),
        response: { 201: issued, ...failures },
      },
      ...allow('operator', 'unrestricted'),
      audit: ['role', 'prefixes', 'ttlMs'],
    },
    async ({ identity, params: { identity: name }, body }, reply) => {
      checkProven(identity, 'issue certificates')
      const [key, permissions] = [parsePublicKey(body.publicKey), readPermissions(name, body)]
      await node.barrier()
      const ca = needCa(node)
      const expiresAtMs = body.ttlMs === undefined ? null : Date.now() + body.ttlMs
      const cert = await (await loadCertificates()).certifyClient(ca, name, key, expiresAtMs)
      const sha256 = hashCertificate(new X509Certificate(cert))
      const credential = { kind: 'certificate', sha256, expiresAtMs } as const
      const added = await node.identities.add(name, permissions, credential, identity.name)
      return reply.code(201).send({ ...added, cert })
    },
  )
}

/** @throws {RequestError} `bad-request`. Its message does not show the value, which could be a private key */
function parsePublicKey(pem: string): KeyObject {
  const deny = (why: string): RequestError =>
    new RequestError(400, 'bad-request', `publicKey must be a public key of ECDSA P-256 in PEM, but ${why}`)
  // Node.js would also accept a private key, and derive the public one.
  if (!pem.startsWith('-----BEGIN PUBLIC KEY-----'))
    throw deny('it does not start with -----BEGIN PUBLIC KEY-----')
  let key: KeyObject
  try {
    key = createPublicKey(pem)
  } catch (error) {
    throw deny(`it cannot be read: ${(error as Error).message}`)
  }
  if (key.asymmetricKeyDetails?.namedCurve !== 'prime256v1') throw deny('it is another kind of key')
  return key
}

/** @throws {RequestError} `no-ca` */
function needCa({ replica }: ServiceNode): Certified {
  const ca = findCa(replica)
  if (ca !== undefined) return ca
  throw new RequestError(
    404,
    'no-ca',
    'This node knows no certificate authority. Create one with the command "tls enable"',
  )
}

/** Once a node has TLS, rejects plain requests from other hosts. Call this before all other checks. */
export function checkEncrypted(socket: Socket, endpoint: Endpoint): void {
  if (!isExposed(socket) || !endpoint.isSecure) return
  const message =
    'This node serves other hosts only over TLS. Use https:// instead of http://. If this request had a token, others may have read it'
  throw new RequestError(400, 'tls-needed', message, { headers: { connection: 'close' } })
}
