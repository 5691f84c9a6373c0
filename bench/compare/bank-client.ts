// The client of bank.ts, with the same commands as go-client/. Arguments: the URL of a node, and an access token.

import { connect } from '@quorate/client'
import { measureCalls } from '../support/callers.ts'
import { eventually } from '../support/eventually.ts'
import { serveCommands } from '../support/line-program.ts'
import type { service } from './bank.ts'

const [url = '', token] = process.argv.slice(2)
// The group keeps each idempotency key until after its deadline. With the default of 30 s, the keys of one token would
// reach their quota.
const open = () => connect<typeof service>(url, { token, deadlineMs: 10_000 })
const bank = open()

const [accounts, counter] = [1000, 1000]
/** Sum of the confirmed changes of each account. */
const confirmed = new Array<number>(accounts + 1).fill(0)
const random = (below: number): number => Math.floor(Math.random() * below)

function confirm(account: number, amount: number): void {
  confirmed[account] = (confirmed[account] as number) + amount
}

async function increment(): Promise<void> {
  await bank.submit.increment(`${counter}`)
  confirm(counter, 1)
}

async function transfer(client: typeof bank): Promise<void> {
  const from = random(accounts)
  const to = (from + 1 + random(accounts - 1)) % accounts
  await client.submit.transfer({ from: `${from}`, to: `${to}` })
  confirm(from, -1)
  confirm(to, 1)
}

await eventually('the service', () => bank.query.balance('0'))
await serveCommands({
  counter: (callers = 1, milliseconds = 1000) => measureCalls(increment, callers, milliseconds),
  transfer: (callers = 1, milliseconds = 1000) => measureCalls(() => transfer(bank), callers, milliseconds),
  /** Each caller has its own client and connection, so no calls share a request. */
  async transferApart(callers = 1, milliseconds = 1000) {
    const clients = Array.from({ length: callers }, open)
    await Promise.all(clients.map(transfer)) // Opens the connections.
    const measured = await measureCalls(
      (caller) => transfer(clients[caller] as typeof bank),
      callers,
      milliseconds,
    )
    await Promise.all(clients.map((client) => client[Symbol.asyncDispose]()))
    return measured
  },
  async countWrong() {
    const balances = await Promise.all(confirmed.map((_, account) => bank.query.balance(`${account}`)))
    return balances.filter((balance, account) => balance !== confirmed[account]).length
  },
})
process.exit()
