// A fingerprint is a 53-bit hash of a value. Values for which `encode` returns the same bytes have the same
// fingerprint on every node.
//
// As in a Merkle tree, each object is hashed separately and contributes only its fingerprint to its parent.
// The fingerprints of large frozen objects are cached, and since a new state shares most of its objects with
// the previous one, only the changed parts are visited. The rows of a table are never visited, because each
// table maintains its own hash.

import { digestOf, join53, mix } from '../../digest.ts'
import { internalsOf, Table } from '../tables/table.ts'

/** A fingerprint is cached only if computing it visited at least this many values and characters. */
const cachedCostMin = 64

/** For strings of at least this length, `digestOf` is faster than a loop over the characters. */
const digestedLengthMin = 256

/** Hashed ahead of a value's content so that, for example, `[]` and `{}` differ. */
const markers = {
  root: 'r',
  string: 's',
  key: 'k',
  array: 'a',
  map: 'm',
  set: 'e',
  bytes: 'b',
  date: 'd',
  table: 't',
  object: 'o',
  bareObject: 'n',
} as const

// The running hash has two 32-bit halves, each with its own seed and odd multiplier.
const lowSeed = 0x9e3779b9
const highSeed = 0x85ebca6b
const lowMultiplier = 0x9e3779b1
const highMultiplier = 0x5f356495

const cache = new WeakMap<object, number>()

// Two views of the same memory, for reading the bits of a number.
const float = new Float64Array(1)
const floatWords = new Uint32Array(float.buffer)

// The running hash of the innermost object. All calls can share it, because hashing is synchronous.
let low = 0
let high = 0

/** Number of values and characters visited so far. */
let cost = 0

/** Number of visited values that freezing does not protect: dates, byte arrays and tables. */
let mutableCount = 0

/** Computes the fingerprint of a value that `encode` accepts, except that it may also contain tables. */
export function fingerprintOf(value: unknown): number {
  startHash(markers.root)
  addValue(value)
  return finishHash()
}

function startHash(marker: string): void {
  low = lowSeed
  high = highSeed
  addWord(marker.charCodeAt(0))
}

function addWord(word: number): void {
  low = Math.imul(low ^ word, lowMultiplier)
  high = Math.imul(high ^ word, highMultiplier)
  low ^= low >>> 15
  high ^= high >>> 13
}

function finishHash(): number {
  return join53(mix(high ^ low), mix(low + Math.imul(high, 5)))
}

function addValue(value: unknown): void {
  cost += 1

  if (typeof value === 'number') addNumber(value)
  else if (typeof value === 'string') addString(markers.string, value)
  else if (typeof value === 'object' && value !== null) addNumber(fingerprintObject(value))
  else addString(typeof value, String(value))
}

function addNumber(value: number): void {
  // NaN has many bit patterns, but equal values must have equal fingerprints.
  float[0] = Number.isNaN(value) ? Number.NaN : value
  addWord(floatWords[0] as number)
  addWord(floatWords[1] as number)
}

/** Only the first character of `marker` is hashed. */
function addString(marker: string, text: string): void {
  cost += text.length
  addWord(marker.charCodeAt(0))
  addWord(text.length)

  if (text.length >= digestedLengthMin) {
    addNumber(digestOf(text))
  } else {
    for (let index = 0; index < text.length; index++) addWord(text.charCodeAt(index))
  }
}

/** Returns an object's fingerprint, from the cache if possible, and preserves its parent's running hash. */
function fingerprintObject(value: object): number {
  const cached = cache.get(value)
  if (cached !== undefined) return cached

  const parentLow = low
  const parentHigh = high
  const costBefore = cost
  const mutableCountBefore = mutableCount

  hashObject(value)
  const fingerprint = finishHash()
  low = parentLow
  high = parentHigh

  const isWorthCaching = cost - costBefore >= cachedCostMin
  const containsMutable = mutableCount !== mutableCountBefore
  if (isWorthCaching && !containsMutable && Object.isFrozen(value)) cache.set(value, fingerprint)

  return fingerprint
}

/** Starts a new running hash, and adds the object's content to it. */
function hashObject(value: object): void {
  if (Array.isArray(value)) hashItems(markers.array, value.length, value)
  else if (value instanceof Map) hashMap(value)
  else if (value instanceof Set) hashItems(markers.set, value.size, value)
  else if (value instanceof Uint8Array) hashMutable(markers.bytes, digestOf(value))
  else if (value instanceof Date) hashMutable(markers.date, value.getTime())
  else if (value instanceof Table) hashTable(value)
  else hashPlainObject(value as Record<string, unknown>)
}

function hashItems(marker: string, count: number, items: Iterable<unknown>): void {
  startHash(marker)
  addWord(count)
  for (const item of items) addValue(item)
}

function hashMap(map: ReadonlyMap<unknown, unknown>): void {
  startHash(markers.map)
  for (const [key, value] of map) {
    addValue(key)
    addValue(value)
  }
}

function hashMutable(marker: string, content: number): void {
  startHash(marker)
  addNumber(content)
  mutableCount += 1
}

function hashTable(table: Table<unknown>): void {
  const { size, hash } = internalsOf(table).tree

  startHash(markers.table)
  addNumber(size)
  addNumber(hash.low)
  addNumber(hash.high)
  mutableCount += 1
}

function hashPlainObject(object: Record<string, unknown>): void {
  startHash(Object.getPrototypeOf(object) === null ? markers.bareObject : markers.object)
  for (const key of Object.keys(object)) {
    addString(markers.key, key)
    addValue(object[key])
  }
}
