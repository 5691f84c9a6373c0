// A node of the service for the counter and the transfers. The counter is one more account.

import { defineService, query, serve } from '@quorate/server'
import { account, machine } from './bank-machine.ts'

export const service = defineService({
  machine,
  commands: { increment: 'client', transfer: 'client' },
  queries: { balance: query(account, ({ balances }, account) => balances.get(account) ?? 0) },
})

await serve(service)
