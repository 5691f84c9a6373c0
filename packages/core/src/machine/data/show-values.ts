// Converts values, such as a state or a command's input, to JSON and to text. In JSON, a value such as a Map
// becomes an object with one key that starts with a dollar sign. The text is like that of `util.inspect`.

import { inspect } from 'node:util'
import { isBytes, isDate, isMap, isSet, localPrototype } from '../../realms.ts'

interface TableLike extends Iterable<readonly [string, unknown]> {
  readonly size: number
}

/** Checks the name of the class, because the machine may have loaded another copy of `@quorate/core`. */
export function isTable(value: object): value is TableLike {
  return value.constructor?.name === 'Table' && 'range' in value && Symbol.iterator in value
}

/**
 * Converts a value so that `JSON.stringify` loses nothing.
 *
 * @param lengthMax approximate limit for the characters of JSON. If the value needs more, long strings are
 * cut and end with `…`, and `{ $more: 5 }` stands for five parts that are left out
 */
export const asJson = (value: unknown, lengthMax: number = Number.POSITIVE_INFINITY): unknown =>
  new JsonConverter(lengthMax).convert(value)

class JsonConverter {
  /** Number of characters that are left. It can become negative. */
  #left: number

  constructor(lengthMax: number) {
    this.#left = lengthMax
  }

  convert(value: unknown): unknown {
    this.#left -= 1
    if (typeof value === 'string') return this.#text(value)
    if (typeof value === 'number') {
      return isPlainNumber(value) ? value : { $number: String(Object.is(value, -0) ? '-0' : value) }
    }
    if (typeof value === 'bigint') return { $bigint: String(value) }
    if (value === undefined) return { $undefined: true }
    if (typeof value !== 'object' || value === null) return value
    if (Array.isArray(value)) return this.#list(value, value.length)
    if (isBytes(value)) return { $bytes: this.#text(hex(value.subarray(0, Math.max(1, this.#left)))) }
    if (isDate(value)) return { $date: Number.isNaN(value.getTime()) ? null : value.toISOString() }
    if (isMap(value)) return { $map: this.#list(value, value.size) }
    if (isSet(value)) return { $set: this.#list(value, value.size) }
    if (isTable(value)) return { $table: this.#list(value, value.size) }
    return this.#object(value)
  }

  /**
   * Uses at most half of the characters that are left, so that one long text does not displace all later
   * parts.
   */
  #text(text: string): string {
    const shown = text.slice(0, Math.max(0, this.#left / 2))
    this.#left -= shown.length
    return shown.length < text.length ? `${shown}…` : text
  }

  #list(values: Iterable<unknown>, size: number): unknown[] {
    const list: unknown[] = []
    for (const value of values) {
      if (this.#left <= 0) return [...list, { $more: size - list.length }]
      list.push(this.convert(value))
    }
    return list
  }

  #object(value: object): object {
    const entries = Object.entries(value)
    const shown: [name: string, part: unknown][] = []
    for (const [name, part] of entries) {
      if (this.#left <= 0) return Object.fromEntries([...shown, ['$more', entries.length - shown.length]])
      this.#left -= name.length
      shown.push([name, this.convert(part)])
    }
    const object = Object.fromEntries(shown)
    return entries.some(([name]) => name.startsWith('$')) ? { $object: object } : object
  }
}

const isPlainNumber = (value: number): boolean => Number.isFinite(value) && !Object.is(value, -0)

/** Returns JSON if it can represent the value, and otherwise text as `util.inspect` does. */
export function asText(value: unknown): string {
  if (isPlain(value)) return JSON.stringify(value, null, 2)
  const whole = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: 110, compact: 3 }
  return inspect(shown(value, Number.POSITIVE_INFINITY), whole)
}

/** Returns a value on one line, shortened if necessary. */
export function asBrief(value: unknown): string {
  const oneLine = { breakLength: Number.POSITIVE_INFINITY, compact: true }
  return inspect(shown(value, 100), { depth: 5, maxArrayLength: 20, maxStringLength: 200, ...oneLine })
}

function isPlain(value: unknown): boolean {
  if (typeof value === 'number') return isPlainNumber(value)
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true
  if (Array.isArray(value)) return value.every(isPlain)
  if (typeof value !== 'object' || localPrototype(value) !== Object.prototype) return false
  return Object.values(value).every(isPlain)
}

/**
 * Prepares a value for `util.inspect`. Tables become Maps. Byte arrays are shown up to `bytesMax`, in
 * hexadecimal.
 */
function shown(value: unknown, bytesMax: number): unknown {
  const inner = (each: unknown): unknown => shown(each, bytesMax)
  if (typeof value !== 'object' || value === null || isDate(value)) return value
  if (Array.isArray(value)) return value.map(inner)
  if (isBytes(value)) return { [inspect.custom]: () => bytesText(value, bytesMax) }
  if (isMap(value)) return new Map([...value].map(([key, each]) => [inner(key), inner(each)]))
  if (isSet(value)) return new Set([...value].map(inner))
  if (isTable(value)) return new Map([...value].map(([key, each]) => [key, inner(each)]))
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, inner(each)]))
}

function bytesText(value: Uint8Array, bytesMax: number): string {
  const cut = value.length > bytesMax ? '…' : ''
  return `bytes(${value.length}) ${hex(value.subarray(0, bytesMax))}${cut}`
}

const hex = ({ buffer, byteOffset, byteLength }: Uint8Array): string =>
  Buffer.from(buffer, byteOffset, byteLength).toString('hex')
