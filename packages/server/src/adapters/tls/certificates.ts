// Creates the certificates of a group: that of its CA, of its nodes, and of its clients. All keys are ECDSA
// P-256, which every TLS client supports. Import this module only when it is needed: the library takes long
// to load.

// The library does not load without this.
import 'reflect-metadata'
import { createPrivateKey, KeyObject, randomBytes, webcrypto } from 'node:crypto'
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
const skewMs = dayMs
const nodeTtlMs = 90 * dayMs

/** Start of a certificate that must be valid whatever the clock showed at its creation. */
const always = new Date('2000-01-01T00:00:00Z')
/** RFC 5280 reserves this date for certificates that do not expire. */
const never = new Date('9999-12-31T23:59:59Z')

/**
 * Creates a CA. It does not expire: that would lock out all clients one day, and would come years too late
 * for a key that has leaked.
 */
export async function createCa(): Promise<Certified> {
  const keys = await createKeys()
  const certificate = await X509CertificateGenerator.createSelfSigned({
    // Clients find a CA by its name, so each needs its own.
    name: [{ CN: [`Quorate CA ${randomBytes(4).toString('hex')}`] }],
    keys,
    signingAlgorithm: algorithm,
    notBefore: always,
    notAfter: never,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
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
    notBefore: new Date(Date.now() - skewMs),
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
  return issue(ca, {
    name,
    publicKey: new PublicKey(publicKey.export({ type: 'spki', format: 'pem' })),
    notBefore: always,
    notAfter: new Date(Math.min(expiresAtMs ?? Number.POSITIVE_INFINITY, never.getTime())),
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

async function issue(ca: Certified, { name, extensions, ...subject }: Subject): Promise<string> {
  const issuer = new X509Certificate(ca.cert)
  const key = createPrivateKey(ca.key).export({ type: 'pkcs8', format: 'der' })
  const certificate = await X509CertificateGenerator.create({
    ...subject,
    subject: [{ CN: [name] }],
    issuer: issuer.subjectName,
    signingKey: await webcrypto.subtle.importKey('pkcs8', key, algorithm, false, ['sign']),
    signingAlgorithm: algorithm,
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      await SubjectKeyIdentifierExtension.create(subject.publicKey),
      await AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      ...extensions,
    ],
  })
  return formatCertificate(certificate)
}

const createKeys = (): Promise<webcrypto.CryptoKeyPair> =>
  webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])

const formatCertificate = (certificate: X509Certificate): string => `${certificate.toString('pem')}\n`

const formatKey = (key: webcrypto.CryptoKey): string =>
  `${KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' })}`
