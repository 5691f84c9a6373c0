// The parts of the package sorted-btree that we use.
//
// The package is CommonJS that was compiled from ES modules. For its default import, Node.js gives the whole
// `exports`. Vitest and most bundlers give `exports.default` instead. Import the package only here, where
// both work.

import treeModule from 'sorted-btree'

const defaultExport = <T>(imported: { readonly default: T }): T => imported.default ?? (imported as T)

export const BTree: typeof treeModule.default = defaultExport(treeModule)
export type BTree<Key, Value> = treeModule.default<Key, Value>

/** A node of the package's tree. `keys[i]` of an inner node is the highest key in `children[i]`. */
interface TreeNode {
  readonly keys: readonly string[]
  readonly values: readonly unknown[]
  readonly children?: readonly TreeNode[]
  size(): number
}

/**
 * Returns the number of keys below `key`, in logarithmic time. The package keeps the size of each node, but
 * has no such method. The random tests of tables fail if a new version of the package changes its nodes.
 */
export function countBelow(tree: BTree<string, unknown>, key: string): number {
  let count = 0
  let node: TreeNode | undefined = Reflect.get(tree, '_root')
  while (node !== undefined) {
    const { keys, children }: TreeNode = node
    let place = 0
    for (; place < keys.length && (keys[place] as string) < key; place++) {
      count += children?.[place]?.size() ?? 1
    }
    node = children?.[place]
  }
  return count
}

/** A key whose values in two trees are not identical. `undefined` stands for a missing key. */
export type Difference = [key: string, before: unknown, after: unknown]

/**
 * Iterates over the differences of two trees in a range of keys, in order. Skips the nodes that both share.
 * The package's `diffAgainst` can neither start at a key nor pause.
 */
export function* diffTrees(
  earlier: BTree<string, unknown>,
  later: BTree<string, unknown>,
  from = '',
  below?: string,
): IterableIterator<Difference> {
  const left = new TreeCursor(earlier, from)
  const right = new TreeCursor(later, from)
  for (;;) {
    while (left.node !== undefined || right.node !== undefined) {
      if (left.node === right.node) for (const cursor of [left, right]) cursor.skipNode()
      else if ((left.node?.size() ?? -1) > (right.node?.size() ?? -1)) left.enterNode()
      else right.enterNode()
    }
    const key =
      left.key === undefined || (right.key !== undefined && right.key < left.key) ? right.key : left.key
    if (key === undefined || (below !== undefined && key >= below)) return
    const before = left.take(key)
    const after = right.take(key)
    if (!Object.is(before, after)) yield [key, before, after]
  }
}

/** Walks through a tree from a key on. It stands at an entry, before a node, or at the end. */
class TreeCursor {
  readonly #from: string
  /** The nodes that lie ahead. The last is next. */
  readonly #nodes: TreeNode[]
  #leaf: TreeNode | undefined
  #place = 0

  constructor(tree: BTree<string, unknown>, from: string) {
    this.#nodes = [Reflect.get(tree, '_root')]
    this.#from = from
  }

  get key(): string | undefined {
    return this.#leaf?.keys[this.#place]
  }

  get node(): TreeNode | undefined {
    return this.key === undefined ? this.#nodes.at(-1) : undefined
  }

  /** Returns the value and moves on, if the cursor stands at this key. */
  take(key: string): unknown {
    return this.key === key ? this.#leaf?.values[this.#place++] : undefined
  }

  skipNode(): void {
    this.#nodes.pop()
  }

  enterNode(): void {
    const node = this.#nodes.pop() as TreeNode
    const { keys, children } = node
    let first = 0
    while (first < keys.length && (keys[first] as string) < this.#from) first++
    if (children === undefined) {
      this.#leaf = node
      this.#place = first
    } else for (let at = children.length - 1; at >= first; at--) this.#nodes.push(children[at] as TreeNode)
  }
}
