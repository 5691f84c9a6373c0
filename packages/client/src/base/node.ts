// Talks to one node of the service. Calls share a WebSocket. Other requests use HTTP, and so do calls if a proxy rejects
// the upgrade. An attempt ends with a response, or with `NoResponse`.

import { TransientMap } from '@quorate/lease/internal'
import { openTransport } from '#transport'
import { Attempt, type Attempts, Silence, type Timeouts } from './attempt.ts'
import { type CredentialOptions, Credentials } from './credentials.ts'
import { HttpChannel, isUnavailable } from './http-channel.ts'
import type { CallOptions } from './messages.ts'
import { NoResponse, type TlsOptions } from './transport.ts'
import { fitsFrame, WebSocketChannel, type WebSocketOwner } from './web-socket-channel.ts'

export interface NodeOptions extends CredentialOptions {
  /** False: each call is an HTTP request. This saves the handshake in a process that makes few calls. Default: true. */
  readonly webSocket?: boolean | undefined
}

export interface Request {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** Path with its query. Encode the names in it with `encodeURIComponent`. */
  readonly path: string
  /** The names must be in lower case. */
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** Bytes and strings are sent as they are, and other objects as JSON. `headers` may have another `content-type`. */
  readonly body?: object | string | undefined
  /** Marks the call of an operation, which has its JSON as a string, and neither a query nor headers. */
  readonly call?: CallOptions | undefined
  /** Replaces the client's `responseTimeoutMs`. */
  responseTimeoutMs?: number | undefined
  /** Whether the attempt continues when the client switches to another node. */
  stays?: boolean | undefined
  /** Called after an attempt without a response, if the node may have applied the request or may still apply it. */
  onNoResponse?: (() => void) | undefined
}

/** The argument of `Node.attempt`. */
export interface NodeRequest extends Request {
  /** How long to wait for the response, and then for each further part of it, in milliseconds. */
  readonly responseTimeoutMs: number
  readonly signal?: AbortSignal | undefined
}

export interface NodeResponse {
  readonly node: Node
  readonly status: number
  /** The parsed JSON, or `null` if there is none. For plain text, the text. */
  readonly body: unknown
  /** The bytes of an event stream or a backup. They end early, or throw, if the connection fails or falls silent. */
  readonly stream?: AsyncIterable<Uint8Array>
}

/** Three times the interval of a stream's heartbeats. */
export const defaultSilenceMs = 15_000

/** While calls use HTTP, the client tries to open a WebSocket at this interval, in milliseconds. */
const upgradeRetryMs = 60_000

export class Node {
  readonly url: string
  readonly #credentials: Credentials
  readonly #attempts: Attempts = new TransientMap()
  readonly #owner: WebSocketOwner
  #tls: TlsOptions
  #http: HttpChannel
  #webSocket: WebSocketChannel | null = null
  /** `null` while calls use the WebSocket. Otherwise, the time of the next attempt to open one. */
  #upgradeAtMs: number | null

  /**
   * @param url `http://10.0.0.1:8090`, or `unix:/run/quorate/operator` for the operator's socket on this host
   * @throws {TypeError} `url` is not a URL, `ca` has no certificate, or `cert` and `key` do not belong together
   */
  constructor(url: string, options: NodeOptions = {}, credentials: Credentials = new Credentials(options)) {
    this.url = url
    this.#credentials = credentials
    this.#upgradeAtMs = options.webSocket === false ? Number.POSITIVE_INFINITY : null
    this.#owner = {
      node: this,
      finish: (attempt, outcome) => this.#finish(attempt, outcome),
      doubted: (channel) => void this.#fallBack(channel),
      opened: () => {
        this.#upgradeAtMs = null
      },
    }
    this.#tls = credentials.tls
    this.#http = new HttpChannel(openTransport(url, this.#tls), this.#owner)
  }

  /** Makes one attempt with a fixed timeout. */
  async attempt(
    request: NodeRequest,
    silenceMs: number = defaultSilenceMs,
  ): Promise<NodeResponse | NoResponse> {
    const { responseTimeoutMs, signal } = request
    const outcome = await this.send(
      request,
      { responseTimeoutMs, limitMs: responseTimeoutMs, silenceMs },
      signal,
    )
    if (outcome instanceof Silence) outcome.attempt.abort(outcome.message)
    return outcome
  }

  /** Like `attempt`. If the outcome is `Silence`, the caller must abort its attempt some time. */
  send(
    request: Request,
    timeouts: Timeouts,
    signal: AbortSignal | undefined,
  ): Promise<NodeResponse | NoResponse> {
    const attempt = new Attempt(request, timeouts, signal, this.#attempts)
    this.#dispatch(attempt)
    return attempt.outcome
  }

  /** Lets later calls use a new connection. Open calls and streams continue. */
  reconnect(): void {
    this.#webSocket?.retire()
  }

  /** Aborts all attempts, except those with `stays`. */
  abortAttempts(): void {
    for (const attempt of this.#attempts.keys())
      if (!attempt.request.stays) attempt.abort('another request to this node has failed')
  }

  close(): void {
    for (const attempt of this.#attempts.keys()) attempt.abort('the client was closed')
    this.#closeChannels()
  }

  #closeChannels(): void {
    this.reconnect()
    this.#http.retire()
    this.#http.transport.close()
  }

  #dispatch(attempt: Attempt): void {
    const { token, tls } = this.#credentials
    if (token === null) return void this.#awaitToken(attempt)
    attempt.token = token
    attempt.tls = tls
    try {
      if (tls !== this.#tls) this.#switchTls(tls)
      const channel = fitsFrame(attempt.request) ? this.#chooseChannel() : this.#http
      channel.send(attempt)
    } catch (error) {
      attempt.settle(Promise.reject(error))
    }
  }

  async #awaitToken(attempt: Attempt): Promise<void> {
    attempt.flight = null
    try {
      await this.#credentials.fetchToken()
    } catch (error) {
      return attempt.settle(new NoResponse(`the token function has failed: ${error}`, false))
    }
    if (this.#attempts.get(attempt)) this.#dispatch(attempt)
  }

  #switchTls(tls: TlsOptions): void {
    const transport = openTransport(this.url, tls)
    this.#closeChannels()
    this.#tls = tls
    this.#http = new HttpChannel(transport, this.#owner)
  }

  #chooseChannel(): WebSocketChannel | HttpChannel {
    if (this.#upgradeAtMs === null)
      return this.#webSocket?.isRetired === false ? this.#webSocket : this.#upgrade()
    if (performance.now() >= this.#upgradeAtMs) {
      this.#upgradeAtMs = performance.now() + upgradeRetryMs
      this.#upgrade()
    }
    return this.#http
  }

  #upgrade(): WebSocketChannel {
    this.reconnect()
    this.#webSocket = new WebSocketChannel(this.#http.transport, this.#owner)
    return this.#webSocket
  }

  /** Browsers do not tell why a handshake has failed. An HTTP request shows whether only the upgrade is the problem. */
  async #fallBack(channel: WebSocketChannel): Promise<void> {
    const http = this.#http
    const timer = setTimeout(() => http.retire(), defaultSilenceMs)
    const probed = await http.probe()
    clearTimeout(timer)
    if (channel.hasOpened) return
    if (probed instanceof NoResponse || isUnavailable(probed)) channel.retire()
    // Later calls may have started another handshake meanwhile.
    else if (!this.#webSocket?.hasOpened) this.#upgradeAtMs = performance.now() + upgradeRetryMs
    for (const attempt of channel.takeUnsent())
      if (probed instanceof NoResponse)
        this.#finish(attempt, new NoResponse(probed.message, false, probed.isRefused, probed.isAccepted))
      else this.#http.send(attempt)
  }

  /** If a request has failed because of the credentials, sends it once more with new ones. */
  #finish(attempt: Attempt, outcome: NodeResponse | NoResponse): void {
    const isDenied = outcome instanceof NoResponse ? !outcome.mayHaveApplied : outcome.status === 401
    if (!isDenied || !attempt.mayResend) return void attempt.settle(outcome)
    const credentials = this.#credentials
    attempt.mayResend = false
    try {
      credentials.reloadTls()
    } catch (error) {
      return void attempt.settle(Promise.reject(error))
    }
    const hasNewToken = !(outcome instanceof NoResponse) && credentials.dropToken(attempt.token)
    if (hasNewToken || credentials.tls !== attempt.tls) this.#dispatch(attempt)
    else attempt.settle(outcome)
  }
}
