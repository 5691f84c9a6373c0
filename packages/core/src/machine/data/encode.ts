// Encodes values in the format of format.ts. Rejects values that this format cannot contain.
//
// `encode` uses recursion, which is the fastest way for the small values of commands. `ChunkEncoder` uses the
// same `Writer`, but can pause within a value.

import { QuorateError } from '../../errors.ts'
import { isBytes, isDate, isMap, isSet, localPrototype } from '../../realms.ts'
import { depthMax, firstTag, tag } from './format.ts'

/** Strings of up to this length are written character by character, which is faster than `Buffer.write`. */
const shortString = 40

const loneSurrogate = /\p{Surrogate}/u

/** Initial size of the buffer that a `Writer` reuses. The size doubles when the buffer is full. */
const firstBytes = 8192
/** A buffer larger than this is not reused. */
const reusedBytesMax = 1 << 20

const permittedTypes =
  'only null, undefined, booleans, numbers, bigints, strings, Date, Uint8Array, arrays, plain objects, Map and Set ' +
  'can be sent and stored'

/** Writes scalars, and the beginnings of containers. */
export class Writer {
  readonly path: unknown[] = []
  readonly #depthMax: number
  #buffer = Buffer.allocUnsafeSlow(firstBytes)
  #position = 0

  constructor(depthMax: number) {
    this.#depthMax = depthMax
  }

  get position(): number {
    return this.#position
  }

  /** Starts over. The caller fills the first `room` bytes. */
  begin(room = 0): void {
    this.#position = room
  }

  /**
   * Returns what was written. Copies short results into Node's buffer pool, which is faster than new memory.
   */
  takeBytes(): Uint8Array {
    const buffer = this.#buffer
    if (buffer.length > reusedBytesMax) {
      return new Uint8Array(buffer.buffer, buffer.byteOffset, this.#position)
    }
    const bytes = Buffer.allocUnsafe(this.#position)
    buffer.copy(bytes, 0, 0, this.#position)
    return new Uint8Array(bytes.buffer, bytes.byteOffset, this.#position)
  }

  /** Must be called after `takeBytes`, and after an error. */
  release(): void {
    if (this.#buffer.length > reusedBytesMax) this.#buffer = Buffer.allocUnsafeSlow(firstBytes)
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length)
    this.#buffer.set(bytes, this.#position)
    this.#position += bytes.length
  }

  primitive(value: unknown): void {
    this.#reserve(16)
    if (typeof value === 'number') this.#number(value)
    else if (typeof value === 'string') this.string(value)
    else this.#rare(value)
  }

  string(value: string): void {
    if (value.length > shortString || !this.#shortAscii(value)) this.#longString(value)
  }

  bytes(value: Uint8Array): void {
    this.head(tag.bytes, value.length)
    this.raw(value)
  }

  date(value: Date): void {
    this.#reserve(16)
    this.#byte(tag.date)
    this.#position = this.#buffer.writeDoubleLE(value.getTime(), this.#position)
  }

  head(kind: number, length: number): void {
    this.#reserve(16)
    this.#byte(kind)
    let rest = length
    while (rest >= 0x80) {
      this.#byte((rest & 0x7f) | 0x80)
      rest >>>= 7
    }
    this.#byte(rest)
  }

  /** Like `head`, but leaves the length to the caller. */
  headWithoutCount(kind: number): void {
    this.#reserve(1)
    this.#byte(kind)
  }

  /** Writes the head of a plain object, and returns its keys. */
  objectHead(value: object): readonly string[] {
    const prototype = localPrototype(value)
    if (prototype !== Object.prototype && prototype !== null) this.fail(describeInstance(prototype))
    if (Object.getOwnPropertySymbols(value).length > 0) this.fail('an object with symbols as keys')
    const keys = Object.keys(value)
    this.head(prototype === null ? tag.bare : tag.object, keys.length)
    return keys
  }

  /** Returns an item of an array, and rejects a hole. */
  item(array: readonly unknown[], at: number): unknown {
    const item = array[at]
    if (item === undefined && !(at in array)) this.fail(`an array with a hole at ${at}`)
    return item
  }

  checkDepth(): void {
    if (this.path.length >= this.#depthMax) {
      this.fail(`nested deeper than ${this.#depthMax} levels`, 'perhaps it contains itself')
    }
  }

  fail(what: string, reason: string = permittedTypes): never {
    const where = this.path.length === 0 ? 'The value itself' : `The value at ${describePath(this.path)}`
    throw new QuorateError('Unserializable', `${where} is ${what}: ${reason}`)
  }

  #reserve(bytes: number): void {
    const buffer = this.#buffer
    if (this.#position + bytes <= buffer.length) return
    this.#buffer = Buffer.allocUnsafeSlow(Math.max(buffer.length * 2, this.#position + bytes))
    buffer.copy(this.#buffer, 0, 0, this.#position)
  }

  #byte(byte: number): void {
    this.#buffer[this.#position++] = byte
  }

  #rare(value: unknown): void {
    if (value === null) this.#byte(tag.null)
    else if (value === undefined) this.#byte(tag.undefined)
    else if (value === false) this.#byte(tag.false)
    else if (value === true) this.#byte(tag.true)
    else if (typeof value === 'bigint') this.#bigint(value)
    else this.fail(`a ${typeof value}`)
  }

  /** Writes hexadecimal digits. Parsing a long bigint from decimal digits would take much more time. */
  #bigint(value: bigint): void {
    this.#byte(tag.bigint)
    this.string(value.toString(16))
  }

  #number(value: number): void {
    if ((value | 0) !== value || Object.is(value, -0)) {
      this.#byte(tag.float64)
      // There are many bit patterns for NaN, and equal values must have equal bytes.
      this.#position = this.#buffer.writeDoubleLE(Number.isNaN(value) ? Number.NaN : value, this.#position)
    } else if (value >= 0 && value < firstTag) {
      this.#byte(value)
    } else {
      this.#byte(tag.int32)
      this.#position = this.#buffer.writeInt32LE(value, this.#position)
    }
  }

  /** Writes a short string. If the string is not ASCII, writes nothing and returns false. */
  #shortAscii(value: string): boolean {
    const start = this.#position
    this.#reserve(value.length + 16)
    this.#byte(tag.string)
    this.#byte(value.length)
    for (let at = 0; at < value.length; at++) {
      const code = value.charCodeAt(at)
      if (code >= 0x80) {
        this.#position = start
        return false
      }
      this.#byte(code)
    }
    return true
  }

  #longString(value: string): void {
    const encoding = loneSurrogate.test(value) ? 'utf16le' : 'utf8'
    const bytes = Buffer.byteLength(value, encoding)
    this.head(encoding === 'utf8' ? tag.string : tag.utf16, bytes)
    this.#reserve(bytes)
    this.#position += this.#buffer.write(value, this.#position, bytes, encoding)
  }
}

/** A class can describe its instances for error messages: its prototype has the text under this symbol. */
export const describedAs: unique symbol = Symbol('describedAs')

interface Described {
  readonly [describedAs]?: string
  readonly constructor?: { name?: string }
}

/** Describes an object that cannot be encoded, by its prototype: `'an instance of Account'`. */
export function describeInstance(prototype: Described): string {
  if (prototype[describedAs] !== undefined) return prototype[describedAs]
  const name = prototype.constructor?.name
  return name === 'Promise' ? 'a promise' : `an instance of ${name ?? 'a class'}`
}

/** Describes the place of a value by the keys that lead to it: `.users[0].name`. */
export function describePath(path: readonly unknown[]): string {
  const shown = path.length > 12 ? [...path.slice(0, 12), '…'] : path
  return shown.map((step) => (typeof step === 'string' ? `.${step}` : `[${describeStep(step)}]`)).join('')
}

const describeStep = (step: unknown): string =>
  typeof step === 'object' || typeof step === 'function' ? typeof step : String(step)

const writer = new Writer(depthMax)

/**
 * Encodes a value: null, undefined, a boolean, number, bigint, string, Date or Uint8Array, or an array, plain
 * object, Map or Set of such values. For an immer draft, encodes its current content.
 *
 * @throws {QuorateError} `Unserializable`: the message says what cannot be encoded, and where it is
 */
export const encode = (value: unknown): Uint8Array => encodeAll([value])

/** Encodes several values one after the other. The caller fills the first `room` bytes of the result. */
export function encodeAll(values: readonly unknown[], room = 0): Uint8Array {
  writer.begin(room)
  writer.path.length = 0
  try {
    for (const value of values) write(value)
    return writer.takeBytes()
  } finally {
    writer.release()
  }
}

let sortsKeys = false

/** Like `encodeAll`, but objects that differ only in the order of their keys get the same bytes. */
export function encodeCanonical(values: readonly unknown[]): Uint8Array {
  sortsKeys = true
  try {
    return encodeAll(values)
  } finally {
    sortsKeys = false
  }
}

function write(value: unknown): void {
  if (typeof value === 'object' && value !== null) writeObject(value)
  else writer.primitive(value)
}

function writeObject(value: object): void {
  writer.checkDepth()
  if (Array.isArray(value)) writeArray(value)
  else if (isMap(value)) writeMap(value)
  else if (isSet(value)) writeSet(value)
  else if (isBytes(value)) writer.bytes(value)
  else if (isDate(value)) writer.date(value)
  else writePlainObject(value)
}

function writeArray(value: readonly unknown[]): void {
  writer.head(tag.array, value.length)
  for (let at = 0; at < value.length; at++) writeAt(at, writer.item(value, at))
}

function writeMap(value: ReadonlyMap<unknown, unknown>): void {
  writer.head(tag.map, value.size)
  for (const [key, item] of value) {
    writeAt(key, key)
    writeAt(key, item)
  }
}

function writeSet(value: ReadonlySet<unknown>): void {
  writer.head(tag.set, value.size)
  for (const item of value) writeAt(item, item)
}

function writePlainObject(value: object): void {
  const keys = writer.objectHead(value)
  for (const key of sortsKeys ? keys.toSorted() : keys) {
    writer.string(key)
    writeAt(key, (value as Record<string, unknown>)[key])
  }
}

function writeAt(step: unknown, value: unknown): void {
  writer.path.push(step)
  write(value)
  writer.path.pop()
}
