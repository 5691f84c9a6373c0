// The shares of clients. A job counts to the account of the client that has put it last. A run counts to the client
// that has started it by hand, or else to the account of its job. Clients without a share have no account.

import type { Draft, ReadonlyJobsState, Usage } from './state.ts'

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
export const roomOf = (
  { accounts, config }: ReadonlyJobsState,
  account: string | null,
  field: keyof Usage,
): number =>
  account === null
    ? Number.POSITIVE_INFINITY
    : config[`${field}PerClientMax`] - (accounts.get(account) ?? nothing)[field]

/** Returns whether another run of this account may be attempted now. Attempts take up the places of nodes. */
export const mayLaunch = (
  { runs, config: { launchedRunsPerClientMax: limit } }: Draft,
  account: string | null,
): boolean => account === null || [...runs.where('launchedFor', account, { limit })].length < limit
