// Gives each request an identity, or rejects it. Ends the responses whose credential is revoked or expires meanwhile.

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Identity } from '@quorate/client'
import { TransientMap } from '@quorate/client/base'
import { QuorateError } from '@quorate/core'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { RequestError } from '../adapters/http/failures.ts'
import { denialOfForeignPage, type OwnNames } from '../adapters/http/foreign-page.ts'
import type { ServiceNode } from '../service/service-node.ts'
import { allPermissions, type Credential, hasExpired } from './identities.ts'
import { checkRole } from './rules.ts'
import { hashCertificate, hashToken } from './tokens.ts'
import { type Authenticate, findUser } from './users.ts'

declare module 'fastify' {
  interface FastifyRequest {
    identity: Identity
  }
  interface FastifyContextConfig {
    /** True if the response is sent even if the request has revoked its own credential. */
    survivesCredential?: boolean
  }
}

/** Identity of everybody who uses the operator's socket. */
export const operator: Identity = { name: 'operator', ...allPermissions, isProven: true }

/** Identity of the requests without a valid credential, if the node is insecure. */
export const anybody: Identity = { name: 'anybody', ...allPermissions, isProven: false }

const operatorConnections = new WeakSet<Socket>()

/** Lets everybody who sends requests on this connection act as an operator. */
export const trust = (connection: Socket): unknown => operatorConnections.add(connection)

export const usesOperatorSocket = ({ raw }: Pick<FastifyRequest, 'raw'>): boolean =>
  operatorConnections.has(raw.socket)

/** @param action what the client asks for, such as `read a backup` @throws {RequestError} `identity-needed` */
export function checkProven({ isProven }: Identity, action: string): void {
  if (isProven) return
  const advice = 'Run the command as root on a host of the group, or use the access token of an operator'
  throw new RequestError(
    403,
    'identity-needed',
    `Only an operator whose identity is proven may ${action}. ${advice}`,
  )
}

/** A credential that a client has presented. */
type Presented = Pick<Credential, 'kind' | 'sha256'>

/** The result of `Admission.admit`. */
export interface Admitted {
  readonly identity: Identity
  /** False if a browser may have sent the request without its user's consent. */
  readonly isDeliberate: boolean
  /** Returns the rejection if the credential has been revoked or has expired since. */
  checkAgain(): RequestError | undefined
  /** Calls `end` if the credential is revoked or expires. Returns a function that stops this. */
  watch(end: (denial: RequestError) => void): () => void
}

/** For an identity that depends on no credential. */
const lasting: Pick<Admitted, 'checkAgain' | 'watch'> = { checkAgain: () => undefined, watch: () => () => {} }

/** Time between two searches for responses whose credential has expired, in milliseconds. */
const expiryCheckMs = 500

/** Decides who a client is, for all protocols of a node. */
export class Admission {
  readonly close: () => void
  readonly #node: ServiceNode
  readonly #insecure: boolean
  /** The responses that are not complete yet: streams, long polls, and reads that wait for this node to catch up. */
  readonly #open = new TransientMap<(denial: RequestError) => void, Admitted['checkAgain']>()

  /** @param insecure whether requests without a valid credential count as those of an operator */
  constructor(node: ServiceNode, insecure: boolean) {
    this.#node = node
    this.#insecure = insecure
    const timer = setInterval(() => this.#endInvalid(), expiryCheckMs).unref()
    const stopListening = node.replica.on('metadata', () => this.#endInvalid())
    this.close = () => {
      clearInterval(timer)
      stopListening()
    }
  }

  /**
   * @param services the functions of those services whose users may make the request
   * @throws {RequestError} `unauthorized`, `no-quorum`
   */
  async admit(
    socket: Socket,
    token: string | undefined,
    mayChange: boolean,
    services: readonly Authenticate[] = [],
  ): Promise<Admitted> {
    const node = this.#node
    if (operatorConnections.has(socket)) return { identity: operator, isDeliberate: true, ...lasting }
    const presented: Presented | null =
      token === undefined ? readCertificate(socket) : { kind: 'token', sha256: hashToken(token) }
    const user = services.length > 0 && token !== undefined && (await this.#admitUser(services, token))
    if (user) return user
    const isCurrent =
      presented !== null && needsCurrentState(node, mayChange, presented) && (await catchUp(node))
    const identity = presented === null ? undefined : identify(node, presented)
    if (presented !== null && identity !== undefined) {
      const checkAgain = () =>
        identify(node, presented) === undefined ? deny(node, presented, true) : undefined
      // A foreign web page has no token. But a browser sends its client certificate automatically.
      return this.#watched({ identity, isDeliberate: presented.kind === 'token', checkAgain })
    }
    if (this.#insecure) return { identity: anybody, isDeliberate: false, ...lasting }
    if (presented !== null) throw deny(node, presented, isCurrent)
    throw unauthorized('This request needs an access token. In HTTP, send it as Authorization: Bearer TOKEN')
  }

  /** Returns `null` unless the token belongs to a user. The service never sees a token that this node knows. */
  async #admitUser(services: readonly Authenticate[], token: string): Promise<Admitted | null> {
    if (this.#node.identities.find('token', hashToken(token)) !== undefined) return null
    const identity = await findUser(services, token)
    if (identity === null) return null
    const { expiresAtMs = Number.POSITIVE_INFINITY } = identity.user
    const checkAgain = () => (Date.now() < expiresAtMs ? undefined : unauthorized('The token has expired'))
    return this.#watched({ identity, isDeliberate: true, checkAgain })
  }

  #watched(admitted: Omit<Admitted, 'watch'>): Admitted {
    const watch: Admitted['watch'] = (end) => {
      this.#open.set(end, admitted.checkAgain)
      return () => void this.#open.delete(end)
    }
    return { ...admitted, watch }
  }

  #endInvalid(): void {
    for (const [end, checkAgain] of this.#open) {
      const denial = checkAgain()
      if (denial === undefined) continue
      this.#open.delete(end)
      end(denial)
    }
  }
}

/** Reads the header `Authorization`. etcd's clients leave out the word `Bearer`. */
export const readToken = (header: string | undefined): string | undefined =>
  /^(?:Bearer )?(\S+)$/i.exec(header ?? '')?.[1]

/** Gives each request of an application its identity, or rejects it. */
export function authenticate(app: FastifyInstance, admission: Admission, names: OwnNames): void {
  const checks = new WeakMap<FastifyRequest, Admitted['checkAgain']>()
  app.decorateRequest('identity')
  const services = new Set<Authenticate>()
  app.addHook('onRoute', ({ config }) => {
    if (typeof config?.users === 'function') services.add(config.users)
  })
  // A client can delay its request until after a revocation: it can hold back the body, or send it behind a long poll.
  // The hooks of a route follow those of the application, in which a request waits for its turn.
  app.addHook('onRoute', (route) => {
    route.preHandler = [route.preHandler ?? []]
      .flat()
      .concat((request, _, done) => done(checks.get(request)?.()))
  })
  const identifyRequest = (request: FastifyRequest, response: ServerResponse, admitted: Admitted): void => {
    const { identity, isDeliberate, checkAgain, watch } = admitted
    const { socket } = request.raw
    checks.set(request, checkAgain)
    if (!request.routeOptions.config.survivesCredential && watch !== lasting.watch && !socket.destroyed) {
      const stop = watch(() => response.destroy())
      response.once('close', stop)
      // A pipelined response does not close if its connection ends before its turn.
      if (response.socket === null) stopWithSocket(socket, response, stop)
    }
    const denial = isDeliberate ? null : denialOfForeignPage(request.raw, names)
    if (denial !== null) throw new RequestError(403, 'forbidden', denial)
    request.identity = identity
  }
  app.addHook('onRequest', (request, { raw: response }, done) => {
    const { role = 'operator', users = [] } = request.routeOptions.config
    if (role === null || request.is404) return done()
    const { socket, headers, method } = request
    admission
      .admit(
        socket,
        readToken(headers.authorization),
        method !== 'GET',
        users === 'any' ? [...services] : [users].flat(),
      )
      .then((admitted) => {
        identifyRequest(request, response, admitted)
        checkRole(request.identity, role)
      })
      .then(() => done(), done)
  })
}

function stopWithSocket(socket: Socket, response: ServerResponse, stop: () => void): void {
  socket.once('close', stop)
  response.once('socket', () => socket.off('close', stop))
}

const certificates = new WeakMap<Socket, Presented | null>()

/**
 * The handshake has proven that the client has the key of its certificate. The signature of the CA does not
 * matter, because the group knows each certificate that it has issued.
 */
function readCertificate(socket: Socket): Presented | null {
  if (!(socket instanceof TLSSocket)) return null
  if (!certificates.has(socket)) {
    const certificate = socket.getPeerX509Certificate()
    certificates.set(
      socket,
      certificate ? { kind: 'certificate', sha256: hashCertificate(certificate) } : null,
    )
  }
  return certificates.get(socket) ?? null
}

/** Returns `undefined` unless the credential is valid, as far as this replica knows. */
function identify({ identities }: ServiceNode, { kind, sha256 }: Presented): Identity | undefined {
  const holder = identities.find(kind, sha256)
  if (holder === undefined || hasExpired(holder)) return undefined
  return { name: holder.name, role: holder.role, prefixes: holder.prefixes, isProven: true }
}

/**
 * An unknown credential may have been created a moment ago, at another node. And a node that is about to rejoin may
 * have missed a revocation. It would keep the client's command, and submit it as soon as it has a majority.
 */
function needsCurrentState(node: ServiceNode, mayChange: boolean, { kind, sha256 }: Presented): boolean {
  if (node.identities.find(kind, sha256) === undefined) return node.replica.status.primary
  return mayChange && !node.replica.status.primary
}

/** Returns whether this replica now has all that the group confirmed before the call. */
async function catchUp(node: ServiceNode): Promise<boolean> {
  try {
    await node.barrier()
    return true
  } catch (error) {
    if (error instanceof QuorateError) return false
    throw error
  }
}

/** @param isCurrent whether this replica has just caught up */
function deny({ identities }: ServiceNode, { kind, sha256 }: Presented, isCurrent: boolean): RequestError {
  const { expiresAtMs = null } = identities.find(kind, sha256) ?? {}
  if (expiresAtMs !== null)
    return unauthorized(`The ${kind} expired at ${new Date(expiresAtMs).toISOString()}`)
  if (isCurrent) return unauthorized(`The ${kind} is unknown, or was revoked`)
  // With the status 401, a client would give up, although another node may know the credential.
  const message = `This node does not know the ${kind}, and has no majority to ask. Ask another node`
  return new RequestError(503, 'no-quorum', message, { details: { outcome: 'unapplied' } })
}

const unauthorized = (message: string): RequestError =>
  new RequestError(401, 'unauthorized', message, { headers: { 'www-authenticate': 'Bearer' } })
