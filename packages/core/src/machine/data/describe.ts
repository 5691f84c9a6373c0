// Phrases for the error messages that say what an unserializable value is, and where it was found.

/** A class can supply its own description by storing a string under this symbol on its prototype. */
export const describedAs: unique symbol = Symbol('describedAs')

/** Longer paths are truncated. */
const shownKeysMax = 12

interface Prototype {
  readonly [describedAs]?: string
  readonly constructor?: { name?: string }
}

/** Describes an object by its prototype, as in `'an instance of Account'`. */
export function describeInstance(prototype: Prototype): string {
  if (prototype[describedAs] !== undefined) return prototype[describedAs]

  const className = prototype.constructor?.name
  if (className === 'Promise') return 'a promise'
  return `an instance of ${className || 'an anonymous class'}`
}

/** Describes the location of a value by the keys that lead to it, as in `.users[0].name`. */
export function describePath(path: readonly unknown[]): string {
  const shownKeys = path.length > shownKeysMax ? [...path.slice(0, shownKeysMax), '…'] : path
  return shownKeys.map(describeKey).join('')
}

/** A key can be of any type, because a path may lead through a Map or a Set. */
function describeKey(key: unknown): string {
  if (typeof key === 'string') return `.${key}`
  if (typeof key === 'object' || typeof key === 'function') return `[${typeof key}]`
  return `[${String(key)}]`
}
