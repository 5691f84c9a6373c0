// Provides the instances of immer that make the machine's drafts.
//
// The application may share our dependency on immer. Its plugins are global to the module, and it reads
// `NODE_ENV`, so either could give an entry another result on one replica. From protocol version 4, drafts
// therefore come from a private copy of the module, which scripts/private-immer.mjs writes.
//
// The draft of a Map or Set is an empty instance of a subclass, whose methods read the real data from elsewhere.
// Native code bypasses those methods, so `structuredClone`, for example, would silently treat the draft as empty.
// Importing this module patches our drafts, and none of the application's, so that these operations either work
// or throw.

import * as sharedModule from 'immer'
import * as privateModule from '../../../vendor/immer.js'
import { findRunningRules } from '../determinism/guard.ts'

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

/** These fail a command before protocol version 4, so they must do the same when such a log is replayed. */
const rejectedMethods = ['getOrInsert', 'getOrInsertComputed']

const brand = (immer: sharedModule.Immer): sharedModule.Immer =>
  Object.assign(immer, { [quorateBrand]: true })

/** It freezes nothing, because its results are copied into a row, or frozen by state-tree.ts. */
const privateImmer = brand(new privateModule.Immer({ autoFreeze: false }))

const sharedImmers = {
  state: brand(new sharedModule.Immer({ autoFreeze: true })),
  row: brand(new sharedModule.Immer({ autoFreeze: false })),
}

/** Returns the `Immer` with which the running entry drafts the state or a table's row. */
export function findImmer(purpose: 'state' | 'row'): sharedModule.Immer {
  return findRunningRules()?.usesPrivateImmer === false ? sharedImmers[purpose] : privateImmer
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
function patchDraftClass(sampleDraft: object, isShared: boolean): void {
  const draftPrototype = Object.getPrototypeOf(sampleDraft)
  const safePrototype = createSafePrototype(draftPrototype)
  if (isShared && sampleDraft instanceof Map) keepEarlierResults(safePrototype, draftPrototype)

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

function addPoison(draft: object): void {
  if (draft instanceof Map) Map.prototype.set.call(draft, poison, poison)
  else Set.prototype.add.call(draft, poison)
}

/** Extends immer's prototype with a replacement for every native method that immer lacks or gets wrong. */
function createSafePrototype(draftPrototype: object): object {
  const nativePrototype = Object.getPrototypeOf(draftPrototype)
  const safePrototype = Object.create(draftPrototype)

  for (const name of Object.getOwnPropertyNames(nativePrototype)) {
    if (setOperations.includes(name)) defineMethod(safePrototype, name, delegateToCopy(nativePrototype[name]))
    else if (!Object.hasOwn(draftPrototype, name)) defineMethod(safePrototype, name, throwingStub(name))
  }

  return safePrototype
}

/** Lets a Map's draft behave as the entries before protocol version 4 expect. */
function keepEarlierResults(safePrototype: object, draftPrototype: Map<unknown, unknown>): void {
  for (const name of rejectedMethods) defineMethod(safePrototype, name, throwingStub(name))
  defineMethod(safePrototype, 'set', keepSignOfZero(draftPrototype.set))
}

function defineMethod(prototype: object, name: string, value: Method): void {
  Object.defineProperty(prototype, name, { value, writable: true, configurable: true })
}

function delegateToCopy(nativeMethod: Method): Method {
  return function (this: Set<unknown>, ...args) {
    return nativeMethod.apply(new Set(this), args)
  }
}

/** In earlier entries, replacing 0 with -0 changes nothing, and the state's digest includes the sign. */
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

function setUp(
  { enableMapSet, Immer }: Pick<typeof sharedModule, 'enableMapSet' | 'Immer'>,
  isShared: boolean,
): void {
  enableMapSet()

  // immer does not export its draft classes, so we reach them through a throwaway draft of each kind.
  new Immer().produce([new Set(), new Map()], (drafts: object[]) => {
    for (const draft of drafts) patchDraftClass(draft, isShared)
  })
}

setUp(sharedModule, true)
setUp(privateModule, false)
