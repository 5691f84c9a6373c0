// The layout that messages, log entries and storage records share: a MessagePack array of *fields*,
// optionally followed by *raw* bytes that this layer does not interpret.
//
// We write the fields with msgpackr, but read them with our own small parser, because the input cannot be
// trusted. With some MessagePack types, such as extensions, a few bytes can take any amount of time or memory
// to decode.

import { Packr, RESET_BUFFER_MODE } from 'msgpackr'

export interface Unpacked {
  readonly fields: unknown
  readonly raw: Uint8Array
}

const packr = new Packr({ useRecords: false })
const noBytes = new Uint8Array(0)

/** Packs `fields` and `raw`, leaving `headerBytes` uninitialized bytes in front for the caller to fill in. */
export function pack(fields: unknown, raw: Uint8Array = noBytes, headerBytes = 0): Uint8Array {
  // This mode lets msgpackr reuse its buffer, which is safe because we copy the result below.
  const packed = packr.pack(fields, RESET_BUFFER_MODE)
  const length = headerBytes + packed.length + raw.length

  // Allocating from Node's buffer pool halves the time that it takes to encode a short message.
  const { buffer, byteOffset } = Buffer.allocUnsafe(length)
  const bytes = new Uint8Array(buffer, byteOffset, length)

  bytes.set(packed, headerBytes)
  bytes.set(raw, headerBytes + packed.length)
  return bytes
}

/** Reverses `pack`, or returns `undefined` if the input is invalid. `raw` shares its memory with `bytes`. */
export function unpack(bytes: Uint8Array, headerBytes = 0): Unpacked | undefined {
  const reader = new FieldReader(bytes, headerBytes)
  const fields = reader.read()
  if (fields === undefined) return undefined

  return { fields, raw: bytes.subarray(reader.offset) }
}

/** Maximum depth of nested arrays. A PROMISE needs four. */
const nestingMax = 8

/** Despite its name, `ignoreBOM` keeps a leading U+FEFF, so that such a string is decoded unchanged. */
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })

/** Holds the bytes of a 64-bit number while it is decoded. */
const scratch = new DataView(new ArrayBuffer(8))

/**
 * Parses nil, booleans, integers, 64-bit floats, strings and arrays, and rejects all other types. The first
 * byte of each value is a *marker* that gives its format: see
 * https://github.com/msgpack/msgpack/blob/master/spec.md.
 */
class FieldReader {
  readonly #bytes: Uint8Array

  /** Offset of the next byte to read. It runs past the end of the input if a value is truncated. */
  offset: number

  constructor(bytes: Uint8Array, offset: number) {
    this.#bytes = bytes
    this.offset = offset
  }

  /** Returns `undefined` if the value is truncated, nested too deeply, or of a rejected type. */
  read(): unknown {
    const value = this.#readValue(nestingMax)
    const isComplete = this.offset <= this.#bytes.length
    return isComplete ? value : undefined
  }

  #readValue(nestingLeft: number): unknown {
    const marker = this.#readUint(1)

    // The "fix" formats store a small value or length in the marker itself.
    if (marker <= 0x7f) return marker // positive fixint
    if (marker >= 0xe0) return marker - 0x100 // negative fixint
    if (marker >= 0x90 && marker <= 0x9f) return this.#readArray(marker & 0x0f, nestingLeft) // fixarray
    if (marker >= 0xa0 && marker <= 0xbf) return this.#readString(marker & 0x1f) // fixstr

    if (marker === 0xdc) return this.#readArray(this.#readUint(2), nestingLeft) // array 16
    if (marker === 0xdd) return this.#readArray(this.#readUint(4), nestingLeft) // array 32
    return this.#readScalar(marker)
  }

  #readArray(length: number, nestingLeft: number): unknown[] | undefined {
    if (nestingLeft === 0) return undefined

    // Each element takes at least one byte. Without this check, a few bytes could cause a large allocation.
    if (this.offset + length > this.#bytes.length) return undefined

    const values = new Array<unknown>(length)
    for (let index = 0; index < length; index++) {
      const value = this.#readValue(nestingLeft - 1)
      if (value === undefined) return undefined
      values[index] = value
    }
    return values
  }

  #readScalar(marker: number): unknown {
    switch (marker) {
      case 0xc0:
        return null
      case 0xc2:
        return false
      case 0xc3:
        return true
      case 0xcb:
        return this.#readEightBytes().getFloat64(0)

      // uint 8, 16, 32 and 64
      case 0xcc:
        return this.#readUint(1)
      case 0xcd:
        return this.#readUint(2)
      case 0xce:
        return this.#readUint(4)
      case 0xcf:
        return this.#readEightBytes().getBigUint64(0)

      // int 8, 16, 32 and 64
      case 0xd0:
        return this.#readInt(1)
      case 0xd1:
        return this.#readInt(2)
      case 0xd2:
        return this.#readInt(4)
      case 0xd3:
        return this.#readEightBytes().getBigInt64(0)

      // str 8, 16 and 32
      case 0xd9:
        return this.#readString(this.#readUint(1))
      case 0xda:
        return this.#readString(this.#readUint(2))
      case 0xdb:
        return this.#readString(this.#readUint(4))

      default:
        return undefined
    }
  }

  #readString(byteCount: number): string {
    const start = this.offset
    this.offset += byteCount
    return utf8.decode(this.#bytes.subarray(start, this.offset))
  }

  /** Returns a shared buffer, which the next call overwrites. */
  #readEightBytes(): DataView {
    scratch.setUint32(0, this.#readUint(4))
    scratch.setUint32(4, this.#readUint(4))
    return scratch
  }

  #readInt(byteCount: number): number {
    // Shifting the value up to bit 31 and back extends its sign.
    const unusedBits = 32 - 8 * byteCount
    return (this.#readUint(byteCount) << unusedBits) >> unusedBits
  }

  /** Reads a big-endian integer. Missing bytes count as 0, and `read` detects the truncation afterwards. */
  #readUint(byteCount: number): number {
    const end = this.offset + byteCount
    let value = 0

    while (this.offset < end) {
      value = value * 256 + (this.#bytes[this.offset] ?? 0)
      this.offset += 1
    }
    return value
  }
}
