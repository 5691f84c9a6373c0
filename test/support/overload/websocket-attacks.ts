// Attacks on a node's WebSocket interface (docs/reference/http.md). Some flood it with calls to an
// operation, and the others abuse the framing.

import { encodeFrame, handshake } from '../raw-socket.ts'
import type { Attack, Round } from './overload.ts'

/** The first byte of each kind of frame, which holds the FIN bit and the opcode (RFC 6455, section 5.2). */
const firstByte = { continuation: 0x00, unfinishedText: 0x01, ping: 0x89, pong: 0x8a }

/** Separates the messages within a frame. */
const separator = '\x1e'

const floodBytes = 1e6
const largeFrameBytes = 130_000
const tokenFrame = encodeFrame('["token","ann"]')

/** Encodes one frame for each call id from 1 to `count`. */
function encodeFrames(count: number, formatPayload: (id: number) => string): Buffer {
  const frames = Array.from({ length: count }, (_, index) => encodeFrame(formatPayload(index + 1)))
  return Buffer.concat(frames)
}

/** Repeats a frame until the copies fill `floodBytes`. */
function flood(frame: Buffer): Buffer {
  const copies = Math.ceil(floodBytes / frame.length)
  return Buffer.alloc(copies * frame.length, frame)
}

function createAttack(connections: number, reads: Attack['reads'], ...frames: Buffer[]): Attack {
  return { connections, steps: [handshake, Buffer.concat(frames)], reads, isWebSocket: true }
}

/** Returns the attacks on the operation at `path`. `canLongPoll` says whether it accepts `holdMs`. */
export function listCallRounds(
  path: string,
  body: string,
  { canLongPoll }: { canLongPoll: boolean },
): Round[] {
  const formatCall = (id: number, options = {}) => `${JSON.stringify(['call', id, path, options])}\n${body}`
  const calls = encodeFrames(500, formatCall)
  const cancelledCalls = encodeFrames(500, (id) => `${formatCall(id)}${separator}["cancel",${id}]`)

  const attacks: Record<string, Attack> = {
    unauthenticated: createAttack(10, 'nothing', calls),
    pipelined: createAttack(10, 'all', tokenFrame, calls),
    unread: createAttack(10, 'nothing', tokenFrame, calls),
    cancelled: createAttack(10, 'all', tokenFrame, cancelledCalls),
  }
  if (canLongPoll) {
    const longPolls = encodeFrames(2_000, (id) => formatCall(id, { holdMs: 50_000 }))
    attacks['waiting'] = createAttack(10, 'nothing', tokenFrame, longPolls)
  }

  return Object.entries(attacks).map(([name, attack]) => ({ title: `WebSocket ${path}`, name, attack }))
}

/** Returns the attacks that do not target a particular operation. */
export function listFrameRounds(): Round[] {
  const firstFragment = encodeFrame('x', firstByte.unfinishedText)
  const nextFragment = encodeFrame('x', firstByte.continuation)
  const largeFragment = encodeFrame('x'.repeat(largeFrameBytes), firstByte.unfinishedText)
  const unknownTokenCalls = encodeFrames(
    2_000,
    (id) => `["token","${id}"]${separator}["call",${id},"/queries/admin/status"]`,
  )

  const attacks = {
    pings: createAttack(50, 'nothing', flood(encodeFrame('', firstByte.ping))),
    pongs: createAttack(50, 'nothing', flood(encodeFrame('9e99', firstByte.pong))),
    'ping messages': createAttack(50, 'nothing', flood(encodeFrame('["ping"]'))),
    'empty frames': createAttack(50, 'all', flood(encodeFrame(''))),
    separators: createAttack(50, 'all', flood(encodeFrame(separator.repeat(largeFrameBytes)))),
    'nested heads': createAttack(50, 'all', flood(encodeFrame(`["ping",${'[],'.repeat(5_000)}0]`))),
    'tiny fragments': createAttack(50, 'all', firstFragment, flood(nextFragment)),
    'unfinished frames': createAttack(400, 'all', largeFragment, encodeFrame('', firstByte.pong)),
    'unknown tokens': createAttack(20, 'all', unknownTokenCalls),
  }

  return Object.entries(attacks).map(([title, attack]) => ({
    title: `WebSocket ${title}`,
    name: 'frames',
    attack,
  }))
}
