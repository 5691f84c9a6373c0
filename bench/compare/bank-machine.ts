// The state machine behind the counter and transfer workloads. It also has a plain key-value table, `values`,
// for the benchmarks that put values directly into a replica.

import { defineMachine, Table } from '@quorate/core'
import { z } from 'zod'

export const accountSchema = z.string().max(10)

export const machine = defineMachine({
  name: 'bank',
  version: 1,
  initial: () => ({ balances: new Table<number>(), values: new Table<string>() }),
  inputs: {
    increment: accountSchema,
    transfer: z.object({ from: accountSchema, to: accountSchema }),
  },
  reducers: {
    increment: ({ balances }, account) => addToBalance(balances, account, 1),

    put({ values }, { key, value }: { key: string; value: string }) {
      values.set(key, value)
    },

    transfer({ balances }, { from, to }) {
      addToBalance(balances, to, 1)
      return addToBalance(balances, from, -1)
    },
  },
})

/** Returns the new balance. Accounts start at zero, and may be overdrawn. */
function addToBalance(balances: Table<number>, account: string, amount: number): number {
  const balance = (balances.get(account) ?? 0) + amount
  balances.set(account, balance)
  return balance
}
