// Jobs for the worker processes, and their results.

import { fileURLToPath } from 'node:url'
import type { SettingChoice } from '@quorate/testkit/internal/simulation'
import type { SeededFault } from '../../packages/core/seeded-faults/catalogue.ts'

/** The entry point of a worker process. */
export const worker: string = fileURLToPath(new URL('worker.ts', import.meta.url))

/** Plays consecutive seeds. */
export interface SeedsJob {
  readonly type: 'seeds'
  readonly from: number
  readonly count: number
  readonly choice: SettingChoice
  readonly fault: SeededFault | undefined
}

/** A violation, with the seed of its run. */
export interface Violation {
  readonly seed: number
  readonly invariant: string
  readonly text: string
}

export interface SeedsResult {
  readonly type: 'seeds'
  readonly runs: number
  readonly steps: number

  /** Seeds of runs that ended because only an operator could continue the group. */
  readonly waiting: readonly number[]

  readonly violations: readonly Violation[]

  /** How often each kind of event occurred, in the replicas and in the simulated world around them. */
  readonly events: Readonly<Record<string, number>>
}

/** Plays seeds until it finds one whose run fails with the fault, and succeeds without it. */
export interface FaultJob {
  readonly type: 'fault'
  readonly fault: SeededFault
  readonly choice: SettingChoice

  /** The last seed to play. The first one is 1. */
  readonly seedsMax: number
}

export interface FaultResult {
  readonly type: 'fault'
  readonly fault: SeededFault

  /** The last seed that was played. */
  readonly seed: number

  readonly violation: Violation | null
}

export type Job = SeedsJob | FaultJob
