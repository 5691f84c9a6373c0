// Times work that is spread over turns of the event loop, both in wall-clock time and in CPU time, which is
// not affected by other work on the host.
//
// The CPU time of a single turn covers only the main thread. Totals and per-call times cover all threads,
// including the garbage collector's.

import { readFileSync } from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { quantile } from '../support/results.ts'

/** The first field in this file is the main thread's CPU time in nanoseconds. */
const schedstatPath = `/proc/self/task/${process.pid}/schedstat`

export interface TurnStats {
  readonly seconds: number
  readonly cpuSeconds: number

  /** Longest turn in wall-clock time. */
  readonly longestMs: number

  /** Longest turn in CPU time of the main thread. */
  readonly longestCpuMs: number

  readonly p99CpuMs: number
}

/** Calls `step` once per turn of the event loop, until it returns true to say that the work is done. */
export async function measureTurns(step: () => boolean): Promise<TurnStats> {
  const startMs = performance.now()
  const startCpuMs = readProcessCpuMs()
  const turnsCpuMs: number[] = []
  let longestMs = 0
  let isDone = false

  while (!isDone) {
    const turnStartMs = performance.now()
    const turnStartCpuMs = readMainThreadCpuMs()
    isDone = step()
    turnsCpuMs.push(readMainThreadCpuMs() - turnStartCpuMs)
    longestMs = Math.max(longestMs, performance.now() - turnStartMs)

    await nextTurn()
  }

  return {
    seconds: (performance.now() - startMs) / 1000,
    longestMs,
    longestCpuMs: quantile(turnsCpuMs, 1),
    p99CpuMs: quantile(turnsCpuMs, 0.99),
    cpuSeconds: (readProcessCpuMs() - startCpuMs) / 1000,
  }
}

/** Makes `count` calls in a row, and returns the mean CPU time of a call. */
export function measureCpuNs(count: number, call: (index: number) => unknown): number {
  const startCpuMs = readProcessCpuMs()
  for (let index = 0; index < count; index++) call(index)

  return ((readProcessCpuMs() - startCpuMs) * 1e6) / count
}

function readProcessCpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

function readMainThreadCpuMs(): number {
  // Called for its side effect, which is that Linux brings the thread's statistics up to date.
  process.cpuUsage()

  const cpuNs = Number(readFileSync(schedstatPath, 'latin1').split(' ')[0])
  return cpuNs / 1e6
}
