// Loads a certificate and key that the operator provides as files, in place of one from the group's CA. The
// files can be replaced and reloaded while the service runs.

import { X509Certificate } from 'node:crypto'
import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { createPairContext } from '@quorate/client/internal/system-trust'

export interface TlsPair {
  readonly cert: Buffer | string
  readonly key: Buffer | string
}

export interface TlsPaths {
  readonly cert: string
  readonly key: string
}

/** Holds the last usable certificate and key. Emits `change` after a successful reload. */
export class Tls extends EventEmitter<{ change: [TlsPair] }> {
  readonly #paths: TlsPaths
  #pair: TlsPair
  #problem: string | null = null

  /**
   * Unlike `reload`, this accepts a certificate that has expired or is not valid yet, because the group needs
   * the node to start and vote.
   *
   * @throws {Error} if a file is unreadable, the key does not match, or the pair is unsuitable for a server
   */
  constructor(paths: TlsPaths) {
    super()
    this.#paths = paths
    this.#pair = readPair(paths, [checkPurpose])
  }

  get pair(): TlsPair {
    return this.#pair
  }

  /** The reason why the last reload failed, or `null` if it succeeded. */
  get problem(): string | null {
    return this.#problem
  }

  /**
   * Reads the files again. If that fails, the old pair stays in use.
   *
   * @throws {Error} for the same reasons as the constructor, or if the certificate is not currently valid
   */
  reload(): void {
    try {
      this.#pair = readPair(this.#paths, [checkPurpose, checkDates])
      this.#problem = null
    } catch (cause) {
      this.#problem = `${(cause as Error).message}. The old certificate stays in use`
      throw new Error(this.#problem, { cause })
    }

    this.emit('change', this.#pair)
  }
}

function readPair(paths: TlsPaths, checks: readonly ((certificate: X509Certificate) => void)[]): TlsPair {
  try {
    const pair = { cert: readFileSync(paths.cert), key: readFileSync(paths.key) }

    // This throws if the key does not match the certificate.
    createPairContext(pair)
    for (const check of checks) check(new X509Certificate(pair.cert))

    return pair
  } catch (error) {
    const problem = (error as Error).message
    throw new Error(`Cannot use certificate ${paths.cert} with key ${paths.key}: ${problem}`, {
      cause: error,
    })
  }
}

/** The key types and curves with which TLS 1.3 can sign. */
const supportedKeyKinds = ['rsa', 'rsa-pss', 'prime256v1', 'secp384r1', 'secp521r1', 'ed25519', 'ed448']

/** OID of the extended key usage `serverAuth`. */
const serverAuth = '1.3.6.1.5.5.7.3.1'

function checkPurpose({ publicKey, keyUsage }: X509Certificate): void {
  const kind = `${publicKey.asymmetricKeyDetails?.namedCurve ?? publicKey.asymmetricKeyType}`
  if (!supportedKeyKinds.includes(kind)) {
    throw new Error(`the key must be one of ${supportedKeyKinds.join(', ')} (got ${kind})`)
  }

  // Without the extension, a certificate is valid for any purpose.
  if (keyUsage?.includes(serverAuth) === false) {
    throw new Error(`the extended key usage must include serverAuth (got ${keyUsage.join(', ')})`)
  }
}

function checkDates({ validFrom, validTo }: X509Certificate): void {
  if (Date.now() < Date.parse(validFrom) || Date.now() > Date.parse(validTo)) {
    throw new Error(`it is valid only from ${validFrom} until ${validTo}`)
  }
}
