// The parts of the package sorted-btree that we use.
//
// The package is CommonJS that was compiled from ES modules. For its default import, Node.js gives the whole `exports`.
// Vitest and most bundlers give `exports.default` instead. Import the package only here, where both work.

import treeModule from 'sorted-btree'
import diffModule from 'sorted-btree/extended/diffAgainst.js'

const defaultExport = <T>(imported: { readonly default: T }): T => imported.default ?? (imported as T)

export const BTree: typeof treeModule.default = defaultExport(treeModule)
export type BTree<Key, Value> = treeModule.default<Key, Value>

export const diffTrees: typeof diffModule.default = defaultExport(diffModule)

/** A node of the package's tree. `keys[i]` of an inner node is the highest key in `children[i]`. */
interface TreeNode {
  readonly keys: readonly string[]
  readonly children?: readonly TreeNode[]
  size(): number
}

/**
 * Returns the number of keys below `key`, in logarithmic time. The package keeps the size of each node, but has no such
 * method. The random tests of tables fail if a new version of the package changes its nodes.
 */
export function countBelow(tree: BTree<string, unknown>, key: string): number {
  let count = 0
  let node: TreeNode | undefined = Reflect.get(tree, '_root')
  while (node !== undefined) {
    const { keys, children }: TreeNode = node
    let place = 0
    for (; place < keys.length && (keys[place] as string) < key; place++)
      count += children?.[place]?.size() ?? 1
    node = children?.[place]
  }
  return count
}
