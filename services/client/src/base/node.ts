// Talks to one node of the service over HTTP. An attempt ends with an answer, or with `NoAnswer`.

import { setMaxListeners } from 'node:events'
import { Agent, type ClientRequest, type RequestOptions, request } from 'node:http'
import { Agent as TlsAgent, request as tlsRequest } from 'node:https'
import { urlToHttpOptions } from 'node:url'
import { checkDuration, encodeJson } from './encode.ts'
import { reasonOf } from './errors.ts'
import { parseJson } from './json.ts'
import { protectNames } from './names.ts'
import { systemTrust } from './system-trust.ts'

interface Credentials {
  /** Access token, sent with each request. */
  readonly token?: string | undefined
  /** Certificates of the CAs of the nodes, in PEM. Default: those that the system trusts. */
  readonly ca?: string | Buffer | undefined
}

export interface NodeOptions extends Credentials {
  /**
   * How long an event stream or a backup may be silent before it is given up, in milliseconds. Default: 15,000, which is three
   * times the service's heartbeat interval.
   */
  readonly silenceMs?: number
}

export interface Attempt {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** Path with its query. Encode the names in it with `encodeName`. */
  readonly path: string
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** An object is sent as JSON, and a string as text. */
  readonly body?: object | string | undefined
  /** How long to wait for the answer, and then for each further part of it, in milliseconds. */
  readonly answerMs: number
  /** Whether the attempt continues when the client switches to another node. */
  readonly stays?: boolean | undefined
  readonly signal?: AbortSignal | undefined
}

export interface Answer {
  readonly node: Node
  readonly status: number
  /**
   * The parsed JSON, or `null` if there is none. For plain text, the text. For an event stream or a backup, the stream
   * itself.
   */
  readonly body: unknown
}

/** The outcome of an attempt that has ended without an answer. */
export class NoAnswer {
  readonly message: string
  /** Whether the node may have received the request. */
  readonly mayBeDone: boolean
  /** Whether the host has refused the connection, because the node does not run. */
  readonly isRefused: boolean

  constructor(message: string, mayBeDone: boolean, isRefused = false) {
    this.message = message
    this.mayBeDone = mayBeDone
    this.isRefused = isRefused
  }
}

/**
 * Idle connections are closed after this time, in milliseconds. If the server announces a shorter time, Node.js closes
 * them a second before the server does. So no request is sent on a connection that the server is closing. Without
 * `idleMs`, Node.js would ignore the time that the server announces.
 */
const idleMs = 60_000

/** Longest time to wait for a node. Timers of Node.js fire at once if they are set to more than 24 days. */
export const dayMs = 86_400_000

/** Content type of the answer to `GET /backup`. */
export const backupType = 'application/vnd.quorate.backup'

export class Node {
  readonly url: string
  readonly #request: (options: RequestOptions) => ClientRequest
  readonly #agent: Agent
  /** The socket's event after which a request can be sent. */
  readonly #connected: 'connect' | 'secureConnect'
  readonly #headers: Readonly<Record<string, string>>
  readonly #silenceMs: number
  /** The open requests. The value is true if the request continues when the client switches to another node. */
  readonly #open = new Map<ClientRequest, boolean>()

  /**
   * @param url `http://10.0.0.1:8090`, or `unix:/run/quorate/operator` for the operator's socket on this host
   * @throws {TypeError} `url` is not a URL
   * @throws {ServiceError} `bad-request`: `silenceMs` is out of range
   */
  constructor(url: string, { token, ca, silenceMs = 15_000 }: NodeOptions = {}) {
    checkDuration('silenceMs', silenceMs, 1, dayMs)
    const { protocol, hostname, port, path } = urlToHttpOptions(new URL(url))
    const isSecure = protocol === 'https:'
    const isFile = protocol === 'unix:'
    const place = isFile ? { socketPath: decodeURIComponent(`${path}`) } : { hostname, port }
    const options = { keepAlive: true, scheduling: 'lifo', timeout: idleMs } as const
    const agent = isSecure
      ? new TlsAgent({ ...options, ...(ca ? { ca } : { secureContext: systemTrust() }) })
      : new Agent(options)
    const prefix = isFile ? '' : `${path}`.replace(/\/$/, '')
    this.url = url
    this.#agent = agent
    this.#silenceMs = silenceMs
    this.#connected = isSecure ? 'secureConnect' : 'connect'
    this.#headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
    this.#request = ({ path, ...more }) =>
      (isSecure ? tlsRequest : request)({
        agent,
        ...place,
        path: `${prefix}${protectNames(`${path}`)}`,
        ...more,
      })
  }

  attempt(attempt: Attempt): Promise<Answer | NoAnswer> {
    return new Promise((resolve) => {
      const sent = this.#send(attempt, resolve)
      const { answerMs } = attempt
      const timer = setTimeout(() => sent.destroy(new Error(`no answer in ${answerMs} ms`)), answerMs)
      sent.on('close', () => clearTimeout(timer))
      sent.on('response', (response) => {
        const { statusCode: status = 0, headers } = response
        const isBackup = headers['content-type'] === backupType
        if (!isBackup) response.setEncoding('utf8')
        if (isBackup || headers['content-type'] === 'text/event-stream') {
          clearTimeout(timer)
          response.setTimeout(this.#silenceMs, () => sent.destroy(new Error('no sign of life')))
          return resolve({ node: this, status, body: response })
        }
        let text = ''
        response.on('data', (part: string) => {
          timer.refresh()
          text += part
        })
        const isText = headers['content-type']?.startsWith('text/plain')
        response.on('end', () => resolve({ node: this, status, body: isText ? text : parseJson(text) }))
        response.on('error', (error) => resolve(new NoAnswer(error.message, true)))
      })
    })
  }

  /** Aborts all attempts, except those with `stays`. */
  abortAttempts(): void {
    for (const [sent, stays] of this.#open)
      if (!stays) sent.destroy(new Error('another request to this node has failed'))
  }

  close(): void {
    for (const sent of this.#open.keys()) sent.destroy(new Error('the client was closed'))
    this.#agent.destroy()
  }

  #send(
    { method, path, headers, body, stays = false, signal }: Attempt,
    failed: (outcome: NoAnswer) => void,
  ): ClientRequest {
    const isText = typeof body === 'string'
    const type = body !== undefined && { 'content-type': isText ? 'text/plain' : 'application/json' }
    const text = isText || body === undefined ? body : encodeJson(body)
    const sent = this.#request({ method, path, headers: { ...this.#headers, ...type, ...headers } })
    const end = (): void => void sent.destroy(new Error('the request was aborted'))
    let isConnected = false
    this.#open.set(sent, stays)
    if (signal !== undefined) {
      // Many requests can share a signal.
      setMaxListeners(0, signal)
      signal.addEventListener('abort', end)
    }
    sent.on('socket', (socket) => {
      const connected = (): void => {
        isConnected = true
      }
      if (sent.reusedSocket) return connected()
      socket.once(this.#connected, connected)
      // Node.js removes its own `error` listener once an answer is complete. Without this one, an abort at that moment
      // would end the process.
      socket.on('error', () => {})
    })
    sent.on('error', (error: NodeJS.ErrnoException) =>
      failed(new NoAnswer(reasonOf(error), isConnected, error.code === 'ECONNREFUSED')),
    )
    sent.on('close', () => {
      signal?.removeEventListener('abort', end)
      this.#open.delete(sent)
    })
    sent.end(text)
    return sent
  }
}
