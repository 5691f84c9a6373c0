// Authenticates requests for all protocols. To admit a request means to give it an identity, which comes from
// the first of these that applies:
//
// 1. the operator's socket, which needs no credential;
// 2. a token that a service recognizes as belonging to one of its users;
// 3. a token or client certificate that the group issued;
// 4. on an insecure node, the identity `anybody`.
//
// A response can stay open for a long time, so the adapters also watch for the end of its credential.

import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Identity } from '@quorate/client'
import { QuorateError, type Replica } from '@quorate/core'
import { TransientMap } from '@quorate/util'
import { RequestError } from '../errors.ts'
import { nameAdmitted } from '../overload/clients.ts'
import type { FairScheduler } from '../overload/fair-scheduler.ts'
import type { Log } from '../overload/log-limits.ts'
import {
  allPermissions,
  type Credential,
  type CredentialEnd,
  hasExpired,
  type Identities,
} from './identities.ts'
import { claimDueBatches, reauthenticate, UserLogin } from './logins.ts'
import { hashCertificate, hashToken, tokenPrefix } from './tokens.ts'
import { findUser, type UserSource } from './users.ts'

/** Identity of everybody who uses the operator's socket. */
export const operator: Identity = { name: 'operator', ...allPermissions, isProven: true }

/** Identity of the requests without a valid credential, if the node is insecure. */
export const anybody: Identity = { name: 'anybody', ...allPermissions, isProven: false }

/** Identity of the calls that need no credential. */
export const anonymous: Identity = { ...anybody, role: 'reader', prefixes: {} }

const operatorConnections = new WeakSet<Socket>()

/** Treats every request on this connection as coming from an operator. */
export const trust = (connection: Socket): unknown => operatorConnections.add(connection)

const admittedConnections = new WeakSet<Socket>()

/** Returns whether any request on this connection has been admitted. */
export const isAdmitted = (connection: Socket): boolean => admittedConnections.has(connection)

/** Returns `socket` for the operator's socket, and otherwise the client's IP address. */
export const findAddress = (socket: Socket): string =>
  operatorConnections.has(socket) ? 'socket' : (socket.remoteAddress ?? 'unknown')

/**
 * Denies clients that were only admitted because the node is insecure or the route needs no credential.
 *
 * @param action completes the error message, such as `read a backup`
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

type PresentedCredential = Pick<Credential, 'kind' | 'sha256'>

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
   * Calls `abort` as soon as the credential ends in one of these ways, and `graceMs` later if it ends in
   * another. Returns a function that stops watching. Absent if the identity does not depend on a credential.
   */
  watch?(abortsOn: readonly CredentialEnd[], abort: (denial: RequestError) => void): () => void
}

/** The `checkAgain` of an identity that does not depend on a credential. */
const alwaysValid = (): undefined => undefined

const userDenials: Record<CredentialEnd, string> = {
  expiry: 'The token has expired',
  revocation: 'The token was revoked, or its user has changed',
}

/** How often open responses are checked for expired credentials. */
const expiryCheckMs = 500

/**
 * How long a call may continue after an end of its credential that does not abort it immediately. We cannot
 * always tell that an expired token was revoked, so only this limit stops a thief's queued commands.
 */
const graceMs = 10_000

/** The node that admits clients. */
interface AdmissionHost {
  readonly replica: Replica
  readonly identities: Identities
  barrier(): Promise<void>
}

interface AdmissionOptions {
  /** True if requests without a valid credential count as those of an operator. */
  readonly insecure: boolean

  /** True if a service has users. Their tokens never count as an operator's, even on an insecure node. */
  readonly hasUsers: boolean

  readonly scheduler: FairScheduler

  /** Receives the errors of background calls to `authenticate`, which no client sees. */
  readonly log: Log
}

/** Tells whether the credential of an admitted request is still valid. */
interface Validity {
  /** Returns how the credential has ended, or `undefined` while it is valid. */
  findEnd(): CredentialEnd | undefined

  /** Creates the rejection for a credential that has ended. */
  deny(end: CredentialEnd): RequestError

  /** Missing for an identity of the group. */
  readonly login?: UserLogin
}

interface OpenResponse extends Validity {
  readonly abortsOn: readonly CredentialEnd[]

  /** Set once the credential has ended, on the clock of `performance.now()`. */
  graceEndMs?: number
}

export class Admission {
  readonly close: () => void
  readonly #node: AdmissionHost
  readonly #options: AdmissionOptions

  /** The watched responses, keyed by the function that aborts them. */
  readonly #openResponses = new TransientMap<(denial: RequestError) => void, OpenResponse>()

  constructor(node: AdmissionHost, options: AdmissionOptions) {
    this.#node = node
    this.#options = options

    const timer = setInterval(() => {
      this.#abortInvalid()
      this.#reauthenticateUsers()
    }, expiryCheckMs).unref()
    const stopListening = node.replica.on('metadata', () => this.#abortInvalid())

    this.close = () => {
      clearInterval(timer)
      stopListening()
    }
  }

  /**
   * Determines who sent a request.
   *
   * @param mayChange whether the request may change the group's state
   * @param findUserSources returns the services whose users may make the request
   * @throws {RequestError} `unauthorized`, `no-quorum`
   */
  async admit(
    socket: Socket,
    token: string | undefined,
    mayChange: boolean,
    findUserSources: () => readonly UserSource[] = () => [],
  ): Promise<Admitted> {
    if (operatorConnections.has(socket)) {
      return { identity: operator, isDeliberate: true, checkAgain: alwaysValid }
    }

    const node = this.#node
    const { insecure, hasUsers } = this.#options
    const presented = readCredential(socket, token)

    const mayBeUser = hasUsers && token !== undefined && !isGroupToken(node, token)
    if (mayBeUser) {
      const admitted = await this.#admitUser(findUserSources(), token)
      if (admitted !== null) return markAdmitted(socket, admitted)
    }

    let catchUp: CatchUp | 'skipped' = 'skipped'
    if (presented !== null) {
      if (mustCatchUp(node, presented, mayChange)) catchUp = await tryCatchUp(node)

      const admitted = this.#admitCredential(presented)
      if (admitted !== null) return markAdmitted(socket, admitted)
    }

    // A node that is behind may not know a valid token yet. It must not admit the holder as `anybody`,
    // because the holder would lose its sessions.
    if (insecure && !mayBeUser && (catchUp === 'done' || !isUnknownGroupToken(node, token))) {
      return markAdmitted(socket, { identity: anybody, isDeliberate: false, checkAgain: alwaysValid })
    }

    if (presented !== null) throw explainDenial(node, presented, catchUp)

    const shortMessage = 'This request needs an access token'
    throw unauthorized(`${shortMessage}. In HTTP, send it as Authorization: Bearer TOKEN`, { shortMessage })
  }

  /** Returns `null` unless the token belongs to a user. */
  async #admitUser(sources: readonly UserSource[], token: string): Promise<Admitted | null> {
    const identity = await findUser(sources, token)
    if (identity === null) return null

    const login = new UserLogin(token, identity)
    return this.#withWatch(
      { identity, isDeliberate: true },
      { findEnd: () => login.end, deny: (end) => unauthorized(userDenials[end]), login },
    )
  }

  /** Returns `null` unless the credential is valid for one of the group's identities. */
  #admitCredential(presented: PresentedCredential): Admitted | null {
    const node = this.#node
    const { kind, sha256 } = presented
    const holder = node.identities.find(kind, sha256)
    if (holder === undefined || hasExpired(holder)) return null

    const findEnd = (): CredentialEnd | undefined => {
      const current = node.identities.find(kind, sha256)

      // The group also drops credentials that have expired, which must not look like a revocation.
      if (hasExpired(current ?? holder)) return 'expiry'
      return current === undefined ? 'revocation' : undefined
    }

    const identity = { name: holder.name, role: holder.role, prefixes: holder.prefixes, isProven: true }

    // A third-party page does not know the token, but a browser sends its client certificate automatically.
    const isDeliberate = kind === 'token'
    return this.#withWatch(
      { identity, credential: sha256, isDeliberate },
      { findEnd, deny: () => explainDenial(node, presented, 'done') },
    )
  }

  #withWatch(admitted: Omit<Admitted, 'checkAgain' | 'watch'>, validity: Validity): Admitted {
    const checkAgain = (): RequestError | undefined => {
      const end = validity.findEnd()
      return end === undefined ? undefined : validity.deny(end)
    }

    const watch: Admitted['watch'] = (abortsOn, abort) => {
      this.#openResponses.set(abort, { ...validity, abortsOn })
      return () => void this.#openResponses.delete(abort)
    }
    return { ...admitted, checkAgain, watch }
  }

  #reauthenticateUsers(): void {
    const { scheduler, log } = this.#options
    const logins = [...this.#openResponses.values()].flatMap(({ login }) => login ?? [])

    for (const batch of claimDueBatches(logins)) {
      const client = nameAdmitted(batch[0].identity, undefined)

      // `send` has the highest priority, so a user's own backlog cannot delay a ban.
      scheduler.run(client, 'send', () => {
        reauthenticate(batch).catch((error) => log.error(error))
      })
    }
  }

  #abortInvalid(): void {
    const nowMs = performance.now()

    for (const [abort, response] of this.#openResponses) {
      const end = response.findEnd()
      if (end === undefined) continue

      response.graceEndMs ??= nowMs + graceMs
      if (!response.abortsOn.includes(end) && nowMs < response.graceEndMs) continue

      this.#openResponses.delete(abort)
      abort(response.deny(end))
    }
  }
}

function markAdmitted(socket: Socket, admitted: Admitted): Admitted {
  admittedConnections.add(socket)
  return admitted
}

/** A lookup alone would miss revoked tokens and, on a node that is cut off, the newest ones. */
function isGroupToken({ identities }: AdmissionHost, token: string): boolean {
  return token.startsWith(tokenPrefix) || identities.find('token', hashToken(token)) !== undefined
}

function isUnknownGroupToken({ identities }: AdmissionHost, token = ''): boolean {
  return token.startsWith(tokenPrefix) && identities.find('token', hashToken(token)) === undefined
}

/** Extracts the token from an `Authorization` header. `Bearer` is optional because etcd's clients omit it. */
export function readToken(header: string | undefined): string | undefined {
  return /^(?:Bearer )?(\S+)$/i.exec(header ?? '')?.[1]
}

function readCredential(socket: Socket, token: string | undefined): PresentedCredential | null {
  return token === undefined ? readCertificate(socket) : { kind: 'token', sha256: hashToken(token) }
}

const certificateCache = new WeakMap<Socket, PresentedCredential | null>()

/**
 * Returns the client's certificate, whose key the TLS handshake proved the client to have. The CA's signature
 * does not matter, because the group knows every certificate that it issued.
 */
function readCertificate(socket: Socket): PresentedCredential | null {
  if (!(socket instanceof TLSSocket)) return null

  const cached = certificateCache.get(socket)
  if (cached !== undefined) return cached

  const certificate = socket.getPeerX509Certificate()
  const presented: PresentedCredential | null = certificate
    ? { kind: 'certificate', sha256: hashCertificate(certificate) }
    : null
  certificateCache.set(socket, presented)
  return presented
}

/** Returns whether the replica must catch up with the group before it can decide on a credential. */
function mustCatchUp(
  node: AdmissionHost,
  { kind, sha256 }: PresentedCredential,
  mayChange: boolean,
): boolean {
  // An unknown credential may have been created at another node a moment ago.
  if (node.identities.find(kind, sha256) === undefined) return node.replica.hasQuorum

  // A node that is about to rejoin may have missed a revocation. It would hold on to the client's command and
  // submit it as soon as it has a majority.
  return mayChange && !node.replica.hasQuorum
}

type CatchUp = 'done' | 'timed-out' | 'failed'

/** Waits until the replica has everything that the group has confirmed. */
async function tryCatchUp(node: AdmissionHost): Promise<CatchUp> {
  try {
    await node.barrier()
    return 'done'
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error
    return error.code === 'DeadlineExceeded' ? 'timed-out' : 'failed'
  }
}

function explainDenial(
  { identities }: AdmissionHost,
  { kind, sha256 }: PresentedCredential,
  catchUp: CatchUp | 'skipped',
): RequestError {
  const expiresAtMs = identities.find(kind, sha256)?.expiresAtMs ?? null
  if (expiresAtMs !== null) {
    return unauthorized(`The ${kind} expired at ${new Date(expiresAtMs).toISOString()}`)
  }
  if (catchUp === 'done') return unauthorized(`The ${kind} is unknown, or was revoked`)

  // A 401 would make the client give up, even though another node may know the credential.
  const details = { outcome: 'unapplied' }

  // After `no-quorum`, the client would not wait for the end of a stall (C3.7).
  if (catchUp === 'timed-out') {
    const message = `This node does not know the ${kind}, and the group did not respond in time. Ask again`
    return new RequestError(503, 'deadline-exceeded', message, { details })
  }

  const message = `This node does not know the ${kind}, and has no majority to ask. Ask another node`
  return new RequestError(503, 'no-quorum', message, { details })
}

const unauthorized = (message: string, details: object = {}): RequestError =>
  new RequestError(401, 'unauthorized', message, { headers: { 'www-authenticate': 'Bearer' }, details })
