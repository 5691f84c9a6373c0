// A minimal client for the protocol in docs/reference/http.md that shares no code with
// `@quorate/client`. It neither retries nor falls back to HTTP.
//
// A frame holds one or more messages. Each message has a *head*, which is a JSON array such as
// `["call", id, path, options]`, and may continue with a newline and a body.

import { once } from 'node:events'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { type ClientOptions, WebSocket } from 'ws'

export interface RawResponse {
  /** 0 if the call finished without a response. */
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

interface ResponseReceiver {
  readonly body: PassThrough
  resolve(response: RawResponse): void
}

const messageSeparator = '\x1e'

function formatToken({ token }: RawCall): string {
  return JSON.stringify(['token', token || null])
}

function formatCall(id: number, path: string, { body = '', options = {} }: RawCall): string {
  return `${JSON.stringify(['call', id, path, options])}\n${body}`
}

export class RawSocket implements Disposable {
  readonly webSocket: WebSocket

  /** The heads of all messages received so far. */
  readonly heads: unknown[][] = []

  /** Resolves with the close code. */
  readonly closed: Promise<number>

  /** Calls by id. Entries are never removed, so the size is also the last id. */
  readonly #calls = new Map<number, ResponseReceiver>()

  private constructor(webSocket: WebSocket) {
    this.webSocket = webSocket
    this.closed = new Promise((resolve) => webSocket.once('close', resolve))

    webSocket.on('message', (frame) => {
      for (const message of `${frame}`.split(messageSeparator)) this.#receive(message)
    })
    webSocket.once('close', () => {
      for (const id of this.#calls.keys()) this.#receive(`["end",${id}]\n`)
    })
  }

  /** @throws {Error} if the node rejects the handshake */
  static async open(url: string, options: ClientOptions = {}): Promise<RawSocket> {
    const socket = new RawSocket(new WebSocket(`${url}/websocket`, options))
    await once(socket.webSocket, 'message')
    return socket
  }

  /**
   * Sends a call, and resolves when its response is complete or turns out to be a stream. The parts of a
   * stream are never acknowledged.
   */
  begin(path: string, call: RawCall = {}): Promise<RawResponse> {
    const id = this.#calls.size + 1
    const body = new PassThrough().once('close', () => this.webSocket.send(`["cancel",${id}]`))

    this.webSocket.send(formatToken(call) + messageSeparator + formatCall(id, path, call))
    return new Promise((resolve) => this.#calls.set(id, { body, resolve }))
  }

  /**
   * Sends `count` copies of a call in one frame. They must be the first calls on this socket, and their
   * responses appear only in `heads`.
   */
  sendFrame(count: number, path: string, call: RawCall = {}): void {
    const messages = Array.from({ length: count }, (_, index) => formatCall(index + 1, path, call))
    this.webSocket.send(formatToken(call))
    this.webSocket.send(messages.join(messageSeparator))
  }

  /** Like `begin`, but reads the whole body. A stream is cancelled, and yields an empty body. */
  async call(path: string, call?: RawCall): Promise<[status: number, body: string]> {
    const { status, isStream, body } = await this.begin(path, call)
    if (!isStream) return [status, await text(body)]

    body.destroy()
    return [status, '']
  }

  [Symbol.dispose](): void {
    this.webSocket.terminate()
  }

  #receive(message: string): void {
    const headEnd = message.indexOf('\n')
    const head = JSON.parse(message.slice(0, headEnd))
    this.heads.push(head)

    const [type, id, status = 0] = head
    const call = this.#calls.get(id)
    if (call === undefined || !call.body.writable) return

    const { body, resolve } = call
    body.write(message.slice(headEnd + 1))

    if (type === 'stream') {
      resolve({ status: 200, isStream: true, body })
    } else if (type !== 'part') {
      body.end()
      resolve({ status, isStream: false, body })
    }
  }
}

/** Converts HTTP request headers to the equivalent call options. */
export function toOptions(headers: Readonly<Record<string, string | undefined>>): object {
  const readNumber = (name: string) => headers[name] && Number(headers[name])
  return {
    typed: headers['content-type'] === 'application/vnd.quorate+json',
    key: headers['idempotency-key'],
    client: headers['quorate-client'],
    sequence: readNumber('quorate-sequence'),
    deadline: readNumber('quorate-deadline'),
    position: headers['last-event-id'],
  }
}

/** Returns whether a route can also be called on a WebSocket. */
export function isOperation(route: { readonly method: string; readonly template: string }): boolean {
  return route.method === 'POST' && /^\/(commands|queries|watches|events)\b/.test(route.template)
}

/** The request that opens a WebSocket, for tests that write raw bytes. */
export const handshake =
  'GET /websocket HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n' +
  `sec-websocket-version: 13\r\nsec-websocket-key: ${'A'.repeat(22)}==\r\n\r\n`

const finalTextFrame = 0x81
const maskBit = 0x80
const shortLengthMax = 125
const longLengthMarker = 127

/** Clients must mask their frames, but this key leaves the payload unchanged. */
const zeroMask = [0, 0, 0, 0]

/**
 * Encodes a client's frame (RFC 6455, section 5.2) with a payload of less than 16 MiB.
 *
 * @param firstByte the FIN bit and the opcode
 */
export function encodeFrame(payload: string, firstByte: number = finalTextFrame): Buffer {
  const header = [firstByte, ...encodeLength(Buffer.byteLength(payload)), ...zeroMask]
  return Buffer.concat([Buffer.from(header), Buffer.from(payload)])
}

function encodeLength(length: number): number[] {
  if (length <= shortLengthMax) return [maskBit | length]
  return [maskBit | longLengthMarker, 0, 0, 0, 0, 0, length >> 16, length >> 8, length]
}
