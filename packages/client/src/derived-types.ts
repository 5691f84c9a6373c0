// Types that follow from the generated ones, but have no schema in the OpenAPI document.

import type { Identity, RowList } from './types.ts'

/** The rights of an identity. */
export type Permissions = Pick<Identity, 'role' | 'prefixes'>

/** The first items that match a search in the machine's state. */
export interface MachineList<Item> extends Omit<RowList, 'items'> {
  readonly items: readonly Item[]
}
