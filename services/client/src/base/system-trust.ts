// The certificate authorities that this host trusts. By default, Node.js trusts only a list that was compiled into it,
// and so refuses the servers of a company that has its own authority.

import { accessSync, constants, existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import {
  createSecureContext,
  rootCertificates,
  type SecureContext,
  type SecureContextOptions,
} from 'node:tls'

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
 * Returns a TLS context that trusts the same authorities as `curl`: those in the system's file and folder of
 * certificates. `SSL_CERT_FILE` replaces the file, `SSL_CERT_DIR` the folder, and `NODE_EXTRA_CA_CERTS` adds a file. On
 * a system without certificates, the list of Node.js applies. Each call notices changes, such as those of
 * `update-ca-certificates`.
 *
 * @throws {Error} `SSL_CERT_FILE` names a file that does not exist, or a file cannot be read
 */
export function systemTrust(): SecureContext {
  const options = readSystemTrust()
  const context = contexts.get(options) ?? createSecureContext(options)
  contexts.set(options, context)
  return context
}

/** Like `systemTrust`, but returns the options of the context, to which a client can add its own certificate. */
export function readSystemTrust(): SecureContextOptions {
  const { SSL_CERT_FILE: named, SSL_CERT_DIR: namedFolders, NODE_EXTRA_CA_CERTS: extra } = process.env
  if (named && !existsSync(named))
    throw new Error(`SSL_CERT_FILE must name a file of certificates (got '${named}', which does not exist)`)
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
