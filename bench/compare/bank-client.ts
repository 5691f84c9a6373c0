// The process that puts load on the service in bank.ts. It accepts the same bank commands as go-client/.
//
// Usage: bank-client.ts NODE_URL ACCESS_TOKEN

import { connect } from '@quorate/client'
import { type CallStats, measureCalls } from '../support/callers.ts'
import { eventually } from '../support/eventually.ts'
import { serveCommands } from '../support/line-program.ts'
import type { service } from './bank.ts'
import { createBankCommands, transfer } from './bank-load.ts'

type BankClient = ReturnType<typeof openClient>

const [url = '', token] = process.argv.slice(2)

function openClient() {
  return connect<typeof service>(url, { token, allowTokenOverHttp: true })
}

/** Gives each caller its own client and connection, so that calls cannot be batched into one frame. */
async function measureSeparateClients(callers = 1, durationMs = 1000): Promise<CallStats> {
  // A first transfer opens each connection before the measurement starts.
  const clients = Array.from({ length: callers }, openClient)
  await Promise.all(clients.map(({ submit }) => transfer(submit)))

  const transferAs = (caller: number) => transfer((clients[caller] as BankClient).submit)
  const stats = await measureCalls(transferAs, callers, durationMs)

  await Promise.all(clients.map((client) => client[Symbol.asyncDispose]()))
  return stats
}

const sharedClient = openClient()
await eventually('the service', () => sharedClient.query.balance('0'))

await serveCommands({
  ...createBankCommands(sharedClient.submit, sharedClient.query.balance),
  transferApart: measureSeparateClients,
})
process.exit()
