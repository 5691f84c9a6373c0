// Checks, hashes, measures and copies a value in one pass. Encoding and decoding it would take several times
// as long.

import { freeze } from 'immer'
import { mix } from '../../digest.ts'
import { QuorateError } from '../../errors.ts'
import { isBytes, isDate, isMap, isSet, localPrototype } from '../../realms.ts'
import { setProperty } from './decode.ts'
import { encode } from './encode.ts'
import { depthMax, tag } from './format.ts'
import { collectionBytes, entryBytes, estimateBytes, shapeBytes, wideCharacter } from './size.ts'

/** V8 copies shorter parts of a string. Longer ones refer to the whole string, and keep it in memory. */
const slicedLengthMin = 13

/** Longer strings are faster to hash and to copy as bytes. */
const shortStringMax = 256

const scratch = new DataView(new ArrayBuffer(8))

/**
 * Visits values, and sums up their hash and their memory. Values have the same hash if they have the same
 * encoding. It belongs to the format of the state, so it must not depend on the version of Node.js or on the
 * host's byte order.
 */
export class Walk {
  /** The sum of `estimateBytes` for the values so far. */
  bytes = 0
  readonly #copies: boolean
  #low = 0x9e3779b9 | 0
  #high = 0x85ebca6b | 0
  #root: unknown

  /** @param copies whether `visit` returns a frozen copy that shares no memory with the value */
  constructor(copies: boolean) {
    this.#copies = copies
  }

  /**
   * The lower 32 bits of the hash. Both halves together are a bijection of the state, and each bit depends on
   * all of it.
   */
  get low(): number {
    return mix((this.#low + this.high) | 0)
  }

  get high(): number {
    return mix(this.#high ^ this.#low)
  }

  /** @throws {QuorateError} `Unserializable`: `encode` would reject the value */
  visit<T>(value: T): T {
    this.#root = value
    return this.#value(value, 0) as T
  }

  #value(value: unknown, depth: number): unknown {
    if (typeof value === 'string') return this.#string(value)
    if (typeof value === 'object' && value !== null) return this.#object(value, depth + 1)
    if (typeof value === 'number') this.#number(value)
    else if (value === null) this.#word(tag.null)
    else if (value === undefined) this.#word(tag.undefined)
    else if (typeof value === 'boolean') this.#word(value ? tag.true : tag.false)
    else if (typeof value === 'bigint') this.#characters(tag.bigint, value.toString(16))
    else this.#reject()
    this.bytes += estimateBytes(value)
    return value
  }

  #object(value: object, depth: number): unknown {
    if (depth > depthMax) this.#reject()
    if (Array.isArray(value)) return this.#array(value, depth)
    if (Object.getPrototypeOf(value) === Object.prototype) return this.#properties(value, false, depth)
    if (isMap(value)) return this.#map(value, depth)
    if (isSet(value)) return this.#set(value, depth)
    if (isBytes(value)) return this.#byteArray(value)
    if (isDate(value)) return this.#date(value)
    const prototype = localPrototype(value)
    if (prototype !== Object.prototype && prototype !== null) this.#reject()
    return this.#properties(value, prototype === null, depth)
  }

  #properties(value: object, isBare: boolean, depth: number): unknown {
    const copy: Record<string, unknown> | null = this.#copies ? (isBare ? Object.create(null) : {}) : null
    if (copy !== null && Object.getOwnPropertySymbols(value).length > 0) this.#reject()
    const keys = Object.keys(value)
    this.#head(isBare ? tag.bare : tag.object, keys.length)
    this.bytes += shapeBytes(keys)
    for (const key of keys) {
      this.#characters(tag.string, key)
      const item = this.#value((value as Record<string, unknown>)[key], depth)
      if (copy !== null) setProperty(copy, key, item)
    }
    return copy && Object.freeze(copy)
  }

  #array(value: readonly unknown[], depth: number): unknown {
    const copy: unknown[] | null = this.#copies ? [] : null
    this.#head(tag.array, value.length)
    this.bytes += collectionBytes
    for (let at = 0; at < value.length; at++) {
      const given = value[at]
      if (given === undefined && !(at in value)) this.#reject()
      const item = this.#value(given, depth)
      copy?.push(item)
    }
    return copy && Object.freeze(copy)
  }

  #map(value: ReadonlyMap<unknown, unknown>, depth: number): unknown {
    const entries = this.#listEntries(tag.map, value)
    return freeze(new Map(entries.map(([key, item]) => [this.#value(key, depth), this.#value(item, depth)])))
  }

  #set(value: ReadonlySet<unknown>, depth: number): unknown {
    return freeze(new Set(this.#listEntries(tag.set, value).map((item) => this.#value(item, depth))))
  }

  #listEntries<Entry>(kind: number, value: Iterable<Entry>): Entry[] {
    const entries = [...value]
    this.#head(kind, entries.length)
    this.bytes += collectionBytes + entries.length * entryBytes
    return entries
  }

  #byteArray(value: Uint8Array): unknown {
    this.#octets(tag.bytes, value)
    this.bytes += estimateBytes(value)
    return this.#copies && new Uint8Array(value)
  }

  #date(value: Date): unknown {
    const copy = new Date(value.getTime())
    this.#word(tag.date)
    this.#number(copy.getTime())
    this.bytes += collectionBytes
    return copy
  }

  #number(value: number): void {
    if ((value | 0) === value && !Object.is(value, -0)) this.#head(tag.int32, value)
    // There are many bit patterns for NaN, and equal values must have equal hashes.
    else if (Number.isNaN(value)) this.#head(tag.float64, -1)
    else {
      scratch.setFloat64(0, value)
      this.#head(tag.float64, scratch.getInt32(0))
      this.#word(scratch.getInt32(4))
    }
  }

  #string(value: string): string {
    this.bytes += estimateBytes(value)
    if (value.length > shortStringMax) return this.#longString(value)
    this.#characters(tag.string, value)
    // `join` writes a new string, whereas `+` would only refer to its parts.
    return this.#copies && value.length >= slicedLengthMin ? [value[0], value.slice(1)].join('') : value
  }

  #longString(value: string): string {
    const encoding = wideCharacter.test(value) ? 'utf16le' : 'latin1'
    const bytes = Buffer.from(value, encoding)
    this.#octets(encoding === 'latin1' ? tag.string : tag.utf16, bytes)
    return this.#copies ? bytes.toString(encoding) : value
  }

  #characters(kind: number, value: string): void {
    const { length } = value
    this.#head(kind, length)
    for (let at = 0; at < length; at += 2) {
      this.#word(value.charCodeAt(at) | (at + 1 < length ? value.charCodeAt(at + 1) << 16 : 0))
    }
  }

  #octets(kind: number, { buffer, byteOffset, length }: Uint8Array): void {
    const view = new DataView(buffer, byteOffset, length)
    const whole = length & ~3
    this.#head(kind, length)
    for (let at = 0; at < whole; at += 4) this.#word(view.getInt32(at, true))
    for (let at = whole; at < length; at++) this.#word(view.getUint8(at))
  }

  #head(kind: number, word: number): void {
    this.#word(kind)
    this.#word(word)
  }

  /** Mixes a word into each half by a bijection. So if two values differ in one word, both halves differ. */
  #word(word: number): void {
    const low = Math.imul(this.#low ^ word, 0x9e3779b1)
    const high = Math.imul(this.#high ^ word, 0x5f356495)
    this.#low = low ^ (low >>> 15)
    this.#high = high ^ (high >>> 13)
  }

  /**
   * The encoder's error names the fault and its place. Keeping track of the place here would slow down each
   * walk.
   */
  #reject(): never {
    encode(this.#root)
    throw new QuorateError('Unserializable', 'The value changes while it is read: remove its getters')
  }
}

/** Hashes and measures values without copying them. */
export function walkAll(...values: readonly unknown[]): Walk {
  const walk = new Walk(false)
  for (const value of values) walk.visit(value)
  return walk
}
