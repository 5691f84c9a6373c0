// A probe that is preloaded into `quorate serve`. It periodically prints the process's memory use and number
// of open files to stderr, where the workload picks them out of the log with `parseReport`.

import { readdirSync } from 'node:fs'
import { getHeapCodeStatistics } from 'node:v8'
import { isMainThread } from 'node:worker_threads'
import { type MemoryUse, memoryUseAfterGc } from '../../../bench/support/replicas/memory-use.ts'

export interface Report extends MemoryUse {
  /** The part of `heap` that holds compiled code, in bytes. It grows as V8 optimizes more functions. */
  readonly code: number

  /** Number of open file descriptors. */
  readonly files: number

  readonly pid: number
}

/** The environment variable that enables the probe. Without it, importing this module prints nothing. */
export const probeVariable = 'NEMESIS_PROBE'

const reportPrefix = 'resources '
const reportIntervalMs = 15_000

/** Parses a line of the service's output. Returns `undefined` if the line is not a report. */
export function parseReport(line: string): Report | undefined {
  if (!line.startsWith(reportPrefix)) return undefined
  return JSON.parse(line.slice(reportPrefix.length))
}

function printReport(): void {
  const memory = memoryUseAfterGc()
  const codeStatistics = getHeapCodeStatistics()

  const report: Report = {
    ...memory,
    code: codeStatistics.code_and_metadata_size + codeStatistics.bytecode_and_metadata_size,
    files: readdirSync('/proc/self/fd').length,
    pid: process.pid,
  }
  console.error(reportPrefix + JSON.stringify(report))
}

if (isMainThread && probeVariable in process.env) {
  setInterval(printReport, reportIntervalMs).unref()
}
