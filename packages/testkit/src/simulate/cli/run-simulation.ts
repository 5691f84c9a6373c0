// Plays the seeds of a file in worker processes, for tests and for `quorate-simulate`.

import { extname, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { addCounts, findFutileCommands } from '../command-counts.ts'
import { describeNeverRan } from '../coverage.ts'
import type { SimulationResult } from '../replicas/simulate.ts'
import { becomeWorker, runJobs } from '../workers.ts'
import { playSeed, type SeedJob, type SeedResult, UsageError } from './play-seed.ts'

/** Path of the workers' script. Its extension is that of this file: `.ts`, or `.js` after a build. */
const player = fileURLToPath(new URL(`./player${extname(import.meta.url)}`, import.meta.url))

export interface RunSimulationOptions {
  /** Number of runs. Default: 1. */
  readonly seeds?: number
  /** The first seed. Default: 1. */
  readonly seed?: number
  /** Number of worker processes. Default: 1. */
  readonly jobs?: number
  /** Real time in which a failed run of a service is shrunk, in milliseconds. Default: 30,000. */
  readonly shrinkMs?: number
}

export const defaultShrinkMs = 30_000

interface PlayOptions extends RunSimulationOptions {
  /** True: the report of a failed service ends with the whole run. */
  readonly hasTrace?: boolean
  /** True: the seeds run in this process, to which a debugger is attached. */
  readonly isInProcess?: boolean
}

/**
 * Plays seeds of a file whose default export calls `simulateService` or `simulate`. They run in other
 * processes, so that the timers and sockets of your test runner stay untouched. Returns the sum of their
 * counts, and prints what never ran.
 *
 * @throws {Error} a run has failed, and the message has its seed and its report; or a command has never
 * succeeded
 */
export async function runSimulation(
  file: string | URL,
  options: RunSimulationOptions = {},
): Promise<SimulationResult> {
  const { total, failures } = await playSeeds(file, options)
  if (failures.length > 0) throw new Error(failures.join('\n'))
  for (const line of describeNeverRan(total.neverRan)) console.log(line)
  return total
}

/** Stops after the first failure. `total.seeds` includes the runs that have failed. */
export async function playSeeds(
  file: string | URL,
  {
    seeds = 1,
    seed: first = 1,
    jobs = 1,
    shrinkMs = defaultShrinkMs,
    hasTrace = false,
    isInProcess,
  }: PlayOptions,
  onProgress: (runs: number) => void = () => {},
): Promise<{ readonly total: SimulationResult; readonly failures: readonly string[] }> {
  const path = typeof file === 'string' ? resolve(file) : fileURLToPath(file)
  const failures: string[] = []
  const events: Record<string, number> = {}
  let total: SimulationResult = { seeds: 0, steps: 0, events, commands: {}, neverSucceeds: [] }
  function* listJobs(): Generator<SeedJob> {
    for (let seed = first; seed < first + seeds && failures.length === 0; seed++) {
      yield { file: path, seed, shrinkMs, hasTrace }
    }
  }
  const take = ({ played, failure, rejection }: SeedResult): void => {
    if (rejection !== undefined) throw new UsageError(rejection)
    if (failure !== undefined) failures.push(failure)
    for (const [kind, times] of Object.entries(played?.events ?? {})) {
      events[kind] = (events[kind] ?? 0) + times
    }
    total = {
      seeds: total.seeds + 1,
      steps: total.steps + (played?.steps ?? 0),
      events,
      commands: addCounts(total.commands, played?.commands ?? {}),
      neverSucceeds: played?.neverSucceeds ?? total.neverSucceeds,
      neverRan: played?.neverRan?.filter((name) => total.neverRan?.includes(name) ?? true) ?? total.neverRan,
    }
    onProgress(total.seeds)
  }
  if (isInProcess) {
    becomeWorker()
    for (const job of listJobs()) take(await playSeed(job))
  } else await runJobs(player, listJobs(), jobs, take)
  const futile = failures.length === 0 && findFutileCommands(total.commands, total.neverSucceeds)
  return { total, failures: futile ? [futile] : failures }
}
