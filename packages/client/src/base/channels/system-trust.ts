// The certificate authorities that this host trusts. By default, Node.js trusts only a list that was compiled
// into it, and so rejects the servers of a company that has its own CA.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { accessSync, constants, existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import {
  createSecureContext,
  rootCertificates,
  type SecureContext,
  type SecureContextOptions,
} from 'node:tls'
import { reasonOf } from '@quorate/util'
import type { TlsOptions } from './transport.ts'

/** Where Debian, Red Hat, SUSE and Alpine keep their certificates. */
const usualFiles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
]
const usualFolder = '/etc/ssl/certs'

/** In a folder, OpenSSL reads only the files that `openssl rehash` has named. */
const hashedName = /^[0-9a-f]{8}\.\d+$/
const certificate = /-----BEGIN ((?:TRUSTED )?CERTIFICATE)-----[^-]+-----END \1-----/g

/** Parsing the certificates blocks the process for many milliseconds, so it happens only after a change. */
let last: { readonly version: string; readonly options: SecureContextOptions } | undefined
const contexts = new WeakMap<SecureContextOptions, SecureContext>()

/**
 * Returns a TLS context that trusts the same CAs as `curl`: those in the system's file and folder of
 * certificates. `SSL_CERT_FILE` replaces the file, `SSL_CERT_DIR` the folder, and `NODE_EXTRA_CA_CERTS` adds
 * a file. On a system without certificates, the list of Node.js applies. Each call notices changes, such as
 * those of `update-ca-certificates`.
 *
 * @throws {Error} `SSL_CERT_FILE` names a file that does not exist, or a file cannot be read
 */
export function systemTrust(): SecureContext {
  const options = readSystemTrust()
  const context = contexts.get(options) ?? createSecureContext(options)
  contexts.set(options, context)
  return context
}

/**
 * Returns the TLS context of a client. Without `ca`, it trusts the same CAs as `systemTrust`.
 *
 * @throws {TypeError} `ca` has no certificate, or `cert` and `key` do not belong together
 */
export function createClientContext({ ca, cert, key }: TlsOptions): SecureContext {
  const trusted = ca === undefined ? undefined : Buffer.from(ca).toString()
  // Node.js would ignore such a value. If it is empty, the client would trust all public CAs instead.
  if (trusted?.search(certificate) === -1) {
    throw new TypeError(`The CA must be a certificate in PEM (got ${trusted.length} characters without one)`)
  }
  if (cert === undefined && key === undefined) {
    return trusted === undefined ? systemTrust() : createSecureContext({ ca: trusted })
  }
  if (cert === undefined || key === undefined) {
    throw new TypeError('A client certificate needs both `cert` and `key`')
  }
  const trust = trusted === undefined ? readSystemTrust() : { ca: trusted }
  try {
    return createPairContext({ ...trust, cert: Buffer.from(cert), key: Buffer.from(key) })
  } catch (cause) {
    const message = `\`cert\` and \`key\` must be a certificate and its key, in PEM: ${reasonOf(cause as Error)}`
    throw new TypeError(message, { cause })
  }
}

/**
 * Like `createSecureContext`, but also rejects a key of another type than the certificate. OpenSSL would keep
 * that key for a second certificate, and fail each handshake.
 */
export function createPairContext(
  options: SecureContextOptions & { readonly cert: Buffer; readonly key: Buffer },
): SecureContext {
  if (!new X509Certificate(options.cert).checkPrivateKey(createPrivateKey(options.key))) {
    throw new Error('the key belongs to another certificate')
  }
  return createSecureContext(options)
}

function readSystemTrust(): SecureContextOptions {
  const { SSL_CERT_FILE: named, SSL_CERT_DIR: namedFolders, NODE_EXTRA_CA_CERTS: extra } = process.env
  if (named && !existsSync(named)) {
    throw new Error(`SSL_CERT_FILE must name a file of certificates (got '${named}', which does not exist)`)
  }
  const files = named ? [named] : existing(usualFiles).slice(0, 1)
  const folders = existing((namedFolders || usualFolder).split(delimiter))
  const extras = existing(extra ? [extra] : [])
  const version = JSON.stringify(
    [files, folders, extras].map((paths) => paths.map((path) => [path, statSync(path).ctimeMs])),
  )
  if (last?.version !== version) {
    const system = certificatesIn([...files, ...folders.flatMap(hashedFiles)])
    const hasOwn = system.length > 0 || named || namedFolders
    const ca = [...new Set([...(hasOwn ? system : rootCertificates), ...certificatesIn(extras)])]
    last = { version, options: { ca, allowPartialTrustChain: true } }
  }
  return last.options
}

const existing = (paths: readonly string[]): string[] => paths.filter((path) => existsSync(path))

/** Leaves out links that lead nowhere, or to a file of another user. One such link must not end all trust. */
const hashedFiles = (folder: string): string[] =>
  (isReadable(folder) ? readdirSync(folder) : [])
    .filter((name) => hashedName.test(name))
    .map((name) => join(folder, name))
    .filter((path) => isReadable(path) && statSync(path).isFile())

function isReadable(path: string): boolean {
  try {
    accessSync(path, constants.R_OK)
    return true
  } catch {
    return false
  }
}

const certificatesIn = (files: readonly string[]): string[] =>
  files.flatMap((file) => readFileSync(file, 'latin1').match(certificate) ?? [])
