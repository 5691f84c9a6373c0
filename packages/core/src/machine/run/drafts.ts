// immer's draft of a Map or Set is an empty instance of a subclass, whose methods read the data from
// elsewhere. Native code bypasses these methods, so `union` and `structuredClone` would see no data, and
// report no error. This module repairs the drafts of our own `Immer` objects. The application may use the
// same copy of immer, and its drafts stay as they are.

import { enableMapSet, Immer } from 'immer'

/**
 * Marks our `Immer` objects. It is registered, because two copies of this package may share one copy of
 * immer.
 */
const isOurs = Symbol.for('quorate.immer')

/** Returns an `Immer` whose drafts of maps and sets work like plain ones, or throw. */
export const createImmer = (options: { autoFreeze: boolean }): Immer =>
  Object.assign(new Immer(options), { [isOurs]: true })

/** The only content that native code finds in a draft. A symbol can be neither cloned nor stored. */
const marker = Symbol('draft')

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

/**
 * The property that immer's constructors assign first. Its value leads to the `Immer` that creates the draft.
 */
const draftRecord = Symbol.for('immer-state')

/**
 * Lets our drafts of a class contain `marker`, and replaces each method that they would inherit from the
 * native class.
 *
 * @param sample any draft of that class
 */
function repair(sample: object, addMarker: (draft: object) => void): void {
  const own = Object.getPrototypeOf(sample)
  const native = Object.getPrototypeOf(own)
  const repaired = Object.create(own)
  for (const name of Object.getOwnPropertyNames(native).filter((each) => !Object.hasOwn(own, each))) {
    const value = setOperations.includes(name) ? onCopy(native[name]) : unsupported(name)
    Object.defineProperty(repaired, name, { value, writable: true, configurable: true })
  }
  Object.defineProperty(own, draftRecord, {
    set(this: object, value: { readonly scope_: { readonly immer_: object } }) {
      Object.defineProperty(this, draftRecord, {
        value,
        writable: true,
        enumerable: true,
        configurable: true,
      })
      if (isOurs in value.scope_.immer_) addMarker(Object.setPrototypeOf(this, repaired))
    },
    configurable: true,
  })
}

enableMapSet()

// immer does not export the classes of its drafts.
new Immer().produce({ set: new Set(), map: new Map() }, ({ set, map }: { set: object; map: object }) => {
  repair(set, (draft) => Set.prototype.add.call(draft, marker))
  repair(map, (draft) => Map.prototype.set.call(draft, marker, marker))
})
