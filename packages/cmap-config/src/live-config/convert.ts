// Converts a value from a map, the store or the shell to the type that its schema declares. This is the only converter, for
// both `liveConfig` and settings.

import { isUtf8 } from 'node:buffer'
import { durationForm, parseDuration, parseSize } from '@quorate/lease/internal'
import type { Shape } from './shape.ts'

/** A converted value, or the reason why there is none. The reason never contains the value. */
export type Conversion =
  | { readonly value: unknown; readonly reason?: undefined }
  | { readonly value?: undefined; readonly reason: string }

/**
 * Returns the first reading of `given` that has one of the shape's types. The schema gets nothing else, so that a lenient
 * one such as `z.coerce.boolean()` cannot misread a string.
 *
 * @param name the last part of the key. It says whether a number is a duration, as `ttlMs` does, or a size, as `bytesMax` does
 */
export function convertValue(name: string, shape: Shape, given: unknown): Conversion {
  if (shape.allows(given)) return { value: given }
  const value = listReadings(name, given).find((reading) => shape.allows(reading))
  if (value !== undefined) return { value }
  return shape.isPreprocessed ? { value: given } : { reason: `expected ${shape.describe()}` }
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
    text,
    word,
    parseContainer(word),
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
  const isExact = wholeNumber.test(text) ? Number.isSafeInteger : Number.isFinite
  return isExact(Number(text)) ? Number(text) : undefined
}

const toBigint = (text: string): bigint | undefined => (wholeNumber.test(text) ? BigInt(text) : undefined)

/** Returns the number for a string such as `5m` or `2GiB`; `undefined` if the name has no such unit. */
function parseUnit(name: string, text: string): number | undefined {
  // A bare number already has the unit of the name.
  if (!/[a-z]/i.test(text)) return undefined
  const words = name.split(/(?=[A-Z])/)
  if (words.includes('Ms')) return durationForm.test(text) ? parseDuration(text) : undefined
  const bytes = words.some((word) => /^(bytes|size)$/i.test(word)) ? parseSize(text) : Number.NaN
  return Number.isNaN(bytes) ? undefined : bytes
}

/** Returns the array or object that a string holds as JSON, if any. */
function parseContainer(text: string): unknown {
  if (!/^[[{]/.test(text)) return undefined
  try {
    return JSON.parse(text)
  } catch {
    return undefined // The caller reports which type was expected. The parser's message would quote the value.
  }
}
