// Checks that a state would survive a round trip through a snapshot unchanged. With a function in the state,
// for example, no snapshot could be taken at all. A Buffer would come back as a Uint8Array, so a replica that
// restored the snapshot would differ from its peers.
//
// The check runs on the finished state rather than on the draft, because immer overlooks some mistakes. For
// example, it does not replace a draft that a reducer has put into a frozen object.
//
// Since the walk visits every new object, it also adopts objects from other realms (see ../../realms.ts), and
// notices large collections that have changed, which deserve a warning.

import { QuorateError } from '../../errors.ts'
import { adopt, localPrototype } from '../../realms.ts'
import { describeInstance, describePath } from '../data/describe.ts'
import { depthMax } from '../data/format.ts'
import { findRunningRules, isGuarded } from '../determinism/guard.ts'
import { protectMutables, registerMutables } from '../determinism/mutable-values.ts'
import { Table } from '../tables/table.ts'

const sparseArrayMessage =
  'it is an array with holes or named properties. Remove items with splice, or replace them by null'

/** A changed Map, Set, array or plain object with so many entries that copying it slows down its command. */
export interface LargeCollection {
  /** Its location, such as `state.users[0].orders`. */
  readonly path: string

  /** The location of the state's field that contains it, such as `state.users`. */
  readonly field: string

  /** The number of its entries. */
  readonly size: number
}

/** Changing a collection of this size takes several times as long as changing a table. */
const smallCollectionSizeMax = 1000

const noLargeCollections: readonly LargeCollection[] = []

/** The large collections that the current check has found. */
let largeCollections = noLargeCollections

/** The keys that lead to the value being checked. Checks are synchronous, so they can all share one array. */
const path: unknown[] = []

/** The length of `path` at which the current check allows tables. */
let tableDepth = 1

/**
 * Checks that a snapshot can restore `state` exactly. Returns the large collections that have changed, at
 * most one for each field of the state.
 *
 * @param before an earlier state that passed the check. Values that have not changed since are skipped
 * @param hasParts whether the state belongs to a combined machine, whose tables are one level deeper
 * @throws {QuorateError} `Unserializable`, with the path of the offending value
 */
export function checkState(
  state: unknown,
  before: object,
  hasParts: boolean = false,
): readonly LargeCollection[] {
  path.length = 0
  tableDepth = hasParts ? 2 : 1
  largeCollections = noLargeCollections

  checkValue(state, before)
  return largeCollections
}

function checkValue(value: unknown, before: unknown): void {
  if (typeof value === 'function' || typeof value === 'symbol') fail(`it is a ${typeof value}`)
  if (typeof value === 'object' && value !== null) checkObject(value, before)
}

function checkObject(value: object, before: unknown): void {
  // `checkDraft` only limits the depth of new values. The state could still grow ever deeper if each command
  // wrapped the old value in a new object.
  if (path.length >= depthMax) fail(`it nests deeper than ${depthMax} levels, perhaps in a circle`)

  // `adopt` gives an object from another realm this realm's prototype, which fails if the object is frozen.
  const prototype = localPrototype(value)
  const isLocal = adopt(value)
  if (!isLocal && prototype !== Array.prototype && prototype !== Object.prototype) {
    fail('it is a frozen object of another realm. Do not freeze it')
  }

  switch (prototype) {
    case Array.prototype:
      checkArray(value as unknown[], before)
      break
    case Map.prototype:
      checkMap(value as Map<unknown, unknown>, before)
      break
    case Set.prototype:
      checkSet(value as Set<unknown>, before)
      break
    case Date.prototype:
      checkNoProperties(value)
      protectInPlace(value)
      break
    case Uint8Array.prototype:
      protectInPlace(value)
      break
    case Object.prototype:
    case null:
      checkPlainObject(value, before)
      break
    default: {
      // `StateTables.checkLocations` has already checked the tables at this depth.
      const isStateTable = value instanceof Table && path.length === tableDepth
      if (!isStateTable) fail(`it is ${describeInstance(prototype)}`)
    }
  }
}

function checkArray(array: readonly unknown[], before: unknown): void {
  // We cannot rely on immer to reject named properties. It misses `-1` in development, and it does not check
  // for them at all in production.
  if (Object.keys(array).length !== array.length) fail(sparseArrayMessage)
  recordIfLarge(array.length, before)

  const oldArray = Array.isArray(before) ? before : []
  for (let index = 0; index < array.length; index++) {
    // A hole and a named property cancel each other out in the count above.
    const isHole = array[index] === undefined && !Object.hasOwn(array, index)
    if (isHole) fail(sparseArrayMessage)

    checkChild(index, array[index], oldArray[index])
  }
}

function checkMap(map: ReadonlyMap<unknown, unknown>, before: unknown): void {
  checkNoProperties(map)
  recordIfLarge(map.size, before)

  const oldMap = before instanceof Map ? before : null
  for (const [key, value] of map) {
    checkKey(key, 'a Map with an object as a key')
    checkChild(key, value, oldMap?.get(key))
  }
}

function checkSet(set: ReadonlySet<unknown>, before: unknown): void {
  checkNoProperties(set)
  recordIfLarge(set.size, before)

  for (const item of set) checkKey(item, 'a Set with an object')
}

function checkPlainObject(object: object, before: unknown): void {
  if (Object.getOwnPropertySymbols(object).length > 0) fail('it has symbols as keys')

  const keys = Object.keys(object)
  recordIfLarge(keys.length, before)

  const oldObject = typeof before === 'object' && before !== null ? before : {}
  for (const key of keys) {
    checkChild(key, getOwnProperty(object, key), getOwnProperty(oldObject, key))
  }
}

/** A collection that is new at its path does not count, because its command had to build it anyway. */
function recordIfLarge(size: number, before: unknown): void {
  if (size <= smallCollectionSizeMax || typeof before !== 'object' || before === null) return

  // The check finishes one field before it starts the next.
  const field = `state${describePath(path.slice(0, tableDepth))}`
  if (largeCollections.at(-1)?.field === field) return

  largeCollections = [...largeCollections, { path: `state${describePath(path)}`, field, size }]
}

function checkChild(key: unknown, value: unknown, before: unknown): void {
  if (value === before) return

  path.push(key)
  checkValue(value, before)
  path.pop()
}

/**
 * Rejects an object as the key of a Map or the item of a Set. Objects are compared by identity, so no command
 * could find the entry again after a snapshot was restored.
 */
function checkKey(key: unknown, problem: string): void {
  if (typeof key === 'object' && key !== null) fail(`it is ${problem}. Use a string instead of the object`)
  checkValue(key, undefined)
}

function checkNoProperties(value: object): void {
  if (Object.keys(value).length > 0) fail('it has additional properties, which a snapshot does not contain')
}

/** Before protocol version 4, the state keeps this very object. From then on, it gets a copy (state-tree.ts). */
function protectInPlace(mutable: object): void {
  if (findRunningRules()?.stateIsTree) return

  protectMutables(mutable)
  if (isGuarded()) registerMutables(mutable)
}

function getOwnProperty(object: object, key: string): unknown {
  return Object.hasOwn(object, key) ? (object as Record<string, unknown>)[key] : undefined
}

function fail(reason: string): never {
  throw new QuorateError(
    'Unserializable',
    `state${describePath(path)} cannot be restored from a snapshot unchanged, so replicas would diverge: ${reason}`,
  )
}
