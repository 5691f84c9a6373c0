// Gives each request an identity, or refuses it. Ends the answers whose credential is revoked or expires meanwhile.

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Identity } from '@quorate/client'
import { QuorateError } from '@quorate/core'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { RequestError } from '../failures.ts'
import { type OwnNames, refusalOfForeignPage } from '../foreign-page.ts'
import type { ServiceNode } from '../service-node.ts'
import { allPermissions, type Credential, hasExpired } from './identities.ts'
import { checkRole } from './rules.ts'
import { hashCertificate, hashToken } from './tokens.ts'

declare module 'fastify' {
  interface FastifyRequest {
    identity: Identity
  }
  interface FastifyContextConfig {
    /** True if the answer is sent even if the request has revoked its own credential. */
    outlastsCredential?: boolean
  }
}

/** Identity of everybody who uses the operator's socket. */
export const operator: Identity = { name: 'operator', ...allPermissions, isProven: true }

/** Identity of the requests without a valid credential, if the node is insecure. */
export const anybody: Identity = { name: 'anybody', ...allPermissions, isProven: false }

const operatorConnections = new WeakSet<Socket>()

/** Lets everybody who sends requests on this connection act as an operator. */
export const trust = (connection: Socket): unknown => operatorConnections.add(connection)

export const usesOperatorSocket = ({ raw }: FastifyRequest): boolean => operatorConnections.has(raw.socket)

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

/** @param insecure whether requests without a valid credential count as those of an operator */
export function authenticate(
  app: FastifyInstance,
  node: ServiceNode,
  names: OwnNames,
  insecure: boolean,
): void {
  const endWithCredential = watchAnswers(app, node)
  const checkAgain = recheckCredentials(app, node)
  app.decorateRequest('identity')
  app.addHook('onRequest', async (request, reply) => {
    const { role = 'operator', outlastsCredential } = request.routeOptions.config
    if (role === null || request.is404) return
    let identity = usesOperatorSocket(request) ? operator : undefined
    const presented = identity === undefined ? readCredential(request) : null
    if (presented !== null) {
      const isCurrent = needsCurrentState(node, request, presented) && (await catchUp(node))
      identity = identify(node, presented)
      if (identity === undefined && !insecure) throw refuse(node, presented, isCurrent)
      if (identity !== undefined) checkAgain(request, presented)
      if (identity !== undefined && !outlastsCredential) endWithCredential(reply.raw, presented)
    }
    if (identity === undefined && !insecure)
      throw unauthorized(
        'This request needs an access token. In HTTP, send it as Authorization: Bearer TOKEN',
      )
    identity ??= anybody
    // A foreign web page has neither a token nor the socket. But a browser sends its client certificate by itself.
    const isDeliberate = identity.isProven && presented?.kind !== 'certificate'
    const refusal = isDeliberate ? null : refusalOfForeignPage(request.raw, names)
    if (refusal !== null) throw new RequestError(403, 'forbidden', refusal)
    request.identity = identity
    checkRole(identity, role)
  })
}

function readCredential({ headers, socket }: FastifyRequest): Presented | null {
  const [, token] = /^Bearer (\S+)$/i.exec(headers.authorization ?? '') ?? []
  return token === undefined ? readCertificate(socket) : { kind: 'token', sha256: hashToken(token) }
}

const certificates = new WeakMap<Socket, Presented | null>()

/**
 * The handshake has proven that the client has the key of its certificate. The signature of the authority does not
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
function needsCurrentState(
  node: ServiceNode,
  { method }: FastifyRequest,
  { kind, sha256 }: Presented,
): boolean {
  if (node.identities.find(kind, sha256) === undefined) return node.replica.status.primary
  return method !== 'GET' && !node.replica.status.primary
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
function refuse({ identities }: ServiceNode, { kind, sha256 }: Presented, isCurrent: boolean): RequestError {
  const { expiresAtMs = null } = identities.find(kind, sha256) ?? {}
  if (expiresAtMs !== null)
    return unauthorized(`The ${kind} expired at ${new Date(expiresAtMs).toISOString()}`)
  if (isCurrent) return unauthorized(`The ${kind} is unknown, or was revoked`)
  // With the status 401, a client would give up, although another node may know the credential.
  const message = `This node does not know the ${kind}, and has no majority to ask. Ask another node`
  return new RequestError(503, 'NoQuorum', message, { details: { outcome: 'unapplied' } })
}

const unauthorized = (message: string): RequestError =>
  new RequestError(401, 'unauthorized', message, { headers: { 'www-authenticate': 'Bearer' } })

/**
 * Returns a function that notes a request with its credential, which is then checked again just before the handler. A
 * client can delay its request until after a revocation: it can hold back the body, or send it behind a long poll.
 */
function recheckCredentials(
  app: FastifyInstance,
  node: ServiceNode,
): (request: FastifyRequest, presented: Presented) => void {
  const noted = new WeakMap<FastifyRequest, Presented>()
  // The hooks of a route follow those of the application, in which a request waits for its turn.
  app.addHook('onRoute', (route) => {
    route.preHandler = [route.preHandler ?? []].flat().concat((request, _, done) => {
      const presented = noted.get(request)
      if (presented === undefined || identify(node, presented) !== undefined) done()
      else done(refuse(node, presented, true))
    })
  })
  return (request, presented) => void noted.set(request, presented)
}

/** Time between two searches for answers whose credential has expired, in milliseconds. */
const expiryCheckMs = 500

/**
 * Returns a function that notes an answer with its credential. If the credential becomes invalid before the answer is
 * complete, the connection is closed. This concerns streams, long polls, and reads that wait for this node to catch up.
 */
function watchAnswers(
  app: FastifyInstance,
  node: ServiceNode,
): (response: ServerResponse, presented: Presented) => void {
  const open = new Map<ServerResponse, Presented>()
  const endInvalid = (): void => {
    for (const [response, presented] of open) {
      if (identify(node, presented) !== undefined && !response.req.socket.destroyed) continue
      open.delete(response)
      response.destroy()
    }
  }
  const timer = setInterval(endInvalid, expiryCheckMs).unref()
  const stopListening = node.replica.on('metadata', endInvalid)
  app.addHook('onClose', async () => {
    clearInterval(timer)
    stopListening()
  })
  return (response, presented) => {
    open.set(response, presented)
    response.once('close', () => open.delete(response))
  }
}
