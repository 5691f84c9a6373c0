// Keeps one client from using up the service. A client's share is the amount of each resource that it may
// use, and its account tracks how much it does use. A client without a share has no account (`null`).
//
// A job is charged to the client that last put it. A run is charged to the client that started it manually,
// or else to its job's account.

import { type Context, shareMemory } from '@quorate/core'
import { defaultSettings } from './settings.ts'
import type { Draft, ReadonlyJobsState, Usage } from './state.ts'

export type GroupLimit = Pick<Context, 'stateBytesMax'>

const noUsage: Usage = { jobs: 0, specBytes: 0, runsPerMinute: 0, openRuns: 0, endedRuns: 0, outputSize: 0 }

/** The fraction of the group's memory that a default share of one resource may occupy. */
const memoryFraction = 1 / 16

/** Estimated memory per unit of each resource. For jobs and runs, this includes their indexes and timers. */
const bytesPerUnit: Usage = {
  jobs: 3_000,
  specBytes: 1,
  runsPerMinute: 0,
  openRuns: 3_000,
  endedRuns: 3_000,
  outputSize: 2,
}

/** Adds `amount`, which may be negative, to an account's usage. An account that uses nothing is deleted. */
export function charge(
  { accounts }: Draft,
  account: string | null,
  resource: keyof Usage,
  amount: number,
): void {
  if (account === null) return

  const oldUsage = accounts.get(account) ?? noUsage
  const usage = { ...oldUsage, [resource]: oldUsage[resource] + amount }

  if (Object.values(usage).every((used) => used === 0)) {
    accounts.delete(account)
  } else {
    accounts.set(account, usage)
  }
}

/** Returns how much more of a resource an account may use, which is negative if it exceeds its share. */
export function remainingShare(
  { accounts, settings }: ReadonlyJobsState,
  account: string | null,
  resource: keyof Usage,
  { stateBytesMax }: GroupLimit,
): number {
  if (account === null) return Number.POSITIVE_INFINITY

  const setting = `${resource}PerClientMax` as const
  let share = settings[setting]

  // Unless an operator has changed the setting, the group's memory limit (R10.11) caps it.
  if (share === defaultSettings[setting]) {
    const unitsThatFit = Math.floor(shareMemory(stateBytesMax, memoryFraction) / bytesPerUnit[resource])
    share = Math.min(share, unitsThatFit)
  }

  const usage = accounts.get(account) ?? noUsage
  return share - usage[resource]
}

/** Returns whether an account may launch another run now. Launched runs compete for the nodes' slots. */
export function mayLaunch({ runs, settings }: Draft, account: string | null): boolean {
  if (account === null) return true

  const limit = settings.launchedRunsPerClientMax
  const launchedRuns = [...runs.where('launchedFor', account, { limit })]
  return launchedRuns.length < limit
}
