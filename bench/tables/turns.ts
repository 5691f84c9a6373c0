// Measures turns of the event loop, by the clock and in processor time. Processor time does not count other
// work on the host. For a single turn, only the main thread counts. Totals and times per call include all
// threads, such as the garbage collector's.

import { readFileSync } from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { quantile } from '../support/figures.ts'

export interface Turns {
  readonly seconds: number
  readonly cpuSeconds: number
  /** Longest turn by the clock. */
  readonly longestMs: number
  /** Longest turn in processor time of the main thread. */
  readonly longestCpuMs: number
  readonly p99CpuMs: number
}

/** @param turn the work of one turn; returns whether it was the last */
export async function takeTurns(turn: () => boolean): Promise<Turns> {
  const beginMs = performance.now()
  const beginCpuMs = cpuMs()
  let longestMs = 0
  const eachCpuMs: number[] = []
  for (let isLast = false; !isLast; await nextTurn()) {
    const turnMs = performance.now()
    const turnCpuMs = threadCpuMs()
    isLast = turn()
    eachCpuMs.push(threadCpuMs() - turnCpuMs)
    longestMs = Math.max(longestMs, performance.now() - turnMs)
  }
  const seconds = (performance.now() - beginMs) / 1000
  const longestCpuMs = quantile(eachCpuMs, 1)
  const p99CpuMs = quantile(eachCpuMs, 0.99)
  return { seconds, cpuSeconds: (cpuMs() - beginCpuMs) / 1000, longestMs, longestCpuMs, p99CpuMs }
}

/** Returns the processor time per call in ns. */
export function cpuNanosecondsEach(count: number, call: (place: number) => unknown): number {
  const beginMs = cpuMs()
  for (let place = 0; place < count; place++) call(place)
  return ((cpuMs() - beginMs) * 1e6) / count
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

const schedstat = `/proc/self/task/${process.pid}/schedstat`

/**
 * Returns the processor time of the main thread. The call of `process.cpuUsage` makes Linux update this time.
 */
function threadCpuMs(): number {
  process.cpuUsage()
  return Number(readFileSync(schedstat, 'latin1').split(' ')[0]) / 1e6
}
