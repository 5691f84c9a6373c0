// Breaks the WebSockets of this process's clients at random: before a node has a call, while it commits the
// call, and after it has responded.

import { subscribe } from 'node:diagnostics_channel'
import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'

/** Share of the frames with a command at which the connection breaks. */
const breakRatio = 0.1

const moments = ['before', 'during', 'after'] as const
const counts = { before: 0, during: 0, after: 0 }
let isBreaking = false

export function breakConnections(): void {
  if (isBreaking) return
  isBreaking = true
  subscribe('http.client.request.start', (message) =>
    (message as { request: ClientRequest }).request.prependOnceListener('upgrade', (_, socket) =>
      breakAtRandom(socket),
    ),
  )
}

/** The client writes one frame at a time. */
function breakAtRandom(socket: Socket): void {
  const write = socket.write.bind(socket)
  const cut = (): void => void socket.destroy()
  socket.write = (frame: Buffer) => {
    const moment = moments[Math.floor((moments.length * Math.random()) / breakRatio)]
    if (moment === undefined || !unmask(frame).includes('"/commands/')) return write(frame)
    counts[moment] += 1
    socket.removeAllListeners('data').once('data', cut)
    if (moment === 'before') cut()
    else write(frame, moment === 'during' ? cut : undefined)
    return true
  }
}

/** Returns the payload of a client's frame (RFC 6455, section 5.2). */
function unmask(frame: Buffer): string {
  const maskAt = { 126: 4, 127: 10 }[frame.readUInt8(1) & 0x7f] ?? 2
  return `${Buffer.from(frame.subarray(maskAt + 4).map((byte, at) => byte ^ frame.readUInt8(maskAt + (at % 4))))}`
}

export const describeBreaks = (): string =>
  `${counts.before} broke before a commit, ${counts.during} during one, and ${counts.after} after one`
