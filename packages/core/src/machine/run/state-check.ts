// Checks what reducers have put into a state, in two steps:
//
// 1. `checkDraft` runs before immer finishes the draft. It rejects very long arrays with holes, and very deep
//    objects. Immer visits every hole and recurses into every level. If a client can choose an index or a
//    path, immer could be busy for minutes, or exhaust the stack, which stops the replica.
// 2. `checkState` runs on the finished state. It rejects values that a snapshot cannot contain or would
//    change. With a function in the state, no snapshot could be taken. A Buffer would become a Uint8Array, so
//    that replicas would differ.
//
// The second check needs the finished state, because immer overlooks some mistakes. For example, it does not
// replace a draft that a reducer has put into a frozen object.

import { current, isDraft, isDraftable } from 'immer'
import { badOption, QuorateError } from '../../errors.ts'
import { adopt, localPrototype } from '../../realms.ts'
import { describeInstance, describePath } from '../data/encode.ts'
import { depthMax } from '../data/format.ts'
import { isGuarded } from '../determinism/guard.ts'
import { contentsOf, registerMutables } from '../determinism/mutable-values.ts'
import { Table } from '../tables/table.ts'

// ---- The draft

/**
 * Immer's own record of a draft. It is not part of immer's API, so package.json names one exact version of
 * immer.
 */
interface DraftRecord {
  /** One item for each part that immer has drafted, and one for each object that was put into the draft. */
  readonly callbacks_: readonly unknown[]
  readonly scope_: { readonly drafts_: readonly Draft[] }
  readonly base_: unknown
  readonly modified_: boolean
  /** The changed copy; `null` if nothing was changed. */
  readonly copy_: unknown
  /** The keys that were set or deleted. Immer does not record them for a Set. */
  readonly assigned_: ReadonlyMap<unknown, boolean> | undefined
}

interface Draft {
  readonly [record]: DraftRecord
}

const record: unique symbol = Symbol.for('immer-state')

/**
 * A command can extend an array by this many items, even if they are holes. Immer visits them in a
 * millisecond.
 */
const holesMax = 10_000

/** Returns false if an object was put into the draft. The next command then needs a new draft. */
export function canServeAnotherCommand(draft: object): boolean {
  const { callbacks_, scope_ } = (draft as Draft)[record]
  return callbacks_.length === scope_.drafts_.length
}

/** Returns the object behind a draft that nobody has changed, and any other value as it is. */
export function unwrapIfUnchanged<T>(value: T): T {
  const drafted: DraftRecord | undefined = (value as Draft | undefined)?.[record]
  return drafted?.modified_ === false ? (drafted.base_ as T) : value
}

/** @throws {QuorateError} `BadOption`: reducers have added a long array with holes, or a very deep object */
export function checkDraft(draft: object): void {
  for (const each of (draft as Draft)[record].scope_.drafts_) {
    const { base_, copy_, assigned_ } = each[record]
    if (Array.isArray(base_) && Array.isArray(copy_)) checkHoles(copy_, base_.length)
    if (copy_ instanceof Set) {
      for (const item of copy_) checkNewPart(item, 1)
    } else {
      for (const key of assigned_?.keys() ?? []) {
        checkNewPart(
          copy_ instanceof Map ? copy_.get(key) : (copy_ as Record<PropertyKey, unknown>)[key as PropertyKey],
          1,
        )
      }
    }
  }
}

/** Checks an added value. Skips drafts, which `checkDraft` visits, and frozen objects, as immer does. */
function checkNewPart(value: unknown, depth: number): void {
  if (typeof value !== 'object' || value === null || isDraft(value)) return
  adopt(value)
  if (!isDraftable(value) || Object.isFrozen(value)) return
  if (depth > depthMax) {
    badOption(
      `A reducer put a value into the state that nests deeper than ${depthMax} levels. If a client gives the path, ` +
        'limit its length',
    )
  }
  if (Array.isArray(value)) checkHoles(value, 0)
  for (const part of value instanceof Map ? value.values() : contentsOf(value)) checkNewPart(part, depth + 1)
}

function checkHoles(array: readonly unknown[], lengthBefore: number): void {
  if (array.length <= lengthBefore + holesMax || Object.keys(array).length === array.length) return
  badOption(
    `A reducer extended an array from ${lengthBefore} to ${array.length} items, with holes. If a client gives the ` +
      'index, check it, or use a Map',
  )
}

/** Returns the state that a draft has now, after both checks. The draft stays open. */
export function peekState(draft: object, before: object, hasParts: boolean): object {
  checkDraft(draft)
  checkNoCircle(draft, 0)
  const state = current(draft)
  checkState(state, before, hasParts)
  return state
}

/** Visits the same parts as immer's `current`, which would exhaust the stack if a draft contained itself. */
function checkNoCircle(value: unknown, depth: number): void {
  if (!isDraftable(value)) return
  const drafted: DraftRecord | undefined = (value as Draft)[record]
  if (drafted === undefined ? Object.isFrozen(value) : !drafted.modified_) return
  if (depth > depthMax) {
    badOption(`A reducer nested the state deeper than ${depthMax} levels, perhaps in a circle`)
  }
  for (const part of contentsOf((drafted?.copy_ ?? value) as object)) checkNoCircle(part, depth + 1)
}

// ---- The finished state

/** The keys that lead to the value being checked. */
const path: unknown[] = []

/** Number of keys in the path of a table: 2 in a combined machine, otherwise 1. */
let tableDepth = 1

/** Checks that a snapshot can restore a state exactly. Skips parts of `before`, which was checked already. */
export function checkState(state: unknown, before: object, hasParts: boolean = false): void {
  path.length = 0
  tableDepth = hasParts ? 2 : 1
  check(state, before)
}

function check(value: unknown, before: unknown): void {
  if (typeof value === 'object' && value !== null) checkObject(value, before)
  else if (typeof value === 'function' || typeof value === 'symbol') fail(`it is a ${typeof value}`)
}

function checkObject(value: object, before: unknown): void {
  // If each command wraps the old value in a new object, the state gets ever deeper. `checkDraft` does not
  // notice.
  if (path.length >= depthMax) fail(`it nests deeper than ${depthMax} levels, perhaps in a circle`)
  const prototype = localPrototype(value)
  if (!adopt(value) && prototype !== Array.prototype && prototype !== Object.prototype) {
    fail('it is a frozen object of another realm. Do not freeze it')
  }
  if (prototype === Array.prototype) checkArray(value as unknown[], before)
  else if (prototype === Map.prototype) checkMap(value as Map<unknown, unknown>, before)
  else if (prototype === Set.prototype) checkSet(value as Set<unknown>)
  else if (prototype === Date.prototype) checkDate(value)
  else if (prototype === Uint8Array.prototype) watchIfGuarded(value)
  else if (prototype === Object.prototype || prototype === null) checkPlainObject(value, before)
  // `StateTables.checkPlaces` has already checked the tables at this depth.
  else if (!(value instanceof Table && path.length === tableDepth)) {
    fail(`it is ${describeInstance(prototype)}`)
  }
}

function checkArray(value: readonly unknown[], before: unknown): void {
  // Arrays can have properties that are not items. In development, immer rejects most of them, but not `-1`.
  // In production, it rejects none.
  if (Object.keys(value).length !== value.length) fail(notDense)
  const partsBefore = Array.isArray(before) ? before : []
  for (let at = 0; at < value.length; at++) {
    // With one hole and one named property, the number of keys equals the length, too.
    if (value[at] === undefined && !Object.hasOwn(value, at)) fail(notDense)
    checkPart(at, value[at], partsBefore[at])
  }
}

const notDense =
  'it is an array with holes or named properties. Remove items with splice, or replace them by null'

function checkMap(value: ReadonlyMap<unknown, unknown>, before: unknown): void {
  checkNoProperties(value)
  const partsBefore = before instanceof Map ? before : null
  for (const [key, part] of value) {
    checkKey(key, 'a Map with an object as a key')
    checkPart(key, part, partsBefore?.get(key))
  }
}

function checkSet(value: ReadonlySet<unknown>): void {
  checkNoProperties(value)
  for (const item of value) checkKey(item, 'a Set with an object')
}

function checkPlainObject(value: object, before: unknown): void {
  if (Object.getOwnPropertySymbols(value).length > 0) fail('it has symbols as keys')
  const partsBefore = typeof before === 'object' && before !== null ? before : {}
  for (const key of Object.keys(value)) checkPart(key, ownProperty(value, key), ownProperty(partsBefore, key))
}

function checkDate(value: object): void {
  checkNoProperties(value)
  watchIfGuarded(value)
}

function watchIfGuarded(mutable: object): void {
  if (isGuarded()) registerMutables(mutable)
}

function checkPart(key: unknown, value: unknown, before: unknown): void {
  if (value === before) return
  path.push(key)
  check(value, before)
  path.pop()
}

/**
 * Rejects objects as keys of a Map and as items of a Set. An object equals only itself, so no command could
 * find the entry after a snapshot was restored.
 */
function checkKey(key: unknown, what: string): void {
  if (typeof key === 'object' && key !== null) fail(`it is ${what}. Use a string instead of the object`)
  check(key, undefined)
}

function checkNoProperties(value: object): void {
  if (Object.keys(value).length > 0) fail('it has additional properties, which a snapshot does not contain')
}

const ownProperty = (value: object, key: string): unknown =>
  Object.hasOwn(value, key) ? (value as Record<string, unknown>)[key] : undefined

function fail(why: string): never {
  throw new QuorateError(
    'Unserializable',
    `state${describePath(path)} cannot be restored from a snapshot unchanged, so replicas would diverge: ${why}`,
  )
}
