// The shares of clients. A job counts to the account of the client that has put it last. A run counts to the
// client that has started it by hand, or else to the account of its job. Clients without a share have no
// account.

import { type Context, shareMemory } from '@quorate/core'
import { defaultSettings } from './settings.ts'
import type { Draft, ReadonlyJobsState, Usage } from './state.ts'

export type GroupLimit = Pick<Context, 'stateBytesMax'>

const nothing: Usage = { jobs: 0, specBytes: 0, runsPerMinute: 0, openRuns: 0, endedRuns: 0, outputSize: 0 }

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

/** The part of the group's memory that each default share may take. */
const fraction = 1 / 16

/** The memory of one unit of each share. That of a job or a run includes its indexes and timers. */
const unitBytes: Usage = {
  jobs: 3_000,
  specBytes: 1,
  runsPerMinute: 0,
  openRuns: 3_000,
  endedRuns: 3_000,
  outputSize: 2,
}

/**
 * Returns how much more an account may use. The result is negative if it uses too much.
 * The group's limit (R10.11) caps the shares that no operator has set.
 */
export function roomOf(
  { accounts, settings }: ReadonlyJobsState,
  account: string | null,
  field: keyof Usage,
  { stateBytesMax }: GroupLimit,
): number {
  if (account === null) return Number.POSITIVE_INFINITY
  const setting = `${field}PerClientMax` as const
  const most = Math.floor(shareMemory(stateBytesMax, fraction) / unitBytes[field])
  const share =
    settings[setting] === defaultSettings[setting] ? Math.min(settings[setting], most) : settings[setting]
  return share - (accounts.get(account) ?? nothing)[field]
}

/** Returns whether another run of this account may be attempted now. Attempts take up the places of nodes. */
export const mayLaunch = (
  { runs, settings: { launchedRunsPerClientMax: limit } }: Draft,
  account: string | null,
): boolean => account === null || [...runs.where('launchedFor', account, { limit })].length < limit
