// Access tokens, and what each role may do.

import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import type { Identity } from '@quorate/client'
import { parseJson } from '@quorate/client/base'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { z } from 'zod'
import { RequestError } from './failures.ts'
import { type OwnNames, refusalOfForeignPage } from './foreign-page.ts'

declare module 'fastify' {
  interface FastifyRequest {
    identity: Identity
  }
  interface FastifyContextConfig {
    /** Role that a route needs, or `null` if it needs no token. */
    role?: Role | null
  }
}

/** Identity of everybody who uses the operator's socket. */
const operator: Identity = { name: 'operator', role: 'operator', isProven: true }

const operatorConnections = new WeakSet<Socket>()

/** Lets everybody who sends requests on this connection act as an operator. */
export const trust = (connection: Socket): unknown => operatorConnections.add(connection)

export const usesOperatorSocket = ({ raw }: FastifyRequest): boolean => operatorConnections.has(raw.socket)

/** Configures a route: the role that it needs, or `null` if it needs no token. */
export const allow = (role: Role | null): { readonly config: { readonly role: Role | null } } => ({
  config: { role },
})

/** Returns the access tokens that are valid now. */
export type TokenSource = () => Tokens

/** Gives each request an identity, or refuses it. */
export function authenticate(app: FastifyInstance, tokens: TokenSource, names: OwnNames): void {
  app.decorateRequest('identity')
  app.addHook('onRequest', async (request) => {
    const { role = 'operator' } = request.routeOptions.config
    if (role === null || request.is404) return
    const identity = admit(request, tokens(), role)
    // A request with a proven identity cannot come from a foreign web page.
    const refusal = identity.isProven ? null : refusalOfForeignPage(request.raw, names)
    if (refusal !== null) throw new RequestError(403, 'forbidden', refusal)
    request.identity = identity
  })
}

/**
 * Returns a function that checks whether an admitted request would still be admitted. Event streams call it, because
 * the client's token may be removed while the stream is open.
 */
export function stillAdmitted(request: FastifyRequest, tokens: TokenSource): () => boolean {
  const { role = 'operator' } = request.routeOptions.config
  let known = tokens()
  let isAdmitted = true
  return () => {
    if (role === null || tokens() === known) return isAdmitted
    known = tokens()
    try {
      admit(request, known, role)
      isAdmitted = true
    } catch {
      isAdmitted = false
    }
    return isAdmitted
  }
}

/** @throws {RequestError} the token is missing or unknown, or its role is too low */
function admit(request: FastifyRequest, tokens: Tokens, role: Role): Identity {
  const identity = identityOf(request, tokens)
  checkRole(identity, role)
  return identity
}

/** @throws {RequestError} the client's role is lower than `role` */
export function checkRole(identity: Identity, role: Role): void {
  if (roles.indexOf(identity.role) >= roles.indexOf(role)) return
  throw new RequestError(
    403,
    'forbidden',
    `This request needs the role ${role}, but the token has the role ${identity.role}`,
  )
}

function identityOf(request: FastifyRequest, tokens: Tokens): Identity {
  if (usesOperatorSocket(request)) return operator
  const [, token] = /^Bearer (\S+)$/i.exec(request.headers.authorization ?? '') ?? []
  const owner = token === undefined ? undefined : tokens.get(hashOf(token))
  if (owner !== undefined) return { ...owner, isProven: true }
  const anybody = tokens.get(unknown)
  if (anybody !== undefined) return { ...anybody, isProven: false }
  const message =
    token === undefined ? 'Send a token: Authorization: Bearer TOKEN' : 'This node does not know the token'
  throw new RequestError(401, 'unauthorized', message, { headers: { 'www-authenticate': 'Bearer' } })
}

/** The lowest role comes first. Each role may do everything that the lower ones may do. */
export const roles = ['reader', 'client', 'operator'] as const satisfies Role[]
export type Role = Identity['role']

/** Owner of a token. */
type Owner = Omit<Identity, 'isProven'>

const tokens = z.array(
  z.strictObject({
    // A colon is not allowed, because it ends the client's name in session ids such as `ann:backup`.
    name: z.string().regex(/^[\w.@-]{1,60}$/),
    role: z.enum(roles),
    sha256: z.string().regex(/^[0-9a-f]{64}$/),
  }),
)

/** Owners by the SHA-256 of their token. Tokens are long and random, so a plain hash is safe to store. */
export type Tokens = ReadonlyMap<string, Owner>

/** Key of `Tokens` for requests without a known token. If the map lacks this key, such requests are refused. */
const unknown = ''

/** Gives everybody the role `operator`, but proves no identity. Use this only in private networks. */
export const noTokens: Tokens = new Map([[unknown, { name: 'anybody', role: 'operator' }]])

/** Accepts requests without a token, like `noTokens`, and also a token that proves the client's identity. */
export const optionalToken = (token: string): Tokens =>
  new Map([...noTokens, [hashOf(token), { name: 'developer', role: 'operator' }]])

export const hashOf = (token: string): string => createHash('sha256').update(token).digest('hex')

/** Parses a token file. @throws {Error} the file is invalid; the message shows a valid one */
export function readTokens(path: string, text: string): Tokens {
  const parsed = tokens.safeParse(parseJson(text))
  if (parsed.success) return new Map(parsed.data.map(({ sha256, ...owner }) => [sha256, owner]))
  throw new Error(
    `${path} is not a valid token file: ${z.prettifyError(parsed.error)}. It must be a JSON array such as ` +
      '[{"name": "ann", "role": "client", "sha256": "…"}], with the SHA-256 of each token in hexadecimal',
  )
}

const lookIntervalMs = 1_000

/** Reads a token file again whenever it changes. While it is missing or invalid, the last valid tokens stay in force. */
export class TokenFile {
  readonly #path: string
  readonly #failed: (error: Error) => void
  readonly #timer: NodeJS.Timeout
  /** Text of the file when it was last read, or the error. */
  #found: string
  #tokens: Tokens

  /** @throws {Error} the file cannot be read, or is invalid */
  constructor(path: string, failed: (error: Error) => void, intervalMs: number = lookIntervalMs) {
    this.#path = path
    this.#failed = failed
    this.#found = readFileSync(path, 'utf8')
    this.#tokens = readTokens(path, this.#found)
    this.#timer = setInterval(this.look, intervalMs).unref()
  }

  get tokens(): Tokens {
    return this.#tokens
  }

  /** Reads the file now instead of within a second. */
  readonly look = (): void => {
    const found = read(this.#path)
    if (`${found}` === this.#found) return
    this.#found = `${found}`
    try {
      if (typeof found !== 'string') throw found
      this.#tokens = readTokens(this.#path, found)
    } catch (error) {
      this.#failed(error as Error)
    }
  }

  close(): void {
    clearInterval(this.#timer)
  }
}

function read(path: string): string | Error {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    return error as Error
  }
}
