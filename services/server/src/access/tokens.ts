// Generates and hashes credentials. The group stores only hashes, and because tokens are long and random, a
// plain SHA-256 is safe to store.

import { hash, randomBytes, type X509Certificate } from 'node:crypto'

/**
 * Marks the group's tokens, so that secret scanners can detect leaks and the node never passes one to a
 * service's `authenticate`.
 */
export const tokenPrefix = 'quorate_'

const tokenRandomBytes = 20

export function generateToken(): string {
  return tokenPrefix + randomBytes(tokenRandomBytes).toString('hex')
}

export function hashToken(token: string): string {
  return hash('sha256', token)
}

export function hashCertificate(certificate: X509Certificate): string {
  return hash('sha256', certificate.raw)
}
