// A client of docs/internals/websocket.md that shares no code with `@quorate/client`. It neither retries nor
// falls back to HTTP.

import { once } from 'node:events'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { type ClientOptions, WebSocket } from 'ws'

export interface RawResponse {
  /** 0 if the call has ended without a response. */
  readonly status: number
  readonly isStream: boolean
  /** Destroying it cancels the call. */
  readonly body: PassThrough
}

interface RawCall {
  readonly token?: string | undefined
  readonly body?: string | undefined
  readonly options?: object
}

export class RawSocket implements Disposable {
  readonly webSocket: WebSocket
  /** The heads of all messages so far. */
  readonly heads: unknown[][] = []
  /** Resolves with the close code. */
  readonly closed: Promise<number>
  readonly #calls = new Map<
    number,
    { readonly body: PassThrough; start(status: number, isStream?: boolean): void }
  >()

  private constructor(webSocket: WebSocket) {
    this.webSocket = webSocket
    this.closed = new Promise((resolve) => webSocket.once('close', resolve))
    webSocket.on('message', (frame) => {
      for (const message of `${frame}`.split('\x1e')) this.#receive(message)
    })
    webSocket.once('close', () => {
      for (const id of this.#calls.keys()) this.#receive(`["end",${id}]\n`)
    })
  }

  /** @throws {Error} the node rejects the handshake */
  static async open(url: string, options: ClientOptions = {}): Promise<RawSocket> {
    const socket = new RawSocket(new WebSocket(`${url}/websocket`, options))
    await once(socket.webSocket, 'message')
    return socket
  }

  /**
   * Resolves when the response is complete, or a stream has started. It never confirms the parts of a stream.
   */
  begin(path: string, { token, body: input = '', options = {} }: RawCall = {}): Promise<RawResponse> {
    const id = this.#calls.size + 1
    const body = new PassThrough().once('close', () => this.webSocket.send(`["cancel",${id}]`))
    this.webSocket.send(
      `${JSON.stringify(['token', token || null])}\x1e${JSON.stringify(['call', id, path, options])}\n${input}`,
    )
    return new Promise((resolve) =>
      this.#calls.set(id, { body, start: (status, isStream = false) => resolve({ status, isStream, body }) }),
    )
  }

  /**
   * Sends copies of a call in one frame, as the first calls of this socket. Their responses appear only in
   * `heads`.
   */
  sendFrame(count: number, path: string, { token, body = '', options = {} }: RawCall = {}): void {
    const calls = Array.from(
      { length: count },
      (_, place) => `${JSON.stringify(['call', place + 1, path, options])}\n${body}`,
    )
    this.webSocket.send(JSON.stringify(['token', token || null]))
    this.webSocket.send(calls.join('\x1e'))
  }

  /** Like `begin`, but returns the body. It cancels a stream. */
  async call(path: string, call?: RawCall): Promise<[status: number, body: string]> {
    const { status, isStream, body } = await this.begin(path, call)
    if (isStream) body.destroy()
    return [status, isStream ? '' : await text(body)]
  }

  [Symbol.dispose](): void {
    this.webSocket.terminate()
  }

  #receive(message: string): void {
    const end = message.indexOf('\n')
    const head = JSON.parse(message.slice(0, end))
    const [type, id, status = 0] = head
    const call = this.#calls.get(id)
    this.heads.push(head)
    if (call === undefined || !call.body.writable) return
    call.body.write(message.slice(end + 1))
    if (type === 'stream') call.start(200, true)
    if (type === 'stream' || type === 'part') return
    call.body.end()
    call.start(status)
  }
}

/** Returns the options that stand for the headers of an HTTP request. */
export function toOptions(headers: Readonly<Record<string, string | undefined>>): object {
  const number = (name: string) => headers[name] && Number(headers[name])
  return {
    typed: headers['content-type'] === 'application/vnd.quorate+json',
    key: headers['idempotency-key'],
    client: headers['quorate-client'],
    sequence: number('quorate-sequence'),
    deadline: number('quorate-deadline'),
    position: headers['last-event-id'],
  }
}

export const isOperation = ({
  method,
  template,
}: {
  readonly method: string
  readonly template: string
}): boolean => method === 'POST' && /^\/(commands|queries|watches|events)\b/.test(template)

/** The request that opens a WebSocket, for tests that write bytes. */
export const handshake =
  'GET /websocket HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n' +
  `sec-websocket-version: 13\r\nsec-websocket-key: ${'A'.repeat(22)}==\r\n\r\n`

/** Returns a client's frame (RFC 6455, section 5.2), with a mask of zeros. @param first FIN and the opcode */
export function encodeFrame(payload: string, first = 0x81): Buffer {
  const length = Buffer.byteLength(payload)
  const size = length < 126 ? [0x80 + length] : [0xff, 0, 0, 0, 0, 0, length >> 16, length >> 8, length]
  return Buffer.concat([Buffer.from([first, ...size, 0, 0, 0, 0]), Buffer.from(payload)])
}
