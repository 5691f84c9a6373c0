// The machine of the counter and the transfers. Only embedded.ts uses its `values`.

import { defineMachine, Table } from '@quorate/core'
import { z } from 'zod'

export const account = z.string().max(10)

function add(balances: Table<number>, account: string, amount: number): number {
  const balance = (balances.get(account) ?? 0) + amount
  balances.set(account, balance)
  return balance
}

export const machine = defineMachine({
  name: 'bank',
  version: 1,
  initial: () => ({ balances: new Table<number>(), values: new Table<string>() }),
  inputs: { increment: account, transfer: z.object({ from: account, to: account }) },
  reducers: {
    increment: ({ balances }, account) => add(balances, account, 1),
    put: ({ values }, { key, value }: { key: string; value: string }) => void values.set(key, value),
    transfer({ balances }, { from, to }) {
      add(balances, to, 1)
      return add(balances, from, -1)
    },
  },
})
