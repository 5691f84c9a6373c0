// Estimates the memory of values (R10.11). An estimate depends only on the value, so it is equal on all
// replicas. The numbers follow V8 with 64 bits. They decide which commands are rejected, so they belong to
// the format of the state.

/** A reference, and the number that it may point to. So no change of a number makes a state larger. */
const slotBytes = 16

/**
 * A property without its name and value. It takes nothing if many objects have it, and about 130 bytes if
 * only one has.
 */
const propertyBytes = 28

/** An entry of a hash table, besides its key and value. */
export const entryBytes = 32

/** An array, Map, Set or Date without its items. */
export const collectionBytes = 200

/** V8 needs two bytes for each character of a string that contains one of these. */
export const wideCharacter: RegExp = /[\u0100-\uffff]/

/** Shorter strings are not searched for wide characters. */
const searchedLengthMin = 32

/** A row of a table, besides its key and value. */
export const rowBytes = 16

type Properties = Readonly<Record<string, unknown>>

/** Returns the estimated bytes of a value that a state can contain. The entries of tables do not count. */
export function estimateBytes(value: unknown): number {
  if (typeof value === 'string') {
    const isWide = value.length >= searchedLengthMin && wideCharacter.test(value)
    return 2 * slotBytes + value.length * (isWide ? 2 : 1)
  }
  if (typeof value === 'bigint') return slotBytes * (2 + Math.floor(value.toString(16).length / 32))
  return typeof value === 'object' && value !== null ? objectBytes(value) : slotBytes
}

/** Returns the bytes that a row of a table adds to the size of the state, without its entries in indexes. */
export const estimateRowBytes = (key: string, value: unknown): number =>
  rowBytes + estimateBytes(key) + estimateBytes(value)

function objectBytes(value: object): number {
  if (ArrayBuffer.isView(value)) return 250 + value.byteLength
  let bytes = collectionBytes
  if (Array.isArray(value)) for (const item of value) bytes += estimateBytes(item)
  else if (value instanceof Set) for (const item of value) bytes += entryBytes + estimateBytes(item)
  else if (value instanceof Map) for (const [key, item] of value) bytes += pairBytes(key, item)
  else if (!(value instanceof Date)) {
    const keys = Object.keys(value)
    bytes = shapeBytes(keys)
    for (const key of keys) bytes += estimateBytes((value as Properties)[key])
  }
  return bytes
}

const pairBytes = (key: unknown, value: unknown): number =>
  entryBytes + estimateBytes(key) + estimateBytes(value)

/** Returns the bytes of an object without its values. */
export function shapeBytes(keys: readonly string[]): number {
  // Objects with that many properties are dictionaries, which share no names.
  let bytes = keys.length > 32 ? 2 * entryBytes * keys.length : 80
  let indexMax = -1
  for (const key of keys) {
    bytes += propertyBytes + key.length
    if (key.charCodeAt(0) <= 0x39 && Number(key) < indexMax + 2048) {
      indexMax = Math.max(indexMax, Number(key) | 0)
    }
  }
  // V8 keeps low integer keys in an array with holes: `{ 1000: 0 }` takes 12 kB.
  return indexMax < 0 ? bytes : bytes + 150 + 12 * Math.min(indexMax, 5000)
}

/** Returns `estimateBytes(after) - estimateBytes(before)`, without visiting the parts that both share. */
export function estimateGrowth(after: unknown, before: unknown): number {
  if (after === before) return 0
  if (isPlain(after) && isPlain(before)) return objectGrowth(after, before)
  if (Array.isArray(after) && Array.isArray(before)) return arrayGrowth(after, before)
  if (after instanceof Map && before instanceof Map) return mapGrowth(after, before)
  return estimateBytes(after) - estimateBytes(before)
}

const isPlain = (value: unknown): value is Properties =>
  typeof value === 'object' &&
  value !== null &&
  (Object.getPrototypeOf(value) ?? Object.prototype) === Object.prototype

function objectGrowth(after: Properties, before: Properties): number {
  const keys = Object.keys(after)
  const keysBefore = Object.keys(before)
  let bytes = shapeBytes(keys) - shapeBytes(keysBefore)
  for (const key of keys) {
    bytes += Object.hasOwn(before, key) ? estimateGrowth(after[key], before[key]) : estimateBytes(after[key])
  }
  for (const key of keysBefore) if (!Object.hasOwn(after, key)) bytes -= estimateBytes(before[key])
  return bytes
}

function arrayGrowth(after: readonly unknown[], before: readonly unknown[]): number {
  const shared = Math.min(after.length, before.length)
  let bytes = estimateBytes(after.slice(shared)) - estimateBytes(before.slice(shared))
  for (let at = 0; at < shared; at++) bytes += estimateGrowth(after[at], before[at])
  return bytes
}

function mapGrowth(after: ReadonlyMap<unknown, unknown>, before: ReadonlyMap<unknown, unknown>): number {
  let bytes = 0
  let removed = before.size
  for (const [key, value] of after) {
    const old = before.get(key)
    const isKept = old !== undefined || before.has(key)
    bytes += isKept ? estimateGrowth(value, old) : pairBytes(key, value)
    if (isKept) removed -= 1
  }
  if (removed > 0) for (const [key, value] of before) if (!after.has(key)) bytes -= pairBytes(key, value)
  return bytes
}
