// Estimates how much memory a value uses (R10.11).
//
// An estimate depends only on the value, so all replicas agree on it. The constants model 64-bit V8. They are
// part of the state format, because they decide which commands are rejected.

/**
 * A reference, plus the heap number that it may point to. Always counting both ensures that changing a number
 * never grows the state.
 */
const slotBytes = 16

/** An entry of a hash table, without its key and value. */
export const hashEntryBytes = 32

/** An array, Map, Set or Date, without its items. */
export const collectionBytes = 200

/** A Uint8Array, without its content. */
const byteArrayBytes = 250

/** A row of a table, without its key and value. */
export const rowBytes = 16

/** A plain object, without its properties. */
const objectBytes = 80

/**
 * A property, without its name and value. The real cost ranges from nothing, if many objects have the
 * property, to about 130 bytes if only one does.
 */
const propertyBytes = 28

/** An object with more properties is a dictionary, which shares no names with other objects. */
const fastPropertiesMax = 32

/** V8 keeps an object's small integer keys in an array with holes, so that `{ 1000: 0 }` takes 12 kB. */
const elementArray = {
  baseBytes: 150,
  bytesPerIndex: 12,
  countedIndexMax: 5000,

  /** A key at least this far beyond the highest index so far does not extend the array. */
  gapLimit: 2048,
} as const

/** V8 needs two bytes for each character of a string that contains one of these. */
export const wideCharacter: RegExp = /[\u0100-\uffff]/

/** Shorter strings are not searched for wide characters. */
const searchedLengthMin = 32

const hexDigitsPerSlot = 2 * slotBytes
const highestDigitCode = '9'.charCodeAt(0)

type PlainObject = Readonly<Record<string, unknown>>

/** Estimates the memory of a value that a state can contain, not counting the rows of tables. */
export function estimateBytes(value: unknown): number {
  if (typeof value === 'string') {
    const isWide = value.length >= searchedLengthMin && wideCharacter.test(value)
    const bytesPerCharacter = isWide ? 2 : 1
    return 2 * slotBytes + value.length * bytesPerCharacter
  }

  if (typeof value === 'bigint') {
    const digitSlots = Math.floor(value.toString(16).length / hexDigitsPerSlot)
    return (2 + digitSlots) * slotBytes
  }

  return typeof value === 'object' && value !== null ? estimateObjectBytes(value) : slotBytes
}

/** Returns the bytes that a row of a table adds to the size of the state, not counting its index entries. */
export const estimateRowBytes = (key: string, value: unknown): number =>
  rowBytes + estimateBytes(key) + estimateBytes(value)

function estimateObjectBytes(value: object): number {
  if (ArrayBuffer.isView(value)) return byteArrayBytes + value.byteLength
  if (Array.isArray(value)) return estimateArrayBytes(value)
  if (value instanceof Set) return estimateSetBytes(value)
  if (value instanceof Map) return estimateMapBytes(value)
  if (value instanceof Date) return collectionBytes

  const keys = Object.keys(value)
  let bytes = estimateShapeBytes(keys)
  for (const key of keys) bytes += estimateBytes((value as PlainObject)[key])
  return bytes
}

function estimateArrayBytes(array: readonly unknown[]): number {
  let bytes = collectionBytes
  for (const item of array) bytes += estimateBytes(item)
  return bytes
}

function estimateSetBytes(set: ReadonlySet<unknown>): number {
  let bytes = collectionBytes
  for (const item of set) bytes += hashEntryBytes + estimateBytes(item)
  return bytes
}

function estimateMapBytes(map: ReadonlyMap<unknown, unknown>): number {
  let bytes = collectionBytes
  for (const [key, value] of map) bytes += estimateMapEntryBytes(key, value)
  return bytes
}

function estimateMapEntryBytes(key: unknown, value: unknown): number {
  return hashEntryBytes + estimateBytes(key) + estimateBytes(value)
}

/** Estimates the memory of an object with these keys, not counting its values. */
export function estimateShapeBytes(keys: readonly string[]): number {
  const isDictionary = keys.length > fastPropertiesMax
  let bytes = isDictionary ? 2 * hashEntryBytes * keys.length : objectBytes
  let highestIndex = -1

  for (const key of keys) {
    bytes += propertyBytes + key.length

    const mayBeNumeric = key.charCodeAt(0) <= highestDigitCode
    if (mayBeNumeric && Number(key) < highestIndex + elementArray.gapLimit) {
      highestIndex = Math.max(highestIndex, Number(key) | 0)
    }
  }
  if (highestIndex < 0) return bytes

  const countedIndex = Math.min(highestIndex, elementArray.countedIndexMax)
  return bytes + elementArray.baseBytes + elementArray.bytesPerIndex * countedIndex
}

/** Returns `estimateBytes(after) - estimateBytes(before)`, without visiting the parts that both share. */
export function estimateGrowth(after: unknown, before: unknown): number {
  if (after === before) return 0

  if (isPlainObject(after) && isPlainObject(before)) return estimateObjectGrowth(after, before)
  if (Array.isArray(after) && Array.isArray(before)) return estimateArrayGrowth(after, before)
  if (after instanceof Map && before instanceof Map) return estimateMapGrowth(after, before)
  return estimateBytes(after) - estimateBytes(before)
}

function isPlainObject(value: unknown): value is PlainObject {
  if (typeof value !== 'object' || value === null) return false

  const prototype = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null
}

function estimateObjectGrowth(after: PlainObject, before: PlainObject): number {
  const keysAfter = Object.keys(after)
  const keysBefore = Object.keys(before)
  let growth = estimateShapeBytes(keysAfter) - estimateShapeBytes(keysBefore)

  for (const key of keysAfter) {
    growth += Object.hasOwn(before, key) ? estimateGrowth(after[key], before[key]) : estimateBytes(after[key])
  }
  for (const key of keysBefore) {
    if (!Object.hasOwn(after, key)) growth -= estimateBytes(before[key])
  }
  return growth
}

function estimateArrayGrowth(after: readonly unknown[], before: readonly unknown[]): number {
  const commonLength = Math.min(after.length, before.length)
  let growth = estimateBytes(after.slice(commonLength)) - estimateBytes(before.slice(commonLength))

  for (let index = 0; index < commonLength; index++) {
    growth += estimateGrowth(after[index], before[index])
  }
  return growth
}

function estimateMapGrowth(
  after: ReadonlyMap<unknown, unknown>,
  before: ReadonlyMap<unknown, unknown>,
): number {
  let growth = 0
  let keptCount = 0

  for (const [key, value] of after) {
    const oldValue = before.get(key)
    if (oldValue !== undefined || before.has(key)) {
      growth += estimateGrowth(value, oldValue)
      keptCount += 1
    } else {
      growth += estimateMapEntryBytes(key, value)
    }
  }
  // If every old key was kept, there are no deletions to look for.
  if (keptCount === before.size) return growth

  for (const [key, value] of before) {
    if (!after.has(key)) growth -= estimateMapEntryBytes(key, value)
  }
  return growth
}
