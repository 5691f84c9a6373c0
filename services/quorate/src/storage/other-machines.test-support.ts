// Machines that cannot replay the log of the machine `ledger` (version 1, in test/support/ledger.ts).

import { defineMachine } from '@quorate/core'

/** A machine with another name. */
export const other = defineMachine({ name: 'other', version: 1, initial: () => ({}), reducers: {} })

const empty = { name: 'ledger', initial: () => ({}), reducers: {} }

/** A later version of `ledger` that no longer supports version 1. */
export const newer = defineMachine({
  ...empty,
  version: 4,
  previous: defineMachine({ ...empty, version: 3 }),
})
