// Join tokens. For each token, root writes an invitation: a file with Corosync's key, encrypted with the
// token's secret. The service hands the invitation to a host that proves that it has the token. The proof
// does not reveal the secret, so the service can never read the key, or forge the files that the new host
// will install as root.

import { createCipheriv, createDecipheriv, createHash, createHmac, randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { readIfExists } from '@quorate/server/internal/commands'

/** All parts are hexadecimal. */
export interface JoinToken {
  readonly clusterId: string
  readonly secret: string
  /** The start of the SHA-256 of the CA's certificate. With it, the new host recognizes the cluster. */
  readonly caHash: string
}

/** The files that a new host copies from the host that has invited it. */
export interface HostFiles {
  readonly conf: string
  /** Corosync's key, in base64. */
  readonly key: string
  readonly jobUsers: string
}

/** The content of an invitation's file. */
export interface Invitation {
  /** In milliseconds since 1970. */
  readonly expiresAtMs: number
  /** The encrypted `HostFiles`, in base64. */
  readonly sealed: string
}

export const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex')

/** @param ca certificate in PEM */
export const hashCa = (ca: string): string => sha256(ca).slice(0, 32)

export const createToken = (clusterId: string, ca: string): JoinToken => ({
  clusterId,
  secret: randomBytes(16).toString('hex'),
  caHash: hashCa(ca),
})

export const formatToken = ({ clusterId, secret, caHash }: JoinToken): string =>
  `${clusterId}.${secret}.${caHash}`

/** Returns `null` if the text is no join token. */
export function parseToken(text: string): JoinToken | null {
  const [, clusterId, secret, caHash] = /^([0-9a-f]{8})\.([0-9a-f]{32})\.([0-9a-f]{32})$/.exec(text) ?? []
  return clusterId && secret && caHash ? { clusterId, secret, caHash } : null
}

const derive = ({ clusterId, secret }: JoinToken, purpose: string): Buffer =>
  createHmac('sha256', secret).update(`${clusterId} ${purpose}`).digest()

/** Returns the value with which a host proves that it has the token. */
export const proveToken = (token: JoinToken): string => derive(token, 'proof').toString('hex')

/** Returns the id by which lists and the audit name a token. @param hash SHA-256 of the token's proof */
export const formatTokenId = (hash: string): string => hash.slice(0, 12)

/**
 * The name contains the cluster's id, because the invitations of a host's earlier cluster may not have
 * expired.
 */
export const locateInvitation = (folder: string, clusterId: string, proof: string): string =>
  join(folder, `${clusterId}.${sha256(proof)}.json`)

/** Returns `null` if the file does not exist, or the invitation has expired. */
export function readInvitation(path: string): Invitation | null {
  const invitation: Invitation | null = JSON.parse(`${readIfExists(path)}`)
  return invitation !== null && Date.now() < invitation.expiresAtMs ? invitation : null
}

const algorithm = 'aes-256-gcm'
const tagBytes = 16
/** Each key encrypts only one message, so the nonce may be constant. */
const nonce = Buffer.alloc(12)

export function seal(token: JoinToken, files: HostFiles): string {
  const cipher = createCipheriv(algorithm, derive(token, 'files'), nonce)
  return Buffer.concat([cipher.update(JSON.stringify(files)), cipher.final(), cipher.getAuthTag()]).toString(
    'base64',
  )
}

/** @throws {Error} `sealed` was changed, or belongs to another token */
export function unseal(token: JoinToken, sealed: string): HostFiles {
  const bytes = Buffer.from(sealed, 'base64')
  const decipher = createDecipheriv(algorithm, derive(token, 'files'), nonce, { authTagLength: tagBytes })
  decipher.setAuthTag(bytes.subarray(-tagBytes))
  return JSON.parse(`${Buffer.concat([decipher.update(bytes.subarray(0, -tagBytes)), decipher.final()])}`)
}
