// Runs one node of the bank service, which handles the counter and transfer workloads. The counter is simply
// another account.

import { defineService, query, serve } from '@quorate/server'
import { accountSchema, machine } from './bank-machine.ts'

export const service = defineService({
  machine,
  commands: { increment: 'client', transfer: 'client' },
  queries: {
    balance: query(accountSchema, ({ balances }, account) => balances.get(account) ?? 0),
  },
})

await serve(service)
