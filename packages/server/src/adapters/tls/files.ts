// A certificate and a key from a CA of the operator. They can be renewed while the service runs.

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

/** Reads certificate and key from their files. Emits `change` after a reload. */
export class Tls extends EventEmitter<{ change: [TlsPair] }> {
  readonly #paths: TlsPaths
  #pair: TlsPair
  #problem: string | null = null

  /**
   * Accepts a certificate that is not valid at this time, because the group needs the node's vote.
   *
   * @throws {Error} a file cannot be read, the key does not belong to the certificate, or a server cannot use
   * them
   */
  constructor(paths: TlsPaths) {
    super()
    this.#paths = paths
    this.#pair = read(paths, [checkPurpose])
  }

  get pair(): TlsPair {
    return this.#pair
  }

  /** Why the last reload has failed; `null` if it has succeeded. */
  get problem(): string | null {
    return this.#problem
  }

  /**
   * Reads the files again.
   *
   * @throws {Error} as the constructor, or the certificate is not valid at this time. The old pair stays in
   * use
   */
  reload(): void {
    try {
      this.#pair = read(this.#paths, [checkPurpose, checkDates])
      this.#problem = null
    } catch (cause) {
      this.#problem = `${(cause as Error).message}. The old certificate stays in use`
      throw new Error(this.#problem, { cause })
    }
    this.emit('change', this.#pair)
  }
}

function read(paths: TlsPaths, checks: readonly ((certificate: X509Certificate) => void)[]): TlsPair {
  try {
    const pair = { cert: readFileSync(paths.cert), key: readFileSync(paths.key) }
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
const keyKinds = ['rsa', 'rsa-pss', 'prime256v1', 'secp384r1', 'secp521r1', 'ed25519', 'ed448']

/** OID of the extended key usage `serverAuth`. */
const serverAuth = '1.3.6.1.5.5.7.3.1'

function checkPurpose({ publicKey, keyUsage }: X509Certificate): void {
  const kind = `${publicKey.asymmetricKeyDetails?.namedCurve ?? publicKey.asymmetricKeyType}`
  if (!keyKinds.includes(kind)) throw new Error(`the key must be one of ${keyKinds.join(', ')} (got ${kind})`)
  // Without the extension, a certificate has all purposes.
  if (keyUsage?.includes(serverAuth) === false) {
    throw new Error(`the extended key usage must include serverAuth (got ${keyUsage.join(', ')})`)
  }
}

function checkDates({ validFrom, validTo }: X509Certificate): void {
  if (Date.now() < Date.parse(validFrom) || Date.now() > Date.parse(validTo)) {
    throw new Error(`it is valid only from ${validFrom} until ${validTo}`)
  }
}
