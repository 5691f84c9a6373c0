// Talks to one URL: a node, or a proxy in front of one or several. Calls share a WebSocket. Other requests
// use HTTP, and so do calls if a proxy rejects the upgrade. Nothing is sent twice here.

import { reasonOf, TransientMap } from '@quorate/util'
import { openTransport } from '#transport'
import { checkSignalOption, type SignalOptions } from '../abort.ts'
import { type CredentialOptions, Credentials } from '../credentials.ts'
import { isFromNode, isUnavailable } from '../errors.ts'
import type { NodeResponse, Request } from '../request.ts'
import { Attempt, type Attempts, type Timeouts } from './attempt.ts'
import { HttpChannel } from './http-channel.ts'
import { NoResponse, type TlsOptions } from './transport.ts'
import { fitsFrame, WebSocketChannel, type WebSocketOwner } from './web-socket-channel.ts'

export interface NodeOptions extends CredentialOptions {
  /**
   * False: each call is an HTTP request. This saves the handshake in a process that makes few calls. Default:
   * true.
   */
  readonly webSocket?: boolean | undefined
  /**
   * Receives warnings, such as that a URL accepts no WebSocket. Default: a process warning, or
   * `console.warn`.
   */
  readonly warn?: ((message: string) => void) | undefined
}

export const warnProcess = (message: string): void =>
  typeof process === 'undefined' ? console.warn(message) : process.emitWarning(message, 'QuorateWarning')

/** The argument of `Node.attempt`. */
export interface NodeRequest extends Request {
  /** How long to wait for the response, and then for each further part of it, in milliseconds. */
  readonly responseTimeoutMs: number
  readonly signal?: AbortSignal | undefined
}

/** Three times the interval of a stream's heartbeats. */
export const defaultSilenceMs = 15_000

/**
 * While calls use HTTP, the client tries to open a WebSocket at an interval that doubles from `least` to
 * `most`.
 */
const upgradeRetryMs = { least: 1_000, most: 60_000 }

export class Node {
  readonly url: string
  readonly credentials: Credentials
  readonly #attempts: Attempts = new TransientMap()
  readonly #owner: WebSocketOwner
  /** `null` once it has been used. */
  #warn: ((message: string) => void) | null
  #tls: TlsOptions
  #http: HttpChannel
  #webSocket: WebSocketChannel | null = null
  /** `null` while calls use the WebSocket. Otherwise, the time of the next attempt to open one. */
  #upgradeAtMs: number | null
  #upgradeRetryMs = upgradeRetryMs.least

  /**
   * @param url `http://10.0.0.1:8090`, or `unix:/run/quorate/operator` for the operator's socket on this host
   * @throws {TypeError} `url` is not a URL, `ca` has no certificate, or `cert` and `key` do not belong
   * together
   */
  constructor(url: string, options: NodeOptions = {}, credentials: Credentials = new Credentials(options)) {
    this.url = url
    this.credentials = credentials
    this.#warn = options.warn ?? warnProcess
    this.#upgradeAtMs = options.webSocket === false ? Number.POSITIVE_INFINITY : null
    this.#owner = {
      url,
      doubted: (channel) => void this.#fallBack(channel),
      opened: () => {
        this.#upgradeAtMs = null
        this.#upgradeRetryMs = upgradeRetryMs.least
      },
    }
    this.#tls = credentials.current.tls
    this.#http = new HttpChannel(url, openTransport(url, this.#tls))
  }

  /** Makes one attempt with a fixed timeout. */
  attempt(request: NodeRequest): Promise<NodeResponse | NoResponse> {
    checkSignalOption(request)
    const { responseTimeoutMs, signal } = request
    const attempt = this.send(request, {
      responseTimeoutMs,
      limitMs: responseTimeoutMs,
      silenceMs: defaultSilenceMs,
      signal,
    })
    return attempt.outcome.then((outcome) => {
      if (outcome instanceof NoResponse) attempt.abort(outcome.message)
      return outcome
    })
  }

  /** Starts an attempt. If its outcome is `Silence`, the caller must abort it some time. */
  send(request: Request, options: Timeouts & SignalOptions): Attempt {
    checkSignalOption(options)
    const attempt = new Attempt(request, options, options.signal, this.#attempts)
    this.#dispatch(attempt)
    return attempt
  }

  /** Lets later calls use a new connection. Open calls and streams continue. */
  reconnect(): void {
    this.#webSocket?.retire()
    this.#http.retire()
  }

  /** Aborts the attempts that would wait for news at this node. */
  abandon(): void {
    for (const attempt of this.#attempts.keys()) {
      if (attempt.timeouts.kind === 'wait') attempt.abort('another request to this node has failed')
    }
  }

  close(): void {
    for (const attempt of this.#attempts.keys()) attempt.abort('the client was closed')
    this.reconnect()
  }

  #dispatch(attempt: Attempt): void {
    const { current } = this.credentials
    if (current.token === null) {
      const fail = (error: unknown): void =>
        attempt.settle(new NoResponse(`the token function has failed: ${reasonOf(error)}`, false))
      return void this.credentials
        .fetchToken()
        .then(() => this.#attempts.get(attempt) && this.#dispatch(attempt), fail)
    }
    attempt.credentials = current
    try {
      if (current.tls !== this.#tls) this.#switchTls(current.tls)
      const channel = fitsFrame(attempt.request) ? this.#chooseChannel() : this.#http
      channel.send(attempt)
    } catch (error) {
      attempt.settle(Promise.reject(error))
    }
  }

  #switchTls(tls: TlsOptions): void {
    const transport = openTransport(this.url, tls)
    this.reconnect()
    this.#tls = tls
    this.#http = new HttpChannel(this.url, transport)
  }

  #chooseChannel(): WebSocketChannel | HttpChannel {
    if (this.#upgradeAtMs === null) {
      return this.#webSocket?.isRetired === false ? this.#webSocket : this.#upgrade()
    }
    if (performance.now() >= this.#upgradeAtMs) {
      this.#upgradeAtMs = performance.now() + this.#upgradeRetryMs
      this.#upgrade()
    }
    return this.#http
  }

  #upgrade(): WebSocketChannel {
    this.#webSocket?.retire()
    this.#webSocket = new WebSocketChannel(this.#http.transport, this.#owner)
    return this.#webSocket
  }

  /**
   * Browsers do not tell why a handshake has failed. An HTTP request shows whether only the upgrade is the
   * problem.
   */
  async #fallBack(channel: WebSocketChannel): Promise<void> {
    const http = this.#http
    const timer = setTimeout(() => http.retire(), defaultSilenceMs)
    const probed = await http.probe()
    clearTimeout(timer)
    if (channel.hasOpened) return
    const isBroken = probed instanceof NoResponse || isUnavailable(probed.status) || !isFromNode(probed)
    if (isBroken) channel.retire()
    // Later calls may have started another handshake meanwhile.
    else if (!this.#webSocket?.hasOpened) this.#preferHttp(channel)
    for (const attempt of channel.takeUnsent()) {
      if (probed instanceof NoResponse) {
        attempt.settle(new NoResponse(probed.message, false, probed.isAccepted))
      } else {
        this.#http.send(attempt)
      }
    }
  }

  /** A handshake also fails if a node is slow or down. That is worth a warning only if it keeps happening. */
  #preferHttp({ closedBy: reason, isRejected, isAbandoned }: WebSocketChannel): void {
    const { most } = upgradeRetryMs
    if (!isAbandoned) this.#upgradeRetryMs = isRejected ? most : Math.min(2 * this.#upgradeRetryMs, most)
    if (this.#upgradeRetryMs === most) {
      const advice = 'Let your proxy pass the upgrade on, or set webSocket: false'
      this.#warn?.(
        `${this.url} opens no WebSocket (${reason ?? 'no response'}), so calls use HTTP, which is slower. ${advice}`,
      )
      this.#warn = null
    }
    this.#upgradeAtMs = performance.now() + this.#upgradeRetryMs
  }
}
