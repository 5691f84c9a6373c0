// Makes immer's drafts of a Map or Set safe to use with native code.
//
// Such a draft is an empty instance of a subclass, whose methods read the real data from elsewhere. Native
// code bypasses those methods, so `structuredClone`, for example, would silently treat the draft as empty.
// Importing this module patches the drafts so that these operations either work or throw.
//
// The application may share our copy of immer, so the patch only affects drafts that come from `createImmer`.

import { enableMapSet, Immer } from 'immer'

type Method = (...args: never[]) => unknown

/** The parts of immer's internal record of a draft that this file uses. */
interface DraftRecord {
  /** Identifies the `Immer` that created the draft. */
  readonly scope_: { readonly immer_: object }

  readonly draft_: object
  readonly base_: object
  readonly copy_: object | null
  readonly modified_: boolean

  /** True for a Map or Set whose draft was finished. Other finished drafts throw on every access. */
  readonly revoked_?: boolean
}

/** The property under which a draft's constructor stores the `DraftRecord`, before it does anything else. */
const draftRecordKey = Symbol.for('immer-state')

/** Marks our `Immer` instances. It is a global symbol because two copies of this package may share immer. */
const quorateBrand = Symbol.for('quorate.immer')

/** The only item that native code finds in a draft. As a symbol, it makes cloning or storing a draft fail. */
const poison = Symbol('draft')

/** These only read their set, so they can run on a copy. immer's versions ignore the `has` of their argument. */
const setOperations = [
  'union',
  'intersection',
  'difference',
  'symmetricDifference',
  'isSubsetOf',
  'isSupersetOf',
  'isDisjointFrom',
]

/** These fail a command in earlier releases, so they must do the same when a log is replayed. */
const rejectedMethods = ['getOrInsert', 'getOrInsertComputed']

/** Returns an `Immer` whose Map and Set drafts either behave like the real thing or throw. */
export function createImmer(options: { autoFreeze: boolean }): Immer {
  return Object.assign(new Immer(options), { [quorateBrand]: true })
}

/**
 * Returns the object that holds the current contents of a draft, or `value` itself if it is not an open
 * draft. Reading that object is much faster, because a draft creates another one for each child that is read.
 * The result may contain further drafts, and must not be changed.
 */
export function peekDraft(value: object): object {
  const record = (value as { readonly [draftRecordKey]?: DraftRecord })[draftRecordKey]
  if (record?.draft_ !== value || record.revoked_) return value

  return record.modified_ ? (record.copy_ as object) : record.base_
}

/** Patches the class of `sampleDraft`, so that each of our drafts gets safe methods and contains `poison`. */
function patchDraftClass(sampleDraft: object, addPoison: (draft: object) => void): void {
  const draftPrototype = Object.getPrototypeOf(sampleDraft)
  const safePrototype = createSafePrototype(draftPrototype)

  // Hook into the construction of every draft by intercepting the assignment of its record.
  Object.defineProperty(draftPrototype, draftRecordKey, {
    set(this: object, record: DraftRecord) {
      Object.defineProperty(this, draftRecordKey, {
        value: record,
        writable: true,
        enumerable: true,
        configurable: true,
      })

      if (quorateBrand in record.scope_.immer_) {
        Object.setPrototypeOf(this, safePrototype)
        addPoison(this)
      }
    },
    configurable: true,
  })
}

/** Extends immer's prototype with a replacement for every native method that immer lacks or gets wrong. */
function createSafePrototype(draftPrototype: object): object {
  const nativePrototype = Object.getPrototypeOf(draftPrototype)
  const safePrototype = Object.create(draftPrototype)
  const define = (name: string, value: Method): void => {
    Object.defineProperty(safePrototype, name, { value, writable: true, configurable: true })
  }

  for (const name of Object.getOwnPropertyNames(nativePrototype)) {
    const isSupported = Object.hasOwn(draftPrototype, name) && !rejectedMethods.includes(name)
    if (setOperations.includes(name)) define(name, delegateToCopy(nativePrototype[name]))
    else if (!isSupported) define(name, throwingStub(name))
  }
  if (draftPrototype instanceof Map) define('set', keepSignOfZero(draftPrototype.set))

  return safePrototype
}

function delegateToCopy(nativeMethod: Method): Method {
  return function (this: Set<unknown>, ...args) {
    return nativeMethod.apply(new Set(this), args)
  }
}

/** In the logs of earlier releases, replacing 0 with -0 changes nothing, and the state's digest includes the sign. */
function keepSignOfZero(set: Map<unknown, unknown>['set']): Method {
  return function (this: Map<unknown, unknown>, key: unknown, value: unknown) {
    return value === 0 && this.get(key) === 0 ? this : set.call(this, key, value)
  }
}

function throwingStub(name: string): Method {
  return () => {
    throw new TypeError(
      `${name} cannot be used on the state in a reducer. Use has, get, set, add and delete instead`,
    )
  }
}

enableMapSet()

// immer does not export its draft classes, so we reach them through a throwaway draft of each kind.
new Immer().produce({ set: new Set(), map: new Map() }, ({ set, map }: { set: object; map: object }) => {
  patchDraftClass(set, (draft) => Set.prototype.add.call(draft, poison))
  patchDraftClass(map, (draft) => Map.prototype.set.call(draft, poison, poison))
})
