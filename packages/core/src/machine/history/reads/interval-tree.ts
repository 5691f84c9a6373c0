// An interval tree, which finds the ranges that contain an item without visiting all the others.
//
// It is a binary search tree ordered by lower bound. Each node also stores the highest upper bound in its
// subtree, which lets a search skip subtrees that end too early (Cormen et al., "Interval trees"). The tree
// is balanced as a treap: every node has a pseudorandom priority, and a parent outranks its children (Seidel
// and Aragon, 1996).
//
// A bound of `undefined` means that the range is open at that end.

import { mix } from '../../../digest.ts'
import {
  compareItems,
  type IndexItem,
  type ItemRange,
  meetsLowerBound,
  meetsUpperBound,
} from '../../tables/table-indexes.ts'

/** A node of the tree, which also serves as the handle for deleting its range. */
export interface Interval<Value> extends ItemRange {
  readonly value: Value

  /** Breaks ties between equal lower bounds, and determines the priority. */
  readonly id: number

  left: Subtree<Value>
  right: Subtree<Value>

  /** The highest `below` in this subtree. */
  belowMax: IndexItem | undefined
}

type Subtree<Value> = Interval<Value> | null

export class IntervalTree<Value> {
  #root: Subtree<Value> = null
  #lastId = 0

  get isEmpty(): boolean {
    return this.#root === null
  }

  add({ from, below }: ItemRange, value: Value): Interval<Value> {
    this.#lastId += 1
    const interval = { from, below, value, id: this.#lastId, left: null, right: null, belowMax: below }

    const { lower, higher } = split(this.#root, interval)
    this.#root = join(join(lower, interval), higher)
    return interval
  }

  /** @param interval a result of `add` that is still in the tree */
  delete(interval: Interval<Value>): void {
    this.#root = remove(this.#root as Interval<Value>, interval)
  }

  /** Returns the values of the ranges that contain an item. */
  findContaining(item: IndexItem): Value[] {
    const values: Value[] = []
    collectContaining(this.#root, item, values)
    return values
  }

  values(): Value[] {
    const values: Value[] = []
    collectAll(this.#root, values)
    return values
  }
}

function collectContaining<Value>(node: Subtree<Value>, item: IndexItem, values: Value[]): void {
  if (node === null || !meetsUpperBound(item, node.belowMax)) return

  collectContaining(node.left, item, values)

  // If this range starts after the item, so do all ranges to its right.
  if (!meetsLowerBound(item, node.from)) return

  if (meetsUpperBound(item, node.below)) values.push(node.value)
  collectContaining(node.right, item, values)
}

function collectAll<Value>(node: Subtree<Value>, values: Value[]): void {
  if (node === null) return

  collectAll(node.left, values)
  values.push(node.value)
  collectAll(node.right, values)
}

/** Splits a tree into the intervals that sort before `pivot` and those that sort after it. */
function split<Value>(
  node: Subtree<Value>,
  pivot: Interval<Value>,
): { lower: Subtree<Value>; higher: Subtree<Value> } {
  if (node === null) return { lower: null, higher: null }

  if (sortsBefore(node, pivot)) {
    const { lower, higher } = split(node.right, pivot)
    return { lower: setChildren(node, node.left, lower), higher }
  }

  const { lower, higher } = split(node.left, pivot)
  return { lower, higher: setChildren(node, higher, node.right) }
}

/** Merges two trees. Every interval in `lower` must sort before every interval in `higher`. */
function join<Value>(lower: Subtree<Value>, higher: Subtree<Value>): Subtree<Value> {
  if (lower === null) return higher
  if (higher === null) return lower

  if (priorityOf(lower) > priorityOf(higher)) {
    return setChildren(lower, lower.left, join(lower.right, higher))
  }
  return setChildren(higher, join(lower, higher.left), higher.right)
}

/** Removes an interval from a subtree that contains it, and returns the subtree's new root. */
function remove<Value>(node: Interval<Value>, interval: Interval<Value>): Subtree<Value> {
  if (node === interval) return join(node.left, node.right)

  if (sortsBefore(interval, node)) {
    return setChildren(node, remove(node.left as Interval<Value>, interval), node.right)
  }
  return setChildren(node, node.left, remove(node.right as Interval<Value>, interval))
}

/** Replaces a node's children, updates its `belowMax`, and returns the node. */
function setChildren<Value>(
  node: Interval<Value>,
  left: Subtree<Value>,
  right: Subtree<Value>,
): Interval<Value> {
  node.left = left
  node.right = right

  node.belowMax = node.below
  if (left !== null) node.belowMax = maxUpperBound(node.belowMax, left.belowMax)
  if (right !== null) node.belowMax = maxUpperBound(node.belowMax, right.belowMax)
  return node
}

function priorityOf<Value>(node: Interval<Value>): number {
  return mix(node.id | 0)
}

function sortsBefore<Value>(a: Interval<Value>, b: Interval<Value>): boolean {
  const order = compareLowerBounds(a.from, b.from)
  return order === 0 ? a.id < b.id : order < 0
}

function compareLowerBounds(a: IndexItem | undefined, b: IndexItem | undefined): number {
  if (a === b) return 0
  if (a === undefined) return -1
  if (b === undefined) return 1
  return compareItems(a, b)
}

function maxUpperBound(a: IndexItem | undefined, b: IndexItem | undefined): IndexItem | undefined {
  if (a === undefined || b === undefined) return undefined
  return compareItems(a, b) > 0 ? a : b
}
