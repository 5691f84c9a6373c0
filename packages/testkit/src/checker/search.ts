// Searches for an order of the operations that respects both real time and the model, using the algorithm of
// Wing and Gong (1993) with the optimisation of Lowe (2017).
//
// The search is depth-first. It moves one operation at a time from the pending operations to the end of the
// order, and backtracks when no candidate fits. It succeeds once all completed operations are in the order.
// Operations with unknown outcomes may stay pending, because they may never have taken effect.

import { isDeepStrictEqual } from 'node:util'
import type { Linearizability } from './check-linearizable.ts'
import { tailLength } from './explain.ts'
import { isCompleted, latestEffectAt, type Model, type RecordedOperation } from './history.ts'
import { type Entry, PendingList } from './pending-list.ts'

/** The longest order that the search has found. */
export interface LongestOrder<State, Input, Output> {
  /** Number of completed operations in the order. */
  readonly completed: number

  /** The last few operations in the order. */
  readonly tail: readonly RecordedOperation<Input, Output>[]

  readonly state: State

  /** Operations whose timing allows them to come next. */
  readonly candidates: readonly RecordedOperation<Input, Output>[]
}

/** Calls of the model's `step` so far, for all keys together, and their limit. */
interface Budget {
  steps: number
  readonly stepsMax: number
}

type Candidate<Input, Output> = Entry<RecordedOperation<Input, Output>>

/** One level of the search: the state after the operations ordered so far, and those that may follow. */
interface Frame<State, Input, Output> {
  /** The operation that led here, or `null` at the root. */
  readonly entry: Candidate<Input, Output> | null

  readonly state: State
  readonly candidates: readonly Candidate<Input, Output>[]

  /** Index of the next candidate to try. */
  nextIndex: number
}

export class Search<State, Input, Output> {
  longest: LongestOrder<State, Input, Output>

  readonly #model: Model<State, Input, Output>
  readonly #isSameState: (a: State, b: State) => boolean
  readonly #stack: Frame<State, Input, Output>[]

  // The pending operations with known and with unknown outcomes, each sorted by invocation.
  readonly #completed: PendingList<RecordedOperation<Input, Output>>
  readonly #unknown: PendingList<RecordedOperation<Input, Output>>

  /**
   * The states reached so far, keyed by the set of ordered operations. Together, that set and the state
   * determine what can follow, so each combination needs to be explored only once.
   */
  readonly #visited = new Map<string, State[]>()

  constructor(operations: readonly RecordedOperation<Input, Output>[], model: Model<State, Input, Output>) {
    this.#model = model
    this.#isSameState = model.equal ?? isDeepStrictEqual

    const byInvocation = operations.toSorted((a, b) => a.invokedAt - b.invokedAt)
    this.#completed = new PendingList(byInvocation.filter(isCompleted))
    this.#unknown = new PendingList(byInvocation.filter((operation) => !isCompleted(operation)))

    this.#stack = [{ entry: null, state: model.initial, candidates: this.#findCandidates(), nextIndex: 0 }]
    this.longest = this.#currentOrder()
  }

  /** Searches until there is a verdict, charging each step to `budget`. */
  run(budget: Budget): Linearizability['verdict'] {
    while (!this.#completed.isEmpty) {
      const frame = this.#stack.at(-1)
      if (frame === undefined) return 'violation'

      const candidate = frame.candidates[frame.nextIndex]
      frame.nextIndex += 1
      if (candidate === undefined) {
        this.#backtrack()
        continue
      }

      if (budget.steps >= budget.stepsMax) return 'too-large'
      budget.steps += 1
      this.#tryCandidate(candidate, frame)
    }

    return 'ok'
  }

  /** Returns the operations that may come next: those invoked before any pending operation returned. */
  #findCandidates(): Candidate<Input, Output>[] {
    const candidates: Candidate<Input, Output>[] = []
    let earliestReturn = Number.POSITIVE_INFINITY

    for (const list of [this.#completed, this.#unknown]) {
      for (let entry = list.first; entry !== null; entry = entry.next) {
        // The list is sorted by invocation, so all further operations are too late as well.
        if (entry.item.invokedAt > earliestReturn) break

        earliestReturn = Math.min(earliestReturn, latestEffectAt(entry.item))
        candidates.push(entry)
      }
    }

    return candidates.sort((a, b) => this.#rank(a.item) - this.#rank(b.item))
  }

  /**
   * Ranks read-only operations first, then those that return soonest. Unknown outcomes come last, because
   * most of them had no effect. Ranks are finite, since the difference between two infinities would be NaN.
   */
  #rank(operation: RecordedOperation<Input, Output>): number {
    if (this.#isReadOnly(operation)) return -Number.MAX_VALUE
    return Math.min(latestEffectAt(operation), Number.MAX_VALUE)
  }

  #isReadOnly({ input }: RecordedOperation<Input, Output>): boolean {
    return this.#model.readOnly?.(input) ?? false
  }

  /** Appends a candidate to the order, if the model allows it and the result has not been explored yet. */
  #tryCandidate(entry: Candidate<Input, Output>, frame: Frame<State, Input, Output>): void {
    const operation = entry.item
    const { ok, state } = this.#model.step(frame.state, operation.input, operation.output)
    if (!ok) return

    // An operation with an unknown outcome can be left out if it would change nothing here.
    if (!isCompleted(operation) && this.#isSameState(frame.state, state)) return

    // A read-only operation that fits cannot block the other candidates, so we need not try them here.
    if (this.#isReadOnly(operation)) frame.nextIndex = frame.candidates.length

    this.#listOf(entry).remove(entry)
    const isFirstVisit = this.#markVisited(state)
    if (!isFirstVisit) {
      this.#listOf(entry).restore(entry)
      return
    }

    this.#stack.push({ entry, state, candidates: this.#findCandidates(), nextIndex: 0 })
    if (this.#completed.removedCount > this.longest.completed) this.longest = this.#currentOrder()
  }

  /** Records that the ordered operations can lead to `state`. Returns false if that was already known. */
  #markVisited(state: State): boolean {
    const key = `${this.#completed.encodeRemoved()};${this.#unknown.encodeRemoved()}`
    const knownStates = this.#visited.get(key) ?? []
    if (knownStates.some((known) => this.#isSameState(known, state))) return false

    this.#visited.set(key, [...knownStates, state])
    return true
  }

  #backtrack(): void {
    const frame = this.#stack.pop()
    if (frame?.entry) this.#listOf(frame.entry).restore(frame.entry)
  }

  #listOf({ item }: Candidate<Input, Output>): PendingList<RecordedOperation<Input, Output>> {
    return isCompleted(item) ? this.#completed : this.#unknown
  }

  #currentOrder(): LongestOrder<State, Input, Output> {
    const { state, candidates } = this.#stack.at(-1) as Frame<State, Input, Output>

    return {
      completed: this.#completed.removedCount,
      tail: this.#stack.slice(-tailLength).flatMap(({ entry }) => (entry === null ? [] : [entry.item])),
      state,
      candidates: candidates.map(({ item }) => item),
    }
  }
}
