// Converts a value from a map, the store or the shell to the type that its schema declares. This is the only
// converter, for both `liveConfig` and settings.
//
// A raw value can have several readings: '1' may mean the number 1, the boolean true, or the string itself.
// We list the readings by preference, and choose the first one that the schema's shape (shape.ts) allows.

import { isUtf8 } from 'node:buffer'
import { durationForm, findUnitOfName, parseDuration, parseSize } from '@quorate/util'
import type { Shape } from './shape.ts'

/** A converted value, or the reason why there is none. The reason never contains the value. */
export type Conversion =
  | { readonly value: unknown; readonly reason?: undefined }
  | { readonly value?: undefined; readonly reason: string }

/**
 * Returns the first reading of `raw` that has one of the shape's types. The schema gets nothing else, so
 * that a lenient one such as `z.coerce.boolean()` cannot misread a string.
 *
 * @param name the last part of the key. It says whether a number is a duration, as `ttlMs` does, or a size,
 * as `bytesMax` does
 */
export function convertValue(name: string, shape: Shape, raw: unknown, depth = 0): Conversion {
  if (shape.isPreprocessed || raw === null) return { value: raw }

  const value = chooseReading(name, shape, raw, depth)
  if (value === undefined) {
    return { reason: `expected ${shape.describe()}${suggestFix(name, shape, raw, depth)}` }
  }
  if (typeof value !== 'object' || value instanceof Uint8Array) return { value }

  if (hasOversizedNumber(toText(raw) ?? '')) {
    return {
      reason: 'its JSON has a number that would lose digits. If it is a string or a bigint, put it in quotes',
    }
  }
  return convertFields(shape, value as object, depth)
}

function chooseReading(name: string, shape: Shape, raw: unknown, depth: number): unknown {
  // In a union of a number and a URL, '10' is the number, although the URL is a string, too.
  const mayViolateFormat = typeof raw === 'string' && shape.hasFormat
  if (shape.allows(raw) && !mayViolateFormat) return raw

  return listReadings(name, raw).find(
    (reading) => shape.allows(reading) && !guessesDigits(raw, reading, depth),
  )
}

/**
 * Whether a reading depends on how a number was written, which is no longer known. 1.1 may have been `1.10`,
 * and inside JSON, even 1000 may have been `1e3`.
 */
function guessesDigits(raw: unknown, reading: unknown, depth: number): boolean {
  if (typeof raw !== 'number') return false
  return !Number.isSafeInteger(raw) || (depth > 0 && typeof reading === 'string')
}

/** Whether valid JSON contains a number that `toNumber` rejects. `JSON.parse` silently rounds it. */
function hasOversizedNumber(json: string): boolean {
  // Digits inside strings do not count. Escapes are removed first, so that `\"` cannot end a string.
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
  const fits = (name: string, fieldShape: Shape): boolean =>
    fields.get(name) === null || chooseReading(name, fieldShape, fields.get(name), depth + 1) !== undefined
  const variant = shape.narrow([...fields.keys()], fits)

  for (const name of fields.keys()) {
    const { value, reason } = convertValue(name, variant.at(name), fields.get(name), depth + 1)
    if (reason !== undefined) {
      // An undeclared name is part of the value, so the reason must not contain it.
      return { reason: variant.names.includes(name) ? `${name}: ${reason}` : reason }
    }

    fields.set(name, value)
  }

  return { value: Array.isArray(container) ? [...fields.values()] : Object.fromEntries(fields) }
}

function listReadings(name: string, raw: unknown): unknown[] {
  const text = toText(raw)
  if (text === undefined) return []

  // `echo` leaves a newline. An unrestricted string keeps it, because `text` comes before `trimmed` below.
  const trimmed = text.trim()
  const readings = [
    ...listNumbers(name, trimmed),
    booleans.get(trimmed.toLowerCase()),
    parseContainer(trimmed),
    text,
    trimmed,
  ]
  return readings.filter((reading) => reading !== undefined)
}

/** `0640` is octal to some readers and decimal to others, so it is not a number to us. */
const leadingZero = /^\s*[+-]?0\d/

function listNumbers(name: string, text: string): (number | bigint | undefined)[] {
  if (leadingZero.test(text)) return []
  return [toNumber(text) ?? parseUnit(name, text), toBigint(text)]
}

function toText(raw: unknown): string | undefined {
  if (raw instanceof Uint8Array) return isUtf8(raw) ? Buffer.from(raw).toString() : undefined
  return typeof raw === 'object' ? undefined : `${raw}`
}

const booleans: ReadonlyMap<string, boolean> = new Map([
  ...['yes', 'true', 'on', '1'].map((text) => [text, true] as const),
  ...['no', 'false', 'off', '0'].map((text) => [text, false] as const),
])

const integerPattern = /^[+-]?\d+$/
const numberPattern = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i

/** Returns `undefined` if the string is not a number, or is an integer that would lose digits. */
function toNumber(text: string): number | undefined {
  if (!numberPattern.test(text)) return undefined

  const number = Number(text)
  const isInteger = integerPattern.test(text.replace(/\.0*$/, ''))
  const isRepresentable = isInteger ? Number.isSafeInteger(number) : Number.isFinite(number)
  return isRepresentable ? number : undefined
}

function toBigint(text: string): bigint | undefined {
  return integerPattern.test(text) ? BigInt(text) : undefined
}

/** Returns the number for a string such as `5m` or `2GiB`; `undefined` if the name has no such unit. */
function parseUnit(name: string, text: string): number | undefined {
  // A bare number already has the unit of the name.
  if (!/[a-z]/i.test(text)) return undefined

  const unit = findUnitOfName(name)
  if (unit === 'ms') return durationForm.test(text) ? parseDuration(text) : undefined
  if (unit !== 'bytes') return undefined

  const bytes = parseSize(text)
  return Number.isNaN(bytes) ? undefined : bytes
}

/** Returns the end of the error message for a value that has no reading, or an empty string. */
function suggestFix(name: string, shape: Shape, raw: unknown, depth: number): string {
  const needsQuotes = typeof raw === 'number' && depth > 0 && shape.allows(`${raw}`)
  if (needsQuotes) return ', so put the number in quotes'

  const isNumeric = shape.allows(1) || shape.allows(1n)
  if (isNumeric && leadingZero.test(toText(raw) ?? '')) return ', without a leading zero'

  const unit = shape.allows(1) ? findUnitOfName(name) : null
  if (unit === 'ms') return ', or a duration such as 500ms, 30s, 10m, 2h or 7d'
  return unit === 'bytes' ? ', or a size such as 500kB or 2GiB' : ''
}

export function isJsonDocument(raw: unknown): boolean {
  return parseContainer(toText(raw)?.trim() ?? '') !== undefined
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
