// Talks to one node of the service over HTTP. An attempt ends with a response, or with `NoResponse`.

import { allowManyListeners } from '@quorate/lease/internal'
import { openTransport } from '#transport'
import { Batches } from './batches.ts'
import { checkDuration, encodeJson } from './encode.ts'
import { parseJson } from './json.ts'
import { protectNames } from './names.ts'
import {
  type Exchange,
  type Message,
  NoResponse,
  type Reply,
  type Transport,
  type TransportOptions,
} from './transport.ts'

export interface NodeOptions extends TransportOptions {
  /** Access token, sent with each request. */
  readonly token?: string | undefined
  /**
   * How long an event stream or a backup may be silent before it is given up, in milliseconds. Default: 15,000, which is three
   * times the service's heartbeat interval.
   */
  readonly silenceMs?: number
}

export interface NodeRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** Path with its query. Encode the names in it with `encodeURIComponent`. */
  readonly path: string
  /** The names must be in lower case. */
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** Bytes and strings are sent as they are, and other objects as JSON. `headers` may have another `content-type`. */
  readonly body?: object | string | undefined
  /** How long to wait for the response, and then for each further part of it, in milliseconds. */
  readonly responseTimeoutMs: number
  /** Whether the attempt continues when the client switches to another node. */
  readonly stays?: boolean | undefined
  /** Whether it may share a request with others. Only commands and queries can. */
  readonly batchable?: boolean | undefined
  readonly signal?: AbortSignal | undefined
}

export interface NodeResponse {
  readonly node: Node
  readonly status: number
  /** The parsed JSON, or `null` if there is none. For plain text, the text. */
  readonly body: unknown
  /** The bytes of an event stream or a backup. Reading them throws if the connection fails or falls silent. */
  readonly stream?: AsyncIterable<Uint8Array>
}

/** Longest time to wait for a node. Timers fire immediately if they are set to more than 24 days. */
export const dayMs = 86_400_000

/** Content type of the response to `GET /backup`. */
export const backupType = 'application/vnd.quorate.backup'

export class Node {
  readonly url: string
  readonly #transport: Transport
  readonly #batches: Batches
  readonly #headers: Readonly<Record<string, string>>
  readonly #silenceMs: number
  readonly #open = new Set<OpenAttempt>()

  /**
   * @param url `http://10.0.0.1:8090`, or `unix:/run/quorate/operator` for the operator's socket on this host
   * @throws {TypeError} `url` is not a URL, `ca` has no certificate, or `cert` and `key` do not belong together
   * @throws {ServiceError} `bad-request`: `silenceMs` is out of range
   */
  constructor(url: string, { token, ca, cert, key, silenceMs = 15_000 }: NodeOptions = {}) {
    checkDuration('silenceMs', silenceMs, 1, dayMs)
    this.url = url
    this.#transport = openTransport(url, { ca, cert, key })
    this.#silenceMs = silenceMs
    this.#headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
    this.#batches = new Batches(this.#transport, this.#headers)
  }

  async attempt(attempt: NodeRequest): Promise<NodeResponse | NoResponse> {
    const wait = (): void => open.wait(attempt.responseTimeoutMs)
    const exchange = attempt.batchable
      ? this.#batches.send(encode(attempt, {}), wait)
      : this.#transport.send(encode(attempt, this.#headers))
    const open = new OpenAttempt(exchange, attempt, this.#open)
    wait()
    const reply = await open.reply
    if (reply instanceof NoResponse) {
      open.forget()
      return reply
    }
    const { status, type } = reply
    if (type === backupType || type.startsWith('text/event-stream')) {
      open.wait(this.#silenceMs)
      return { node: this, status, body: null, stream: this.#read(reply, open) }
    }
    try {
      const text = await reply.readText(wait)
      // After an abort, the text may be incomplete.
      if (open.reason !== null) return new NoResponse(open.reason.message, true)
      return { node: this, status, body: type.startsWith('text/plain') ? text : parseJson(text) }
    } catch (error) {
      return new NoResponse((open.reason ?? (error as Error)).message, true)
    } finally {
      open.forget()
    }
  }

  /** Aborts all attempts, except those with `stays`. */
  abortAttempts(): void {
    for (const open of this.#open) if (!open.stays) open.abort('another request to this node has failed')
  }

  close(): void {
    for (const open of this.#open) open.abort('the client was closed')
    this.#transport.close()
  }

  async *#read({ parts }: Reply, open: OpenAttempt): AsyncGenerator<Uint8Array> {
    try {
      for await (const part of parts) {
        // The time that the caller takes does not count as silence of the node.
        open.stopWaiting()
        yield part
        open.wait(this.#silenceMs)
      }
    } finally {
      open.abort('the stream is no longer read')
    }
  }
}

function encode({ method, path, headers, body }: NodeRequest, shared: Message['headers']): Message {
  const isRaw = typeof body === 'string' || body instanceof Uint8Array
  const rawType = typeof body === 'string' ? 'text/plain' : 'application/octet-stream'
  const type = body !== undefined && { 'content-type': isRaw ? rawType : 'application/json' }
  return {
    method,
    path: protectNames(path),
    headers: { ...shared, ...type, ...headers },
    body: isRaw || body === undefined ? body : encodeJson(body),
  }
}

/** An attempt in flight, with its timer and its listener. */
class OpenAttempt {
  readonly reply: Exchange['reply']
  readonly stays: boolean
  /** The reason why this client has aborted the attempt; `null` unless it has. */
  reason: Error | null = null
  readonly #exchange: Exchange
  readonly #signal: AbortSignal | undefined
  readonly #all: Set<OpenAttempt>
  #timer: ReturnType<typeof setTimeout> | undefined

  /** @param all contains this attempt until it has ended */
  constructor(exchange: Exchange, { stays = false, signal }: NodeRequest, all: Set<OpenAttempt>) {
    this.reply = exchange.reply
    this.stays = stays
    this.#exchange = exchange
    this.#signal = signal
    this.#all = all.add(this)
    if (signal !== undefined) allowManyListeners(signal)
    signal?.addEventListener('abort', this.#onSignal)
  }

  /** Aborts the attempt after `ms`, unless this is called again before. */
  wait(ms: number): void {
    this.stopWaiting()
    if (this.reason === null) this.#timer = setTimeout(() => this.abort(`no response in ${ms} ms`), ms)
  }

  stopWaiting(): void {
    clearTimeout(this.#timer)
  }

  abort(message: string): void {
    this.reason ??= new Error(message)
    this.forget()
    this.#exchange.abort(this.reason)
  }

  /** Frees the timer and the listener of an attempt that has ended. */
  forget(): void {
    this.stopWaiting()
    this.#signal?.removeEventListener('abort', this.#onSignal)
    this.#all.delete(this)
  }

  readonly #onSignal = (): void => this.abort('the request was aborted')
}
