// Renders values, such as a state or a command's input, as JSON or as text in the style of `util.inspect`.
//
// A value that JSON cannot represent becomes an object with a single key that starts with a dollar sign, such
// as `{ $map: [['a', 1]] }`. To keep this unambiguous, an ordinary object with such a key is wrapped in
// `{ $object: … }`.

import { type InspectOptions, inspect } from 'node:util'
import { isBytes, isDate, isMap, isSet, localPrototype } from '../../realms.ts'

const fullTextOptions: InspectOptions = {
  depth: null,
  maxArrayLength: null,
  maxStringLength: null,
  breakLength: 110,
  compact: 3,
}

const briefOptions: InspectOptions = {
  depth: 5,
  maxArrayLength: 20,
  maxStringLength: 200,
  breakLength: Number.POSITIVE_INFINITY,
  compact: true,
}

/** `asBrief` truncates byte arrays to this length. */
const briefBytesMax = 100

interface TableLike extends Iterable<readonly [string, unknown]> {
  readonly size: number
}

/** Avoids `instanceof`, because the machine may have loaded a different copy of `@quorate/core`. */
export function isTable(value: object): value is TableLike {
  return value.constructor?.name === 'Table' && 'range' in value && Symbol.iterator in value
}

/**
 * Converts a value so that `JSON.stringify` loses nothing.
 *
 * @param lengthMax approximate limit on the length of the JSON. To stay within it, long strings are truncated
 * with `…`, and omitted items are replaced by their number, as in `{ $more: 5 }`
 */
export const asJson = (value: unknown, lengthMax: number = Number.POSITIVE_INFINITY): unknown =>
  new JsonConverter(lengthMax).convert(value)

/** Renders a value in full: as JSON if that loses nothing, and otherwise as `util.inspect` does. */
export function asText(value: unknown): string {
  if (isJsonValue(value)) return JSON.stringify(value, null, 2)
  return inspect(toInspectable(value, Number.POSITIVE_INFINITY), fullTextOptions)
}

/** Renders a value on one line, shortened if necessary. */
export function asBrief(value: unknown): string {
  return inspect(toInspectable(value, briefBytesMax), briefOptions)
}

class JsonConverter {
  /** Number of characters still available. May become negative. */
  #budget: number

  constructor(lengthMax: number) {
    this.#budget = lengthMax
  }

  convert(value: unknown): unknown {
    this.#budget -= 1

    if (typeof value === 'string') return this.#truncate(value)
    if (typeof value === 'number') return convertNumber(value)
    if (typeof value === 'bigint') return { $bigint: String(value) }
    if (value === undefined) return { $undefined: true }
    if (typeof value !== 'object' || value === null) return value

    if (Array.isArray(value)) return this.#convertItems(value, value.length)
    if (isBytes(value)) return { $bytes: this.#convertBytes(value) }
    if (isDate(value)) return { $date: Number.isNaN(value.getTime()) ? null : value.toISOString() }
    if (isMap(value)) return { $map: this.#convertItems(value, value.size) }
    if (isSet(value)) return { $set: this.#convertItems(value, value.size) }
    if (isTable(value)) return { $table: this.#convertItems(value, value.size) }
    return this.#convertProperties(value)
  }

  /** Spends at most half of the budget, so that one long string cannot crowd out everything after it. */
  #truncate(text: string): string {
    const shown = text.slice(0, Math.max(0, this.#budget / 2))
    this.#budget -= shown.length
    return shown.length < text.length ? `${shown}…` : text
  }

  #convertBytes(bytes: Uint8Array): string {
    // Keep at least one byte, so that the result is marked as truncated even if the budget is used up.
    const prefix = bytes.subarray(0, Math.max(1, this.#budget))
    return this.#truncate(toHex(prefix))
  }

  #convertItems(items: Iterable<unknown>, count: number): unknown[] {
    const converted: unknown[] = []
    for (const item of items) {
      if (this.#budget <= 0) return [...converted, { $more: count - converted.length }]
      converted.push(this.convert(item))
    }
    return converted
  }

  #convertProperties(object: object): object {
    const entries = Object.entries(object)
    const converted: [name: string, value: unknown][] = []

    for (const [name, value] of entries) {
      if (this.#budget <= 0) {
        converted.push(['$more', entries.length - converted.length])
        return Object.fromEntries(converted)
      }

      this.#budget -= name.length
      converted.push([name, this.convert(value)])
    }

    const result = Object.fromEntries(converted)
    const needsWrapping = entries.some(([name]) => name.startsWith('$'))
    return needsWrapping ? { $object: result } : result
  }
}

function convertNumber(value: number): unknown {
  if (isJsonNumber(value)) return value
  return { $number: Object.is(value, -0) ? '-0' : String(value) }
}

function isJsonNumber(value: number): boolean {
  return Number.isFinite(value) && !Object.is(value, -0)
}

function isJsonValue(value: unknown): boolean {
  if (typeof value === 'number') return isJsonNumber(value)
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true
  if (Array.isArray(value)) return value.every(isJsonValue)

  const isPlainObject = typeof value === 'object' && localPrototype(value) === Object.prototype
  return isPlainObject && Object.values(value).every(isJsonValue)
}

/**
 * Prepares a value for `util.inspect`. Tables become Maps, and byte arrays show their first `bytesMax` bytes
 * in hexadecimal.
 */
function toInspectable(value: unknown, bytesMax: number): unknown {
  if (typeof value !== 'object' || value === null || isDate(value)) return value

  const convert = (item: unknown): unknown => toInspectable(item, bytesMax)
  const convertEntry = ([key, item]: readonly [unknown, unknown]) => [convert(key), convert(item)] as const

  if (Array.isArray(value)) return value.map(convert)
  if (isBytes(value)) return { [inspect.custom]: () => formatBytes(value, bytesMax) }
  if (isSet(value)) return new Set([...value].map(convert))
  if (isMap(value) || isTable(value)) return new Map([...value].map(convertEntry))
  return Object.fromEntries(Object.entries(value).map(convertEntry))
}

function formatBytes(bytes: Uint8Array, bytesMax: number): string {
  const ellipsis = bytes.length > bytesMax ? '…' : ''
  return `bytes(${bytes.length}) ${toHex(bytes.subarray(0, bytesMax))}${ellipsis}`
}

function toHex({ buffer, byteOffset, byteLength }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString('hex')
}
