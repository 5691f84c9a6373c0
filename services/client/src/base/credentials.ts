// A client's access token and TLS certificates. They are shared by its connections to all nodes, and can be
// refreshed while the client is running (C3.2 in docs/internals/calls.md).

import type { TlsOptions } from './channels/transport.ts'
import { isExposedUrl } from './plain-http.ts'

type Token = string | undefined

export interface CredentialOptions extends TlsOptions {
  /**
   * Access token, or a function that returns one. The client calls the function before its first request, and
   * again when a node rejects the token. If the function throws, the call is retried until its deadline. All
   * its tokens must belong to one identity.
   */
  readonly token?: Token | (() => Token | Promise<Token>)

  /**
   * Set to true to send the token to an `http:` URL that is not a loopback address, although anybody on the
   * network can then read and use it. Default: false, so such a URL needs `https:` or no token.
   */
  readonly allowTokenOverHttp?: boolean | undefined

  /** Reloads `ca`, `cert` and `key`. Called when a node denies access or cannot be reached. */
  readonly reloadTls?: (() => TlsOptions) | undefined
}

/** A token function that has not returned within this time may be called again. */
const fetchTimeoutMs = 10_000

/** Up to 16,000 printable ASCII characters, without spaces. */
const validToken = /^[!-~]{0,16000}$/

const tlsFields = ['ca', 'cert', 'key'] as const

export interface CurrentCredentials {
  /** `undefined` if the client uses no token, and `null` if `fetchToken` must be called first. */
  readonly token: Token | null

  readonly tls: TlsOptions
}

export class Credentials {
  /** Replaced instead of mutated, as is its `tls` field, so that a change can be detected by identity. */
  current: CurrentCredentials

  readonly #options: CredentialOptions
  #pendingFetch: { readonly done: Promise<void>; readonly expiresAtMs: number } | null = null

  /** @throws {TypeError} if the token is malformed */
  constructor(options: CredentialOptions) {
    const { token, ca, cert, key } = options
    const initialToken = typeof token === 'function' ? null : parseToken(token)

    this.current = { token: initialToken, tls: { ca, cert, key } }
    this.#options = options
  }

  /** @throws {TypeError} if requests to this URL would expose the token, and that is not allowed */
  checkDestination(url: URL): void {
    const hasToken = Boolean(this.#options.token)
    if (!hasToken || !isExposedUrl(url) || this.#options.allowTokenOverHttp === true) return

    throw new TypeError(
      `The token would cross the network in clear text to ${url.protocol}//${url.host}. Use an https: URL. If the group has no TLS and you trust the network, set allowTokenOverHttp: true`,
    )
  }

  /** Calls the token function and stores the token. Concurrent callers share its result or error. */
  fetchToken(): Promise<void> {
    const pending = this.#pendingFetch
    if (pending !== null && performance.now() < pending.expiresAtMs) return pending.done

    const done = this.#loadToken().finally(() => {
      this.#pendingFetch = null
    })
    this.#pendingFetch = { done, expiresAtMs: performance.now() + fetchTimeoutMs }
    return done
  }

  /**
   * Reloads the TLS files after a failed attempt, and discards a fetched token if access was denied.
   *
   * @param used the credentials of the failed attempt
   * @returns whether a retry may use different credentials
   */
  renew(used: CurrentCredentials, isDenied: boolean): boolean {
    // If the token differs, another call has already discarded or replaced it.
    const isSameToken = this.current.token === used.token
    this.#reloadTls()

    const mayGetNewToken = isDenied && typeof this.#options.token === 'function'
    if (mayGetNewToken && isSameToken) this.current = { ...this.current, token: null }

    return mayGetNewToken || this.current.tls !== used.tls
  }

  async #loadToken(): Promise<void> {
    const source = this.#options.token
    const token = typeof source === 'function' ? await source() : source
    this.current = { ...this.current, token: parseToken(token) }
  }

  #reloadTls(): void {
    const { token, tls } = this.current
    const reloaded = { ...tls, ...this.#options.reloadTls?.() }

    // Converting to strings compares buffers by their content.
    const hasChanged = tlsFields.some((field) => `${reloaded[field]}` !== `${tls[field]}`)
    if (hasChanged) this.current = { token, tls: reloaded }
  }
}

/** Validates a token. An empty string counts as no token. */
function parseToken(token: Token): Token {
  if (token === undefined || token === '') return undefined
  if (typeof token === 'string' && validToken.test(token)) return token

  throw new TypeError(
    'The token must be a string of at most 16,000 ASCII characters, without spaces or line breaks',
  )
}
