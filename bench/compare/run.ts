// The settings and state that all parts of the comparison share.

import type { BenchContext } from '../../scripts/bench/bench.ts'
import type { Builds } from './builds.ts'
import type { Results } from './rows.ts'

/** Determines how often, how long and with how much data the systems are measured. */
export interface Effort {
  /** Number of times that each workload is measured. */
  readonly trials: number

  /** Number of trials for failures and restarts, which need fresh servers every time. */
  readonly slowTrials: number

  /** Duration of one warm-up round. */
  readonly warmUpMs: number

  /** Duration of one system's measurement in a trial. */
  readonly measureMs: number

  /** Idle time before each trial of a workload with `isAfterRest`. */
  readonly restMs: number

  /** Duration of the load that precedes a restart. */
  readonly busyMs: number

  /** Number of keys to write before measuring memory. The range workload needs at least 1,000. */
  readonly keys: number

  /** Megabytes that are written while a node is down. */
  readonly missedMb: number
}

/** One run of the benchmark. */
export interface Run extends Builds, Pick<BenchContext, 'progress' | 'selects'> {
  readonly effort: Effort
  readonly results: Results
}
