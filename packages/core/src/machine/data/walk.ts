// Validates, hashes, measures and optionally copies a value in a single pass, called a walk. Getting the same
// results by encoding and decoding the value would take several times as long.
//
// Values with the same encoding have the same hash. The hash is part of the state format, so it must not
// depend on the version of Node.js or on the host's byte order.

import { freeze } from 'immer'
import { mix } from '../../digest.ts'
import { QuorateError } from '../../errors.ts'
import { isBytes, isDate, isMap, isSet, localPrototype } from '../../realms.ts'
import { peekDraft } from '../run/drafts.ts'
import { setProperty } from './decode.ts'
import { encode } from './encode.ts'
import { depthMax, tag } from './format.ts'
import { collectionBytes, estimateBytes, estimateShapeBytes, hashEntryBytes, wideCharacter } from './size.ts'

/** V8 stores a substring of at least this length as a reference to its parent, which then stays in memory. */
const slicedLengthMin = 13

/** Longer strings are faster to hash and to copy as bytes. */
const shortStringLengthMax = 256

// The hash has two 32-bit halves, each with its own seed and odd multiplier.
const lowSeed = 0x9e3779b9 | 0
const highSeed = 0x85ebca6b | 0
const lowMultiplier = 0x9e3779b1
const highMultiplier = 0x5f356495

const wordBytes = 4

/** Hashed in place of NaN, which has many bit patterns although equal values must have equal hashes. */
const nanWord = -1

const floatBits = new DataView(new ArrayBuffer(8))

/** Accumulates the hash and the estimated memory of the values that it visits. */
export class Walk {
  /** The sum of `estimateBytes` over the values visited so far. */
  bytes = 0

  /** Whether any of them contains a Date or a byte array. */
  hasMutable = false

  readonly #isCopying: boolean
  #low = lowSeed
  #high = highSeed
  #root: unknown

  constructor(mode: 'copy' | 'measure') {
    this.#isCopying = mode === 'copy'
  }

  /**
   * The lower 32 bits of the hash. Together with `high`, it is a bijection of the internal state in which
   * every bit depends on the whole state.
   */
  get low(): number {
    return mix((this.#low + this.high) | 0)
  }

  /** The upper 32 bits of the hash. */
  get high(): number {
    return mix(this.#high ^ this.#low)
  }

  /**
   * Adds a value to the hash and to `bytes`. In `copy` mode, returns a frozen copy that shares no memory with
   * the value. In `measure` mode, the result must be ignored.
   *
   * @throws {QuorateError} `Unserializable` if `encode` would reject the value
   */
  visit<T>(value: T): T {
    this.#root = value
    return this.#visitValue(value, 0) as T
  }

  #visitValue(value: unknown, depth: number): unknown {
    if (typeof value === 'string') return this.#visitString(value)
    if (typeof value === 'object' && value !== null) return this.#visitObject(peekDraft(value), depth + 1)

    if (typeof value === 'number') this.#hashNumber(value)
    else if (value === null) this.#hashWord(tag.null)
    else if (value === undefined) this.#hashWord(tag.undefined)
    else if (typeof value === 'boolean') this.#hashWord(value ? tag.true : tag.false)
    else if (typeof value === 'bigint') this.#hashCharacters(tag.bigint, value.toString(16))
    else this.#throwUnserializable()

    this.bytes += estimateBytes(value)
    return value
  }

  #visitObject(value: object, depth: number): unknown {
    if (depth > depthMax) this.#throwUnserializable()

    if (Array.isArray(value)) return this.#visitArray(value, depth)
    if (Object.getPrototypeOf(value) === Object.prototype) {
      return this.#visitProperties(tag.object, value, depth)
    }
    if (isMap(value)) return this.#visitMap(value, depth)
    if (isSet(value)) return this.#visitSet(value, depth)
    if (isBytes(value)) return this.#visitByteArray(value)
    if (isDate(value)) return this.#visitDate(value)

    // The object is still plain if it comes from another realm or has no prototype.
    const prototype = localPrototype(value)
    if (prototype === Object.prototype) return this.#visitProperties(tag.object, value, depth)
    if (prototype === null) return this.#visitProperties(tag.bare, value, depth)
    return this.#throwUnserializable()
  }

  #visitProperties(kind: number, object: object, depth: number): unknown {
    let copy: Record<string, unknown> | null = null
    if (this.#isCopying) {
      if (Object.getOwnPropertySymbols(object).length > 0) this.#throwUnserializable()
      copy = kind === tag.bare ? Object.create(null) : {}
    }

    const keys = Object.keys(object)
    this.#hashTagged(kind, keys.length)
    this.bytes += estimateShapeBytes(keys)

    for (const key of keys) {
      this.#hashCharacters(tag.string, key)
      const valueCopy = this.#visitValue((object as Record<string, unknown>)[key], depth)
      if (copy !== null) setProperty(copy, key, valueCopy)
    }
    return copy && Object.freeze(copy)
  }

  #visitArray(array: readonly unknown[], depth: number): unknown {
    this.#hashTagged(tag.array, array.length)
    this.bytes += collectionBytes

    const copy: unknown[] | null = this.#isCopying ? [] : null
    for (let index = 0; index < array.length; index++) {
      const item = array[index]
      const isHole = item === undefined && !(index in array)
      if (isHole) this.#throwUnserializable()

      const itemCopy = this.#visitValue(item, depth)
      copy?.push(itemCopy)
    }
    return copy && Object.freeze(copy)
  }

  #visitMap(map: ReadonlyMap<unknown, unknown>, depth: number): unknown {
    const entries = [...map]
    this.#hashTagged(tag.map, entries.length)
    this.bytes += collectionBytes + entries.length * hashEntryBytes

    const copy = new Map<unknown, unknown>()
    for (const [key, value] of entries) {
      copy.set(this.#visitValue(key, depth), this.#visitValue(value, depth))
    }
    return freeze(copy)
  }

  #visitSet(set: ReadonlySet<unknown>, depth: number): unknown {
    const items = [...set]
    this.#hashTagged(tag.set, items.length)
    this.bytes += collectionBytes + items.length * hashEntryBytes

    const copy = new Set<unknown>()
    for (const item of items) copy.add(this.#visitValue(item, depth))
    return freeze(copy)
  }

  #visitByteArray(value: Uint8Array): unknown {
    this.hasMutable = true
    this.#hashBytes(tag.bytes, value)
    this.bytes += estimateBytes(value)
    return this.#isCopying ? new Uint8Array(value) : null
  }

  #visitDate(value: Date): unknown {
    const copy = new Date(value.getTime())

    this.hasMutable = true
    this.#hashWord(tag.date)
    this.#hashNumber(copy.getTime())
    this.bytes += collectionBytes
    return copy
  }

  #visitString(value: string): string {
    this.bytes += estimateBytes(value)
    if (value.length > shortStringLengthMax) return this.#visitLongString(value)

    this.#hashCharacters(tag.string, value)
    if (!this.#isCopying || value.length < slicedLengthMin) return value

    // Detach the string from any parent. `join` writes a new string, whereas `+` only refers to its parts.
    return [value[0], value.slice(1)].join('')
  }

  #visitLongString(value: string): string {
    const encoding = wideCharacter.test(value) ? 'utf16le' : 'latin1'
    const bytes = Buffer.from(value, encoding)

    this.#hashBytes(encoding === 'latin1' ? tag.string : tag.utf16, bytes)
    return this.#isCopying ? bytes.toString(encoding) : value
  }

  #hashNumber(value: number): void {
    const isInt32 = (value | 0) === value && !Object.is(value, -0)

    if (isInt32) {
      this.#hashTagged(tag.int32, value)
    } else if (Number.isNaN(value)) {
      this.#hashTagged(tag.float64, nanWord)
    } else {
      floatBits.setFloat64(0, value)
      this.#hashTagged(tag.float64, floatBits.getInt32(0))
      this.#hashWord(floatBits.getInt32(wordBytes))
    }
  }

  /** Packs two UTF-16 code units into each word. */
  #hashCharacters(kind: number, value: string): void {
    const { length } = value
    this.#hashTagged(kind, length)

    // Local variables stay in registers, whereas fields would be read and written for each word.
    let low = this.#low
    let high = this.#high
    for (let index = 0; index < length; index += 2) {
      const first = value.charCodeAt(index)
      const second = index + 1 < length ? value.charCodeAt(index + 1) : 0
      const word = first | (second << 16)
      low = updateLow(low, word)
      high = updateHigh(high, word)
    }
    this.#low = low
    this.#high = high
  }

  /** Hashes whole little-endian words, and then the remaining bytes one by one. */
  #hashBytes(kind: number, { buffer, byteOffset, length }: Uint8Array): void {
    const view = new DataView(buffer, byteOffset, length)
    const wordsEnd = length & ~(wordBytes - 1)

    this.#hashTagged(kind, length)

    let low = this.#low
    let high = this.#high
    for (let offset = 0; offset < wordsEnd; offset += wordBytes) {
      const word = view.getInt32(offset, true)
      low = updateLow(low, word)
      high = updateHigh(high, word)
    }
    this.#low = low
    this.#high = high

    for (let offset = wordsEnd; offset < length; offset++) this.#hashWord(view.getUint8(offset))
  }

  #hashTagged(kind: number, word: number): void {
    this.#hashWord(kind)
    this.#hashWord(word)
  }

  /** Each half is updated by a bijection, so values that differ in a single word differ in both halves. */
  #hashWord(word: number): void {
    this.#low = updateLow(this.#low, word)
    this.#high = updateHigh(this.#high, word)
  }

  #throwUnserializable(): never {
    // Let the encoder throw, because its error says what is wrong and where. Tracking the path here would
    // slow down every walk.
    encode(this.#root)

    // The encoder found nothing wrong, so it must have seen a different value.
    throw new QuorateError('Unserializable', 'The value changes while it is read: remove its getters')
  }
}

function updateLow(low: number, word: number): number {
  const product = Math.imul(low ^ word, lowMultiplier)
  return product ^ (product >>> 15)
}

function updateHigh(high: number, word: number): number {
  const product = Math.imul(high ^ word, highMultiplier)
  return product ^ (product >>> 13)
}

/** Hashes and measures values without copying them. */
export function walkAll(...values: readonly unknown[]): Walk {
  const walk = new Walk('measure')
  for (const value of values) walk.visit(value)
  return walk
}
