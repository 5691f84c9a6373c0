// Transactions as in etcd: a list of comparisons selects one of two branches, whose steps then run in a
// single revision. A step is a put, a deletion, a range read or a nested transaction.
//
// The reducer neither reads ranges nor returns values. Its *outcome* only says which branches ran and how
// many keys each step changed, and the node that responds to the client reads the rest from the history (see
// transaction-results.ts). This way, a large range does not stall the other replicas, and values do not pile
// up in the replicated outcomes of commands.

import type { Context } from '@quorate/core'
import { findKey, Revision } from './changes.ts'
import { checkRevision } from './compaction.ts'
import { requireLease } from './leases.ts'
import { checkRoom, roomAdvice } from './quotas.ts'
import { type RangeQuery, readVersion, type Version } from './reads.ts'
import { touchedBytesMax } from './settings.ts'
import {
  type Caller,
  compareValues,
  isOneKey,
  type Key,
  type KeyRange,
  type KeyWrite,
  oneKey,
  quoteKey,
  reject,
  type State,
  type StoreState,
  toBounds,
  unpackValue,
} from './state.ts'

/**
 * A condition that every key in a range must meet. If the range is empty, numeric fields count as 0, and any
 * comparison of values fails.
 */
export type Comparison = { readonly range: KeyRange; readonly is: '=' | '!=' | '<' | '>' } & (
  | { readonly field: 'version' | 'createRevision' | 'modRevision'; readonly than: number }
  | { readonly field: 'lease'; readonly than: bigint }
  | { readonly field: 'value'; readonly than: Uint8Array }
)

export interface Put {
  readonly type: 'put'
  readonly key: Key

  /** Both this field and `lease` can be `keep`, which preserves the current one. The key must then exist. */
  readonly value: Uint8Array | 'keep'

  readonly lease: bigint | null | 'keep'

  /** Whether the result should include the key's previous version. */
  readonly withPrevious?: boolean
}

export type TransactionStep =
  | Put
  | { readonly type: 'delete'; readonly range: KeyRange; readonly withPrevious?: boolean }
  | ({ readonly type: 'range' } & RangeQuery)
  | ({ readonly type: 'transaction' } & Transaction)

export interface Transaction {
  /** All comparisons see the state before the outermost transaction. */
  readonly comparisons: readonly Comparison[]

  /** Runs if all comparisons hold. Each step sees the changes made by earlier steps. */
  readonly success: readonly TransactionStep[]

  readonly failure: readonly TransactionStep[]
}

export interface TransactionInput extends Transaction {
  readonly caller: Caller
}

/** The outcome of the branch that ran. */
export interface Branch {
  readonly succeeded: boolean

  /** For each step, the number of keys that it changed, or the outcome of the nested transaction. */
  readonly operations: readonly (number | Branch)[]
}

export interface TransactionOutcome extends Branch {
  /** The store's revision before the transaction. */
  readonly base: number
}

/** Any step other than a nested transaction. */
export type LeafStep = Exclude<TransactionStep, Transaction>

/** A transaction whose comparisons have been evaluated, leaving only the steps that will run. */
interface Plan {
  readonly succeeded: boolean
  readonly steps: readonly (LeafStep | Plan)[]
}

/** Stands in for the key when a comparison's range is empty. */
const missingKey = { version: 0, createRevision: 0, modRevision: 0, lease: null, value: null }

/** Returns a transaction that runs one step unconditionally. */
export function singleStep(step: TransactionStep): Transaction {
  return { comparisons: [], success: [step], failure: [] }
}

/** Yields a transaction and, recursively, the transactions in both of its branches. */
export function* walkTransactions(transaction: Transaction): Generator<Transaction> {
  yield transaction
  for (const step of [...transaction.success, ...transaction.failure]) {
    if (step.type === 'transaction') yield* walkTransactions(step)
  }
}

export function transact(state: State, input: TransactionInput, ctx: Context): TransactionOutcome {
  const { caller } = input
  const base = state.revision
  const plan = prepare(state, input, ctx.stateBytesMax)

  // A deletion exempts the whole command from the memory limit, which must not let a put slip through.
  if (ctx.isMemoryFull && listLeafSteps(plan).some(isPut)) {
    throw ctx.rejection(
      'memory-full',
      `The memory of the group is full. ${roomAdvice}. If the command has an idempotency key, a retry needs a new one`,
    )
  }

  const revision = new Revision(state, ctx, caller.name)
  const branch = runPlan(plan, (step) => applyStep(state, revision, step, caller))
  return { base, ...branch }
}

/** Makes the same choices and checks as `transact`, but applies no puts or deletions. */
export function evaluateReadOnly(state: StoreState, input: TransactionInput): TransactionOutcome {
  const base = state.revision
  const branch = runPlan(prepare(state, input), () => 0)
  return { base, ...branch }
}

/** Deletes the first keys of a range, up to the number that one request may change. */
export function deleteFirst(
  state: State,
  { range, caller }: { readonly range: KeyRange; readonly caller: Caller },
  ctx: Context,
): { deleted: number; remaining: number } {
  const revision = new Revision(state, ctx, caller.name)
  const { from, below } = toBounds(range)

  const rows = [...state.keys.range({ from, below, limit: state.settings.keysPerRequestMax })]
  for (const [key] of rows) revision.delete(key)

  return { deleted: rows.length, remaining: state.keys.count({ from, below }) }
}

/** Chooses the branches and checks that their steps can run, without changing the state. */
function prepare(state: StoreState, input: TransactionInput, stateBytesMax = Number.POSITIVE_INFINITY): Plan {
  const budget = new WorkBudget(state)
  const plan = chooseBranches(state, input, budget)
  const steps = listLeafSteps(plan)

  if (steps.some(isPut)) checkRoom(state, input.caller, stateBytesMax)
  for (const step of steps) {
    if (isPut(step)) checkPut(state, step, input.caller)
  }

  for (const step of steps) {
    if (step.type === 'put') budget.charge(oneKey(step.key), countKeptBytes(state, step))
    if (step.type === 'delete') budget.charge(step.range)
    if (step.type === 'range' && step.revision !== undefined) checkRevision(state, step.revision)
  }
  return plan
}

function chooseBranches(
  state: StoreState,
  { comparisons, success, failure }: Transaction,
  budget: WorkBudget,
): Plan {
  for (const { range, field, than } of comparisons) {
    budget.charge(range, field === 'value' ? than.length : 0)
  }

  const succeeded = comparisons.every((comparison) => holdsForRange(state, comparison))
  const branch = succeeded ? success : failure
  const steps = branch.map((step) =>
    step.type === 'transaction' ? chooseBranches(state, step, budget) : step,
  )
  return { succeeded, steps }
}

function holdsForRange(state: StoreState, comparison: Comparison): boolean {
  let isEmpty = true
  for (const [, position] of state.keys.range(toBounds(comparison.range))) {
    const version = readVersion(state, position) as Version
    if (!holdsForKey(version, comparison)) return false
    isEmpty = false
  }
  return !isEmpty || holdsForKey(missingKey, comparison)
}

function holdsForKey(version: Pick<Version, Comparison['field']>, { field, is, than }: Comparison): boolean {
  // Only `lease` can be null here. A key without a lease is compared as if its lease id were 0.
  if (field !== 'value') return compare(version[field] ?? 0n, is, than)

  if (version.value === null) return false
  return compare(compareValues(version.value, than), is, 0)
}

function compare(left: number | bigint, operator: Comparison['is'], right: number | bigint): boolean {
  switch (operator) {
    case '=':
      return left === right
    case '!=':
      return left !== right
    case '<':
      return left < right
    case '>':
      return left > right
  }
}

const isPut = (step: LeafStep): step is Put => step.type === 'put'

function listLeafSteps({ steps }: Plan): LeafStep[] {
  return steps.flatMap((step) => ('steps' in step ? listLeafSteps(step) : [step]))
}

function checkPut(state: StoreState, { key, value, lease }: Put, caller: Caller): void {
  const needsExistingKey = value === 'keep' || lease === 'keep'
  if (needsExistingKey && !state.keys.has(key)) reject('not-found', `There is no key ${quoteKey(key)}`)

  if (lease !== 'keep' && lease !== null) requireLease(state, lease, caller)
}

/** Returns the size of the stored value that a put copies into the key's new version. */
export function countKeptBytes(state: StoreState, { key, value }: Put): number {
  if (value !== 'keep') return 0
  return findKey(state, key)?.value?.length ?? 0
}

function runPlan({ succeeded, steps }: Plan, runStep: (step: LeafStep) => number): Branch {
  const operations = steps.map((step) => ('steps' in step ? runPlan(step, runStep) : runStep(step)))
  return { succeeded, operations }
}

/** Returns the number of changed keys. */
function applyStep(state: State, revision: Revision, step: LeafStep, caller: Caller): number {
  if (step.type === 'range') return 0

  if (step.type === 'delete') {
    const rows = [...state.keys.range(toBounds(step.range))]
    for (const [key] of rows) revision.delete(key)
    return rows.length
  }

  // Check again, because an earlier step may have deleted the key, or an implicit lease along with its key.
  checkPut(state, step, caller)

  // `current` is used only with `keep`, in which case the key is known to exist.
  const current = findKey(state, step.key) as KeyWrite
  const value = step.value === 'keep' ? (unpackValue(current.value) as Uint8Array) : step.value
  const lease = step.lease === 'keep' ? current.lease : step.lease
  revision.put(step.key, value, lease)
  return 1
}

/** Limits the keys and value bytes that a transaction touches, because every replica has to do that work. */
class WorkBudget {
  readonly #state: StoreState
  readonly #keysMax: number
  #keys = 0
  #bytes = 0

  constructor(state: StoreState) {
    this.#state = state
    this.#keysMax = state.settings.keysPerRequestMax
  }

  /** @throws {Rejection} `too-large` */
  charge(range: KeyRange, bytesPerKey = 0): void {
    const keyCount = isOneKey(range) ? 1 : this.#state.keys.count(toBounds(range))
    this.#keys += keyCount
    this.#bytes += keyCount * bytesPerKey

    if (this.#keys > this.#keysMax) {
      reject(
        'too-large',
        `One request may compare and change at most ${this.#keysMax} keys. Use smaller ranges`,
      )
    }
    if (this.#bytes > touchedBytesMax) {
      reject(
        'too-large',
        `One request may compare and keep at most ${touchedBytesMax} bytes of values. Use fewer keys`,
      )
    }
  }
}
