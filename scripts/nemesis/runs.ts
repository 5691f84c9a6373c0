// The services that the nemesis can run on the nodes, and the summaries of their runs.

import { fileURLToPath } from 'node:url'
import type { BystanderCounts } from '@quorate/testkit'
import { type FinalState, type NemesisResult, runNemesis } from '@quorate/testkit/nemesis'
import { seededFaultNames } from '../../packages/core/seeded-faults/catalogue.ts'
import { faultVariable } from '../../packages/core/seeded-faults/faulty-copy.ts'
import {
  type JobsNemesisResult,
  runJobsNemesis,
  seededJobFaults,
} from '../../services/jobs/nemesis/run-nemesis.ts'
import {
  type LockNemesisResult,
  runLockNemesis,
  seededLockFaults,
} from '../../services/locks/nemesis/run-nemesis.ts'
import { temporaryFolder } from '../temporary-folder.ts'

/** The faults that can be seeded into each service. */
export const faultsOf = {
  registers: seededFaultNames,
  locks: seededLockFaults,
  jobs: seededJobFaults,
} as const

export interface NemesisOptions {
  readonly service: keyof typeof faultsOf
  readonly durationMs: number
  readonly seed: number
  readonly nodes: number
  readonly storage: boolean
  /** One of the service's faults. */
  readonly fault: string | undefined
}

export interface RunReport {
  readonly result: { readonly seed: number; readonly verdict: 'ok' | 'violation' | 'undecided' }
  readonly evidence: {
    readonly operations: readonly unknown[]
    /** Only for registers. */
    readonly final?: FinalState | null
    /** Contents by file name. */
    readonly logs: Readonly<Record<string, string>>
  }
  readonly summary: string
}

type Run = (options: NemesisOptions) => Promise<RunReport>

const program = fileURLToPath(new URL('./replica.ts', import.meta.url))
const log = (line: string): void => console.log(line)

export const runs: Readonly<Record<NemesisOptions['service'], Run>> = {
  async registers({ seed, nodes, durationMs, storage, fault }) {
    const storageFolder = storage ? temporaryFolder('nemesis') : null
    // The replicas' processes inherit this variable.
    if (fault !== undefined) process.env[faultVariable] = fault
    const ran = await runNemesis({ seed, nodes, durationMs, storageFolder, program, log })
    return { ...ran, summary: summaryOf(ran.result) }
  },
  async locks({ seed, nodes, durationMs, fault }) {
    const storageFolder = temporaryFolder('nemesis')
    const seededFault = seededLockFaults.find((each) => each === fault)
    const ran = await runLockNemesis({ seed, nodes, durationMs, storageFolder, log, seededFault })
    return { ...ran, summary: lockSummaryOf(ran.result) }
  },
  async jobs({ seed, nodes, durationMs, fault }) {
    const folder = temporaryFolder('nemesis')
    const seededFault = seededJobFaults.find((each) => each === fault)
    const ran = await runJobsNemesis({ seed, nodes, durationMs, folder, log, seededFault })
    return { ...ran, summary: jobsSummaryOf(ran.result) }
  },
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`

function summaryOf(result: NemesisResult): string {
  const { operations, faults, leftOut, troubles, standstill, convergedMs, violations } = result
  const { ok, failed, unknown } = operations
  return [
    `Operations      ${ok} ok, ${failed} failed, ${unknown} unknown`,
    `Faults          ${inWords(faults)}; ${leftOut} omitted, ${troubles} unexpected errors`,
    `Longest pause   ${seconds(standstill.lastsMs)} without an answer, from ${seconds(standstill.beginMs)} on`,
    `Converged       ${convergedMs === null ? 'never' : `${seconds(convergedMs)} after the last fault`}`,
    ...violations,
    ...result.notJudged,
    `Verdict         ${result.verdict}`,
  ].join('\n')
}

function lockSummaryOf(result: LockNemesisResult): string {
  const { grants, accesses, refused, faults, troubles, violations, notJudged, verdict } = result
  return [
    `Locks           ${grants} granted`,
    `Resource        ${accesses} accesses, ${refused} of them refused: their clients had lost the lock`,
    bystandersLine(result.bystanders),
    `Faults          ${inWords(faults)}; ${troubles} unexpected errors`,
    ...violations,
    ...notJudged,
    `Verdict         ${verdict}`,
  ].join('\n')
}

function jobsSummaryOf(result: JobsNemesisResult): string {
  const { runs, attempts, overlaps, faults, troubles, violations, notJudged, verdict } = result
  return [
    `Runs            ${inWords(runs)}`,
    `Attempts        ${attempts}; ${overlaps} of them went on after the next attempt had begun`,
    bystandersLine(result.bystanders),
    `Faults          ${inWords(faults)}; ${troubles} unexpected errors`,
    ...violations,
    ...notJudged,
    `Verdict         ${verdict}`,
  ].join('\n')
}

const bystandersLine = ({ faults, judged, ended }: BystanderCounts): string =>
  `Bystanders      ${judged} judged on undisturbed hosts, in ${faults} single faults; ${ended} of them were ended`

const inWords = (counts: Readonly<Record<string, number>>): string =>
  Object.entries(counts)
    .map(([kind, count]) => `${count} ${kind}`)
    .join(', ') || 'none'
