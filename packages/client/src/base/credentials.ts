// The credentials of a client, which all its nodes share, and which can change while it runs.

import type { TlsOptions } from './transport.ts'

type Token = string | undefined

export interface CredentialOptions extends TlsOptions {
  /**
   * Access token, or a function that returns one. The client calls the function before its first request, and again
   * when a node rejects the token. If the function throws, the call is retried until its deadline. All its tokens must
   * belong to one identity.
   */
  readonly token?: Token | (() => Token | Promise<Token>)
  /** Reads `ca`, `cert` and `key` again. It is called when a node rejects the client, or cannot be reached. */
  readonly reloadTls?: (() => TlsOptions) | undefined
}

/** A token function that has not returned after this many milliseconds is called again. */
const fetchMs = 10_000

export class Credentials {
  /** `null` until `fetchToken` has succeeded. */
  token: Token | null
  /** Replaced as a whole when it changes. */
  tls: TlsOptions
  readonly #options: CredentialOptions
  #fetch: { readonly done: Promise<void>; readonly untilMs: number } | null = null

  /** @throws {TypeError} the token cannot be sent */
  constructor(options: CredentialOptions) {
    const { token, ca, cert, key } = options
    this.token = typeof token === 'function' ? null : checkToken(token)
    this.tls = { ca, cert, key }
    this.#options = options
  }

  /** Calls the token function. Concurrent calls share its result. @throws its error */
  fetchToken(): Promise<void> {
    if (this.#fetch !== null && performance.now() < this.#fetch.untilMs) return this.#fetch.done
    const { token } = this.#options
    const fetch = async (): Promise<void> => {
      this.token = checkToken(typeof token === 'function' ? await token() : token)
    }
    const done = fetch().finally(() => {
      this.#fetch = null
    })
    this.#fetch = { done, untilMs: performance.now() + fetchMs }
    return done
  }

  /** Drops a token that a node has rejected. Returns whether there can be another one. */
  dropToken(rejected: Token): boolean {
    if (typeof this.#options.token !== 'function') return false
    if (this.token === rejected) this.token = null
    return true
  }

  reloadTls(): void {
    const before = this.tls
    const tls = { ...before, ...this.#options.reloadTls?.() }
    if ((['ca', 'cert', 'key'] as const).some((name) => `${tls[name]}` !== `${before[name]}`)) this.tls = tls
  }
}

function checkToken(token: Token): Token {
  if (token === undefined || (typeof token === 'string' && /^[!-~]{0,16000}$/.test(token)))
    return token || undefined
  throw new TypeError(
    'The token must be a string of at most 16,000 ASCII characters, without spaces or line breaks',
  )
}
