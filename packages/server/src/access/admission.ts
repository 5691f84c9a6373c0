// Gives each request an identity, or rejects it. Ends the responses whose credential is revoked or expires
// meanwhile.

import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Identity } from '@quorate/client'
import { TransientMap } from '@quorate/client/internal'
import type { Replica } from '@quorate/core'
import { QuorateError } from '@quorate/core'
import { RequestError } from '../errors.ts'
import { nameAdmitted } from '../overload/clients.ts'
import type { FairScheduler } from '../overload/fair-scheduler.ts'
import type { Log } from '../overload/log-limits.ts'
import type { Identities } from './identities.ts'
import { allPermissions, type Credential, hasExpired } from './identities.ts'
import { authenticateAgain, takeDue, UserLogin } from './logins.ts'
import { hashCertificate, hashToken, tokenPrefix } from './tokens.ts'
import type { UserSource } from './users.ts'
import { findUser } from './users.ts'

/** Identity of everybody who uses the operator's socket. */
export const operator: Identity = { name: 'operator', ...allPermissions, isProven: true }

/** Identity of the requests without a valid credential, if the node is insecure. */
export const anybody: Identity = { name: 'anybody', ...allPermissions, isProven: false }

/** Identity of the calls that need no credential. */
export const anonymous: Identity = { ...anybody, role: 'reader', prefixes: {} }

const operatorConnections = new WeakSet<Socket>()

/** Lets everybody who sends requests on this connection act as an operator. */
export const trust = (connection: Socket): unknown => operatorConnections.add(connection)

const admittedConnections = new WeakSet<Socket>()

/** Returns whether any request on this connection has been admitted. */
export const isAdmitted = (connection: Socket): boolean => admittedConnections.has(connection)

/** Returns `socket` for the operator's socket, and otherwise the client's IP address. */
export const findAddress = (socket: Socket): string =>
  operatorConnections.has(socket) ? 'socket' : (socket.remoteAddress ?? 'unknown')

/**
 * @param action what the client asks for, such as `read a backup`
 *
 * @throws {RequestError} `identity-needed`
 */
export function checkProven({ isProven }: Identity, action: string): void {
  if (isProven) return
  const advice =
    'Run the command as root on a host of the group, or use the access token of an operator. With --dev, set QUORATE_TOKEN to the token in the address of the playground'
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
  /** SHA-256 of the group's token or certificate, if the client has presented one. */
  readonly credential?: string
  /** False if a browser may have sent the request without its user's consent. */
  readonly isDeliberate: boolean
  /** Returns the rejection if the credential has been revoked or has expired since. */
  checkAgain(): RequestError | undefined
  /**
   * Calls `end` if the credential is revoked or expires. Returns a function that stops this. Missing if there
   * is no credential.
   */
  watch?(end: (denial: RequestError) => void): () => void
}

/** For an identity that depends on no credential. */
const lasting: Pick<Admitted, 'checkAgain'> = { checkAgain: () => undefined }

/** Time between two searches for responses whose credential has expired, in milliseconds. */
const expiryCheckMs = 500

/** The node that admits clients. */
interface AdmissionHost {
  readonly replica: Replica
  readonly identities: Identities
  barrier(): Promise<void>
}

interface AdmissionOptions {
  /** True if requests without a valid credential count as those of an operator. */
  readonly insecure: boolean
  /**
   * True if a service has users. Their tokens then never count as an operator's, even if the node is
   * insecure.
   */
  readonly hasUsers: boolean
  readonly scheduler: FairScheduler
  /** Gets the errors of `authenticate` that reach no client. */
  readonly log: Log
}

interface OpenResponse extends Pick<Admitted, 'checkAgain'> {
  /** `undefined` for an identity of the group. */
  readonly login: UserLogin | undefined
}

/** Decides who a client is, for all protocols of a node. */
export class Admission {
  readonly close: () => void
  readonly #node: AdmissionHost
  readonly #options: AdmissionOptions
  /**
   * The responses that are not complete yet: streams, long polls, and reads that wait for this node to catch
   * up.
   */
  readonly #open = new TransientMap<(denial: RequestError) => void, OpenResponse>()

  constructor(node: AdmissionHost, options: AdmissionOptions) {
    this.#node = node
    this.#options = options
    const timer = setInterval(() => {
      this.#endInvalid()
      this.#authenticateDue()
    }, expiryCheckMs).unref()
    const stopListening = node.replica.on('metadata', () => this.#endInvalid())
    this.close = () => {
      clearInterval(timer)
      stopListening()
    }
  }

  /**
   * @param findUserSources returns the services whose users may make the request
   * @throws {RequestError} `unauthorized`, `no-quorum`
   */
  async admit(
    socket: Socket,
    token: string | undefined,
    mayChange: boolean,
    findUserSources: () => readonly UserSource[] = () => [],
  ): Promise<Admitted> {
    const node = this.#node
    if (operatorConnections.has(socket)) return { identity: operator, isDeliberate: true, ...lasting }
    const presented: Presented | null =
      token === undefined ? readCertificate(socket) : { kind: 'token', sha256: hashToken(token) }
    const { insecure, hasUsers } = this.#options
    const mayBeUser = hasUsers && token !== undefined && !isGroupToken(node, token)
    const user = mayBeUser && (await this.#admitUser(findUserSources(), token))
    if (user) return note(socket, user)
    const isCurrent =
      presented !== null && needsCurrentState(node, mayChange, presented) && (await catchUp(node))
    const identity = presented === null ? undefined : identify(node, presented)
    if (presented !== null && identity !== undefined) {
      const checkAgain = () =>
        identify(node, presented) === undefined ? deny(node, presented, true) : undefined
      // A foreign web page has no token. But a browser sends its client certificate automatically.
      const isDeliberate = presented.kind === 'token'
      return note(socket, this.#watched({ identity, credential: presented.sha256, isDeliberate, checkAgain }))
    }
    if (insecure && !mayBeUser && (isCurrent || !mayHaveMissed(node, token))) {
      return note(socket, { identity: anybody, isDeliberate: false, ...lasting })
    }
    if (presented !== null) throw deny(node, presented, isCurrent)
    throw unauthorized('This request needs an access token. In HTTP, send it as Authorization: Bearer TOKEN')
  }

  /** Returns `null` unless the token belongs to a user. */
  async #admitUser(sources: readonly UserSource[], token: string): Promise<Admitted | null> {
    const identity = await findUser(sources, token)
    if (identity === null) return null
    const login = new UserLogin(token, identity)
    const checkAgain = () => (login.problem === undefined ? undefined : unauthorized(login.problem))
    return this.#watched({ identity, isDeliberate: true, checkAgain }, login)
  }

  #watched(admitted: Omit<Admitted, 'watch'>, login?: UserLogin): Admitted {
    const watch: Admitted['watch'] = (end) => {
      this.#open.set(end, { checkAgain: admitted.checkAgain, login })
      return () => void this.#open.delete(end)
    }
    return { ...admitted, watch }
  }

  #authenticateDue(): void {
    const { scheduler, log } = this.#options
    // This stage comes first, so that a user's own backlog cannot delay a ban.
    for (const group of takeDue([...this.#open.values()].flatMap(({ login }) => login ?? []))) {
      scheduler.run(nameAdmitted(group[0].identity, undefined), 'send', () => {
        authenticateAgain(group).catch((bug) => log.error(bug))
      })
    }
  }

  #endInvalid(): void {
    for (const [end, { checkAgain }] of this.#open) {
      const denial = checkAgain()
      if (denial === undefined) continue
      this.#open.delete(end)
      end(denial)
    }
  }
}

function note(socket: Socket, admitted: Admitted): Admitted {
  admittedConnections.add(socket)
  return admitted
}

/** A node that is cut off does not know the newest tokens, and no node knows those that were revoked. */
const isGroupToken = ({ identities }: AdmissionHost, token: string): boolean =>
  token.startsWith(tokenPrefix) || identities.find('token', hashToken(token)) !== undefined

/** A node that is behind may not know a valid token yet. As `anybody`, its holder would lose its sessions. */
const mayHaveMissed = ({ identities }: AdmissionHost, token = ''): boolean =>
  token.startsWith(tokenPrefix) && identities.find('token', hashToken(token)) === undefined

/** Reads the header `Authorization`. etcd's clients leave out the word `Bearer`. */
export const readToken = (header: string | undefined): string | undefined =>
  /^(?:Bearer )?(\S+)$/i.exec(header ?? '')?.[1]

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
function identify({ identities }: AdmissionHost, { kind, sha256 }: Presented): Identity | undefined {
  const holder = identities.find(kind, sha256)
  if (holder === undefined || hasExpired(holder)) return undefined
  return { name: holder.name, role: holder.role, prefixes: holder.prefixes, isProven: true }
}

/**
 * An unknown credential may have been created a moment ago, at another node. And a node that is about to
 * rejoin may have missed a revocation. It would keep the client's command, and submit it as soon as it has a
 * majority.
 */
function needsCurrentState(node: AdmissionHost, mayChange: boolean, { kind, sha256 }: Presented): boolean {
  if (node.identities.find(kind, sha256) === undefined) return node.replica.hasQuorum
  return mayChange && !node.replica.hasQuorum
}

/** Returns whether this replica now has all that the group confirmed before the call. */
async function catchUp(node: AdmissionHost): Promise<boolean> {
  try {
    await node.barrier()
    return true
  } catch (error) {
    if (error instanceof QuorateError) return false
    throw error
  }
}

/** @param isCurrent whether this replica has just caught up */
function deny({ identities }: AdmissionHost, { kind, sha256 }: Presented, isCurrent: boolean): RequestError {
  const { expiresAtMs = null } = identities.find(kind, sha256) ?? {}
  if (expiresAtMs !== null) {
    return unauthorized(`The ${kind} expired at ${new Date(expiresAtMs).toISOString()}`)
  }
  if (isCurrent) return unauthorized(`The ${kind} is unknown, or was revoked`)
  // With the status 401, a client would give up, although another node may know the credential.
  const message = `This node does not know the ${kind}, and has no majority to ask. Ask another node`
  return new RequestError(503, 'no-quorum', message, { details: { outcome: 'unapplied' } })
}

const unauthorized = (message: string): RequestError =>
  new RequestError(401, 'unauthorized', message, { headers: { 'www-authenticate': 'Bearer' } })
