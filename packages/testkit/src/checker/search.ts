// Searches for an order of the operations that respects real time and the model. The algorithm is that of
// Wing and Gong (1993), with the optimisation of Lowe (2017). The search is depth-first: it takes an
// operation that may come next, and puts it back if no other operation can follow.

import { isDeepStrictEqual } from 'node:util'
import type { Linearizability } from './check-linearizable.ts'
import { tailLength } from './explain.ts'
import { isCompleted, latestEffectAt, type Model, type RecordedOperation } from './history.ts'

/** The longest order that the search has found. */
export interface LongestOrder<State, Input, Output> {
  /** Number of completed operations in the order. */
  readonly completed: number
  readonly tail: readonly RecordedOperation<Input, Output>[]
  readonly state: State
  /** Operations whose times allow them to come next. */
  readonly candidates: readonly RecordedOperation<Input, Output>[]
}

/** Calls of the model's `step` so far, for all keys together, and their limit. */
interface Budget {
  steps: number
  readonly stepsMax: number
}

/** A node of the search: the state after the operations taken so far, and the operations that may follow. */
interface Node<State, Input, Output> {
  /** The operation that led here, or `null` at the root. */
  readonly entry: Entry<RecordedOperation<Input, Output>> | null
  readonly state: State
  readonly candidates: readonly Entry<RecordedOperation<Input, Output>>[]
  tried: number
}

export class Search<State, Input, Output> {
  readonly #model: Model<State, Input, Output>
  readonly #completed: Pending<RecordedOperation<Input, Output>>
  readonly #unknown: Pending<RecordedOperation<Input, Output>>
  readonly #equal: (a: State, b: State) => boolean
  /**
   * States that the search has reached, by the set of operations taken. This set and the state determine
   * which operations can follow, so the search visits each combination at most once.
   */
  readonly #visited = new Map<string, State[]>()
  readonly #path: Node<State, Input, Output>[]
  longest: LongestOrder<State, Input, Output>

  constructor(operations: readonly RecordedOperation<Input, Output>[], model: Model<State, Input, Output>) {
    const byInvocation = operations.toSorted((a, b) => a.invokedAt - b.invokedAt)
    this.#model = model
    this.#completed = new Pending(byInvocation.filter(isCompleted))
    this.#unknown = new Pending(byInvocation.filter((operation) => !isCompleted(operation)))
    this.#equal = model.equal ?? isDeepStrictEqual
    this.#path = [{ entry: null, state: model.initial, candidates: this.#candidates(), tried: 0 }]
    this.longest = this.#here()
  }

  run(budget: Budget): Linearizability['verdict'] {
    for (;;) {
      if (this.#completed.isEmpty) return 'ok'
      const node = this.#path.at(-1)
      if (node === undefined) return 'violation'
      const entry = node.candidates[node.tried++]
      if (entry === undefined) this.#goBack()
      else if (budget.steps >= budget.stepsMax) return 'too-large'
      else {
        budget.steps += 1
        this.#try(entry, node)
      }
    }
  }

  /**
   * Returns the operations that may come next: those that were invoked before any remaining operation
   * returned. Read-only operations come first, then those that return soonest. Operations with unknown
   * outcomes come last, because most of them had no effect.
   */
  #candidates(): Entry<RecordedOperation<Input, Output>>[] {
    const candidates: Entry<RecordedOperation<Input, Output>>[] = []
    let horizon = Number.POSITIVE_INFINITY
    for (const list of [this.#completed, this.#unknown]) {
      // The lists are in the order of invocation, so the first operation that is too late ends the loop.
      for (let entry = list.first; entry !== null && entry.item.invokedAt <= horizon; entry = entry.next) {
        horizon = Math.min(horizon, latestEffectAt(entry.item))
        candidates.push(entry)
      }
    }
    return candidates.sort((a, b) => this.#rank(a.item) - this.#rank(b.item))
  }

  /** Returns finite numbers, because the difference of two infinite ones is NaN. */
  #rank(operation: RecordedOperation<Input, Output>): number {
    return this.#isReadOnly(operation)
      ? -Number.MAX_VALUE
      : Math.min(latestEffectAt(operation), Number.MAX_VALUE)
  }

  #isReadOnly({ input }: RecordedOperation<Input, Output>): boolean {
    return this.#model.readOnly?.(input) ?? false
  }

  #try(entry: Entry<RecordedOperation<Input, Output>>, node: Node<State, Input, Output>): void {
    const { ok, state } = this.#model.step(node.state, entry.item.input, entry.item.output)
    if (!ok) return
    // An operation with an unknown outcome can be left out if it would change nothing here.
    if (!isCompleted(entry.item) && this.#equal(node.state, state)) return
    // A read-only operation changes nothing. So if it fits here, no other operation needs to be tried here.
    if (this.#isReadOnly(entry.item)) node.tried = node.candidates.length
    this.#listOf(entry).take(entry)
    const taken = `${this.#completed.nameOfTaken()};${this.#unknown.nameOfTaken()}`
    const states = this.#visited.get(taken) ?? []
    if (states.some((known) => this.#equal(known, state))) {
      this.#listOf(entry).putBack(entry)
      return
    }
    this.#visited.set(taken, [...states, state])
    this.#path.push({ entry, state, candidates: this.#candidates(), tried: 0 })
    if (this.#completed.taken > this.longest.completed) this.longest = this.#here()
  }

  #goBack(): void {
    const left = this.#path.pop()
    if (left?.entry) this.#listOf(left.entry).putBack(left.entry)
  }

  #listOf({ item }: Entry<RecordedOperation<Input, Output>>): Pending<RecordedOperation<Input, Output>> {
    return isCompleted(item) ? this.#completed : this.#unknown
  }

  #here(): LongestOrder<State, Input, Output> {
    const { state, candidates } = this.#path.at(-1) as Node<State, Input, Output>
    const tail = this.#path.slice(-tailLength).flatMap(({ entry }) => (entry === null ? [] : [entry.item]))
    return { completed: this.#completed.taken, tail, state, candidates: candidates.map(({ item }) => item) }
  }
}

/** An item of `Pending`. It keeps its neighbours while it is taken out, so that it can be put back. */
interface Entry<Item> {
  readonly item: Item
  readonly position: number
  previous: Entry<Item> | null
  next: Entry<Item> | null
}

/**
 * The remaining operations in the order of their invocation. It is a doubly linked list, as in Lowe's
 * "Testing for linearizability", so taking an operation out and putting it back is cheap.
 */
class Pending<Item> {
  first: Entry<Item> | null = null
  /** Number of items that are taken out. */
  taken = 0
  readonly #length: number

  constructor(items: readonly Item[]) {
    this.#length = items.length
    let next: Entry<Item> | null = null
    for (let position = items.length - 1; position >= 0; position--) {
      const entry: Entry<Item> = { item: items[position] as Item, position, previous: null, next }
      if (next !== null) next.previous = entry
      next = entry
    }
    this.first = next
  }

  get isEmpty(): boolean {
    return this.taken === this.#length
  }

  take(entry: Entry<Item>): void {
    if (entry.previous === null) this.first = entry.next
    else entry.previous.next = entry.next
    if (entry.next !== null) entry.next.previous = entry.previous
    this.taken++
  }

  /** Undoes the last `take` that was not undone yet. */
  putBack(entry: Entry<Item>): void {
    if (entry.previous === null) this.first = entry
    else entry.previous.next = entry
    if (entry.next !== null) entry.next.previous = entry
    this.taken--
  }

  /**
   * Returns a name for the set of items taken out: their positions, usually in a few ranges, such as
   * `0-41,43-43`.
   */
  nameOfTaken(): string {
    const ranges: string[] = []
    let unnamed = this.taken
    let from = 0
    for (let left = this.first; unnamed > 0; left = left?.next ?? null) {
      const to = left?.position ?? this.#length
      if (to > from) ranges.push(`${from}-${to - 1}`)
      unnamed -= to - from
      from = to + 1
    }
    return ranges.join(',')
  }
}
