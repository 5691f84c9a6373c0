// The client's end of a WebSocket (RFC 6455) in Node.js. The built-in one takes neither a CA nor a socket
// file. The package ws breaks in the bundles of Next.js and esbuild, unless each application configures its
// bundler for it.

import { createHash, randomBytes } from 'node:crypto'
import type { ClientRequest, IncomingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import { reasonOf } from '@quorate/util'
import type { WebSocketConnection, WebSocketListener } from './transport.ts'
import { closeCodes, encodeFrame, FrameReader, opcodes, type Received } from './web-socket-frames.ts'

/** The server hashes the client's key with this (RFC 6455, section 1.3). */
const keySuffix = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'

/** @param start starts a GET request with these headers */
export function openWebSocket(
  start: (headers: Record<string, string>) => ClientRequest,
  listener: WebSocketListener,
): WebSocketConnection {
  const key = randomBytes(16).toString('base64')
  const sent = start({
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': key,
  })
  let socket: Socket | undefined
  let status: number | undefined
  const fail = (error: Error): void => listener.closed(reasonOf(error), status)
  sent.on('socket', (each) => each.unref()).on('error', fail)
  sent.on('response', ({ statusCode }) => {
    status = statusCode
    sent.destroy(new Error(`the handshake has the status ${status}`))
  })
  sent.on('upgrade', ({ headers }, upgraded: Socket, head) => {
    socket = upgraded.setTimeout(0).setNoDelay().on('error', fail)
    const wrong = findWrongHeader(headers, key)
    if (wrong === null) readFrames(socket, head, listener)
    else socket.destroy(new Error(`the handshake has a wrong ${wrong}`))
  })
  sent.end()
  return {
    send: (frame) => void socket?.write(encodeFrame(opcodes.text, Buffer.from(frame))),
    close: () => (socket === undefined ? void sent.destroy() : close(socket, closeCodes.normal)),
  }
}

/** Checks the server's handshake (RFC 6455, section 4.1). Node.js has already checked `Connection`. */
function findWrongHeader(headers: IncomingHttpHeaders, key: string): string | null {
  const accept = createHash('sha1').update(`${key}${keySuffix}`).digest('base64')
  if (headers.upgrade?.toLowerCase() !== 'websocket') return 'Upgrade'
  if (headers['sec-websocket-accept'] !== accept) return 'Sec-WebSocket-Accept'
  if (headers['sec-websocket-extensions']) return 'Sec-WebSocket-Extensions'
  if (headers['sec-websocket-protocol']) return 'Sec-WebSocket-Protocol'
  return null
}

/**
 * Sends a close frame, but does not wait for the peer's: a node that hangs would keep the connection open.
 */
function close(socket: Socket, code: number, error?: Error): void {
  if (socket.writable) socket.write(encodeFrame(opcodes.close, Uint8Array.of(code >> 8, code & 0xff)))
  socket.destroy(error)
}

function readFrames(socket: Socket, head: Buffer, listener: WebSocketListener): void {
  const reader = new FrameReader()
  // Pongs must not pile up for a peer that does not read. It needs only the last one (section 5.5.3).
  let unsentPong: Buffer | null = null
  const sendPong = (): void => {
    if (unsentPong === null || socket.writableNeedDrain) return
    socket.write(unsentPong)
    unsentPong = null
  }
  const handle = (received: Received): void => {
    switch (received.type) {
      case 'message':
        listener.received(received.text)
        break
      case 'ping':
        unsentPong = encodeFrame(opcodes.pong, received.payload)
        sendPong()
        break
      case 'pong':
        break
      case 'close':
        close(
          socket,
          received.code,
          new Error(`the connection has closed (${received.reason || received.code})`),
        )
        break
      case 'violation':
        close(socket, received.code, new Error(`its WebSocket has sent ${received.reason}`))
    }
  }
  const read = (bytes: Buffer): void => {
    reader.append(bytes)
    while (!socket.destroyed) {
      const received = reader.next()
      if (received === null) return
      handle(received)
    }
  }
  socket.on('data', read).on('drain', sendPong)
  socket.on('close', () => listener.closed('the connection has closed'))
  read(head)
}
