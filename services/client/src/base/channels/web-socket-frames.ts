// Encodes and parses WebSocket frames for a client without extensions. Section numbers refer to RFC 6455.
//
// A frame starts with two fixed bytes, which hold the flags, the opcode and a 7-bit length field. They are
// followed by an extended length if the payload is long, a masking key if a client sent the frame, and the
// payload (section 5.2). A message may be fragmented into several frames.

import { isUtf8 } from 'node:buffer'
import { randomBytes } from 'node:crypto'

export const opcodes = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const

/** Status codes of a close frame (section 7.4.1). */
export const closeCodes = {
  normal: 1000,
  protocolError: 1002,
  notText: 1003,
  notUtf8: 1007,
  tooLong: 1009,
} as const

/** Only a broken or hostile peer reaches this limit, because nodes split long responses into parts. */
const messageBytesMax = 100 * 2 ** 20

const controlBytesMax = 125
const fixedHeaderBytes = 2
const maskingKeyBytes = 4
const closeCodeBytes = 2

const firstByteBits = { final: 0x80, reserved: 0x70, opcode: 0x0f } as const
const secondByteBits = { masked: 0x80, length: 0x7f } as const

/** Values of the length field which mean that the real length follows as an integer of this type. */
const lengthMarkers = { uint16: 126, uint64: 127 } as const

const noBytes: Buffer = Buffer.alloc(0)

/** A complete message, a control frame, or a `violation` that names the protocol rule the peer broke. */
export type FrameEvent =
  | { readonly type: 'message'; readonly text: string }
  | { readonly type: 'ping' | 'pong'; readonly payload: Buffer }
  | { readonly type: 'close' | 'violation'; readonly code: number; readonly reason: string }

function violation(reason: string, code: number = closeCodes.protocolError): FrameEvent {
  return { type: 'violation', code, reason }
}

/** Returns the value of the length field in the shortest encoding of a payload's length. */
function chooseLengthField(payloadBytes: number): number {
  if (payloadBytes < lengthMarkers.uint16) return payloadBytes
  return payloadBytes < 2 ** 16 ? lengthMarkers.uint16 : lengthMarkers.uint64
}

/** Returns the size of a header, including the extended length but not the masking key. */
function countHeaderBytes(lengthField: number): number {
  if (lengthField === lengthMarkers.uint16) return fixedHeaderBytes + 2
  if (lengthField === lengthMarkers.uint64) return fixedHeaderBytes + 8
  return fixedHeaderBytes
}

/** Encodes a payload as a single masked frame. */
export function encodeFrame(opcode: number, payload: Uint8Array): Buffer {
  const { length } = payload
  const lengthField = chooseLengthField(length)
  const headerBytes = countHeaderBytes(lengthField)
  const payloadOffset = headerBytes + maskingKeyBytes
  const frame = Buffer.allocUnsafe(payloadOffset + length)

  frame[0] = firstByteBits.final | opcode
  frame[1] = secondByteBits.masked | lengthField
  if (lengthField === lengthMarkers.uint16) frame.writeUInt16BE(length, fixedHeaderBytes)
  if (lengthField === lengthMarkers.uint64) frame.writeBigUInt64BE(BigInt(length), fixedHeaderBytes)

  const maskingKey = randomBytes(maskingKeyBytes)
  frame.set(maskingKey, headerBytes)
  for (let index = 0; index < length; index++) {
    frame[payloadOffset + index] =
      (payload[index] as number) ^ (maskingKey[index % maskingKeyBytes] as number)
  }
  return frame
}

interface Header {
  readonly isFinal: boolean
  readonly hasReservedBit: boolean
  readonly opcode: number
  readonly isMasked: boolean
  readonly headerBytes: number
  readonly payloadBytes: number
}

/** Parses the header at the start of `bytes`. Returns `null` if it is still incomplete. */
function parseHeader(bytes: Buffer): Header | null {
  const firstByte = bytes[0] ?? 0
  const secondByte = bytes[1] ?? 0
  const lengthField = secondByte & secondByteBits.length
  const headerBytes = countHeaderBytes(lengthField)
  if (bytes.length < headerBytes) return null

  return {
    isFinal: (firstByte & firstByteBits.final) !== 0,
    hasReservedBit: (firstByte & firstByteBits.reserved) !== 0,
    opcode: firstByte & firstByteBits.opcode,
    isMasked: (secondByte & secondByteBits.masked) !== 0,
    headerBytes,
    payloadBytes: readPayloadLength(bytes, lengthField),
  }
}

function readPayloadLength(bytes: Buffer, lengthField: number): number {
  if (lengthField === lengthMarkers.uint16) return bytes.readUInt16BE(fixedHeaderBytes)
  if (lengthField === lengthMarkers.uint64) return Number(bytes.readBigUInt64BE(fixedHeaderBytes))
  return lengthField
}

/**
 * Collects bytes in one buffer that doubles when it is full, which keeps time and memory linear no matter how
 * small the chunks are.
 */
class ByteQueue {
  /** The queued bytes. */
  bytes = noBytes

  /** The backing buffer: `bytes`, followed by spare capacity. */
  #buffer = noBytes

  append(chunk: Buffer): void {
    const oldLength = this.bytes.length
    const newLength = oldLength + chunk.length

    if (oldLength === 0) {
      this.#buffer = chunk
    } else if (newLength <= this.#buffer.length) {
      this.#buffer.set(chunk, oldLength)
    } else {
      this.#buffer = Buffer.concat([this.bytes, chunk], 2 * newLength)
    }
    this.bytes = this.#buffer.subarray(0, newLength)
  }

  /** Removes and returns the first `count` bytes. */
  shift(count: number): Buffer {
    const removed = this.bytes.subarray(0, count)
    const newLength = this.bytes.length - count

    this.#buffer = newLength === 0 ? noBytes : this.#buffer.subarray(count)
    this.bytes = this.#buffer.subarray(0, newLength)
    return removed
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

  /** Returns the next event, or `null` if more bytes are needed. Stop after a `close` or a `violation`. */
  next(): FrameEvent | null {
    for (;;) {
      const header = parseHeader(this.#unread.bytes)
      if (header === null) return null

      const headerViolation = this.#findViolation(header)
      if (headerViolation !== null) return headerViolation

      const frameBytes = header.headerBytes + header.payloadBytes
      if (this.#unread.bytes.length < frameBytes) return null

      const payload = this.#unread.shift(frameBytes).subarray(header.headerBytes)
      if (header.opcode === opcodes.ping) return { type: 'ping', payload }
      if (header.opcode === opcodes.pong) return { type: 'pong', payload }
      if (header.opcode === opcodes.close) return parseClose(payload)

      const message = this.#message ?? new ByteQueue()
      message.append(payload)
      this.#message = header.isFinal ? null : message
      if (header.isFinal) return parseText(message.bytes)
    }
  }

  /**
   * Checks the rules of sections 5.1 to 5.5. They depend only on the header, so the client never waits for
   * the payload of an invalid frame.
   */
  #findViolation(header: Header): FrameEvent | null {
    const { isFinal, hasReservedBit, opcode, isMasked, headerBytes, payloadBytes } = header
    const shortestHeaderBytes = countHeaderBytes(chooseLengthField(payloadBytes))

    if (hasReservedBit) return violation('a frame with a reserved bit')
    if (isMasked) return violation('a masked frame')
    if (headerBytes !== shortestHeaderBytes) return violation('a length in too many bytes')

    switch (opcode) {
      case opcodes.close:
      case opcodes.ping:
      case opcodes.pong:
        if (isFinal && payloadBytes <= controlBytesMax) return null
        return violation('a long or fragmented control frame')
      case opcodes.text:
        if (this.#message !== null) return violation('a message within another')
        return findLengthViolation(payloadBytes)
      case opcodes.continuation:
        if (this.#message === null) return violation('a continuation of no message')
        return findLengthViolation(this.#message.bytes.length + payloadBytes)
      case opcodes.binary:
        return violation('a binary message', closeCodes.notText)
      default:
        return violation(`the unknown opcode ${opcode}`)
    }
  }
}

function findLengthViolation(messageBytes: number): FrameEvent | null {
  if (messageBytes <= messageBytesMax) return null
  return violation(`a message of more than ${messageBytesMax} bytes`, closeCodes.tooLong)
}

function parseText(bytes: Buffer): FrameEvent {
  if (!isUtf8(bytes)) return violation('a message that is not UTF-8', closeCodes.notUtf8)
  return { type: 'message', text: bytes.toString() }
}

/** Parses the payload of a close frame, which is either empty or a code and a reason (section 5.5.1). */
function parseClose(payload: Buffer): FrameEvent {
  if (payload.length === 1) return violation('half of a close code')

  const code = payload.length === 0 ? closeCodes.normal : payload.readUInt16BE()
  if (!isValidCloseCode(code)) return violation(`the close code ${code}`)

  const reason = payload.subarray(closeCodeBytes)
  if (!isUtf8(reason)) return violation('a close reason that is not UTF-8', closeCodes.notUtf8)

  return { type: 'close', code, reason: reason.toString() }
}

/** Accepts the codes from section 7.4, as well as 1012 to 1014, which IANA registered later. */
function isValidCloseCode(code: number): boolean {
  const isProtocolCode = (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014)
  const isApplicationCode = code >= 3000 && code <= 4999
  return isProtocolCode || isApplicationCode
}
