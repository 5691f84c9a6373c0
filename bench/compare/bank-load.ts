// The counter and the transfers, through a client or a replica.

import { measureCalls } from '../support/callers.ts'
import type { Commands } from '../support/line-program.ts'

interface Bank {
  increment(account: string): Promise<unknown>
  transfer(input: { from: string; to: string }): Promise<unknown>
}

const accounts = 1000
const counter = 1000
/** Sum of the confirmed changes of each account. */
const confirmed = new Array<number>(accounts + 1).fill(0)
const random = (below: number): number => Math.floor(Math.random() * below)

function confirm(account: number, amount: number): void {
  confirmed[account] = (confirmed[account] as number) + amount
}

async function increment(bank: Bank): Promise<void> {
  await bank.increment(`${counter}`)
  confirm(counter, 1)
}

export async function transfer(bank: Bank): Promise<void> {
  const from = random(accounts)
  const to = (from + 1 + random(accounts - 1)) % accounts
  await bank.transfer({ from: `${from}`, to: `${to}` })
  confirm(from, -1)
  confirm(to, 1)
}

export const driveBank = (bank: Bank, readBalance: (account: string) => Promise<number>): Commands => ({
  counter: (callers = 1, milliseconds = 1000) => measureCalls(() => increment(bank), callers, milliseconds),
  transfer: (callers = 1, milliseconds = 1000) => measureCalls(() => transfer(bank), callers, milliseconds),
  async countWrong() {
    const balances = await Promise.all(confirmed.map((_, account) => readBalance(`${account}`)))
    return balances.filter((balance, account) => balance !== confirmed[account]).length
  },
})
