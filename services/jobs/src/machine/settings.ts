// The settings of the job service. They are part of the replicated state, so that all nodes apply the same
// limits. A lower limit ends no run and deletes no job. Old runs and output go when new ones come.

import { z } from 'zod'

const advanced = { advanced: true }
const count = (value: number, description: string, most: number = Number.MAX_SAFE_INTEGER) =>
  z.int().min(1).max(most).default(value).describe(description)

const mebi = 1024 * 1024

/** Maximum values allowed for `jobsMax` and `openRunsMax`. */
const highest = { jobs: 100_000, openRuns: 250_000 }

/**
 * Limit of the machine's timers. Each job has up to four timers. Each open run has one, and so may its
 * account.
 */
export const timersMax = 4 * highest.jobs + 2 * highest.openRuns

/**
 * Sizes are in UTF-16 code units. The limits for each client leave room for others, and their defaults are
 * capped: see shares.ts.
 */
export const settings = z.object({
  jobsMax: count(20_000, 'Number of jobs', highest.jobs),
  jobSizeMax: count(100_000, "Characters of one job's specification, as JSON", 1_000_000).meta(advanced),
  specBytesMax: count(64 * mebi, 'Estimated memory of the specifications of all jobs together').meta(
    advanced,
  ),
  openRunsMax: count(50_000, 'Runs that have not ended', highest.openRuns).meta(advanced),
  openRunsPerJobMax: count(1_000, 'Runs of one job that have not ended', 10_000).meta(advanced),
  endedRunsMax: count(
    500_000,
    'Ended runs that are kept. Each takes 3 KB on every node, or more with retries',
  ),
  outputSizeMax: count(
    64 * mebi,
    'Characters of the output of all runs together. The oldest output is dropped',
  ),
  jobsPerClientMax: count(5_000, 'Jobs of one client').meta(advanced),
  specBytesPerClientMax: count(16 * mebi, "Estimated memory of the specifications of one client's jobs").meta(
    advanced,
  ),
  runsPerMinutePerClientMax: count(
    6_000,
    "Scheduled runs of one client's jobs, each in its busiest minute",
  ).meta(advanced),
  openRunsPerClientMax: count(5_000, 'Runs of one client that have not ended').meta(advanced),
  launchedRunsPerClientMax: count(100, 'Runs of one client that are attempted at the same time', 10_000),
  endedRunsPerClientMax: count(100_000, 'Ended runs of one client that are kept').meta(advanced),
  outputSizePerClientMax: count(16 * mebi, "Characters of the output of one client's runs").meta(advanced),
})

export type Settings = Readonly<z.infer<typeof settings>>

export const defaultSettings: Settings = settings.parse({})
