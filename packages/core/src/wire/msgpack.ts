// The layout of messages, log entries and records: an array of fields in MessagePack, followed by raw bytes.

import { Packr, RESET_BUFFER_MODE } from 'msgpackr'

export interface Unpacked {
  readonly fields: unknown
  readonly raw: Uint8Array
}

const packr = new Packr({ useRecords: false })
const nothing = new Uint8Array(0)

/** Packs `fields` and `raw`, and leaves `room` bytes free in front of them. */
export function pack(fields: unknown, raw: Uint8Array = nothing, room = 0): Uint8Array {
  const packed = packr.pack(fields, RESET_BUFFER_MODE)
  const length = room + packed.length + raw.length
  // Uninitialized bytes from Node's pool halve the time to encode a short message.
  const { buffer, byteOffset } = Buffer.allocUnsafe(length)
  const bytes = new Uint8Array(buffer, byteOffset, length)
  bytes.set(packed, room)
  bytes.set(raw, room + packed.length)
  return bytes
}

/** Reverses `pack`. `raw` refers to `bytes`, without a copy. Returns `undefined` for invalid bytes. */
export function unpack(bytes: Uint8Array, room = 0): Unpacked | undefined {
  const reader = new FieldReader(bytes, room)
  const fields = reader.read()
  return fields === undefined ? undefined : { fields, raw: bytes.subarray(reader.at) }
}

/** Maximum depth of nested arrays. A PROMISE needs four. */
const nestingMax = 8

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })
const scratch = new DataView(new ArrayBuffer(8))

/**
 * Reads nil, booleans, integers, 64-bit floats, strings and arrays. Rejects all other types of MessagePack: a
 * few bytes of some types, such as extensions, can take any amount of time or memory to decode.
 */
class FieldReader {
  readonly #bytes: Uint8Array
  /** Offset after the last byte read. */
  at: number

  constructor(bytes: Uint8Array, from: number) {
    this.#bytes = bytes
    this.at = from
  }

  /** Returns `undefined` if the value is truncated, nested too deeply, or of a rejected type. */
  read(): unknown {
    const value = this.#value(nestingMax)
    return this.at <= this.#bytes.length ? value : undefined
  }

  #value(nesting: number): unknown {
    const token = this.#uint(1)
    if (token <= 0x7f) return token
    if (token >= 0xe0) return token - 0x100
    if (token >= 0x90 && token <= 0x9f) return this.#array(token & 0x0f, nesting)
    if (token === 0xdc) return this.#array(this.#uint(2), nesting)
    if (token === 0xdd) return this.#array(this.#uint(4), nesting)
    if (token >= 0xa0 && token <= 0xbf) return this.#string(token & 0x1f)
    if (token >= 0xd9 && token <= 0xdb) return this.#string(this.#uint(1 << (token - 0xd9)))
    return this.#scalar(token)
  }

  #string(length: number): string {
    const from = this.at
    this.at += length
    return utf8.decode(this.#bytes.subarray(from, this.at))
  }

  #array(length: number, nesting: number): unknown[] | undefined {
    // Each element takes at least one byte. Without this check, a few bytes could cause a large allocation.
    if (this.at + length > this.#bytes.length || nesting === 0) return undefined
    const values = new Array<unknown>(length)
    for (let place = 0; place < length; place++) {
      const value = this.#value(nesting - 1)
      if (value === undefined) return undefined
      values[place] = value
    }
    return values
  }

  #scalar(token: number): unknown {
    switch (token) {
      case 0xc0:
        return null
      case 0xc2:
        return false
      case 0xc3:
        return true
      case 0xcb:
        return this.#eightBytes().getFloat64(0)
      case 0xcc:
        return this.#uint(1)
      case 0xcd:
        return this.#uint(2)
      case 0xce:
        return this.#uint(4)
      case 0xcf:
        return this.#eightBytes().getBigUint64(0)
      case 0xd0:
        return (this.#uint(1) << 24) >> 24
      case 0xd1:
        return (this.#uint(2) << 16) >> 16
      case 0xd2:
        return this.#uint(4) | 0
      case 0xd3:
        return this.#eightBytes().getBigInt64(0)
      default:
        return undefined
    }
  }

  #eightBytes(): DataView {
    scratch.setUint32(0, this.#uint(4))
    scratch.setUint32(4, this.#uint(4))
    return scratch
  }

  /** Reads an integer of `count` bytes. If some are missing, `at` lies beyond the end afterwards. */
  #uint(count: number): number {
    let value = 0
    for (const end = this.at + count; this.at < end; this.at++) {
      value = value * 256 + (this.#bytes[this.at] ?? 0)
    }
    return value
  }
}
