// immer's draft of a Map or Set is an empty instance of a subclass, whose methods read the data from elsewhere. Native
// code bypasses these methods. So `union` and `structuredClone` would see no data, and report no error.

import { enableMapSet, Immer } from 'immer'

enableMapSet()

/** Returns an `Immer` whose drafts of maps and sets work like plain ones, or throw. */
export const createImmer = (options: { autoFreeze: boolean }): Immer => new Immer(options)

/** The only content that native code finds in a draft. A symbol can be neither cloned nor stored. */
const marker = Symbol('draft')

class MarkedSet extends Set {
  constructor() {
    super()
    super.add(marker)
  }
}

class MarkedMap extends Map {
  constructor() {
    super()
    super.set(marker, marker)
  }
}

type Method = (...args: never[]) => unknown

/** The methods of ES2025 that only read their set. */
const setOperations = [
  'union',
  'intersection',
  'difference',
  'symmetricDifference',
  'isSubsetOf',
  'isSupersetOf',
  'isDisjointFrom',
]

const onCopy = (native: Method): Method =>
  function (this: Set<unknown>, ...args) {
    return native.apply(new Set(this), args)
  }

const unsupported =
  (name: string): Method =>
  () => {
    throw new TypeError(
      `${name} cannot be used on the state in a reducer. Use has, get, set, add and delete instead`,
    )
  }

/** Lets new drafts contain `marker`, and replaces each method that they would inherit from the native class. */
function repair(draft: object, Marked: typeof MarkedSet | typeof MarkedMap): void {
  const own = Object.getPrototypeOf(draft)
  const native = Object.getPrototypeOf(Marked.prototype)
  Object.setPrototypeOf(draft.constructor, Marked)
  for (const name of Object.getOwnPropertyNames(native).filter((each) => !Object.hasOwn(own, each))) {
    const value = setOperations.includes(name) ? onCopy(native[name]) : unsupported(name)
    Object.defineProperty(own, name, { value, writable: true, configurable: true })
  }
}

// immer does not export the classes of its drafts.
new Immer().produce({ set: new Set(), map: new Map() }, ({ set, map }: { set: object; map: object }) => {
  repair(set, MarkedSet)
  repair(map, MarkedMap)
})
