// The client's connection to one URL, which leads to a node or to a proxy in front of one or more nodes.
//
// Calls to operations share a WebSocket, and all other requests use HTTP. If the WebSocket upgrade fails,
// calls fall back to HTTP too, and the upgrade is tried again from time to time. This layer never sends a
// request twice: retries are up to `Nodes`.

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
   * Set to false to send each call as an HTTP request, which saves the handshake in a process that makes only
   * a few calls. Default: true.
   */
  readonly webSocket?: boolean | undefined

  /**
   * Receives warnings, for example when a URL does not accept WebSockets. Default: `process.emitWarning`, or
   * `console.warn` in a browser.
   */
  readonly warn?: ((message: string) => void) | undefined
}

/** The default for the `warn` option. */
export function emitWarning(message: string): void {
  if (typeof process === 'undefined') {
    console.warn(message)
  } else {
    process.emitWarning(message, 'QuorateWarning')
  }
}

/** The argument of `Node.attempt`. */
export interface NodeRequest extends Request {
  /** How long to wait for the response, and then for each further part of it, in milliseconds. */
  readonly responseTimeoutMs: number

  readonly signal?: AbortSignal | undefined
}

/** How long a stream may be silent by default: three heartbeat intervals. */
export const defaultSilenceMs = 15_000

/** After a fallback to HTTP, the interval between upgrade attempts doubles within these bounds. */
const upgradeRetryMsMin = 1_000
const upgradeRetryMsMax = 60_000

export class Node {
  readonly url: string
  readonly credentials: Credentials

  readonly #attempts: Attempts = new TransientMap()
  readonly #webSocketOwner: WebSocketOwner
  readonly #warn: (message: string) => void

  #hasWarned = false
  #tls: TlsOptions
  #http: HttpChannel
  #webSocket: WebSocketChannel | null = null

  /**
   * While calls use HTTP, the time of the next upgrade attempt, which is `Infinity` if WebSockets are
   * disabled. `null` while calls use the WebSocket.
   */
  #upgradeAtMs: number | null

  #upgradeRetryMs = upgradeRetryMsMin

  /**
   * @param url `https://10.0.0.1:8090`, or `unix:/run/quorate/operator` for the operator's socket on this host
   * @throws {TypeError} if `url` is invalid or would expose the token, `ca` contains no certificate, or `cert`
   * and `key` do not match
   */
  constructor(url: string, options: NodeOptions = {}, credentials: Credentials = new Credentials(options)) {
    this.url = url
    this.credentials = credentials
    this.#warn = options.warn ?? emitWarning

    this.#upgradeAtMs = options.webSocket === false ? Number.POSITIVE_INFINITY : null
    this.#webSocketOwner = {
      url,
      onHandshakeProblem: (channel) => void this.#fallBackToHttp(channel),
      onOpen: () => {
        this.#upgradeAtMs = null
        this.#upgradeRetryMs = upgradeRetryMsMin
      },
    }

    this.#tls = credentials.current.tls
    const transport = openTransport(url, this.#tls)
    credentials.checkDestination(transport.url)
    this.#http = new HttpChannel(url, transport)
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

  /** Starts an attempt. If its outcome is `Silence`, the caller must eventually abort it. */
  send(request: Request, options: Timeouts & SignalOptions): Attempt {
    checkSignalOption(options)

    const attempt = new Attempt(request, options, options.signal, this.#attempts)
    this.#dispatch(attempt)
    return attempt
  }

  /** Makes later calls use a new connection. Open calls and streams continue. */
  reconnect(): void {
    this.#webSocket?.retire()
    this.#http.retire()
  }

  /** Aborts the attempts that are waiting for changes, so that they follow the client to its next URL. */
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
      this.#fetchTokenAndDispatch(attempt)
      return
    }

    attempt.credentials = current
    try {
      if (current.tls !== this.#tls) this.#switchTls(current.tls)
      const channel = fitsFrame(attempt.request) ? this.#prepareCallChannel() : this.#http
      channel.send(attempt)
    } catch (error) {
      attempt.settle(Promise.reject(error))
    }
  }

  #fetchTokenAndDispatch(attempt: Attempt): void {
    void this.credentials.fetchToken().then(
      () => {
        // The attempt may have been aborted in the meantime.
        if (this.#attempts.get(attempt)) this.#dispatch(attempt)
      },
      (error) => attempt.settle(new NoResponse(`the token function has failed: ${reasonOf(error)}`, false)),
    )
  }

  #switchTls(tls: TlsOptions): void {
    const transport = openTransport(this.url, tls)
    this.reconnect()

    this.#tls = tls
    this.#http = new HttpChannel(this.url, transport)
  }

  /** Returns the channel for a call, and opens a WebSocket if one is needed or an upgrade is due. */
  #prepareCallChannel(): WebSocketChannel | HttpChannel {
    if (this.#upgradeAtMs === null) {
      return this.#webSocket?.isRetired === false ? this.#webSocket : this.#openWebSocket()
    }

    // Calls stay on HTTP until the new WebSocket has actually opened.
    if (performance.now() >= this.#upgradeAtMs) {
      this.#upgradeAtMs = performance.now() + this.#upgradeRetryMs
      this.#openWebSocket()
    }
    return this.#http
  }

  #openWebSocket(): WebSocketChannel {
    this.#webSocket?.retire()
    this.#webSocket = new WebSocketChannel(this.#http.transport, this.#webSocketOwner)
    return this.#webSocket
  }

  /**
   * Handles a failed or slow handshake (C2.6 in docs/internals/calls.md). Browsers do not reveal why a
   * handshake failed, so we probe over HTTP to find out whether only the upgrade is the problem.
   */
  async #fallBackToHttp(channel: WebSocketChannel): Promise<void> {
    const http = this.#http
    const timer = setTimeout(() => http.retire(), defaultSilenceMs)
    const reply = await http.probe()
    clearTimeout(timer)
    if (channel.hasOpened) return

    const isUnreachable = reply instanceof NoResponse || isUnavailable(reply.status) || !isFromNode(reply)
    if (isUnreachable) {
      channel.retire()
    } else if (!this.#webSocket?.hasOpened) {
      // `#webSocket` may be newer than `channel`, because later calls can start another handshake.
      this.#postponeUpgrade(channel)
    }

    for (const attempt of channel.removeUnsent()) {
      if (reply instanceof NoResponse) {
        attempt.settle(new NoResponse(reply.message, false, reply.isAccepted, reply.kind))
      } else {
        this.#http.send(attempt)
      }
    }
  }

  /** Switches calls to HTTP until the next upgrade attempt. */
  #postponeUpgrade({ closeReason, isRejected, isClosedByClient }: WebSocketChannel): void {
    if (!isClosedByClient) {
      const doubledMs = Math.min(2 * this.#upgradeRetryMs, upgradeRetryMsMax)
      this.#upgradeRetryMs = isRejected ? upgradeRetryMsMax : doubledMs
    }

    // A handshake also fails when a node is slow or down, so only a persistent failure deserves a warning.
    if (this.#upgradeRetryMs === upgradeRetryMsMax && !this.#hasWarned) {
      const reason = closeReason ?? 'no response'
      const advice = 'Let your proxy pass the upgrade on, or set webSocket: false'
      this.#warn(`${this.url} opens no WebSocket (${reason}), so calls use HTTP, which is slower. ${advice}`)
      this.#hasWarned = true
    }

    this.#upgradeAtMs = performance.now() + this.#upgradeRetryMs
  }
}
