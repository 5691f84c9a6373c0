// Recognizes built-in objects of any realm. Jest runs tests, and this package with them, in its own realm.
// Values from Node's functions, such as `structuredClone`, then have other prototypes, and `instanceof Map`
// is false for them.
//
// Use these functions for values that come from outside. A state contains no foreign Map, Set, Date or
// Uint8Array: values are either decoded here, or adopted when a reducer stores them.

import { types } from 'node:util'

/**
 * True for objects of other realms, and those without a prototype. It spares all others the slow calls of
 * `types`.
 */
const isForeign = (value: unknown): boolean => !(value instanceof Object)

export const isMap = (value: unknown): value is Map<unknown, unknown> =>
  value instanceof Map || (isForeign(value) && types.isMap(value))

export const isSet = (value: unknown): value is Set<unknown> =>
  value instanceof Set || (isForeign(value) && types.isSet(value))

export const isDate = (value: unknown): value is Date =>
  value instanceof Date || (isForeign(value) && types.isDate(value))

export const isBytes = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array || (isForeign(value) && types.isUint8Array(value))

export const isError = (value: unknown): value is Error =>
  value instanceof Error || (isForeign(value) && types.isNativeError(value))

/** The source text of a built-in class is the same in all realms, and no other class can have it. */
const sourceOf = (type: unknown): string =>
  typeof type === 'function' ? Function.prototype.toString.call(type) : ''

const prototypes: ReadonlyMap<string, object> = new Map(
  [Object, Array, Map, Set, Date, Uint8Array].map((type) => [sourceOf(type), type.prototype]),
)

/**
 * Like `Object.getPrototypeOf`, but replaces a foreign prototype of the types that a state can contain with
 * ours.
 */
export function localPrototype(value: object): object | null {
  const prototype: object | null = Object.getPrototypeOf(value)
  if (prototype === null || !isForeign(value)) return prototype
  const type = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value
  return prototypes.get(sourceOf(type)) ?? prototype
}

/**
 * Makes a foreign object one of this realm, because immer drafts and freezes only our own Map and Set.
 * Returns false if the object stays foreign because it is frozen.
 */
export const adopt = (value: object): boolean =>
  !isForeign(value) || Reflect.setPrototypeOf(value, localPrototype(value))
