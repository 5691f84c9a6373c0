// Attacks through WebSockets: with the calls of each operation, and with frames alone.

import { encodeFrame, handshake } from '../raw-socket.ts'
import type { Attack, Round } from './overload.ts'

const token = encodeFrame('["token","ann"]')

const repeat = (count: number, make: (id: number) => Buffer): Buffer =>
  Buffer.concat(Array.from({ length: count }, (_, place) => make(place + 1)))

const attack = (connections: number, reads: Attack['reads'], ...frames: Buffer[]): Attack => ({
  connections,
  steps: [handshake, Buffer.concat(frames)],
  reads,
  isWebSocket: true,
})

export function listCallRounds(path: string, body: string, waits: boolean): Round[] {
  const call = (id: number, options = {}): string => `${JSON.stringify(['call', id, path, options])}\n${body}`
  const calls = (count: number, options?: object) => repeat(count, (id) => encodeFrame(call(id, options)))
  const attacks = {
    unauthenticated: attack(10, 'nothing', calls(500)),
    pipelined: attack(10, 'all', token, calls(500)),
    unread: attack(10, 'nothing', token, calls(500)),
    cancelled: attack(
      10,
      'all',
      token,
      repeat(500, (id) => encodeFrame(`${call(id)}\x1e["cancel",${id}]`)),
    ),
    ...(waits && { waiting: attack(10, 'nothing', token, calls(2_000, { holdMs: 50_000 })) }),
  }
  return Object.entries(attacks).map(([name, attack]) => ({ title: `WebSocket ${path}`, name, attack }))
}

export function listFrameRounds(): Round[] {
  const flood = (frame: Buffer): Buffer => Buffer.alloc(frame.length * Math.ceil(1e6 / frame.length), frame)
  const unfinished = encodeFrame('x'.repeat(130_000), 0x01)
  const attacks = {
    pings: attack(50, 'nothing', flood(encodeFrame('', 0x89))),
    pongs: attack(50, 'nothing', flood(encodeFrame('9e99', 0x8a))),
    'ping messages': attack(50, 'nothing', flood(encodeFrame('["ping"]'))),
    'empty frames': attack(50, 'all', flood(encodeFrame(''))),
    separators: attack(50, 'all', flood(encodeFrame('\x1e'.repeat(130_000)))),
    'nested heads': attack(50, 'all', flood(encodeFrame(`["ping",${'[],'.repeat(5_000)}0]`))),
    'tiny fragments': attack(50, 'all', encodeFrame('x', 0x01), flood(encodeFrame('x', 0x00))),
    'unfinished frames': attack(400, 'all', unfinished, encodeFrame('', 0x8a)),
    'unknown tokens': attack(
      20,
      'all',
      repeat(2_000, (id) => encodeFrame(`["token","${id}"]\x1e["call",${id},"/queries/admin/status"]`)),
    ),
  }
  return Object.entries(attacks).map(([title, attack]) => ({
    title: `WebSocket ${title}`,
    name: 'frames',
    attack,
  }))
}
