// Types that are derived from the generated ones, because the OpenAPI document has no schema for them.

import type { Identity, RowList } from './types.ts'

/** An identity's role, and the name prefixes that it may access. */
export type Permissions = Pick<Identity, 'role' | 'prefixes'>

/** The first items that match a search in the machine's state. */
export interface MachineList<Item> extends Omit<RowList, 'items'> {
  readonly items: readonly Item[]
}
