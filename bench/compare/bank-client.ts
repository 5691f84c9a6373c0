// The client of bank.ts, with the same commands as go-client/. Arguments: the URL of a node, and an access
// token.

import { connect } from '@quorate/client'
import { measureCalls } from '../support/callers.ts'
import { eventually } from '../support/eventually.ts'
import { serveCommands } from '../support/line-program.ts'
import type { service } from './bank.ts'
import { driveBank, transfer } from './bank-load.ts'

const [url = '', token] = process.argv.slice(2)
const open = () => connect<typeof service>(url, { token })
const bank = open()

await eventually('the service', () => bank.query.balance('0'))
await serveCommands({
  ...driveBank(bank.submit, bank.query.balance),
  /** Each caller has its own client and connection, so no calls share a frame. */
  async transferApart(callers = 1, milliseconds = 1000) {
    const clients = Array.from({ length: callers }, open)
    await Promise.all(clients.map(({ submit }) => transfer(submit))) // Opens the connections.
    const measured = await measureCalls(
      (caller) => transfer((clients[caller] as typeof bank).submit),
      callers,
      milliseconds,
    )
    await Promise.all(clients.map((client) => client[Symbol.asyncDispose]()))
    return measured
  },
})
process.exit()
