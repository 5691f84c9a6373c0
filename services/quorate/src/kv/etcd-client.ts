// A minimal, read-only etcd client for `quorate kv import --from-etcd`.
//
// It speaks gRPC, because etcd's JSON gateway may be disabled, and rejects the client certificates of etcd's
// users. A gRPC call is an HTTP/2 POST with one framed protobuf message in each direction.

import {
  type ClientHttp2Session,
  connect,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2'
import { unescape as percentDecode } from 'node:querystring'
import { buffer } from 'node:stream/consumers'
import type { SecureContext } from 'node:tls'
import { reasonOf } from '@quorate/client/base'
import { createClientContext } from '@quorate/client/internal/system-trust'
import { rpcCodes } from '@quorate/server/internal'
import { CliError, UsageError } from '@quorate/server/internal/command-line'
import { readEtcdProtocol } from '@quorate/store/internal'
import { exitCodes } from '../errors.ts'
import type { EtcdOptions } from './etcd-options.ts'

/** The response to each method. Fields with a default value are omitted, and 64-bit integers are strings. */
interface Responses {
  'KV/Range': {
    readonly header: { readonly revision: string }
    readonly kvs?: readonly EtcdKey[]
    readonly more?: boolean
    readonly count?: string
  }
  'Lease/LeaseLeases': { readonly leases?: readonly { readonly ID: string }[] }

  /** `grantedTTL` is missing if the lease does not exist. */
  'Lease/LeaseTimeToLive': { readonly grantedTTL?: string }

  'Cluster/MemberList': { readonly members: readonly { readonly peerURLs?: readonly string[] }[] }
  'Auth/Authenticate': { readonly token: string }
}

export interface EtcdKey {
  readonly key: Buffer
  readonly value?: Buffer
  readonly lease?: string
  readonly create_revision: string
  readonly mod_revision: string
  readonly version: string
}

/** The outcome of a call that reached etcd: either its result, or a gRPC error. */
type Outcome<Result> = { readonly result: Result } | { readonly code: number; readonly message: string }

interface HttpResponse {
  readonly body: Buffer

  /** The headers and trailers combined, since the gRPC status can arrive in either. */
  readonly metadata: IncomingHttpHeaders
}

const idleTimeoutMs = 60_000
const grpcStatusOk = '0'

/** A gRPC frame starts with a one-byte compression flag, followed by a four-byte length. */
const frameHeader = { bytes: 5, lengthOffset: 1 }

export class EtcdClient implements Disposable {
  readonly #options: EtcdOptions
  readonly #signal: AbortSignal
  readonly #secureContext: SecureContext

  /** The connection, which the first call opens. */
  #session: ClientHttp2Session | null = null

  /** etcd's authentication token, or `null` while the client is not logged in. */
  #token: string | null = null

  /** @throws {UsageError} if the CA file has no certificate or the client certificate and key do not match */
  constructor(options: EtcdOptions, signal: AbortSignal) {
    this.#options = options
    this.#signal = signal

    try {
      this.#secureContext = createClientContext(options.tls)
    } catch (error) {
      throw new UsageError(`Cannot use --etcd-ca, --etcd-cert or --etcd-key. ${(error as Error).message}`)
    }
  }

  /**
   * Calls a method, and logs in first if necessary.
   *
   * @throws {CliError} if etcd does not respond, or rejects the request
   */
  async call<Method extends keyof Responses>(method: Method, request: object): Promise<Responses[Method]> {
    const { user } = this.#options
    if (user === null) return this.#unwrap(await this.#send(method, request))

    if (this.#token !== null) {
      const outcome = await this.#send(method, request)
      const hasTokenExpired = 'code' in outcome && outcome.code === rpcCodes.unauthenticated
      if (!hasTokenExpired) return this.#unwrap(outcome)
    }

    // Drop the expired token first, so that it is not sent along with the login.
    this.#token = null
    const login = this.#unwrap(await this.#send('Auth/Authenticate', user))
    this.#token = login.token

    return this.#unwrap(await this.#send(method, request))
  }

  [Symbol.dispose](): void {
    this.#session?.destroy()
  }

  async #send<Method extends keyof Responses>(
    method: Method,
    request: object,
  ): Promise<Outcome<Responses[Method]>> {
    const [, methodName] = method.split('/')
    const requestType = readEtcdProtocol().lookupType(`${methodName}Request`)
    const responseType = readEtcdProtocol().lookupType(`${methodName}Response`)

    const encodedRequest = requestType.encode(requestType.fromObject(request)).finish()
    const { body, metadata } = await this.#post(`/etcdserverpb.${method}`, toFrame(encodedRequest))

    const { 'grpc-status': status, 'grpc-message': message } = metadata
    if (status !== grpcStatusOk) return { code: Number(status), message: percentDecode(`${message}`) }

    const response = responseType.decode(body.subarray(frameHeader.bytes))
    return { result: responseType.toObject(response, { longs: String }) as Responses[Method] }
  }

  async #post(path: string, frame: Buffer): Promise<HttpResponse> {
    const headers: OutgoingHttpHeaders = {
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
    }
    if (this.#token) headers['token'] = this.#token

    const stream = this.#ensureSession().request(headers, { signal: this.#signal })
    const metadata: IncomingHttpHeaders = {}
    stream.on('response', (responseHeaders) => Object.assign(metadata, responseHeaders))
    stream.on('trailers', (trailers) => Object.assign(metadata, trailers))
    stream.setTimeout(idleTimeoutMs, () => stream.destroy(new Error(`It was silent for ${idleTimeoutMs} ms`)))

    try {
      stream.end(frame)
      const body = await buffer(stream)
      if (!('grpc-status' in metadata)) throw new Error('The response has no gRPC status')
      return { body, metadata }
    } catch (error) {
      this.#signal.throwIfAborted()

      const { cause = error } = error as Error
      const reason = reasonOf(cause as Error).trim()
      const advice = 'Check the URL, --etcd-ca, and whether etcd needs --etcd-cert'
      throw new CliError(
        exitCodes.failure,
        `etcd does not respond at ${this.#options.url}: ${reason}. ${advice}`,
      )
    }
  }

  #ensureSession(): ClientHttp2Session {
    if (this.#session === null || this.#session.closed || this.#session.destroyed) {
      this.#session = connect(this.#options.url, { secureContext: this.#secureContext })

      // A session's errors also reach its streams, which is where we handle them.
      this.#session.on('error', () => {})
    }
    return this.#session
  }

  #unwrap<Result>(outcome: Outcome<Result>): Result {
    if ('result' in outcome) return outcome.result
    throw new CliError(
      exitCodes.failure,
      `etcd at ${this.#options.url} has rejected the request: ${outcome.message}`,
    )
  }
}

function toFrame(message: Uint8Array): Buffer {
  const header = Buffer.alloc(frameHeader.bytes)
  header.writeUInt32BE(message.length, frameHeader.lengthOffset)
  return Buffer.concat([header, message])
}
