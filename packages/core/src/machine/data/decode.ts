// Decodes values of the format in format.ts. Damaged bytes cause the error `Malformed`, or decode to another
// value.
//
// `decode` reads a complete value by recursion, which is almost twice as fast as `ChunkDecoder`.
// `ChunkDecoder` decodes a snapshot while its bytes arrive. Both use `Reader`.

import { QuorateError } from '../../errors.ts'
import { depthMax, firstContainer, firstTag, tag } from './format.ts'
import { unknownEnd, valueEnd } from './value-end.ts'

/** @throws {QuorateError} `Malformed`: bytes are missing, damaged or left over */
export function decode(bytes: Uint8Array): unknown {
  const reader = new Reader(bytes)
  const value = read(reader)
  reader.finish()
  return value
}

/** @param depth number of containers that are open around the value */
export function read(reader: Reader, depth = 0): unknown {
  const kind = reader.kind()
  return kind < firstContainer ? reader.scalar(kind) : readContainer(kind, reader, depth + 1)
}

function readContainer(kind: number, reader: Reader, depth: number): unknown {
  switch (kind) {
    case tag.object:
      return readObject({}, reader, depth)
    case tag.array:
      return readItems(reader, depth)
    case tag.set:
      return new Set(readItems(reader, depth))
    case tag.map:
      return readMap(reader, depth)
    case tag.bare:
      return readObject(Object.create(null), reader, depth)
    default:
      return unknownKind(kind)
  }
}

function readItems(reader: Reader, depth: number): unknown[] {
  const items: unknown[] = []
  for (let count = readCount(reader, 1, depth); count > 0; count--) items.push(read(reader, depth))
  return items
}

function readMap(reader: Reader, depth: number): Map<unknown, unknown> {
  const map = new Map<unknown, unknown>()
  for (let count = readCount(reader, 2, depth); count > 0; count--) {
    map.set(read(reader, depth), read(reader, depth))
  }
  return map
}

function readObject(object: Record<string, unknown>, reader: Reader, depth: number): Record<string, unknown> {
  for (let count = readCount(reader, 2, depth); count > 0; count--) {
    const key = asKey(read(reader, depth))
    setProperty(object, key, read(reader, depth))
  }
  return object
}

/**
 * Rejects a count that the remaining bytes cannot satisfy. Otherwise a damaged count could fill the memory.
 */
function readCount(reader: Reader, bytesPerItem: number, depth: number): number {
  checkDepth(depth)
  const count = reader.length()
  if (count * bytesPerItem > reader.left) malformed('a count is too high')
  return count
}

export function asKey(key: unknown): string {
  return typeof key === 'string' ? key : malformed('a key is not a string')
}

const ordinary = { writable: true, enumerable: true, configurable: true }

/** Sets a property, even `__proto__`. An assignment to that name would change the prototype of the object. */
export function setProperty(object: Record<string, unknown>, key: string, value: unknown): void {
  if (key === '__proto__') Object.defineProperty(object, key, { ...ordinary, value })
  else object[key] = value
}

export function malformed(why: string): never {
  throw new QuorateError('Malformed', `These bytes are not what Quorate encoded: ${why}`)
}

export function unknownKind(kind: number): never {
  return malformed(`no value starts with ${kind}`)
}

/** @param depth number of open containers, including the one that starts */
export function checkDepth(depth: number, most: number = depthMax): void {
  if (depth > most) malformed('they nest too deeply')
}

/** Maximum length of a cached string. Names of commands, properties and clients recur in each command. */
const cachedLengthMax = 32

/**
 * Recent ASCII strings, by a hash of their bytes. V8 sets a property faster if it has seen this very string
 * as a name.
 */
const cachedStrings: string[] = new Array(1024).fill('')

/** Reads scalars, and the beginnings of containers. The returned values share no memory with the bytes. */
export class Reader {
  readonly #bytes: Buffer
  #end: number
  #position = 0
  #copied: Uint8Array | null = null
  /** At least this many bytes were missing when a read failed; 0 if it failed for another reason. */
  missing = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.#end = bytes.length
  }

  get position(): number {
    return this.#position
  }

  get left(): number {
    return this.#end - this.#position
  }

  seek(start: number, end: number): void {
    this.#position = start
    this.#end = end
  }

  /** Skips the next value if it is complete, valid and at least `bytesMin` long. Otherwise returns false. */
  skip(depth: number, bytesMin: number): boolean {
    const end = valueEnd(this.#bytes, this.#position, this.#end, depth)
    if (end === unknownEnd || end - this.#position < bytesMin) return false
    this.#position = end
    return true
  }

  /**
   * Copy of all bytes, in shared memory. Ordinary buffers would make V8 collect all garbage after every 64
   * MB.
   */
  get copied(): Uint8Array {
    if (this.#copied === null) {
      this.#copied = new Uint8Array(new SharedArrayBuffer(this.#bytes.length))
      this.#copied.set(this.#bytes)
    }
    return this.#copied
  }

  /**
   * Reads the first byte of a value. `scalar` reads the rest of a scalar, and `length` the count of a
   * container.
   */
  kind(): number {
    return this.#bytes[this.#take(1)] as number
  }

  length(): number {
    let length = 0
    for (let shift = 0; shift < 32; shift += 7) {
      const byte = this.kind()
      length += (byte & 0x7f) * 2 ** shift
      if (byte < 0x80) return length
    }
    return malformed('a length takes more than 5 bytes')
  }

  scalar(kind: number): unknown {
    if (kind < firstTag) return kind
    switch (kind) {
      case tag.string:
        return this.#string('utf8')
      case tag.int32:
        return this.#bytes.readInt32LE(this.#take(4))
      case tag.float64:
        return this.#bytes.readDoubleLE(this.#take(8))
      default:
        return this.#rare(kind)
    }
  }

  finish(): void {
    if (this.left > 0) malformed(`${this.left} bytes are left over`)
  }

  #rare(kind: number): unknown {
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
        return this.#string('utf16le')
      case tag.bigint:
        return this.#bigint()
      case tag.bytes:
        return this.#copy()
      default:
        return new Date(this.#bytes.readDoubleLE(this.#take(8)))
    }
  }

  /** Moves on by `length` bytes, and returns where they start. */
  #take(length: number): number {
    const start = this.#position
    if (start + length > this.#end) {
      this.missing = start + length - this.#end
      malformed('they end too early')
    }
    this.#position = start + length
    return start
  }

  #string(encoding: 'utf8' | 'utf16le'): string {
    const length = this.length()
    const start = this.#take(length)
    return (
      (length <= cachedLengthMax && encoding === 'utf8' ? this.#shortAscii(start) : undefined) ??
      this.#bytes.toString(encoding, start, this.#position)
    )
  }

  #shortAscii(start: number): string | undefined {
    const bytes = this.#bytes
    const length = this.#position - start
    let hash = 0
    for (let at = 0; at < length; at++) {
      const code = bytes[start + at] as number
      if (code >= 0x80) return undefined
      hash = (Math.imul(hash, 31) + code) | 0
    }
    const slot = hash & (cachedStrings.length - 1)
    const cached = cachedStrings[slot] as string
    let isEqual = cached.length === length
    for (let at = 0; isEqual && at < length; at++) isEqual = cached.charCodeAt(at) === bytes[start + at]
    if (!isEqual) cachedStrings[slot] = bytes.toString('latin1', start, start + length)
    return cachedStrings[slot]
  }

  #bigint(): bigint {
    const digits = this.kind() === tag.string ? this.#string('utf8') : ''
    const [, sign, magnitude] = /^(-?)([\da-f]+)$/.exec(digits) ?? malformed('a bigint has no digits')
    const value = BigInt(`0x${magnitude}`)
    return sign === '' ? value : -value
  }

  #copy(): Uint8Array {
    const length = this.length()
    const start = this.#take(length)
    return new Uint8Array(this.#bytes.subarray(start, start + length))
  }
}
