// The job service's settings, which are part of the replicated state so that all nodes apply the same limits.
// Lowering a limit neither stops runs nor deletes jobs. Excess history and output are pruned as more arrives.

import { z } from 'zod'

const mebi = 1024 * 1024

/** The highest values to which `jobsMax` and `openRunsMax` can be set. */
const jobsCeiling = 100_000
const openRunsCeiling = 250_000

/** The highest value to which `jobSizeMax` can be set. */
export const jobSizeCeiling = 1_000_000

const timersPerJob = 4

/** An open run has one timer, and its account may have another. */
const timersPerOpenRun = 2

/** The machine's limit on timers, which is sufficient even for the highest settings. */
export const timersMax = timersPerJob * jobsCeiling + timersPerOpenRun * openRunsCeiling

/** Defines a setting that is a positive integer, up to `ceiling`. */
function limit(defaultValue: number, description: string, ceiling = Number.MAX_SAFE_INTEGER) {
  return z.int().min(1).max(ceiling).default(defaultValue).describe(description)
}

function advancedLimit(defaultValue: number, description: string, ceiling?: number) {
  return limit(defaultValue, description, ceiling).meta({ advanced: true })
}

/** The schema of the settings. Sizes are in UTF-16 code units. */
export const settings = z.object({
  // Limits on jobs.
  jobsMax: limit(20_000, 'Number of jobs', jobsCeiling),
  jobSizeMax: advancedLimit(100_000, "Characters of one job's specification, as JSON", jobSizeCeiling),
  specBytesMax: advancedLimit(64 * mebi, 'Estimated memory of the specifications of all jobs together'),

  // Limits on runs and their output.
  openRunsMax: advancedLimit(50_000, 'Runs that have not ended', openRunsCeiling),
  openRunsPerJobMax: advancedLimit(1_000, 'Runs of one job that have not ended', 10_000),
  endedRunsMax: limit(
    500_000,
    'Ended runs that are kept. Each takes 3 KB on every node, or more with retries',
  ),
  outputSizeMax: limit(
    64 * mebi,
    'Characters of the output of all runs together. The oldest output is dropped',
  ),

  // Each client's share, which leaves room for others. The group's memory caps the defaults (shares.ts).
  jobsPerClientMax: advancedLimit(5_000, 'Jobs of one client'),
  specBytesPerClientMax: advancedLimit(
    16 * mebi,
    "Estimated memory of the specifications of one client's jobs",
  ),
  runsPerMinutePerClientMax: advancedLimit(
    6_000,
    "Scheduled runs of one client's jobs, each in its busiest minute",
  ),
  openRunsPerClientMax: advancedLimit(5_000, 'Runs of one client that have not ended'),
  launchedRunsPerClientMax: limit(100, 'Runs of one client that are attempted at the same time', 10_000),
  endedRunsPerClientMax: advancedLimit(100_000, 'Ended runs of one client that are kept'),
  outputSizePerClientMax: advancedLimit(16 * mebi, "Characters of the output of one client's runs"),
})

export type Settings = Readonly<z.infer<typeof settings>>

export const defaultSettings: Settings = settings.parse({})
