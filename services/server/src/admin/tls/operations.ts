// Operations that manage the group's certificate authority (CA) and issue client certificates.
//
// The CA is replicated to all nodes and doubles as the switch for TLS: creating it enables TLS throughout the
// group, and deleting it disables TLS again.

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
import { define, onceOptions, unsequencedCommand } from '../define.ts'
import {
  credentialBytesMax,
  credentialFields,
  identityInfo,
  identityName,
  parsePermissions,
} from '../tokens/operations.ts'

const publicKeyHeader = '-----BEGIN PUBLIC KEY-----'

/** OpenSSL's name for the P-256 curve. */
const p256Curve = 'prime256v1'

const enabledTls = z
  .object({
    ca: z.string().describe("The CA's certificate in PEM"),
    url: z.string().nullable().describe('URL of this node for other hosts; null if they cannot reach it'),
    hasOwnCertificate: z.boolean().describe('Whether this node uses the certificate of --tls-cert instead'),
  })
  .meta({ title: 'EnabledTls', description: 'How clients reach a node over TLS' })

const issuedCertificate = identityInfo.extend({ cert: z.string().describe('The certificate in PEM') })

/** Serves the CA's certificate as a plain file that needs no token, so clients can fetch it with curl. */
export function addCaRoute(app: Routes, node: ServiceNode): void {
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
    () => requireCa(node).cert,
  )
}

/** @param prefixKinds the kinds of names that an identity can be restricted to by prefix */
export const tlsCommands = (prefixKinds: readonly string[]) => ({
  enableTls: define.command({
    role: 'operator',
    summary:
      'Creates a certificate authority unless the group has one. All nodes then offer TLS to the network',
    input: z.void(),
    result: enabledTls,
    async run(_, call) {
      const { identity, node } = call
      const { endpoint } = call.context
      checkProven(identity, 'enable TLS')

      await node.barrier()
      const { cert } = await ensureCa(node.replica, onceOptions(call))

      await endpoint.update()
      if (endpoint.problem !== null) {
        // The CA already exists, so the client must not conclude that the command had no effect.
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
      await deleteCa(node.replica, onceOptions(call))
      await context.endpoint.update()
    },
  }),

  issueCertificate: define.command({
    ...unsequencedCommand,
    summary: 'Issues a client certificate, and creates its identity if it is new. Needs a proven identity',
    audit: ['identity', 'role', 'prefixes', 'ttlMs'],
    inputBytesMax: credentialBytesMax(prefixKinds),
    input: strict({
      identity: identityName,
      publicKey: z.string().max(1_024).describe('Public key of ECDSA P-256, in PEM'),
      ...credentialFields(prefixKinds),
    }),
    result: issuedCertificate,
    async run({ identity: name, publicKey, ...fields }, { identity, node }) {
      checkProven(identity, 'issue certificates')
      const key = parsePublicKey(publicKey)
      const permissions = parsePermissions(name, fields)

      await node.barrier()
      const ca = requireCa(node)
      const expiresAtMs = fields.ttlMs === undefined ? null : Date.now() + fields.ttlMs
      const certificates = await loadCertificates()
      const cert = await certificates.certifyClient(ca, name, key, expiresAtMs)

      // The identity stores only the certificate's hash.
      const sha256 = hashCertificate(new X509Certificate(cert))
      const credential = { kind: 'certificate', sha256, expiresAtMs } as const
      const holder = await node.identities.add(name, permissions, credential, identity.name, fields)
      return { ...holder, cert }
    },
  }),
})

/** @throws {RequestError} `bad-request` unless `pem` is an ECDSA P-256 public key */
function parsePublicKey(pem: string): KeyObject {
  // Without this check, Node.js would accept a private key too, and derive the public key from it.
  if (!pem.startsWith(publicKeyHeader)) throw invalidKeyError(`it does not start with ${publicKeyHeader}`)

  let key: KeyObject
  try {
    key = createPublicKey(pem)
  } catch (error) {
    throw invalidKeyError(`it cannot be read: ${(error as Error).message}`)
  }

  if (key.asymmetricKeyDetails?.namedCurve !== p256Curve) throw invalidKeyError('it is another kind of key')
  return key
}

/** The message deliberately omits the rejected value, which could be a private key. */
function invalidKeyError(reason: string): RequestError {
  const message = `publicKey must be a public key of ECDSA P-256 in PEM, but ${reason}`
  return new RequestError(400, 'bad-request', message)
}

/** @throws {RequestError} `no-ca` if the group has no CA, as far as this node knows */
function requireCa({ replica }: ServiceNode): Certified {
  const ca = findCa(replica)
  if (ca === undefined) {
    const message = 'This node knows of no certificate authority. Create one with the command "tls enable"'
    throw new RequestError(404, 'no-ca', message)
  }

  return ca
}
