// Builds the full result of a transaction on the node that responds to the client.
//
// The replicated *outcome* only says which branches ran and how many keys each step changed (see
// transactions.ts). Adding up these counts gives each step's position in the history, from which we can read
// the values that the step replaced, or a range exactly as the step would have seen it.

import { sizeOfChange } from './changes.ts'
import { ReadBudget } from './read-budget.ts'
import {
  type KeyValue,
  type Pausable,
  type RangeQuery,
  type RangeResult,
  readPrevious,
  readRange,
} from './reads.ts'
import { type Position, positionAt, type StoreState } from './state.ts'
import type { Branch, LeafStep, Transaction, TransactionOutcome } from './transactions.ts'

/** The result of one step. `revision` is the store's revision after that step. */
export type OperationResult = { readonly revision: number } & (
  | { readonly type: 'put'; readonly previous: KeyValue | undefined }
  | { readonly type: 'delete'; readonly count: number; readonly previous: readonly KeyValue[] }
  | ({ readonly type: 'range' } & RangeResult)
  | ({ readonly type: 'transaction' } & TransactionResult)
)

export interface TransactionResult {
  readonly revision: number
  readonly succeeded: boolean

  /** One result for each step of the branch that ran. */
  readonly results: readonly OperationResult[]
}

/**
 * Reads the result of a transaction from any state that includes it.
 *
 * @returns `null` if the state lacks history that the result needs
 */
export function* readResult(
  state: StoreState,
  transaction: Transaction,
  outcome: TransactionOutcome,
  responseBytesMax?: number,
): Pausable<TransactionResult | null> {
  const reader = new ResultReader(state, outcome.base, new ReadBudget(state, responseBytesMax))
  const result = yield* reader.readBranch(transaction, outcome)

  const isCompacted = reader.oldestRevisionRead < state.intact
  if (isCompacted) return null

  // The state can be older than the transaction if this replica has just started over.
  return state.revision < result.revision ? null : result
}

/** Retraces the steps of one transaction in the order in which they ran. */
class ResultReader {
  readonly #state: StoreState
  readonly #baseRevision: number
  readonly #budget: ReadBudget

  /** Number of changes made by the steps so far. */
  #changeCount = 0

  #oldestRevisionRead = Number.POSITIVE_INFINITY

  constructor(state: StoreState, baseRevision: number, budget: ReadBudget) {
    this.#state = state
    this.#baseRevision = baseRevision
    this.#budget = budget
  }

  /** Infinity if no step has needed the history, as is the case for plain puts and deletions. */
  get oldestRevisionRead(): number {
    return this.#oldestRevisionRead
  }

  /** The store's revision after the steps so far. */
  get #revision(): number {
    return this.#changeCount === 0 ? this.#baseRevision : this.#baseRevision + 1
  }

  /** The position of the transaction's next change. */
  get #position(): Position {
    return positionAt(this.#baseRevision + 1, this.#changeCount)
  }

  *readBranch(
    { success, failure }: Transaction,
    { succeeded, operations }: Branch,
  ): Pausable<TransactionResult> {
    const steps = succeeded ? success : failure
    const results: OperationResult[] = []

    for (const [index, step] of steps.entries()) {
      // Pause only between steps, so that a small request can complete synchronously.
      if (index > 0) yield

      if (step.type === 'transaction') {
        const nested = yield* this.readBranch(step, operations[index] as Branch)
        results.push({ type: 'transaction', ...nested })
      } else if (step.type === 'range') {
        results.push(yield* this.#readRangeResult(step))
      } else {
        results.push(this.#readWriteResult(step, operations[index] as number))
      }
    }
    return { revision: this.#revision, succeeded, results }
  }

  *#readRangeResult(query: RangeQuery): Pausable<OperationResult> {
    this.#recordReadAt(query.revision ?? this.#baseRevision)

    const before = query.revision === undefined ? this.#position : positionAt(query.revision + 1)
    const result = yield* readRange(this.#state, query, before, this.#budget)
    return { type: 'range', ...result, revision: this.#revision }
  }

  #readWriteResult(step: Exclude<LeafStep, { type: 'range' }>, count: number): OperationResult {
    const previous = step.withPrevious ? this.#readReplacedVersions(count) : []
    this.#changeCount += count

    if (step.type === 'put') return { type: 'put', previous: previous[0], revision: this.#revision }
    return { type: 'delete', count, previous, revision: this.#revision }
  }

  /** Returns the versions that the next `count` changes replaced. */
  #readReplacedVersions(count: number): KeyValue[] {
    this.#recordReadAt(this.#baseRevision)

    const versions: KeyValue[] = []
    for (const [, change] of this.#state.changes.range({ from: this.#position, limit: count })) {
      const previous = readPrevious(this.#state, change)
      if (previous === undefined) continue

      this.#budget.chargeBytes(sizeOfChange(previous))
      versions.push(previous)
    }
    return versions
  }

  #recordReadAt(revision: number): void {
    this.#oldestRevisionRead = Math.min(this.#oldestRevisionRead, revision)
  }
}
