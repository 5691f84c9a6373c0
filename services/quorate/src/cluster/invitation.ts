// Join tokens, and the invitations that they unlock.
//
// For each token, root writes an invitation: a file with Corosync's configuration and key, encrypted with the
// token's secret. The service hands the invitation to a host that presents the token's proof, a value derived
// from the secret. Because the proof does not reveal the secret, the service can neither read Corosync's key
// nor forge the files that the new host will install as root.

import { createCipheriv, createDecipheriv, createHash, createHmac, randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { readJsonOrNull } from '../text.ts'

/** The three parts of a join token, all in hexadecimal. */
export interface JoinToken {
  readonly clusterId: string
  readonly secret: string

  /** The truncated SHA-256 of the CA certificate, by which the new host recognizes the cluster. */
  readonly caHash: string
}

/** The files that a new host copies from the host that invited it. */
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

const secretBytes = 16
const caHashLength = 32
const tokenPattern = /^([0-9a-f]{8})\.([0-9a-f]{32})\.([0-9a-f]{32})$/

const tokenIdLength = 12
export const tokenIdPattern: RegExp = /^[0-9a-f]{12}$/

const algorithm = 'aes-256-gcm'
const authTagBytes = 16

/** A constant nonce is safe here, because each key encrypts only one message. */
const nonce = Buffer.alloc(12)

export function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}

export function hashCa(caPem: string): string {
  return sha256(caPem).slice(0, caHashLength)
}

export function createToken(clusterId: string, caPem: string): JoinToken {
  return { clusterId, secret: randomBytes(secretBytes).toString('hex'), caHash: hashCa(caPem) }
}

export function formatToken({ clusterId, secret, caHash }: JoinToken): string {
  return `${clusterId}.${secret}.${caHash}`
}

/** Parses the output of `formatToken`. Returns `null` for any other string. */
export function parseToken(text: string): JoinToken | null {
  const [, clusterId, secret, caHash] = tokenPattern.exec(text) ?? []
  if (!clusterId || !secret || !caHash) return null

  return { clusterId, secret, caHash }
}

/** Returns the value with which a host proves that it has the token. */
export function proveToken(token: JoinToken): string {
  return deriveKey(token, 'proof').toString('hex')
}

/** Shortens the SHA-256 of a token's proof to the id that appears in listings and in the audit log. */
export function formatTokenId(proofHash: string): string {
  return proofHash.slice(0, tokenIdLength)
}

/**
 * Returns the path of an invitation. It includes the cluster id, because the host may still have unexpired
 * invitations from an earlier cluster.
 */
export function locateInvitation(directory: string, clusterId: string, proof: string): string {
  return join(directory, `${clusterId}.${sha256(proof)}.json`)
}

/** Reads an invitation. Returns `null` if it does not exist or has expired. */
export function readInvitation(path: string): Invitation | null {
  const invitation = readJsonOrNull<Invitation>(path)
  if (invitation === null) return null

  return Date.now() < invitation.expiresAtMs ? invitation : null
}

/** Encrypts the files, and returns the ciphertext followed by its authentication tag, in base64. */
export function seal(token: JoinToken, files: HostFiles): string {
  const cipher = createCipheriv(algorithm, deriveKey(token, 'files'), nonce)
  const ciphertext = Buffer.concat([cipher.update(JSON.stringify(files)), cipher.final()])

  return Buffer.concat([ciphertext, cipher.getAuthTag()]).toString('base64')
}

/**
 * Decrypts the output of `seal`.
 *
 * @throws {Error} if `sealed` was tampered with, or belongs to another token
 */
export function unseal(token: JoinToken, sealed: string): HostFiles {
  const bytes = Buffer.from(sealed, 'base64')
  const ciphertext = bytes.subarray(0, -authTagBytes)
  const authTag = bytes.subarray(-authTagBytes)

  const decipher = createDecipheriv(algorithm, deriveKey(token, 'files'), nonce, {
    authTagLength: authTagBytes,
  })
  decipher.setAuthTag(authTag)

  const plaintext = Buffer.concat([decipher.update(ciphertext), decipher.final()])
  return JSON.parse(plaintext.toString())
}

/** Derives a separate key for each purpose, so that knowing the proof does not help to decrypt the files. */
function deriveKey({ clusterId, secret }: JoinToken, purpose: 'proof' | 'files'): Buffer {
  return createHmac('sha256', secret).update(`${clusterId} ${purpose}`).digest()
}
