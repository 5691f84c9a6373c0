// Recognizes built-in objects even if they are *foreign*, meaning that they come from another JavaScript
// realm. Jest runs tests, including this package, in a separate realm. Values returned by Node's own
// functions, such as `structuredClone`, then have different prototypes and fail checks like `instanceof Map`.
//
// These functions are needed only for values that come from outside. A state never contains a foreign Map,
// Set, Date or Uint8Array, because its values are either decoded in this realm, or adopted when a reducer
// stores them.

import { types } from 'node:util'

/**
 * A cheap test that lets our own objects skip the slow checks in `util.types`. It is also true for primitives
 * and for objects without a prototype.
 */
const mayBeForeign = (value: unknown): boolean => !(value instanceof Object)

export const isMap = (value: unknown): value is Map<unknown, unknown> =>
  value instanceof Map || (mayBeForeign(value) && types.isMap(value))

export const isSet = (value: unknown): value is Set<unknown> =>
  value instanceof Set || (mayBeForeign(value) && types.isSet(value))

export const isDate = (value: unknown): value is Date =>
  value instanceof Date || (mayBeForeign(value) && types.isDate(value))

export const isBytes = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array || (mayBeForeign(value) && types.isUint8Array(value))

export const isError = (value: unknown): value is Error =>
  value instanceof Error || (mayBeForeign(value) && Error.isError(value))

/** The source text of a built-in class is the same in all realms, and no other class can have it. */
const sourceOf = (type: unknown): string =>
  typeof type === 'function' ? Function.prototype.toString.call(type) : ''

const localPrototypesBySource: ReadonlyMap<string, object> = new Map(
  [Object, Array, Map, Set, Date, Uint8Array].map((type) => [sourceOf(type), type.prototype]),
)

/**
 * Like `Object.getPrototypeOf`, except that it returns this realm's prototype for a foreign instance of a
 * built-in class that a state can contain.
 */
export function localPrototype(value: object): object | null {
  const prototype: object | null = Object.getPrototypeOf(value)
  if (prototype === null || !mayBeForeign(value)) return prototype

  const type = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value
  return localPrototypesBySource.get(sourceOf(type)) ?? prototype
}

/**
 * Gives a foreign object this realm's prototype, because immer drafts and freezes only our own Map and Set.
 *
 * @returns false if the object is frozen and therefore stays foreign
 */
export function adopt(value: object): boolean {
  if (!mayBeForeign(value)) return true
  return Reflect.setPrototypeOf(value, localPrototype(value))
}
