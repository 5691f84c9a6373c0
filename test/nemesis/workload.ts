// Types and helpers that all workloads of `npm run nemesis` share. A workload consists of the processes on
// the nodes, their clients, and the rules that their history must satisfy. Its *evidence* is the set of files
// that a failed run leaves behind for investigation.

import type { ClusterOptions, CorosyncCluster, Journal, Workload } from '@quorate/testkit'
import type { Balancer } from './balancer.ts'

/** The environment in which a workload runs, and the options from the command line. */
export interface WorkloadContext<SeededFault extends string = string> {
  readonly cluster: CorosyncCluster
  readonly journal: Journal
  readonly seed: number

  /** How long random faults are injected. */
  readonly durationMs: number

  /** An empty folder, which is deleted after the run. */
  readonly folder: string

  /** Set by `--storage`. It only affects the register workload, because services always have disks. */
  readonly hasStorage: boolean

  /** Set by `--change-voters`. */
  readonly changesVoters: boolean

  /** `null` without `--balancer`. */
  readonly balancer: Balancer | null

  /** Set by `--fault`. */
  readonly seededFault: SeededFault | undefined
}

/** Defines a workload that `--service` can select. */
export interface WorkloadKind<SeededFault extends string = string> {
  readonly cluster: Omit<ClusterOptions, 'nodes'>

  /** Bugs that `--fault` can add on purpose, to prove that the run detects them. */
  readonly seededFaults: readonly SeededFault[]

  /** Whether the evidence is kept even if the run passes. */
  readonly keepsEvidence?: boolean

  create(context: WorkloadContext<SeededFault>): Workload
}

export const historyFile = 'history.jsonl'

export function formatJsonLines(records: readonly unknown[]): string {
  return records.map((record) => `${JSON.stringify(record)}\n`).join('')
}

/** Returns the history as evidence: the contents of its file, keyed by the file's name. */
export function formatHistory(operations: readonly unknown[]): Record<string, string> {
  return { [historyFile]: formatJsonLines(operations) }
}
