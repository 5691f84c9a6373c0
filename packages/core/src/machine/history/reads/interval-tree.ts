// Finds the ranges that contain an item, without visiting the others. It is a treap (Seidel and Aragon,
// 1996), sorted by the lower ends. Each node knows the highest upper end below it (Cormen et al., "Interval
// trees").

import { mix } from '../../../digest.ts'
import { compareItems, type IndexItem, type ItemRange, isInRange } from '../../tables/table-indexes.ts'

/** A range in the tree. */
export interface Interval<Value> extends ItemRange {
  readonly value: Value
  /** Sorts intervals with equal lower ends. Its hash is the priority. */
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
    const interval = { from, below, value, id: ++this.#lastId, left: null, right: null, belowMax: below }
    const [lower, higher] = split(this.#root, interval)
    this.#root = join(join(lower, interval), higher)
    return interval
  }

  /** @param interval a result of `add` that was not deleted yet */
  delete(interval: Interval<Value>): void {
    this.#root = remove(this.#root as Interval<Value>, interval)
  }

  /** Returns the values of the ranges that contain an item. Without one, returns all. */
  find(item?: IndexItem): Value[] {
    const values: Value[] = []
    const visit = (node: Subtree<Value>): void => {
      if (node === null || (item && node.belowMax && compareItems(item, node.belowMax) >= 0)) return
      visit(node.left)
      if (item && node.from && compareItems(item, node.from) < 0) return
      if (!item || isInRange(item, node)) values.push(node.value)
      visit(node.right)
    }
    visit(this.#root)
    return values
  }
}

function isBefore<Value>(a: Interval<Value>, b: Interval<Value>): boolean {
  const order = a.from && b.from ? compareItems(a.from, b.from) : Number(!b.from) - Number(!a.from)
  return (order || a.id - b.id) < 0
}

function link<Value>(node: Interval<Value>, left: Subtree<Value>, right: Subtree<Value>): Interval<Value> {
  node.left = left
  node.right = right
  node.belowMax = higherEnd(higherEnd(node.below, left), right)
  return node
}

function higherEnd<Value>(end: IndexItem | undefined, tree: Subtree<Value>): IndexItem | undefined {
  if (tree === null || end === undefined) return end
  return tree.belowMax && compareItems(tree.belowMax, end) < 0 ? end : tree.belowMax
}

function split<Value>(tree: Subtree<Value>, at: Interval<Value>): [Subtree<Value>, Subtree<Value>] {
  if (tree === null) return [null, null]
  if (isBefore(tree, at)) {
    const [lower, higher] = split(tree.right, at)
    return [link(tree, tree.left, lower), higher]
  }
  const [lower, higher] = split(tree.left, at)
  return [lower, link(tree, higher, tree.right)]
}

function join<Value>(lower: Subtree<Value>, higher: Subtree<Value>): Subtree<Value> {
  if (lower === null || higher === null) return lower ?? higher
  return mix(lower.id | 0) > mix(higher.id | 0)
    ? link(lower, lower.left, join(lower.right, higher))
    : link(higher, join(lower, higher.left), higher.right)
}

function remove<Value>(tree: Interval<Value>, interval: Interval<Value>): Subtree<Value> {
  if (tree === interval) return join(tree.left, tree.right)
  return isBefore(interval, tree)
    ? link(tree, remove(tree.left as Interval<Value>, interval), tree.right)
    : link(tree, tree.left, remove(tree.right as Interval<Value>, interval))
}
