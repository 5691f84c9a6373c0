// The shares of clients. A job counts to the account of the client that has put it last. A run counts to the client
// that has started it by hand, or else to the account of its job. Clients without a share have no account.

import type { Draft, Usage } from './state.ts'

/** Limits of one account, which leave room for others. Sizes are in UTF-16 code units. */
export const share: Usage = {
  jobs: 5_000,
  specSize: 16 * 1024 * 1024,
  openRuns: 5_000,
  endedRuns: 100_000,
  outputSize: 16 * 1024 * 1024,
}

/** Highest number of an account's runs that are attempted at the same time, because attempts take places of nodes. */
export const launchedShare = 100

const nothing: Usage = { jobs: 0, specSize: 0, openRuns: 0, endedRuns: 0, outputSize: 0 }

/** Adds to what an account uses, or subtracts if `amount` is negative. */
export function charge(
  { accounts }: Draft,
  account: string | null,
  field: keyof Usage,
  amount: number,
): void {
  if (account === null) return
  const before = accounts.get(account) ?? nothing
  const usage = { ...before, [field]: before[field] + amount }
  if (Object.values(usage).some((used) => used !== 0)) accounts.set(account, usage)
  else accounts.delete(account)
}

/** Returns how much more an account may use. The result is negative if it uses too much. */
export const roomOf = ({ accounts }: Draft, account: string | null, field: keyof Usage): number =>
  account === null ? Number.POSITIVE_INFINITY : share[field] - (accounts.get(account) ?? nothing)[field]

/** Returns whether another run of this account may be attempted now. */
export const mayLaunch = ({ runs }: Draft, account: string | null): boolean =>
  account === null || [...runs.where('launchedFor', account, { limit: launchedShare })].length < launchedShare
