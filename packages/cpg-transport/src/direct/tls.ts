// Mutual authentication for the direct channel. Node.js cannot create certificates, so we use TLS 1.3 with a
// pre-shared key (PSK) instead. Each member announces an X25519 public key through the group, where Corosync
// vouches for the sender. From these keys, any two members derive a PSK that no third member can compute.

import { constants, createPublicKey, diffieHellman, generateKeyPairSync, hkdfSync } from 'node:crypto'
import { connect, type SecureContextOptions, type TLSSocket } from 'node:tls'
import type { Endpoint } from '../frames.ts'

/** The settings that clients and servers have in common. */
export const tlsOptions: Readonly<SecureContextOptions> = {
  minVersion: 'TLSv1.3',

  // Node.js supports PSKs only with SHA-256.
  ciphers: 'TLS_AES_128_GCM_SHA256',

  // Trust no CA, because a server could otherwise ignore the PSK and present a certificate instead.
  ca: [],

  // Disable session tickets, because a resumed session would skip the PSK.
  secureOptions: constants.SSL_OP_NO_TICKET,
}

const pskBytes = 32
const noSalt = ''

/** A key pair that is generated afresh for each membership. */
export class KeyPair {
  readonly #keys = generateKeyPairSync('x25519')

  /** The public key, encoded as base64url. */
  readonly publicKey = this.#keys.publicKey.export({ format: 'jwk' }).x as string

  /**
   * Derives the PSK for connections from one member to another, or returns `undefined` if `peerKey` is
   * invalid. The PSK depends on both names, so a member gains nothing by announcing another member's key.
   */
  derivePsk(peerKey: string, clientName: string, serverName: string): Buffer | undefined {
    const secret = this.#computeSharedSecret(peerKey)
    if (secret === undefined) return undefined

    const context = `quorate direct ${clientName} ${serverName}`
    return Buffer.from(hkdfSync('sha256', secret, noSalt, context, pskBytes))
  }

  #computeSharedSecret(peerKey: string): Buffer | undefined {
    try {
      const publicKey = createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'X25519', x: peerKey } })
      return diffieHellman({ privateKey: this.#keys.privateKey, publicKey })
    } catch {
      // The key comes from another process, and may be malformed.
      return undefined
    }
  }
}

/** Connects as `identity`. The socket emits `secureConnect` once the server proves that it has the PSK. */
export function dial(endpoint: Endpoint, identity: string, psk: Buffer): TLSSocket {
  return connect({
    ...tlsOptions,
    ...endpoint,
    rejectUnauthorized: true,
    pskCallback: () => ({ identity, psk }),
  })
}
