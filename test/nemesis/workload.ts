// The parts that all workloads of `npm run nemesis` have in common.

import type { ClusterOptions, CorosyncCluster, Journal, Workload } from '@quorate/testkit'
import type { Balancer } from './balancer.ts'

export interface Setting<SeededFault extends string = string> {
  readonly cluster: CorosyncCluster
  readonly journal: Journal
  readonly seed: number
  /** Duration of the random faults. */
  readonly durationMs: number
  /** An empty folder, which is deleted after the run. */
  readonly folder: string
  /** True with `--storage`. Services have disks anyway. */
  readonly hasStorage: boolean
  /** True with `--change-voters`. */
  readonly changesVoters: boolean
  /** `null` without `--balancer`. */
  readonly balancer: Balancer | null
  readonly seededFault: SeededFault | undefined
}

/** One choice of `--service`. */
export interface WorkloadKind<SeededFault extends string = string> {
  readonly cluster: Omit<ClusterOptions, 'nodes'>
  /** Bugs that `--fault` adds on purpose. The run should notice them. */
  readonly seededFaults: readonly SeededFault[]
  /** True if a run that passes keeps its files, too. */
  readonly keepsEvidence?: boolean
  create(setting: Setting<SeededFault>): Workload
}

export const historyFile = 'history.jsonl'

export const formatLines = (records: readonly unknown[]): string =>
  records.map((record) => `${JSON.stringify(record)}\n`).join('')

export const formatHistory = (operations: readonly unknown[]): Record<string, string> => ({
  [historyFile]: formatLines(operations),
})
