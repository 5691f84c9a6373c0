// The group's CA, and client certificates.

import { createPublicKey, type KeyObject, X509Certificate } from 'node:crypto'
import { z } from 'zod'
import { checkProven } from '../../access/admission.ts'
import { hashCertificate } from '../../access/tokens.ts'
import { allow } from '../../adapters/http/access.ts'
import { builtIn, failures, type Routes } from '../../adapters/http/schemas.ts'
import { deleteCa, ensureCa, findCa, loadCertificates } from '../../adapters/tls/ca.ts'
import type { Certified } from '../../adapters/tls/certificates.ts'
import { RequestError } from '../../errors.ts'
import { strict } from '../../service/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { define, once, operatorCommand } from '../define.ts'
import { credentialFields, identityInfo, identityName, readPermissions } from '../tokens/operations.ts'

const enabled = z
  .object({
    ca: z.string().describe("The CA's certificate in PEM"),
    url: z.string().nullable().describe('URL of this node for other hosts; null if they cannot reach it'),
    hasOwnCertificate: z.boolean().describe('Whether this node uses the certificate of --tls-cert instead'),
  })
  .meta({ title: 'EnabledTls', description: 'How clients reach a node over TLS' })

const issued = identityInfo.extend({ cert: z.string().describe('The certificate in PEM') })

/** Clients fetch this file with curl. */
export function caRoute(app: Routes, node: ServiceNode): void {
  app.get(
    '/tls/ca',
    {
      schema: {
        tags: builtIn,
        summary: "Returns the certificate of the group's CA in PEM, as this node knows it",
        response: { 200: { content: { 'text/plain': { schema: z.string() } } }, ...failures },
      },
      ...allow(null),
    },
    () => needCa(node).cert,
  )
}

/** @param prefixKinds kinds of names to which an identity can be restricted */
export const tlsCommands = (prefixKinds: readonly string[]) => ({
  enableTls: define.command({
    role: 'operator',
    summary:
      'Creates a certificate authority unless the group has one. All nodes then offer TLS to the network',
    input: z.void(),
    result: enabled,
    async run(_, call) {
      const { identity, node } = call
      const { endpoint } = call.context
      checkProven(identity, 'enable TLS')
      await node.barrier()
      const { cert } = await ensureCa(node.replica, once(call))
      await endpoint.update()
      if (endpoint.problem !== null) {
        throw new RequestError(409, 'port-closed', `TLS is enabled. ${endpoint.problem}`, {
          details: { outcome: 'unknown' },
        })
      }
      return { ca: cert, url: endpoint.advertisedUrl, hasOwnCertificate: endpoint.hasOwnCertificate }
    },
  }),

  disableTls: define.command({
    role: 'operator',
    summary: 'Deletes the certificate authority. All nodes then listen as they did before it was created',
    input: z.void(),
    result: z.void(),
    async run(_, call) {
      const { identity, node, context } = call
      checkProven(identity, 'disable TLS')
      await node.barrier()
      await deleteCa(node.replica, once(call))
      await context.endpoint.update()
    },
  }),

  issueCertificate: define.command({
    ...operatorCommand,
    summary: 'Issues a client certificate, and creates its identity if it is new. Needs a proven identity',
    audit: ['identity', 'role', 'prefixes', 'ttlMs'],
    input: strict({
      identity: identityName,
      publicKey: z.string().max(1_024).describe('Public key of ECDSA P-256, in PEM'),
      ...credentialFields(prefixKinds),
    }),
    result: issued,
    async run({ identity: name, publicKey, ...fields }, { identity, node }) {
      checkProven(identity, 'issue certificates')
      const key = parsePublicKey(publicKey)
      const permissions = readPermissions(name, fields)
      await node.barrier()
      const ca = needCa(node)
      const expiresAtMs = fields.ttlMs === undefined ? null : Date.now() + fields.ttlMs
      const cert = await (await loadCertificates()).certifyClient(ca, name, key, expiresAtMs)
      const sha256 = hashCertificate(new X509Certificate(cert))
      const credential = { kind: 'certificate', sha256, expiresAtMs } as const
      return { ...(await node.identities.add(name, permissions, credential, identity.name)), cert }
    },
  }),
})

/** @throws {RequestError} `bad-request`. Its message does not show the value, which could be a private key */
function parsePublicKey(pem: string): KeyObject {
  const deny = (why: string): RequestError =>
    new RequestError(400, 'bad-request', `publicKey must be a public key of ECDSA P-256 in PEM, but ${why}`)
  // Node.js would also accept a private key, and derive the public one.
  if (!pem.startsWith('-----BEGIN PUBLIC KEY-----')) {
    throw deny('it does not start with -----BEGIN PUBLIC KEY-----')
  }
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
