// A node of the service for the counter and the transfers. The counter is one more account.

import { defineMachine, Table } from '@quorate/core'
import { defineService, query, serve } from '@quorate/server'
import { z } from 'zod'

const account = z.string().max(10)

function add(balances: Table<number>, account: string, amount: number): number {
  const balance = (balances.get(account) ?? 0) + amount
  balances.set(account, balance)
  return balance
}

export const service = defineService({
  machine: defineMachine({
    name: 'bank',
    version: 1,
    initial: () => ({ balances: new Table<number>() }),
    inputs: { increment: account, transfer: z.object({ from: account, to: account }) },
    reducers: {
      increment: ({ balances }, account) => add(balances, account, 1),
      transfer({ balances }, { from, to }) {
        add(balances, to, 1)
        return add(balances, from, -1)
      },
    },
  }),
  commands: { increment: 'client', transfer: 'client' },
  queries: { balance: query(account, ({ balances }, account) => balances.get(account) ?? 0) },
})

await serve(service)
