// The fingerprint of a value is a number of 53 bits. If `encode` returns the same bytes for two values, their
// fingerprints are equal on every node.
//
// Fingerprints of frozen objects are remembered. A new state shares most of its parts with the previous one,
// so only the changed parts are visited. The entries of tables are not visited at all: each table maintains a
// hash of them.

import { digestOf, join53, mix } from '../../digest.ts'
import { internalsOf, Table } from '../tables/table.ts'

/** A fingerprint is remembered only for objects with at least this many values and characters. */
const rememberedFrom = 64

/** For strings of at least this length, `digestOf` is faster than a loop over the characters. */
const digestedFrom = 256

const remembered = new WeakMap<object, number>()
const double = new Float64Array(1)
const halves = new Uint32Array(double.buffer)

let low = 0
let high = 0
/** Number of values and characters visited so far. */
let visited = 0
/** Number of visited values that freezing does not protect. Objects with such values are not remembered. */
let changeable = 0

/** @param value a value that `encode` accepts, which can also contain tables */
export function fingerprintOf(value: unknown): number {
  begin('r')
  add(value)
  return finished()
}

/** Starts with the kind of the value, so that `[]` and `{}` differ. */
function begin(kind: string): void {
  low = 0x9e3779b9
  high = 0x85ebca6b
  addWord(kind.charCodeAt(0))
}

function addWord(word: number): void {
  low = Math.imul(low ^ word, 0x9e3779b1)
  high = Math.imul(high ^ word, 0x5f356495)
  low ^= low >>> 15
  high ^= high >>> 13
}

const finished = (): number => join53(mix(high ^ low), mix(low + Math.imul(high, 5)))

function add(value: unknown): void {
  visited += 1
  if (typeof value === 'number') addNumber(value)
  else if (typeof value === 'string') addText('s', value)
  else if (typeof value === 'object' && value !== null) addNumber(ofObject(value))
  else addText(typeof value, String(value))
}

function addNumber(value: number): void {
  double[0] = Number.isNaN(value) ? Number.NaN : value
  addWord(halves[0] as number)
  addWord(halves[1] as number)
}

function addText(kind: string, text: string): void {
  visited += text.length
  addWord(kind.charCodeAt(0))
  addWord(text.length)
  if (text.length >= digestedFrom) addNumber(digestOf(text))
  else for (let at = 0; at < text.length; at++) addWord(text.charCodeAt(at))
}

/**
 * Returns the fingerprint of an object. Restores `low` and `high`, because the caller still needs their
 * values.
 */
function ofObject(value: object): number {
  const known = remembered.get(value)
  if (known !== undefined) return known
  const lowBefore = low
  const highBefore = high
  const visitedBefore = visited
  const changeableBefore = changeable
  addObject(value)
  const fingerprint = finished()
  low = lowBefore
  high = highBefore
  const isLarge = visited - visitedBefore >= rememberedFrom
  if (isLarge && changeable === changeableBefore && Object.isFrozen(value)) remembered.set(value, fingerprint)
  return fingerprint
}

function addObject(value: object): void {
  if (Array.isArray(value)) addItems('a', value.length, value)
  else if (value instanceof Map) addMap(value)
  else if (value instanceof Set) addItems('e', value.size, value)
  else if (value instanceof Uint8Array) addChangeable('b', digestOf(value))
  else if (value instanceof Date) addChangeable('d', value.getTime())
  else if (value instanceof Table) addTable(value)
  else addPlainObject(value)
}

function addItems(kind: string, length: number, items: Iterable<unknown>): void {
  begin(kind)
  addWord(length)
  for (const item of items) add(item)
}

function addMap(value: ReadonlyMap<unknown, unknown>): void {
  begin('m')
  for (const [key, item] of value) {
    add(key)
    add(item)
  }
}

function addChangeable(kind: string, content: number): void {
  begin(kind)
  addNumber(content)
  changeable += 1
}

function addTable(table: Table<unknown>): void {
  const { size, hash } = internalsOf(table).tree
  begin('t')
  for (const content of [size, hash.low, hash.high]) addNumber(content)
  changeable += 1
}

function addPlainObject(value: object): void {
  begin(Object.getPrototypeOf(value) === null ? 'n' : 'o')
  for (const key of Object.keys(value)) {
    addText('k', key)
    add((value as Record<string, unknown>)[key])
  }
}
