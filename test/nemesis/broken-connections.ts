// Randomly breaks the WebSockets of all clients in this process, which forces them to retry their commands. A
// connection can break before the node receives a command, during its commit, or after the node has
// responded. In all three cases, the client never sees the response.

import { subscribe } from 'node:diagnostics_channel'
import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'

/** Probability that a frame containing a command breaks its connection. */
const breakProbability = 0.1

const moments = ['before', 'during', 'after'] as const

/** When a connection breaks, relative to the commit of the command. */
type Moment = (typeof moments)[number]

const breakCounts: Record<Moment, number> = { before: 0, during: 0, after: 0 }
let isEnabled = false

/** Makes every WebSocket that this process opens from now on unreliable. Further calls have no effect. */
export function breakConnections(): void {
  if (isEnabled) return
  isEnabled = true

  subscribe('http.client.request.start', (message) => {
    const { request } = message as { request: ClientRequest }
    request.prependOnceListener('upgrade', (_, socket) => interceptWrites(socket))
  })
}

export function describeBreaks(): string {
  const { before, during, after } = breakCounts
  return `${before} broke before a commit, ${during} during one, and ${after} after one`
}

function interceptWrites(socket: Socket): void {
  const write = socket.write.bind(socket)
  const disconnect = (): void => void socket.destroy()

  // This relies on the client writing exactly one frame at a time.
  socket.write = (frame: Buffer) => {
    const moment = drawMoment()
    if (moment === undefined || !containsCommand(frame)) return write(frame)

    breakCounts[moment] += 1

    // Hide the node's next message from the client, and disconnect when it arrives at the latest.
    socket.removeAllListeners('data').once('data', disconnect)

    if (moment === 'before') {
      disconnect()
    } else if (moment === 'during') {
      write(frame, disconnect)
    } else {
      write(frame)
    }
    return true
  }
}

/** Returns `undefined` if the connection should stay intact. */
function drawMoment(): Moment | undefined {
  const roll = Math.random()
  if (roll >= breakProbability) return undefined

  return moments[Math.floor((moments.length * roll) / breakProbability)]
}

function containsCommand(frame: Buffer): boolean {
  return unmaskPayload(frame).includes('"/commands/')
}

// The layout of a client's frame, from RFC 6455, section 5.2.
const baseHeaderBytes = 2
const maskBytes = 4
const lengthCodeBits = 0x7f
const extendedLengthBytesByCode: Readonly<Record<number, number>> = { 126: 2, 127: 8 }

function unmaskPayload(frame: Buffer): string {
  const lengthCode = frame.readUInt8(1) & lengthCodeBits
  const maskOffset = baseHeaderBytes + (extendedLengthBytesByCode[lengthCode] ?? 0)

  const masked = frame.subarray(maskOffset + maskBytes)
  const payload = masked.map((byte, index) => byte ^ frame.readUInt8(maskOffset + (index % maskBytes)))
  return Buffer.from(payload).toString()
}
