// Reports the memory and the open files of one `quorate serve` process, which loads this module before the
// program.

import { readdirSync } from 'node:fs'
import { getHeapCodeStatistics } from 'node:v8'
import { isMainThread } from 'node:worker_threads'
import { type MemoryUse, memoryUseAfterGc } from '../../../bench/support/replicas/memory-use.ts'

export interface Report extends MemoryUse {
  /** The part of `heap` that holds compiled code, in bytes. It grows as V8 optimizes further functions. */
  readonly code: number
  readonly files: number
  readonly pid: number
}

/** The probe reports only in a process that has this environment variable. */
export const probeVariable = 'NEMESIS_PROBE'

const mark = 'resources '
const everyMs = 15_000

/** Returns the report in a line of the service's output, or `undefined` if it is another line. */
export const parseReport = (line: string): Report | undefined =>
  line.startsWith(mark) ? JSON.parse(line.slice(mark.length)) : undefined

function report(): void {
  const memory = memoryUseAfterGc()
  const { code_and_metadata_size, bytecode_and_metadata_size } = getHeapCodeStatistics()
  const found: Report = {
    ...memory,
    code: code_and_metadata_size + bytecode_and_metadata_size,
    files: readdirSync('/proc/self/fd').length,
    pid: process.pid,
  }
  console.error(mark + JSON.stringify(found))
}

if (isMainThread && probeVariable in process.env) setInterval(report, everyMs).unref()
