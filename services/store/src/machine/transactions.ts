// Transactions: comparisons choose a branch, whose operations then run in one revision.
//
// The reducer reads no range, and returns no value: it only says which branches ran, and how many keys each
// operation changed. The node that responds to the client reads the rest from the history. So a large range
// stalls no other replica, and values do not pile up in the replicated outcomes of commands.

import type { Context } from '@quorate/core'
import { findKey, Revision } from './changes.ts'
import { checkRevision } from './compaction.ts'
import { getLease } from './leases.ts'
import { checkRoom, roomAdvice } from './quotas.ts'
import {
  type KeyValue,
  type Pausable,
  type RangeQuery,
  type RangeResult,
  ReadBudget,
  readPrevious,
  readRange,
  readVersion,
  type Version,
} from './reads.ts'
import { touchedBytesMax } from './settings.ts'
import {
  type Caller,
  isOneKey,
  type Key,
  type KeyRange,
  type KeyWrite,
  oneKey,
  positionAt,
  reject,
  type State,
  type StoreState,
  showKey,
  toBounds,
  unpackValue,
} from './state.ts'

/** Holds if it holds for each key of the range. In an empty range, numbers count as 0, and no value holds. */
export type Comparison = { readonly range: KeyRange; readonly is: '=' | '!=' | '<' | '>' } & (
  | { readonly field: 'version' | 'createRevision' | 'modRevision'; readonly than: number }
  | { readonly field: 'lease'; readonly than: bigint }
  | { readonly field: 'value'; readonly than: Uint8Array }
)

export interface Put {
  readonly type: 'put'
  readonly key: Key
  /** With `keep` here or in `lease`, the key must exist. */
  readonly value: Uint8Array | 'keep'
  readonly lease: bigint | null | 'keep'
  /** True: the result has the key as it was before. */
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
  /** Runs if all comparisons hold. Each operation sees the changes of those before it. */
  readonly success: readonly TransactionStep[]
  readonly failure: readonly TransactionStep[]
}

/**
 * The branch that ran. For each of its operations: the number of changed keys, or the branch of a nested
 * transaction.
 */
export interface Branch {
  readonly succeeded: boolean
  readonly operations: readonly (number | Branch)[]
}

export interface TransactionOutcome extends Branch {
  /** Revision before the transaction. */
  readonly base: number
}

export const only = (operation: TransactionStep): Transaction => ({
  comparisons: [],
  success: [operation],
  failure: [],
})

/** Yields a transaction and all that are nested in it, in both branches. */
export function* nested(transaction: Transaction): Generator<Transaction> {
  yield transaction
  for (const each of [...transaction.success, ...transaction.failure]) {
    if (each.type === 'transaction') yield* nested(each)
  }
}

type Step = Exclude<TransactionStep, Transaction>

interface Plan {
  readonly succeeded: boolean
  readonly steps: readonly (Step | Plan)[]
}

const flatten = ({ steps }: Plan): Step[] =>
  steps.flatMap((step) => ('steps' in step ? flatten(step) : [step]))

/** Chooses the branches, and checks that their operations can run. Changes nothing. */
function prepare(
  state: StoreState,
  transaction: Transaction,
  caller: Caller,
  stateBytesMax = Number.POSITIVE_INFINITY,
): Plan {
  const most = state.settings.keysPerRequestMax
  let touchedKeys = 0
  let touchedBytes = 0
  const touch = (range: KeyRange, bytesPerKey: number): void => {
    const keys = isOneKey(range) ? 1 : state.keys.count(toBounds(range))
    touchedKeys += keys
    touchedBytes += keys * bytesPerKey
    if (touchedKeys > most) {
      reject('too-large', `One request may compare and change at most ${most} keys. Use smaller ranges`)
    }
    if (touchedBytes > touchedBytesMax) {
      reject(
        'too-large',
        `One request may compare and keep at most ${touchedBytesMax} bytes of values. Use fewer keys`,
      )
    }
  }
  const choose = ({ comparisons, success, failure }: Transaction): Plan => {
    for (const { range, field, than } of comparisons) touch(range, field === 'value' ? than.length : 0)
    const succeeded = comparisons.every((comparison) => holds(state, comparison))
    const steps = (succeeded ? success : failure).map((each) =>
      each.type === 'transaction' ? choose(each) : each,
    )
    return { succeeded, steps }
  }
  const plan = choose(transaction)
  const steps = flatten(plan)
  if (steps.some(({ type }) => type === 'put')) checkRoom(state, caller, stateBytesMax)
  for (const step of steps) if (step.type === 'put') checkPut(state, step, caller)
  for (const step of steps) {
    if (step.type === 'put') touch(oneKey(step.key), countKeptBytes(state, step))
    if (step.type === 'delete') touch(step.range, 0)
    if (step.type === 'range' && step.revision !== undefined) checkRevision(state, step.revision)
  }
  return plan
}

/** Returns the length of the stored value that a put copies into its new version. */
export const countKeptBytes = (state: StoreState, { key, value }: Put): number =>
  value === 'keep' ? (findKey(state, key)?.value?.length ?? 0) : 0

const missing = { version: 0, createRevision: 0, modRevision: 0, lease: null, value: null }

function holds(state: StoreState, comparison: Comparison): boolean {
  const { from, below } = toBounds(comparison.range)
  let isEmpty = true
  for (const [, position] of state.keys.range({ from, below })) {
    if (!compare(readVersion(state, position) as Version, comparison)) return false
    isEmpty = false
  }
  return !isEmpty || compare(missing, comparison)
}

function compare(found: Pick<Version, Comparison['field']>, { field, is, than }: Comparison): boolean {
  if (field === 'value' && found.value === null) return false
  const [left, right] =
    field === 'value' ? [Buffer.compare(found.value as Uint8Array, than), 0] : [found[field] ?? 0n, than]
  return { '=': left === right, '!=': left !== right, '<': left < right, '>': left > right }[is]
}

function checkPut(state: StoreState, { key, value, lease }: Put, caller: Caller): void {
  if ((value === 'keep' || lease === 'keep') && !state.keys.has(key)) {
    reject('not-found', `There is no key ${showKey(key)}`)
  }
  if (lease !== 'keep' && lease !== null) getLease(state, lease, caller)
}

export interface TransactionInput extends Transaction {
  readonly caller: Caller
}

export function transact(state: State, input: TransactionInput, ctx: Context): TransactionOutcome {
  const base = state.revision
  const plan = prepare(state, input, input.caller, ctx.stateBytesMax)
  // A deletion allows growth, which must not let a put slip through.
  if (ctx.isMemoryFull && flatten(plan).some(({ type }) => type === 'put')) {
    throw ctx.rejection(
      'memory-full',
      `The memory of the group is full. ${roomAdvice}. If the command has an idempotency key, a retry needs a new one`,
    )
  }
  const revision = new Revision(state, ctx, input.caller.name)
  const perform = (step: Step): number => {
    if (step.type === 'range') return 0
    if (step.type === 'delete') {
      const keys = [...state.keys.range(toBounds(step.range))]
      for (const [key] of keys) revision.delete(key)
      return keys.length
    }
    const { key, value, lease } = step
    // An earlier operation may have deleted the key, or with it an implicit lease.
    checkPut(state, step, input.caller)
    const old = findKey(state, key) as KeyWrite
    revision.put(
      key,
      value === 'keep' ? (unpackValue(old.value) as Uint8Array) : value,
      lease === 'keep' ? old.lease : lease,
    )
    return 1
  }
  return { base, ...run(plan, perform) }
}

/** Deletes the first keys of a range, as many as one request may change. */
export function deleteFirst(
  state: State,
  { range, caller }: { readonly range: KeyRange; readonly caller: Caller },
  ctx: Context,
): { deleted: number; remaining: number } {
  const revision = new Revision(state, ctx, caller.name)
  const { from, below } = toBounds(range)
  const keys = [...state.keys.range({ from, below, limit: state.settings.keysPerRequestMax })]
  for (const [key] of keys) revision.delete(key)
  return { deleted: keys.length, remaining: state.keys.count({ from, below }) }
}

/** Like `transact`, for a transaction without puts and deletions. */
export const inspect = (state: StoreState, input: TransactionInput): TransactionOutcome => ({
  base: state.revision,
  ...run(prepare(state, input, input.caller), () => 0),
})

const run = ({ succeeded, steps }: Plan, perform: (step: Step) => number): Branch => ({
  succeeded,
  operations: steps.map((step) => ('steps' in step ? run(step, perform) : perform(step))),
})

/** `revision` is that of the store after the operation. */
export type OperationResult = { readonly revision: number } & (
  | { readonly type: 'put'; readonly previous: KeyValue | undefined }
  | { readonly type: 'delete'; readonly count: number; readonly previous: readonly KeyValue[] }
  | ({ readonly type: 'range' } & RangeResult)
  | ({ readonly type: 'transaction' } & TransactionResult)
)

export interface TransactionResult {
  readonly revision: number
  readonly succeeded: boolean
  /** One for each operation of the branch that ran. */
  readonly results: readonly OperationResult[]
}

/**
 * Returns the whole response to a transaction, from the state after it or a later one.
 *
 * @returns `null` if a compaction has dropped what the response needs
 */
export function* readResult(
  state: StoreState,
  transaction: Transaction,
  outcome: TransactionOutcome,
  responseBytesMax?: number,
): Pausable<TransactionResult | null> {
  const { base } = outcome
  const budget = new ReadBudget(state, responseBytesMax)
  // The response to a plain put or deletion needs no history.
  let changed = 0
  let oldest = Number.POSITIVE_INFINITY
  const revision = (): number => (changed === 0 ? base : base + 1)
  function* readChanged(count: number, withPrevious = false): Iterable<KeyValue> {
    const from = positionAt(base + 1, changed)
    changed += count
    if (withPrevious) oldest = Math.min(oldest, base)
    for (const [, change] of withPrevious ? state.changes.range({ from, limit: count }) : []) {
      const previous = readPrevious(state, change)
      if (previous !== undefined) yield budget.take(previous)
    }
  }
  function* readStep(step: Step, count: number): Pausable<OperationResult> {
    if (step.type !== 'range') {
      const previous = [...readChanged(count, step.withPrevious)]
      if (step.type === 'put') return { type: 'put', previous: previous[0], revision: revision() }
      return { type: 'delete', count, previous, revision: revision() }
    }
    oldest = Math.min(oldest, step.revision ?? base)
    const before = step.revision === undefined ? positionAt(base + 1, changed) : positionAt(step.revision + 1)
    const result = yield* readRange(state, step, before, budget)
    return { type: 'range', ...result, revision: revision() }
  }
  function* readBranch(
    { success, failure }: Transaction,
    { succeeded, operations }: Branch,
  ): Pausable<TransactionResult> {
    const results: OperationResult[] = []
    for (const [place, each] of (succeeded ? success : failure).entries()) {
      if (place > 0) yield
      const done = operations[place]
      results.push(
        each.type === 'transaction'
          ? { type: 'transaction', ...(yield* readBranch(each, done as Branch)) }
          : yield* readStep(each, done as number),
      )
    }
    return { revision: revision(), succeeded, results }
  }
  const result = yield* readBranch(transaction, outcome)
  // The state is older than the transaction if this replica has just started over.
  return oldest < state.intact || state.revision < result.revision ? null : result
}
