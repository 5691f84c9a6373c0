// Inspects an immer draft while it is still open, mainly to reject values that immer cannot finish safely.
//
// immer visits every hole of a sparse array, and its `current` recurses into every level of a new object.
// A client that controls an index or a path could therefore keep it busy for minutes, or exhaust the stack
// and stop the replica. All other validation happens on the finished state, in state-check.ts.

import { current, isDraft, isDraftable } from 'immer'
import { badOption } from '../../errors.ts'
import { adopt } from '../../realms.ts'
import { depthMax } from '../data/format.ts'
import { contentsOf } from '../determinism/mutable-values.ts'
import { checkState } from './state-check.ts'

/** immer's internal record of a draft. It is not public API, so package.json pins immer's exact version. */
interface DraftRecord {
  /** One item for each object that was put into the draft. */
  readonly callbacks_: readonly unknown[]

  /** Lists the root draft and all drafts nested in it. */
  readonly scope_: { readonly drafts_: readonly DraftRecord[] }

  /** The draft through which this one was read, and its key there. Both are missing for the root. */
  readonly parent_: DraftRecord | undefined
  readonly key_: unknown

  readonly base_: unknown
  readonly modified_: boolean

  /** The modified copy of `base_`, or `null` if nothing was changed. */
  readonly copy_: unknown

  /** The keys that were set or deleted. They are not recorded for a Set. */
  readonly assigned_: ReadonlyMap<unknown, boolean> | undefined
}

interface Draft {
  readonly [recordKey]: DraftRecord
}

/** How one of immer's modified copies differs from the container that it replaces. */
export interface DraftChange {
  readonly base: unknown

  /** The keys whose values may differ from those in `base`. An array's indexes are numbers. */
  readonly keys: Set<unknown>
}

const recordKey: unique symbol = Symbol.for('immer-state')

/** An array may grow by this many items without a check for holes. immer visits them in a millisecond. */
const uncheckedGrowthMax = 10_000

/** Returns false once an object has been put into the draft, after which the next command needs a new one. */
export function canServeAnotherCommand(draft: object): boolean {
  return (draft as Draft)[recordKey].callbacks_.length === 0
}

/** Returns the original object if `value` is an unmodified draft, and `value` itself otherwise. */
export function unwrapIfUnchanged<T>(value: T): T {
  const record = findRecord(value)
  return record?.modified_ === false ? (record.base_ as T) : value
}

/** Returns the change of each modified copy that the finished draft may contain. */
export function listChanges(draft: object): Map<unknown, DraftChange> {
  const changes = new Map<unknown, DraftChange>()

  // A draft comes after its parent.
  for (const record of (draft as Draft)[recordKey].scope_.drafts_) {
    if (!record.modified_) continue

    const { base_: base, copy_: copy, assigned_: assigned, parent_: parent } = record
    const keys = new Set<unknown>()
    for (const key of assigned?.keys() ?? []) keys.add(Array.isArray(copy) ? Number(key) : key)

    changes.set(copy, { base, keys })
    changes.get(parent?.copy_)?.keys.add(record.key_)
  }

  return changes
}

/** Returns the validated state that the draft currently describes, and leaves the draft open. */
export function peekState(draft: object, before: object, hasParts: boolean): object {
  checkDraft(draft)
  checkNoCycle(draft, 0)

  const state = current(draft)
  checkState(state, before, hasParts)
  return state
}

/**
 * Checks that the draft is safe to finish.
 *
 * @throws {QuorateError} `BadOption` if a reducer added a long sparse array or a very deep object
 */
export function checkDraft(draft: object): void {
  const { scope_ } = (draft as Draft)[recordKey]
  for (const record of scope_.drafts_) checkChanges(record)
}

function checkChanges({ base_: base, copy_: copy, assigned_: assigned }: DraftRecord): void {
  if (Array.isArray(base) && Array.isArray(copy)) checkHoles(copy, base.length)

  if (copy instanceof Set) {
    for (const item of copy) checkNewValue(item, 1)
    return
  }

  for (const key of assigned?.keys() ?? []) {
    const value = copy instanceof Map ? copy.get(key) : (copy as Record<string, unknown>)[key as string]
    checkNewValue(value, 1)
  }
}

/** Checks an added value. It skips drafts, which `checkDraft` visits, and frozen objects, as immer does. */
function checkNewValue(value: unknown, depth: number): void {
  if (typeof value !== 'object' || value === null || isDraft(value)) return

  // The object may have been created in another realm, such as a `vm` context. If so, give it our prototype.
  adopt(value)
  if (!isDraftable(value) || Object.isFrozen(value)) return

  if (depth > depthMax) {
    badOption(
      `A reducer put a value into the state that nests deeper than ${depthMax} levels. If a client gives the path, ` +
        'limit its length',
    )
  }
  if (Array.isArray(value)) checkHoles(value, 0)

  const children = value instanceof Map ? value.values() : contentsOf(value)
  for (const child of children) checkNewValue(child, depth + 1)
}

function checkHoles(array: readonly unknown[], lengthBefore: number): void {
  if (array.length <= lengthBefore + uncheckedGrowthMax) return

  if (Object.keys(array).length !== array.length) {
    badOption(
      `A reducer extended an array from ${lengthBefore} to ${array.length} items, with holes. If a client gives the ` +
        'index, check it, or use a Map',
    )
  }
}

/** Visits the same objects as immer's `current`, which would exhaust the stack if a draft held itself. */
function checkNoCycle(value: unknown, depth: number): void {
  if (!isDraftable(value)) return

  const record = findRecord(value)
  const isSkippedByImmer = record === undefined ? Object.isFrozen(value) : !record.modified_
  if (isSkippedByImmer) return

  if (depth > depthMax) {
    badOption(`A reducer nested the state deeper than ${depthMax} levels, perhaps in a circle`)
  }

  const container = (record?.copy_ ?? value) as object
  for (const child of contentsOf(container)) checkNoCycle(child, depth + 1)
}

function findRecord(value: unknown): DraftRecord | undefined {
  return (value as Draft | undefined)?.[recordKey]
}
