// The two bank workloads: incrementing a single counter, and transferring between random accounts. They run
// against either a client or an embedded replica, and track every confirmed change so that the balances can
// be verified afterwards.

import { measureCalls } from '../support/callers.ts'
import type { Commands } from '../support/line-program.ts'

interface Bank {
  increment(account: string): Promise<unknown>
  transfer(input: { from: string; to: string }): Promise<unknown>
}

const accountCount = 1000

/** The counter is one extra account, which transfers never touch. */
const counterAccount = accountCount

const expectedBalances = new Array<number>(accountCount + 1).fill(0)

export function createBankCommands(bank: Bank, readBalance: (account: string) => Promise<number>): Commands {
  return {
    counter: (callers = 1, durationMs = 1000) => measureCalls(() => increment(bank), callers, durationMs),
    transfer: (callers = 1, durationMs = 1000) => measureCalls(() => transfer(bank), callers, durationMs),

    async countWrong() {
      const balances = await Promise.all(expectedBalances.map((_, account) => readBalance(`${account}`)))
      return balances.filter((balance, account) => balance !== expectedBalances[account]).length
    },
  }
}

async function increment(bank: Bank): Promise<void> {
  await bank.increment(`${counterAccount}`)
  recordChange(counterAccount, 1)
}

/** Moves one unit between two different random accounts. */
export async function transfer(bank: Bank): Promise<void> {
  const from = randomBelow(accountCount)
  const to = (from + 1 + randomBelow(accountCount - 1)) % accountCount

  await bank.transfer({ from: `${from}`, to: `${to}` })
  recordChange(from, -1)
  recordChange(to, 1)
}

function recordChange(account: number, amount: number): void {
  expectedBalances[account] = (expectedBalances[account] as number) + amount
}

function randomBelow(limit: number): number {
  return Math.floor(Math.random() * limit)
}
