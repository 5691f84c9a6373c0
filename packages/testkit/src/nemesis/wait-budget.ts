// Waits for a cluster on a host that may be busy. The timeout counts only time in which the cluster can work:
// Corosync has one ring of all nodes, and no process waits for a CPU.

import { readFileSync } from 'node:fs'
import { type Wait, waitFor } from '../cluster/wait.ts'

export interface Conditions {
  readonly atMs: number
  /** Id of the ring of all nodes, or `undefined` if there is none. */
  readonly ringId: string | undefined
  /** Time in ms that each process has waited for a CPU since its start, by process id. */
  readonly waitedMs: ReadonlyMap<number, number>
}

/** Thrown if the host was too busy to distinguish a slow group from a stuck one. */
export class NotJudged extends Error {}

/** Limit of every wait in ms, including time that does not count. */
export const overallTimeoutMs = 180_000
/** If the host was busy for more than this share of the time, a missing ring proves nothing. */
const busyShare = 0.1
/**
 * Maximum of `Wait.timeoutMs`. A stuck group should reach this limit before `overallTimeoutMs`, where the
 * error blames the host or Corosync.
 */
const countedMsMax = (1 - busyShare) * overallTimeoutMs
/** Interval in ms between two looks at the conditions. Each look starts a process on each node. */
const lookEveryMs = 1000

export class WaitBudget {
  readonly #wait: Omit<Wait<unknown>, 'look'>
  #last: Conditions | undefined
  #totalMs = 0
  #busyMs = 0
  #countedMs = 0

  constructor(wait: Omit<Wait<unknown>, 'look'>) {
    this.#wait = wait
  }

  /**
   * Adds the time since the last call.
   *
   * @throws {NotJudged} the overall limit is reached, and the host was busy
   * @throws {Error} the timeout is reached, or Corosync has found no ring although the host was not busy
   */
  spend(now: Conditions): void {
    if (this.#last !== undefined) this.#add(this.#last, now)
    this.#last = now
    const { what, seen } = this.#wait
    const timeoutMs = Math.min(this.#wait.timeoutMs ?? countedMsMax, countedMsMax)
    if (this.#countedMs >= timeoutMs) {
      throw new Error(
        `Waited ${inSeconds(timeoutMs)} for ${what}. ` +
          `Time in which the cluster could not work is not included.\n${seen()}`,
      )
    }
    if (this.#totalMs < overallTimeoutMs) return
    const total = inSeconds(this.#totalMs)
    if (this.#busyMs > busyShare * this.#totalMs) {
      throw new NotJudged(
        `Liveness was not judged: the host was busy for ${inSeconds(this.#busyMs)} of the ${total} spent waiting for ${what}.`,
      )
    }
    throw new Error(
      `Waited ${total} for ${what}. Corosync had no lasting ring of all nodes, and the host was not busy.\n${seen()}`,
    )
  }

  #add(last: Conditions, now: Conditions): void {
    const elapsedMs = now.atMs - last.atMs
    const busyMs = busyMsBetween(last, now)
    this.#totalMs += elapsedMs
    this.#busyMs += busyMs
    if (now.ringId !== undefined && now.ringId === last.ringId) this.#countedMs += elapsedMs - busyMs
  }
}

/** Returns the longest time that one process has waited for a CPU. */
function busyMsBetween(last: Conditions, now: Conditions): number {
  const waits = [...now.waitedMs].map(([pid, waitedMs]) => waitedMs - (last.waitedMs.get(pid) ?? waitedMs))
  return Math.min(now.atMs - last.atMs, Math.max(0, ...waits))
}

/** On two cores, the load of the nemesis itself lets processes wait for more than `busyShare` of the time. */
const starvedShare = 0.5

/** Returns whether the host was too busy between two looks to blame the group for a lost lease. */
export const wasBusy = (last: Conditions, now: Conditions): boolean =>
  busyMsBetween(last, now) > starvedShare * (now.atMs - last.atMs)

export function waitWithBudget<T>(wait: Wait<T>, observe: () => Promise<Conditions>): Promise<T> {
  const budget = new WaitBudget(wait)
  let nextLookMs = performance.now() + lookEveryMs
  return waitFor({
    ...wait,
    timeoutMs: Number.POSITIVE_INFINITY,
    look: async () => {
      const found = await wait.look()
      if (found !== undefined || performance.now() < nextLookMs) return found
      budget.spend(await observe())
      nextLookMs = performance.now() + lookEveryMs
      return undefined
    },
  })
}

/** Returns how long each process has waited for a CPU, in ms. Processes that have ended are left out. */
export function cpuWaits(pids: readonly (number | undefined)[]): Map<number, number> {
  const waits = new Map<number, number>()
  for (const pid of pids) {
    try {
      // The file contains running time and waiting time in ns, and the number of time slices.
      const [, waitedNs] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')
      waits.set(pid as number, Number(waitedNs) / 1e6)
    } catch {}
  }
  return waits
}

const inSeconds = (ms: number): string => `${Math.round(ms / 1000)} s`
