// Timeouts for tests on a host that may be overloaded. A wait is charged only for the time in which the
// cluster was able to work, meaning that Corosync had a stable ring of all nodes and the host was not busy.
// The host counts as busy while one of the test's processes is waiting for a CPU.

import { readFileSync } from 'node:fs'
import { formatRoughDuration } from '@quorate/core/internal/simulation'
import { type Wait, waitFor } from '../cluster/wait.ts'

/** A sample of the conditions that determine whether the cluster can work. */
export interface Conditions {
  readonly atMs: number

  /** Id of the ring of all nodes, or `undefined` if there is none. */
  readonly ringId: string | undefined

  /** Time in ms that each process has waited for a CPU since its start, by process id. */
  readonly waitedMs: ReadonlyMap<number, number>
}

/** Thrown if the host was too busy to distinguish a slow group from a stuck one. */
export class NotJudged extends Error {}

/** Upper limit on every wait, including the time that is not charged. */
export const overallTimeoutMs = 180_000

/** If the host was busy for more than this fraction of the time, a missing ring proves nothing. */
const busyFraction = 0.1

/**
 * If the host was busy for more than this fraction of the time, a lost lease proves nothing. The threshold is
 * higher than `busyFraction`, which the nemesis's own load exceeds on two cores.
 */
const starvedFraction = 0.5

/**
 * Upper limit on `Wait.timeoutMs`. A stuck group should reach it before `overallTimeoutMs`, whose error
 * blames the host or Corosync instead.
 */
const chargedMsMax = (1 - busyFraction) * overallTimeoutMs

/** Minimum time between samples, each of which spawns a process on every node. */
const sampleIntervalMs = 1000

const nsPerMs = 1e6

/** Tracks the time that one wait has used. */
export class WaitBudget {
  readonly #wait: Omit<Wait<unknown>, 'look'>
  #lastSample: Conditions | undefined

  #totalMs = 0
  #busyMs = 0
  #chargedMs = 0

  constructor(wait: Omit<Wait<unknown>, 'look'>) {
    this.#wait = wait
  }

  /**
   * Accounts for the time since the previous sample.
   *
   * @throws {NotJudged} if the overall limit is reached and the host was busy
   * @throws {Error} if the timeout is reached, or Corosync formed no ring although the host was not busy
   */
  spend(sample: Conditions): void {
    if (this.#lastSample !== undefined) this.#addInterval(this.#lastSample, sample)
    this.#lastSample = sample

    this.#checkTimeout()
    this.#checkOverallTimeout()
  }

  #addInterval(start: Conditions, end: Conditions): void {
    const elapsedMs = end.atMs - start.atMs
    const busyMs = busyMsBetween(start, end)
    this.#totalMs += elapsedMs
    this.#busyMs += busyMs

    const wasRingStable = end.ringId !== undefined && end.ringId === start.ringId
    if (wasRingStable) this.#chargedMs += elapsedMs - busyMs
  }

  #checkTimeout(): void {
    const { what, seen } = this.#wait
    const timeoutMs = Math.min(this.#wait.timeoutMs ?? chargedMsMax, chargedMsMax)

    if (this.#chargedMs >= timeoutMs) {
      throw new Error(
        `Waited ${formatRoughDuration(timeoutMs)} for ${what}. ` +
          `Time in which the cluster could not work is not included.\n${seen()}`,
      )
    }
  }

  #checkOverallTimeout(): void {
    if (this.#totalMs < overallTimeoutMs) return

    const { what, seen } = this.#wait
    const total = formatRoughDuration(this.#totalMs)

    if (this.#busyMs > busyFraction * this.#totalMs) {
      const busy = formatRoughDuration(this.#busyMs)
      throw new NotJudged(
        `Liveness was not judged: the host was busy for ${busy} of the ${total} spent waiting for ${what}.`,
      )
    }

    throw new Error(
      `Waited ${total} for ${what}. ` +
        `Corosync had no lasting ring of all nodes, and the host was not busy.\n${seen()}`,
    )
  }
}

/** Like `waitFor`, except that a `WaitBudget` enforces the timeout. */
export function waitWithBudget<T>(wait: Wait<T>, sampleConditions: () => Promise<Conditions>): Promise<T> {
  const budget = new WaitBudget(wait)
  let nextSampleMs = performance.now() + sampleIntervalMs

  return waitFor({
    ...wait,
    timeoutMs: Number.POSITIVE_INFINITY,
    look: async () => {
      const result = await wait.look()
      if (result !== undefined) return result

      if (performance.now() >= nextSampleMs) {
        budget.spend(await sampleConditions())
        nextSampleMs = performance.now() + sampleIntervalMs
      }
      return undefined
    },
  })
}

/** Whether the host was so busy between two samples that the group is not to blame for a lost lease. */
export function wasBusy(start: Conditions, end: Conditions): boolean {
  return busyMsBetween(start, end) > starvedFraction * (end.atMs - start.atMs)
}

/** Returns the longest time that any one process spent waiting for a CPU between two samples. */
function busyMsBetween(start: Conditions, end: Conditions): number {
  let longestMs = 0
  for (const [pid, waitedMs] of end.waitedMs) {
    const previousMs = start.waitedMs.get(pid)
    if (previousMs !== undefined) longestMs = Math.max(longestMs, waitedMs - previousMs)
  }

  return Math.min(end.atMs - start.atMs, longestMs)
}

/** Returns how many milliseconds each process has spent waiting for a CPU, by process id. */
export function readCpuWaits(pids: readonly (number | undefined)[]): Map<number, number> {
  const waits = new Map<number, number>()

  for (const pid of pids) {
    if (pid === undefined) continue

    try {
      // The file contains the running time and the waiting time in ns, followed by the number of time slices.
      const [, waitedNs] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')
      waits.set(pid, Number(waitedNs) / nsPerMs)
    } catch {
      // The process has exited, so it is left out.
    }
  }
  return waits
}
