// Runs one workload against several systems. Each trial measures the systems one at a time, while the others
// are idle.

import { setTimeout as sleep } from 'node:timers/promises'
import type { CallStats } from '../support/callers.ts'
import type { LineProgram } from '../support/line-program.ts'
import type { Installation } from './installation.ts'
import type { Run } from './run.ts'
import { backgroundPutsPerSecond, floorSystems, type SystemName, type Workload } from './workloads.ts'

/** A running system, and the client through which it is measured. */
export interface Target {
  readonly installation: Installation
  readonly client: LineProgram

  /** A second client, for workloads with background puts. */
  readonly backgroundWriter?: LineProgram
}

export type Targets = Partial<Record<SystemName, Target>>

export interface NamedWorkload extends Workload {
  readonly name: string
}

interface LoadStats {
  readonly calls: CallStats
  readonly backgroundPuts: CallStats | undefined
}

/** A system is warm once this many rounds in a row have failed to beat its best rate by `significantGain`. */
const flatRoundsUntilWarm = 2
const significantGain = 1.05
const warmUpRoundsMax = 12

/** A longer measurement would hide the slow start after a rest. */
const afterRestMeasureMsMax = 1000

/** Measures those of the workload's systems that are among the targets, and adds to `run.results`. */
export async function runTrials(run: Run, targets: Targets, workload: NamedWorkload): Promise<void> {
  const { effort, progress } = run
  progress(`${workload.name} ...`)

  const systems = workload.systems.filter((system) => system in targets)
  for (const system of systems) await warmUp(run, targets[system] as Target, workload)

  for (let trial = 1; trial <= effort.trials; trial++) {
    if (workload.isAfterRest) await sleep(effort.restMs)

    // Alternate the order, because one system may still be collecting garbage when the next one starts.
    systems.reverse()
    for (const system of systems) await recordTrial(run, system, targets[system] as Target, workload)
  }
}

async function warmUp({ effort, progress }: Run, target: Target, workload: Workload): Promise<void> {
  let bestRate = 0
  let flatRounds = 0

  for (let round = 0; round < warmUpRoundsMax; round++) {
    const { calls } = await applyLoad(target, workload, effort.warmUpMs)
    const hasImproved = calls.perSecond > significantGain * bestRate
    flatRounds = hasImproved ? 0 : flatRounds + 1
    if (flatRounds === flatRoundsUntilWarm) return

    bestRate = Math.max(bestRate, calls.perSecond)
  }

  progress(`Throughput is still rising after ${warmUpRoundsMax} rounds of warm-up`)
}

async function recordTrial(
  { effort, results }: Run,
  system: SystemName,
  target: Target,
  workload: NamedWorkload,
): Promise<void> {
  const { installation } = target
  const { name, isAfterRest, p99Result, cpuResult, followerCpuResult, backgroundResult } = workload
  const measureMs = isAfterRest ? Math.min(effort.measureMs, afterRestMeasureMsMax) : effort.measureMs

  // A system that has been idle is slow at first, so give it a running start.
  if (!isAfterRest) await applyLoad(target, workload, measureMs / 5)

  const totalCpuBeforeMs = readTotalCpuMs(installation)
  const followerCpuBeforeMs = installation.readFollowerCpuMs()
  const { calls, backgroundPuts } = await applyLoad(target, workload, measureMs)

  results.add(system, name, name.endsWith('_ms') ? calls.p50Us / 1000 : calls.perSecond)
  if (p99Result) results.add(system, p99Result, calls.p99Us / 1000)

  if (followerCpuResult && floorSystems.includes(system)) {
    const cpuMs = installation.readFollowerCpuMs() - followerCpuBeforeMs
    results.add(system, followerCpuResult, (1000 * cpuMs) / calls.count)
  }

  // An embedded replica's CPU time cannot be separated from that of its callers.
  if (cpuResult && system !== 'embedded') {
    const cpuMs = readTotalCpuMs(installation) - totalCpuBeforeMs
    results.add(system, cpuResult, (1000 * cpuMs) / calls.count)
  }

  if (backgroundResult && backgroundPuts) results.add(system, backgroundResult, backgroundPuts.perSecond)
}

function readTotalCpuMs(installation: Installation): number {
  const { serversMs, daemonsMs } = installation.readCpuTimes()
  return serversMs + daemonsMs
}

async function applyLoad(target: Target, workload: Workload, durationMs: number): Promise<LoadStats> {
  const writer = workload.backgroundResult ? target.backgroundWriter : undefined

  const [calls, backgroundPuts] = await Promise.all([
    target.client.call<CallStats>(`${workload.command} ${workload.callers} ${durationMs}`),
    writer?.call<CallStats>(`write 64 ${durationMs} ${backgroundPutsPerSecond}`),
  ])
  return { calls, backgroundPuts }
}
