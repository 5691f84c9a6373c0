// The low-level half of the decoder, shared by `decode` and `ChunkDecoder`. A reader consumes scalars and the
// heads of containers (see format.ts), and leaves it to its caller to build the containers. The values that
// it returns share no memory with its input.

import { QuorateError } from '../../errors.ts'
import { firstTag, tag } from './format.ts'
import { findValueEnd, unknownEnd } from './value-end.ts'

const asciiCodeMax = 0x7f
const cachedStringLengthMax = 32

/** Must be a power of two. */
const stringCacheSize = 1024

/**
 * Recently read ASCII strings, indexed by a hash of their bytes. The names of commands, properties and
 * clients recur in every command, and V8 sets a property faster if it has already seen the same string object
 * as a property name.
 */
const stringCache: string[] = new Array(stringCacheSize).fill('')

export class Reader {
  /** After a read ran past the end of the input, a lower bound on the missing bytes. Otherwise 0. */
  missingBytes = 0

  readonly #bytes: Buffer
  #end: number
  #position = 0
  #inputCopy: Uint8Array | null = null

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.#end = bytes.length
  }

  get position(): number {
    return this.#position
  }

  get remainingBytes(): number {
    return this.#end - this.#position
  }

  /** Moves to `start`, and treats `end` as the end of the input. */
  seek(start: number, end: number): void {
    this.#position = start
    this.#end = end
  }

  /** Skips the next value if it is complete, valid and at least `bytesMin` long. Returns whether it did. */
  trySkipValue(depth: number, bytesMin: number): boolean {
    const end = findValueEnd(this.#bytes, this.#position, this.#end, depth)
    if (end === unknownEnd || end - this.#position < bytesMin) return false

    this.#position = end
    return true
  }

  /**
   * Returns a copy of the whole input, which is made on the first call. The copy lives in shared memory,
   * because ordinary buffers would make V8 run a full garbage collection for every 64 MB.
   */
  copyInput(): Uint8Array {
    if (this.#inputCopy === null) {
      this.#inputCopy = new Uint8Array(new SharedArrayBuffer(this.#bytes.length))
      this.#inputCopy.set(this.#bytes)
    }
    return this.#inputCopy
  }

  readByte(): number {
    return this.#bytes[this.#advance(1)] as number
  }

  /** Reads a length or a count in LEB128: seven bits per byte, with the top bit set on all but the last. */
  readLength(): number {
    let length = 0
    for (let shift = 0; shift < 32; shift += 7) {
      const byte = this.readByte()
      length += (byte & 0x7f) * 2 ** shift
      if (byte < 0x80) return length
    }

    return throwMalformed('a length takes more than 5 bytes')
  }

  /** Reads the rest of a scalar whose first byte was `kind`. */
  readScalar(kind: number): unknown {
    if (kind < firstTag) return kind

    switch (kind) {
      case tag.string:
        return this.#readString('utf8')
      case tag.int32:
        return this.#bytes.readInt32LE(this.#advance(4))
      case tag.float64:
        return this.#readFloat64()
      default:
        return this.#readOtherScalar(kind)
    }
  }

  checkAtEnd(): void {
    if (this.remainingBytes > 0) throwMalformed(`${this.remainingBytes} bytes are left over`)
  }

  /** Consumes `length` bytes, and returns the offset at which they start. */
  #advance(length: number): number {
    const start = this.#position
    if (start + length > this.#end) {
      this.missingBytes = start + length - this.#end
      throwMalformed('they end too early')
    }

    this.#position = start + length
    return start
  }

  #readOtherScalar(kind: number): unknown {
    switch (kind) {
      case tag.undefined:
        return undefined
      case tag.null:
        return null
      case tag.false:
        return false
      case tag.true:
        return true
      case tag.utf16:
        return this.#readString('utf16le')
      case tag.bigint:
        return this.#readBigint()
      case tag.bytes:
        return this.#readByteArray()
      default:
        // `tag.date` is the only scalar left.
        return new Date(this.#readFloat64())
    }
  }

  #readFloat64(): number {
    return this.#bytes.readDoubleLE(this.#advance(8))
  }

  #readString(encoding: 'utf8' | 'utf16le'): string {
    const length = this.readLength()
    const start = this.#advance(length)

    if (length <= cachedStringLengthMax && encoding === 'utf8') {
      return internString(this.#bytes, start, length)
    }
    return this.#bytes.toString(encoding, start, start + length)
  }

  #readBigint(): bigint {
    const kind = this.readByte()
    const digits = kind === tag.string ? this.#readString('utf8') : ''
    const match = /^(-?)([\da-f]+)$/.exec(digits)
    if (match === null) throwMalformed('a bigint has no digits')

    const [, sign, magnitude] = match
    const value = BigInt(`0x${magnitude}`)
    return sign === '' ? value : -value
  }

  #readByteArray(): Uint8Array {
    const length = this.readLength()
    const start = this.#advance(length)
    return new Uint8Array(this.#bytes.subarray(start, start + length))
  }
}

export function throwMalformed(reason: string): never {
  throw new QuorateError('Malformed', `These bytes are not what Quorate encoded: ${reason}`)
}

/** Decodes a short UTF-8 string through `stringCache`. A string that is not ASCII bypasses the cache. */
function internString(bytes: Buffer, start: number, length: number): string {
  const end = start + length

  let hash = 0
  for (let offset = start; offset < end; offset++) {
    const code = bytes[offset] as number
    if (code > asciiCodeMax) return bytes.toString('utf8', start, end)
    hash = (Math.imul(hash, 31) + code) | 0
  }

  const slot = hash & (stringCacheSize - 1)
  const cached = stringCache[slot] as string
  if (cached.length === length && matchesBytes(cached, bytes, start)) return cached

  const decoded = bytes.toString('latin1', start, end)
  stringCache[slot] = decoded
  return decoded
}

function matchesBytes(ascii: string, bytes: Buffer, start: number): boolean {
  for (let index = 0; index < ascii.length; index++) {
    if (ascii.charCodeAt(index) !== bytes[start + index]) return false
  }
  return true
}
