// The frames of a WebSocket, as a client without extensions writes and reads them. Sections are those of
// RFC 6455.

import { isUtf8 } from 'node:buffer'
import { randomBytes } from 'node:crypto'

export const opcodes = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const

/** Section 7.4.1. */
export const closeCodes = {
  normal: 1000,
  protocolError: 1002,
  notText: 1003,
  notUtf8: 1007,
  tooLong: 1009,
} as const

/** A node sends long responses in small messages. So only a broken or hostile peer reaches this limit. */
const messageBytesMax = 100 * 2 ** 20

const controlBytesMax = 125

const noBytes: Buffer = Buffer.alloc(0)

/**
 * A whole message, or a control frame. Only `violation` does not come from the peer: it says which rule the
 * peer broke.
 */
export type Received =
  | { readonly type: 'message'; readonly text: string }
  | { readonly type: 'ping' | 'pong'; readonly payload: Buffer }
  | { readonly type: 'close' | 'violation'; readonly code: number; readonly reason: string }

const violation = (reason: string, code: number = closeCodes.protocolError): Received => ({
  type: 'violation',
  code,
  reason,
})

/**
 * Returns how many bytes follow the first two of a frame to give this length of its payload (section 5.2).
 */
const countLengthBytes = (length: number): number => (length < 126 ? 0 : length < 65_536 ? 2 : 8)

/** Returns a final, masked frame. */
export function encodeFrame(opcode: number, payload: Uint8Array): Buffer {
  const { length } = payload
  const lengthBytes = countLengthBytes(length)
  const mask = randomBytes(4)
  const start = 2 + lengthBytes + mask.length
  const frame = Buffer.allocUnsafe(start + length)
  frame[0] = 0x80 | opcode
  frame[1] = 0x80 | (lengthBytes === 0 ? length : lengthBytes === 2 ? 126 : 127)
  if (lengthBytes === 2) frame.writeUInt16BE(length, 2)
  if (lengthBytes === 8) frame.writeBigUInt64BE(BigInt(length), 2)
  frame.set(mask, 2 + lengthBytes)
  for (let at = 0; at < length; at++) frame[start + at] = (payload[at] as number) ^ (mask[at & 3] as number)
  return frame
}

interface Head {
  readonly isFinal: boolean
  readonly hasReservedBit: boolean
  readonly opcode: number
  readonly isMasked: boolean
  readonly headBytes: number
  readonly payloadBytes: number
}

/** Returns `null` if the head is not complete. */
function parseHead(bytes: Buffer): Head | null {
  const first = bytes[0] ?? 0
  const second = bytes[1] ?? 0
  const short = second & 0x7f
  const headBytes = short < 126 ? 2 : short === 126 ? 4 : 10
  if (bytes.length < headBytes) return null
  return {
    isFinal: (first & 0x80) !== 0,
    hasReservedBit: (first & 0x70) !== 0,
    opcode: first & 0x0f,
    isMasked: (second & 0x80) !== 0,
    headBytes,
    payloadBytes:
      short < 126 ? short : short === 126 ? bytes.readUInt16BE(2) : Number(bytes.readBigUInt64BE(2)),
  }
}

/**
 * Collects bytes in one buffer that doubles. So time and memory are linear in the bytes, however small the
 * pieces are.
 */
class ByteQueue {
  /** The bytes so far. */
  bytes = noBytes
  /** Starts with `bytes`, and has the room for more. */
  #room = noBytes

  append(more: Buffer): void {
    const before = this.bytes.length
    const after = before + more.length
    if (before === 0) this.#room = more
    else if (after <= this.#room.length) this.#room.set(more, before)
    else this.#room = Buffer.concat([this.bytes, more], 2 * after)
    this.bytes = this.#room.subarray(0, after)
  }

  /** Removes and returns the first bytes. */
  take(count: number): Buffer {
    const taken = this.bytes.subarray(0, count)
    const rest = this.bytes.length - count
    this.#room = rest === 0 ? noBytes : this.#room.subarray(count)
    this.bytes = this.#room.subarray(0, rest)
    return taken
  }
}

/** Turns the bytes from a server into messages. */
export class FrameReader {
  readonly #unread = new ByteQueue()
  /** The fragments of the current message; `null` between two messages. */
  #message: ByteQueue | null = null

  append(bytes: Buffer): void {
    this.#unread.append(bytes)
  }

  /** Returns `null` if it needs more bytes. Do not call it after a `close` or a `violation`. */
  next(): Received | null {
    for (;;) {
      const head = parseHead(this.#unread.bytes)
      if (head === null) return null
      const broken = this.#findViolation(head)
      if (broken !== null) return broken
      const frameBytes = head.headBytes + head.payloadBytes
      if (this.#unread.bytes.length < frameBytes) return null

      const payload = this.#unread.take(frameBytes).subarray(head.headBytes)
      if (head.opcode === opcodes.ping) return { type: 'ping', payload }
      if (head.opcode === opcodes.pong) return { type: 'pong', payload }
      if (head.opcode === opcodes.close) return parseClose(payload)
      const message = this.#message ?? new ByteQueue()
      message.append(payload)
      this.#message = head.isFinal ? null : message
      if (head.isFinal) return parseText(message.bytes)
    }
  }

  /**
   * Checks the rules of sections 5.1 to 5.5. They need only the head, so the client never waits for a bad
   * payload.
   */
  #findViolation({
    isFinal,
    hasReservedBit,
    opcode,
    isMasked,
    headBytes,
    payloadBytes,
  }: Head): Received | null {
    if (hasReservedBit) return violation('a frame with a reserved bit')
    if (isMasked) return violation('a masked frame')
    if (headBytes !== 2 + countLengthBytes(payloadBytes)) return violation('a length in too many bytes')
    switch (opcode) {
      case opcodes.close:
      case opcodes.ping:
      case opcodes.pong:
        return isFinal && payloadBytes <= controlBytesMax
          ? null
          : violation('a long or fragmented control frame')
      case opcodes.text:
        return this.#message === null ? checkLength(payloadBytes) : violation('a message within another')
      case opcodes.continuation:
        if (this.#message === null) return violation('a continuation of no message')
        return checkLength(this.#message.bytes.length + payloadBytes)
      case opcodes.binary:
        return violation('a binary message', closeCodes.notText)
      default:
        return violation(`the unknown opcode ${opcode}`)
    }
  }
}

const checkLength = (bytes: number): Received | null =>
  bytes <= messageBytesMax
    ? null
    : violation(`a message of more than ${messageBytesMax} bytes`, closeCodes.tooLong)

const parseText = (bytes: Buffer): Received =>
  isUtf8(bytes)
    ? { type: 'message', text: bytes.toString() }
    : violation('a message that is not UTF-8', closeCodes.notUtf8)

/** Sections 5.5.1 and 7.4. IANA has since registered the codes 1012 to 1014. */
function parseClose(payload: Buffer): Received {
  if (payload.length === 1) return violation('half of a close code')
  const code = payload.length === 0 ? closeCodes.normal : payload.readUInt16BE()
  const isAllowed =
    (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) || (code >= 3000 && code <= 4999)
  if (!isAllowed) return violation(`the close code ${code}`)
  const reason = payload.subarray(2)
  if (!isUtf8(reason)) return violation('a close reason that is not UTF-8', closeCodes.notUtf8)
  return { type: 'close', code, reason: reason.toString() }
}
