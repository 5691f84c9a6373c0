// A client of etcd that can only read. It speaks gRPC: etcd's JSON gateway may be switched off, and rejects
// the client certificates of etcd's users.

import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2'
import { unescape as decodeText } from 'node:querystring'
import { buffer } from 'node:stream/consumers'
import type { SecureContext } from 'node:tls'
import { reasonOf } from '@quorate/client/base'
import { createClientContext } from '@quorate/client/internal/system-trust'
import { rpcCodes } from '@quorate/server/internal'
import { CliError, UsageError } from '@quorate/server/internal/command-line'
import { readEtcdProtocol } from '@quorate/store/internal'
import type { EtcdOptions } from './etcd-options.ts'

/** The responses by method. Default values are left out, and numbers are strings. */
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

export interface EtcdKey extends Readonly<Record<'create_revision' | 'mod_revision' | 'version', string>> {
  readonly key: Buffer
  readonly value?: Buffer
  readonly lease?: string
}

type EtcdResponse<Result> = { readonly result: Result } | { readonly code: number; readonly message: string }

/** Time that etcd may stay silent, in milliseconds. */
const silenceMs = 60_000

/** Each message starts with a flag for compression, and four bytes of length. */
const headBytes = 5

export class EtcdClient implements Disposable {
  readonly #options: EtcdOptions
  readonly #signal: AbortSignal
  readonly #secureContext: SecureContext
  #session: ClientHttp2Session | null = null
  #token: string | null = null

  /** @throws {UsageError} the CA has no certificate, or the certificate and the key do not belong together */
  constructor(options: EtcdOptions, signal: AbortSignal) {
    this.#options = options
    this.#signal = signal
    try {
      this.#secureContext = createClientContext(options.tls)
    } catch (error) {
      throw new UsageError(`Cannot use --etcd-ca, --etcd-cert or --etcd-key. ${(error as Error).message}`)
    }
  }

  /** @throws {CliError} etcd does not respond, or rejects */
  async call<Method extends keyof Responses>(method: Method, request: object): Promise<Responses[Method]> {
    const { user } = this.#options
    if (this.#token !== null || user === null) {
      const response = await this.#call(method, request)
      if ('result' in response || response.code !== rpcCodes.unauthenticated || user === null) {
        return this.#accept(response)
      }
    }
    // There is no token yet, or it has expired.
    this.#token = null
    this.#token = this.#accept(await this.#call('Auth/Authenticate', user)).token
    return this.#accept(await this.#call(method, request))
  }

  [Symbol.dispose](): void {
    this.#session?.destroy()
  }

  async #call<Method extends keyof Responses>(
    path: Method,
    request: object,
  ): Promise<EtcdResponse<Responses[Method]>> {
    const [, method] = path.split('/')
    const input = readEtcdProtocol().lookupType(`${method}Request`)
    const output = readEtcdProtocol().lookupType(`${method}Response`)
    const bytes = input.encode(input.fromObject(request)).finish()
    const head = Buffer.alloc(headBytes)
    head.writeUInt32BE(bytes.length, 1)
    const { body, status } = await this.#post(`/etcdserverpb.${path}`, Buffer.concat([head, bytes]))
    const { 'grpc-status': code, 'grpc-message': message } = status
    if (code !== '0') return { code: Number(code), message: decodeText(`${message}`) }
    return {
      result: output.toObject(output.decode(body.subarray(headBytes)), {
        longs: String,
      }) as Responses[Method],
    }
  }

  async #post(path: string, request: Buffer): Promise<{ body: Buffer; status: IncomingHttpHeaders }> {
    const { url } = this.#options
    if (this.#session === null || this.#session.closed || this.#session.destroyed) {
      // The stream receives the error, too.
      this.#session = connect(url, { secureContext: this.#secureContext }).on('error', () => {})
    }
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' }
    const stream = this.#session.request(
      { ...headers, ...(this.#token && { token: this.#token }) },
      { signal: this.#signal },
    )
    const status: IncomingHttpHeaders = {}
    for (const event of ['response', 'trailers']) stream.on(event, (more) => Object.assign(status, more))
    stream.setTimeout(silenceMs, () => stream.destroy(new Error(`It was silent for ${silenceMs} ms`)))
    try {
      const body = await buffer(stream.end(request))
      if (!('grpc-status' in status)) throw new Error('The call has ended without a status of gRPC')
      return { body, status }
    } catch (error) {
      this.#signal.throwIfAborted()
      const { cause = error } = error as Error
      const advice = 'Check the URL, --etcd-ca, and whether etcd needs --etcd-cert'
      throw new CliError(1, `etcd does not respond at ${url}: ${reasonOf(cause as Error).trim()}. ${advice}`)
    }
  }

  #accept<Result>(response: EtcdResponse<Result>): Result {
    if ('result' in response) return response.result
    throw new CliError(1, `etcd at ${this.#options.url} has rejected the request: ${response.message}`)
  }
}
