// A minimal WebSocket client (RFC 6455) for Node.js.
//
// We cannot use the built-in client because it supports neither custom CAs nor Unix sockets. The `ws` package
// breaks when Next.js or esbuild bundles it, unless every application configures its bundler for it.

import { createHash, randomBytes } from 'node:crypto'
import type { ClientRequest, IncomingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import { reasonOf } from '@quorate/util'
import type { WebSocketConnection, WebSocketListener } from './transport.ts'
import { closeCodes, encodeFrame, type FrameEvent, FrameReader, opcodes } from './web-socket-frames.ts'

/** The server hashes the client's key with this (RFC 6455, section 1.3). */
const keySuffix = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'

const keyBytes = 16

/**
 * Starts the handshake, and reports all later messages and failures to `listener`.
 *
 * @param startRequest starts a GET request with the given headers
 */
export function openWebSocket(
  startRequest: (headers: Record<string, string>) => ClientRequest,
  listener: WebSocketListener,
): WebSocketConnection {
  const key = randomBytes(keyBytes).toString('base64')
  const handshake = startRequest({
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': key,
  })

  // The server either upgrades the connection, which sets `socket`, or declines with an HTTP `status`.
  let socket: Socket | undefined
  let status: number | undefined
  const reportError = (error: Error): void => listener.closed(reasonOf(error), status)

  handshake.on('socket', (assignedSocket) => assignedSocket.unref())
  handshake.on('error', reportError)
  handshake.on('response', ({ statusCode }) => {
    status = statusCode
    handshake.destroy(new Error(`the handshake has the status ${status}`))
  })
  handshake.on('upgrade', ({ headers }, upgradedSocket: Socket, firstBytes) => {
    socket = upgradedSocket.setTimeout(0).setNoDelay().on('error', reportError)

    const invalidHeader = findInvalidHeader(headers, key)
    if (invalidHeader === null) {
      new Receiver(socket, listener).start(firstBytes)
    } else {
      socket.destroy(new Error(`the handshake has a wrong ${invalidHeader}`))
    }
  })
  handshake.end()

  return {
    send(frame) {
      socket?.write(encodeFrame(opcodes.text, Buffer.from(frame)))
    },
    close() {
      if (socket === undefined) {
        handshake.destroy()
      } else {
        closeSocket(socket, closeCodes.normal)
      }
    },
  }
}

/** Checks the server's handshake (RFC 6455, section 4.1). Node.js has already checked `Connection`. */
function findInvalidHeader(headers: IncomingHttpHeaders, key: string): string | null {
  const expectedAccept = createHash('sha1').update(`${key}${keySuffix}`).digest('base64')

  if (headers.upgrade?.toLowerCase() !== 'websocket') return 'Upgrade'
  if (headers['sec-websocket-accept'] !== expectedAccept) return 'Sec-WebSocket-Accept'
  if (headers['sec-websocket-extensions']) return 'Sec-WebSocket-Extensions'
  if (headers['sec-websocket-protocol']) return 'Sec-WebSocket-Protocol'
  return null
}

/** Sends a close frame without waiting for the peer's, because a hung node would never send it. */
function closeSocket(socket: Socket, code: number, error?: Error): void {
  const bigEndianCode = Uint8Array.of(code >> 8, code & 0xff)
  if (socket.writable) socket.write(encodeFrame(opcodes.close, bigEndianCode))

  socket.destroy(error)
}

/** Reads an open WebSocket. It passes messages to the listener, and handles control frames itself. */
class Receiver {
  readonly #socket: Socket
  readonly #listener: WebSocketListener
  readonly #reader = new FrameReader()

  /** Only the latest pong is kept (section 5.5.3), so that they cannot pile up if the peer stops reading. */
  #unsentPong: Buffer | null = null

  constructor(socket: Socket, listener: WebSocketListener) {
    this.#socket = socket
    this.#listener = listener
  }

  /** Starts reading, beginning with the bytes that arrived together with the handshake. */
  start(firstBytes: Buffer): void {
    this.#socket.on('data', (bytes: Buffer) => this.#read(bytes))
    this.#socket.on('drain', () => this.#flushPong())
    this.#socket.on('close', () => this.#listener.closed('the connection has closed'))

    this.#read(firstBytes)
  }

  #read(bytes: Buffer): void {
    this.#reader.append(bytes)

    while (!this.#socket.destroyed) {
      const event = this.#reader.next()
      if (event === null) return
      this.#handle(event)
    }
  }

  #handle(event: FrameEvent): void {
    switch (event.type) {
      case 'message':
        this.#listener.received(event.text)
        break
      case 'ping':
        this.#unsentPong = encodeFrame(opcodes.pong, event.payload)
        this.#flushPong()
        break
      case 'pong':
        break
      case 'close':
        closeSocket(
          this.#socket,
          event.code,
          new Error(`the connection has closed (${event.reason || event.code})`),
        )
        break
      case 'violation':
        closeSocket(this.#socket, event.code, new Error(`its WebSocket has sent ${event.reason}`))
    }
  }

  #flushPong(): void {
    if (this.#unsentPong === null || this.#socket.writableNeedDrain) return

    this.#socket.write(this.#unsentPong)
    this.#unsentPong = null
  }
}
