// Converts a value from a map, the store or the shell to the type that its schema declares. This is the only
// converter, for both `liveConfig` and settings.

import { isUtf8 } from 'node:buffer'
import { durationForm, parseDuration, parseSize } from '@quorate/util'
import type { Shape } from './shape.ts'

/** A converted value, or the reason why there is none. The reason never contains the value. */
export type Conversion =
  | { readonly value: unknown; readonly reason?: undefined }
  | { readonly value?: undefined; readonly reason: string }

/**
 * Returns the first reading of `given` that has one of the shape's types. The schema gets nothing else, so
 * that a lenient one such as `z.coerce.boolean()` cannot misread a string.
 *
 * @param name the last part of the key. It says whether a number is a duration, as `ttlMs` does, or a size,
 * as `bytesMax` does
 */
export function convertValue(name: string, shape: Shape, given: unknown, depth = 0): Conversion {
  if (shape.isPreprocessed || given === null) return { value: given }

  const value = chooseReading(name, shape, given, depth)
  if (value === undefined) {
    const needsQuotes = typeof given === 'number' && depth > 0 && shape.allows(`${given}`)
    const hint = needsQuotes ? ', so put the number in quotes' : suggestUnits(name, shape)
    return { reason: `expected ${shape.describe()}${hint}` }
  }
  if (typeof value !== 'object' || value instanceof Uint8Array) return { value }

  if (hasOversizedNumber(toText(given) ?? '')) {
    return {
      reason: 'its JSON has a number that would lose digits. If it is a string or a bigint, put it in quotes',
    }
  }
  return convertFields(shape, value as object, depth)
}

function chooseReading(name: string, shape: Shape, given: unknown, depth: number): unknown {
  // In a union of a number and a URL, '10' is the number, although the URL is a string, too.
  const isFinal = shape.allows(given) && !(typeof given === 'string' && shape.hasFormat)
  if (isFinal) return given

  return listReadings(name, given).find(
    (reading) => shape.allows(reading) && !guessesDigits(given, reading, depth),
  )
}

/**
 * Whether a reading depends on how a number was written, which is no longer known. 1.1 may have been `1.10`,
 * and inside JSON, even 1000 may have been `1e3`.
 */
function guessesDigits(given: unknown, reading: unknown, depth: number): boolean {
  if (typeof given !== 'number') return false
  return !Number.isSafeInteger(given) || (depth > 0 && typeof reading === 'string')
}

/**
 * Whether valid JSON contains a number that `toNumber` rejects. `JSON.parse` silently rounds such a number.
 */
function hasOversizedNumber(json: string): boolean {
  const withoutStrings = json.replaceAll(/\\./g, '').replaceAll(/"[^"]*"/g, '')
  const numbers = withoutStrings.match(/\d[\d.e+-]*/gi) ?? []
  return numbers.some((text) => toNumber(text) === undefined)
}

/** Deeper JSON could exhaust the stack. */
const depthMax = 32

/** Converts the fields or items of parsed JSON, so that they mean the same as separate keys. */
function convertFields(shape: Shape, container: object, depth: number): Conversion {
  if (depth === depthMax) return { reason: `its JSON has more than ${depthMax} levels` }
  const fields = new Map(Object.entries(container))
  const fits = (name: string, below: Shape): boolean =>
    fields.get(name) === null || chooseReading(name, below, fields.get(name), depth + 1) !== undefined
  const own = shape.narrow([...fields.keys()], fits)
  for (const name of fields.keys()) {
    const { value, reason } = convertValue(name, own.at(name), fields.get(name), depth + 1)
    if (reason !== undefined) return { reason: own.names.includes(name) ? `${name}: ${reason}` : reason }
    fields.set(name, value)
  }
  return { value: Array.isArray(container) ? [...fields.values()] : Object.fromEntries(fields) }
}

function listReadings(name: string, given: unknown): unknown[] {
  const text = toText(given)
  if (text === undefined) return []
  // `echo` leaves a newline behind. A free string keeps it, because it is allowed before it is trimmed.
  const word = text.trim()
  const readings = [
    toNumber(word) ?? parseUnit(name, word),
    toBigint(word),
    booleans.get(word.toLowerCase()),
    parseContainer(word),
    text,
    word,
  ]
  return readings.filter((reading) => reading !== undefined)
}

function toText(given: unknown): string | undefined {
  if (given instanceof Uint8Array) return isUtf8(given) ? Buffer.from(given).toString() : undefined
  return typeof given === 'object' ? undefined : `${given}`
}

const booleans: ReadonlyMap<string, boolean> = new Map([
  ...['yes', 'true', 'on', '1'].map((text) => [text, true] as const),
  ...['no', 'false', 'off', '0'].map((text) => [text, false] as const),
])

const wholeNumber = /^[+-]?\d+$/

/** Returns `undefined` if the string is not a number, or is a whole number that would lose digits. */
function toNumber(text: string): number | undefined {
  if (!/^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text)) return undefined
  const isExact = wholeNumber.test(text.replace(/\.0*$/, '')) ? Number.isSafeInteger : Number.isFinite
  return isExact(Number(text)) ? Number(text) : undefined
}

const toBigint = (text: string): bigint | undefined => (wholeNumber.test(text) ? BigInt(text) : undefined)

/** Returns the number for a string such as `5m` or `2GiB`; `undefined` if the name has no such unit. */
function parseUnit(name: string, text: string): number | undefined {
  // A bare number already has the unit of the name.
  if (!/[a-z]/i.test(text)) return undefined
  if (isDuration(name)) return durationForm.test(text) ? parseDuration(text) : undefined
  const bytes = isSize(name) ? parseSize(text) : Number.NaN
  return Number.isNaN(bytes) ? undefined : bytes
}

const splitWords = (name: string): string[] => name.split(/(?=[A-Z])/)
const isDuration = (name: string): boolean => splitWords(name).includes('Ms')
const isSize = (name: string): boolean => splitWords(name).some((word) => /^(bytes|size)$/i.test(word))

/** Returns the end of an error message for a number that accepts units; otherwise an empty string. */
function suggestUnits(name: string, shape: Shape): string {
  if (!shape.allows(1)) return ''
  if (isDuration(name)) return ', or a duration such as 500ms, 30s, 10m, 2h or 7d'
  return isSize(name) ? ', or a size such as 500kB or 2GiB' : ''
}

/** Returns the array or object that a string holds as JSON, if any. */
function parseContainer(text: string): unknown {
  if (!/^[[{]/.test(text)) return undefined
  try {
    return JSON.parse(text)
  } catch {
    // The caller reports which type was expected. The parser's message would quote the value.
    return undefined
  }
}
