// Creates a group's CA, node and client certificates. Keys are ECDSA P-256, which all TLS clients support.
//
// The X.509 library is slow to load, so import this module through `loadCertificates` in ca.ts.

// @peculiar/x509 requires this polyfill.
import 'reflect-metadata'
import { createPrivateKey, KeyObject, randomBytes } from 'node:crypto'
import { isIP } from 'node:net'
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PublicKey,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509'

/** A certificate and its private key, in PEM. */
export interface Certified {
  readonly cert: string
  readonly key: string
}

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }

const dayMs = 86_400_000

/** A node's certificate is valid from a day before its creation, for clients whose clock is behind. */
const clockSkewMs = dayMs

const nodeTtlMs = 90 * dayMs

/** The start date for certificates that must be valid even if the clock was wrong when they were issued. */
const distantPast = new Date('2000-01-01T00:00:00Z')

/** RFC 5280 reserves this date for certificates that do not expire. */
const noExpiry = new Date('9999-12-31T23:59:59Z')

/** Marks an extension that a verifier must not ignore. */
const critical = true

/**
 * Creates a CA that never expires. An expiry date would lock out all clients one day, and would come years
 * too late to help with a leaked key.
 */
export async function createCa(): Promise<Certified> {
  const keys = await createKeys()
  const isCa = true
  const intermediateCasMax = 0

  const certificate = await X509CertificateGenerator.createSelfSigned({
    // Clients find a CA by its name, so the name must be unique.
    name: [{ CN: [`Quorate CA ${randomBytes(4).toString('hex')}`] }],
    keys,
    signingAlgorithm: algorithm,
    notBefore: distantPast,
    notAfter: noExpiry,
    extensions: [
      new BasicConstraintsExtension(isCa, intermediateCasMax, critical),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, critical),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  })

  return { cert: formatCertificate(certificate), key: formatKey(keys.privateKey) }
}

/**
 * Creates a key, and a certificate that only a server can use.
 *
 * @param names IP addresses and host names
 */
export async function certifyNode(
  ca: Certified,
  nodeid: number,
  names: readonly string[],
): Promise<Certified> {
  const keys = await createKeys()
  const cert = await issue(ca, {
    name: `Quorate node ${nodeid}`,
    publicKey: await PublicKey.create(keys.publicKey),
    notBefore: new Date(Date.now() - clockSkewMs),
    notAfter: new Date(Date.now() + nodeTtlMs),
    extensions: [
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth]),
      new SubjectAlternativeNameExtension(
        names.map((value) => ({ type: isIP(value) ? 'ip' : 'dns', value }) as const),
      ),
    ],
  })

  return { cert, key: formatKey(keys.privateKey) }
}

/**
 * Returns a certificate that only a client can use, in PEM.
 *
 * @param expiresAtMs `null` if it does not expire
 */
export function certifyClient(
  ca: Certified,
  name: string,
  publicKey: KeyObject,
  expiresAtMs: number | null,
): Promise<string> {
  const notAfterMs = Math.min(expiresAtMs ?? Number.POSITIVE_INFINITY, noExpiry.getTime())

  return issue(ca, {
    name,
    publicKey: new PublicKey(publicKey.export({ type: 'spki', format: 'pem' })),
    notBefore: distantPast,
    notAfter: new Date(notAfterMs),
    extensions: [new ExtendedKeyUsageExtension([ExtendedKeyUsage.clientAuth])],
  })
}

interface Subject {
  readonly name: string
  readonly publicKey: PublicKey
  readonly notBefore: Date
  readonly notAfter: Date
  readonly extensions: readonly Extension[]
}

/** Signs a leaf certificate with the CA's key, and returns it in PEM. */
async function issue(ca: Certified, { name, extensions, ...subject }: Subject): Promise<string> {
  const issuer = new X509Certificate(ca.cert)
  const key = createPrivateKey(ca.key).export({ type: 'pkcs8', format: 'der' })
  const isExtractable = false
  const isCa = false

  const certificate = await X509CertificateGenerator.create({
    ...subject,
    subject: [{ CN: [name] }],
    issuer: issuer.subjectName,
    signingKey: await crypto.subtle.importKey('pkcs8', key, algorithm, isExtractable, ['sign']),
    signingAlgorithm: algorithm,
    extensions: [
      new BasicConstraintsExtension(isCa, undefined, critical),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, critical),
      await SubjectKeyIdentifierExtension.create(subject.publicKey),
      await AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      ...extensions,
    ],
  })

  return formatCertificate(certificate)
}

function createKeys(): Promise<{ publicKey: CryptoKey; privateKey: CryptoKey }> {
  const isExtractable = true
  return crypto.subtle.generateKey(algorithm, isExtractable, ['sign', 'verify'])
}

const formatCertificate = (certificate: X509Certificate): string => `${certificate.toString('pem')}\n`

const formatKey = (key: CryptoKey): string =>
  `${KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' })}`
