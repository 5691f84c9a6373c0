// Access tokens. The group keeps only their hashes. Tokens are long and random, so a plain hash is safe to store.

import { hash, randomBytes, type X509Certificate } from 'node:crypto'

/** Returns a new token. Its prefix lets scanners recognize a token that has leaked into a repository or a log. */
export const generateToken = (): string => `quorate_${randomBytes(20).toString('hex')}`

export const hashToken = (token: string): string => hash('sha256', token)

export const hashCertificate = ({ raw }: X509Certificate): string => hash('sha256', raw)
