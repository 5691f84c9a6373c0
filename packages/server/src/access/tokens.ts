// Access tokens. The group keeps only their hashes. Tokens are long and random, so a plain hash is safe to
// store.

import { hash, randomBytes, type X509Certificate } from 'node:crypto'

/**
 * Marks the group's tokens: for scanners that look for leaks, and so that no service's `authenticate` gets
 * one.
 */
export const tokenPrefix = 'quorate_'

export const generateToken = (): string => `${tokenPrefix}${randomBytes(20).toString('hex')}`

export const hashToken = (token: string): string => hash('sha256', token)

export const hashCertificate = ({ raw }: X509Certificate): string => hash('sha256', raw)
