// The client's end of a WebSocket (RFC 6455) in Node.js. The built-in one takes neither a CA nor a socket file. The package
// ws breaks in the bundles of Next.js and esbuild, unless each application configures its bundler for it.

import { createHash, randomBytes } from 'node:crypto'
import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'
import { reasonOf } from '@quorate/lease/internal'
import type { WebSocketConnection, WebSocketListener } from './transport.ts'

const opcodes = { text: 1, close: 8, ping: 9, pong: 10 }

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
    const accept = createHash('sha1').update(`${key}${keySuffix}`).digest('base64')
    if (headers['sec-websocket-accept'] === accept) readFrames(socket, head, listener)
    else socket.destroy(new Error('the handshake has a wrong Sec-WebSocket-Accept'))
  })
  sent.end()
  return {
    send: (frame) => void socket?.write(encodeFrame(opcodes.text, Buffer.from(frame))),
    // The closing handshake would keep the process alive if the node hangs.
    close: () => void (socket ?? sent).destroy(),
  }
}

function encodeFrame(opcode: number, payload: Buffer): Buffer {
  const { length } = payload
  const lengthBytes = length < 126 ? 0 : length < 65_536 ? 2 : 8
  const mask = randomBytes(4)
  const head = Buffer.alloc(2 + lengthBytes)
  head.set([0x80 | opcode, 0x80 | (lengthBytes === 0 ? length : lengthBytes === 2 ? 126 : 127)])
  if (lengthBytes === 2) head.writeUInt16BE(length, 2)
  if (lengthBytes === 8) head.writeUInt32BE(length, 6)
  for (let at = 0; at < length; at++) payload[at] = (payload[at] as number) ^ (mask[at & 3] as number)
  return Buffer.concat([head, mask, payload])
}

/** Returns where the payload of the first frame starts and ends; `null` if its head is not complete. */
function measureFrame(bytes: Buffer): readonly [start: number, end: number] | null {
  const short = (bytes[1] ?? 0) & 0x7f
  const start = short < 126 ? 2 : short === 126 ? 4 : 10
  if (bytes.length < start) return null
  return [
    start,
    start + (short < 126 ? short : short === 126 ? bytes.readUInt16BE(2) : bytes.readUIntBE(4, 6)),
  ]
}

function readFrames(socket: Socket, head: Buffer, { received, closed }: WebSocketListener): void {
  let unread: Buffer = Buffer.alloc(0)
  const fragments: Buffer[] = []
  const take = (first: number, payload: Buffer): void => {
    const opcode = first & 0x0f
    if (opcode === opcodes.ping) socket.write(encodeFrame(opcodes.pong, payload))
    else if (opcode === opcodes.close)
      socket.destroy(new Error(`the connection has closed (${payload.subarray(2)})`.replace(' ()', '')))
    else if (opcode !== opcodes.pong && fragments.push(payload) && first & 0x80)
      received(Buffer.concat(fragments.splice(0)).toString())
  }
  const read = (more: Buffer): void => {
    // A node cuts long responses into small frames, so these copies stay cheap.
    unread = unread.length === 0 ? more : Buffer.concat([unread, more])
    for (let frame = measureFrame(unread); frame && frame[1] <= unread.length; frame = measureFrame(unread)) {
      take(unread[0] as number, unread.subarray(...frame))
      unread = unread.subarray(frame[1])
    }
  }
  socket.on('data', read).on('close', () => closed('the connection has closed'))
  read(head)
}
