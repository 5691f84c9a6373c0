// Generates load and measures it. A caller is a loop that starts its next call when the previous one has
// returned, so the number of callers is the maximum number of calls in flight.

import { setTimeout as sleep } from 'node:timers/promises'
import { quantile } from './results.ts'

export interface CallStats {
  readonly count: number
  readonly perSecond: number
  readonly p50Us: number
  readonly p99Us: number

  /** Longest time during which no call returned. */
  readonly gapMs: number

  /** CPU time that this process used per call. */
  readonly cpuUs: number
}

/**
 * A timer may fire this much too late. Paced callers therefore wake up early, so that their own timer does
 * not count as latency. The latency of a call that starts early counts from its start.
 */
const timerResolutionMs = 1

/**
 * Repeats `call` for `durationMs`, and then waits for the calls that are still in flight.
 *
 * With `perSecond`, the calls follow a fixed schedule, and each latency counts from the time when the call
 * was due. Otherwise, a stall would delay only the few calls in flight, and the calls that had to wait for a
 * free caller would look fast. This mistake is known as coordinated omission.
 *
 * @param call receives the index of its caller
 * @param perSecond rate at which calls are due, across all callers. Default: as soon as a caller is free
 */
export async function measureCalls(
  call: (caller: number) => Promise<unknown>,
  callers: number,
  durationMs: number,
  perSecond: number = Number.POSITIVE_INFINITY,
): Promise<CallStats> {
  const latenciesMs: number[] = []
  const startMs = performance.now()
  const cpuAtStart = process.cpuUsage()
  const endMs = startMs + durationMs
  const isPaced = Number.isFinite(perSecond)
  let lastReturnMs = startMs
  let gapMs = 0
  let scheduledCalls = 0

  async function runCaller(caller: number): Promise<void> {
    while (true) {
      const nowMs = performance.now()
      const dueMs = isPaced ? startMs + (1000 * scheduledCalls) / perSecond : nowMs
      scheduledCalls += 1

      // Always make the first call, so that there is a result even if this process was paused throughout.
      if (Math.max(nowMs, dueMs) >= endMs && scheduledCalls > 1) return

      const pauseMs = dueMs - nowMs - timerResolutionMs
      if (pauseMs > 0) await sleep(pauseMs)

      const callStartMs = Math.min(dueMs, performance.now())
      await call(caller)
      const returnMs = performance.now()

      latenciesMs.push(returnMs - callStartMs)
      gapMs = Math.max(gapMs, returnMs - lastReturnMs)
      lastReturnMs = returnMs
    }
  }

  await Promise.all(Array.from({ length: callers }, (_, caller) => runCaller(caller)))

  const { user, system } = process.cpuUsage(cpuAtStart)
  const elapsedMs = performance.now() - startMs
  const count = latenciesMs.length
  return {
    count,
    perSecond: (count / elapsedMs) * 1000,
    p50Us: quantile(latenciesMs, 0.5) * 1000,
    p99Us: quantile(latenciesMs, 0.99) * 1000,
    gapMs,
    cpuUs: (user + system) / count,
  }
}

/** Makes one call for each index from 0 up to `count`, with at most `callers` calls in flight. */
export async function repeatConcurrently(
  count: number,
  callers: number,
  call: (index: number) => Promise<unknown>,
): Promise<void> {
  let nextIndex = 0

  async function runCaller(): Promise<void> {
    while (nextIndex < count) {
      const index = nextIndex
      nextIndex += 1
      await call(index)
    }
  }

  await Promise.all(Array.from({ length: callers }, runCaller))
}
