// The credentials of a client, which all its nodes share, and which can change while it runs.

import type { TlsOptions } from './channels/transport.ts'

type Token = string | undefined

export interface CredentialOptions extends TlsOptions {
  /**
   * Access token, or a function that returns one. The client calls the function before its first request, and
   * again when a node rejects the token. If the function throws, the call is retried until its deadline. All
   * its tokens must belong to one identity.
   */
  readonly token?: Token | (() => Token | Promise<Token>)
  /**
   * Reads `ca`, `cert` and `key` again. It is called when a node rejects the client, or cannot be reached.
   */
  readonly reloadTls?: (() => TlsOptions) | undefined
}

/** A token function that has not returned after this many milliseconds is called again. */
const fetchMs = 10_000

export interface CurrentCredentials {
  /** `null` until `fetchToken` has succeeded. */
  readonly token: Token | null
  readonly tls: TlsOptions
}

export class Credentials {
  /** Replaced as a whole when it changes. */
  current: CurrentCredentials
  readonly #options: CredentialOptions
  #fetch: { readonly done: Promise<void>; readonly untilMs: number } | null = null

  /** @throws {TypeError} the token cannot be sent */
  constructor(options: CredentialOptions) {
    const { token, ca, cert, key } = options
    this.current = { token: typeof token === 'function' ? null : checkToken(token), tls: { ca, cert, key } }
    this.#options = options
  }

  /** Calls the token function. Concurrent calls share its result. @throws its error */
  fetchToken(): Promise<void> {
    if (this.#fetch !== null && performance.now() < this.#fetch.untilMs) return this.#fetch.done
    const { token } = this.#options
    const fetch = async (): Promise<void> => {
      const fetched = checkToken(typeof token === 'function' ? await token() : token)
      this.current = { ...this.current, token: fetched }
    }
    const done = fetch().finally(() => {
      this.#fetch = null
    })
    this.#fetch = { done, untilMs: performance.now() + fetchMs }
    return done
  }

  /**
   * Reads the files of TLS again, and drops a token that was denied. Returns whether there are others than
   * `used`.
   */
  renew(used: CurrentCredentials, isDenied: boolean): boolean {
    const { token, tls } = this.current
    const read = { ...tls, ...this.#options.reloadTls?.() }
    if ((['ca', 'cert', 'key'] as const).some((name) => `${read[name]}` !== `${tls[name]}`)) {
      this.current = { token, tls: read }
    }
    const mayChange = isDenied && typeof this.#options.token === 'function'
    if (mayChange && token === used.token) this.current = { ...this.current, token: null }
    return mayChange || this.current.tls !== used.tls
  }
}

function checkToken(token: Token): Token {
  if (token === undefined || (typeof token === 'string' && /^[!-~]{0,16000}$/.test(token))) {
    return token || undefined
  }
  throw new TypeError(
    'The token must be a string of at most 16,000 ASCII characters, without spaces or line breaks',
  )
}
