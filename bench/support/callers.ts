// Measures calls: throughput, latency and processor time with a fixed number of calls in flight.

import { setTimeout as sleep } from 'node:timers/promises'
import { quantile } from './figures.ts'

export interface Measured {
  readonly count: number
  readonly perSecond: number
  readonly p50Us: number
  readonly p99Us: number
  /** Longest time without an answer. */
  readonly gapMs: number
  /** Processor time of this process per call. */
  readonly cpuUs: number
}

/** @param perSecond maximum number of calls that begin in a second. Default: no limit */
export async function measureCalls(
  call: (caller: number) => Promise<unknown>,
  inFlight: number,
  milliseconds: number,
  perSecond: number = Number.POSITIVE_INFINITY,
): Promise<Measured> {
  const latenciesMs: number[] = []
  const beginMs = performance.now()
  const cpu = process.cpuUsage()
  const endMs = beginMs + milliseconds
  let lastMs = beginMs
  let gapMs = 0
  let begun = 0
  const goOn = async (_: unknown, caller: number): Promise<void> => {
    for (;;) {
      let nowMs = performance.now()
      const dueMs = Math.max(nowMs, beginMs + (1000 * begun++) / perSecond)
      // The first call is always made, even if this process was paused for the whole time.
      if (dueMs >= endMs && begun > 1) return
      if (dueMs > nowMs) await sleep(dueMs - nowMs)
      const sentMs = performance.now()
      await call(caller)
      nowMs = performance.now()
      latenciesMs.push(nowMs - sentMs)
      gapMs = Math.max(gapMs, nowMs - lastMs)
      lastMs = nowMs
    }
  }
  await Promise.all(Array.from({ length: inFlight }, goOn))
  const { user, system } = process.cpuUsage(cpu)
  return {
    count: latenciesMs.length,
    perSecond: (latenciesMs.length / (performance.now() - beginMs)) * 1000,
    p50Us: quantile(latenciesMs, 0.5) * 1000,
    p99Us: quantile(latenciesMs, 0.99) * 1000,
    gapMs,
    cpuUs: (user + system) / latenciesMs.length,
  }
}

/** Runs `callers` loops at once. Each loop repeats `call` until `call` returns false. */
export async function inParallel(callers: number, call: () => Promise<boolean>): Promise<void> {
  const goOn = async (): Promise<void> => {
    while (await call()) {}
  }
  await Promise.all(Array.from({ length: callers }, goOn))
}
