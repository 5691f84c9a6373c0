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
