// Plays a user's simulation file with a range of seeds in worker processes, and adds up the results. Tests
// call `runSimulation`, and the `quorate-simulate` CLI calls `playSeeds`.

import { extname, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { addCounts, describeNeverSucceeded } from '../command-counts.ts'
import { describeNeverRan } from '../coverage.ts'
import { describeFailingEffects, mergeEffectResults } from '../effect-results.ts'
import type { SimulationResult } from '../replicas/simulate.ts'
import { becomeWorker, runJobs } from '../workers.ts'
import { playSeed, type SeedJob, type SeedResult, UsageError } from './play-seed.ts'

/** The script has the same extension as this file: `.ts` in the sources, and `.js` after a build. */
const workerScript = fileURLToPath(new URL(`./player${extname(import.meta.url)}`, import.meta.url))

export interface RunSimulationOptions {
  /** Number of runs. Default: 1. */
  readonly seeds?: number

  /** The first seed. Default: 1. */
  readonly seed?: number

  /** Number of worker processes. Default: 1. */
  readonly jobs?: number

  /** Real time to spend on shrinking a failed run of a service, in milliseconds. Default: 30,000. */
  readonly shrinkMs?: number
}

export const defaultShrinkMs = 30_000

interface PlayOptions extends RunSimulationOptions {
  /** Whether to append a trace of the whole run to the report of a failed service. */
  readonly hasTrace?: boolean

  /** Whether to play the seeds in this process, so that an attached debugger can follow them. */
  readonly isInProcess?: boolean
}

interface PlayOutcome {
  /** Sum of all runs. A failed run counts only toward `seeds`. */
  readonly total: SimulationResult

  readonly failures: readonly string[]
}

/**
 * Plays seeds of a file whose default export calls `simulateService` or `simulate`. They run in separate
 * processes, so that your test runner's timers and sockets stay untouched. Returns the sum of their
 * counts, and prints the functions that never ran.
 *
 * @throws {Error} if a run fails, with its seed and report in the message, or if a command or an effect
 * never succeeds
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

/** Starts no new seeds after the first failure, but waits for the seeds that are already running. */
export async function playSeeds(
  file: string | URL,
  options: PlayOptions,
  onProgress: (seedsPlayed: number) => void = () => {},
): Promise<PlayOutcome> {
  const { seeds = 1, seed: firstSeed = 1, jobs = 1, shrinkMs = defaultShrinkMs, hasTrace = false } = options
  const path = typeof file === 'string' ? resolve(file) : fileURLToPath(file)

  const failures: string[] = []
  let total: SimulationResult = { seeds: 0, steps: 0, events: {}, commands: {}, neverSucceeds: [] }

  function* generateJobs(): Generator<SeedJob> {
    for (let seed = firstSeed; seed < firstSeed + seeds && failures.length === 0; seed++) {
      yield { file: path, seed, shrinkMs, hasTrace }
    }
  }

  function recordResult(result: SeedResult): void {
    if (result.status === 'usage-error') throw new UsageError(result.message)

    if (result.status === 'passed') {
      total = addRun(total, result.counts ?? {})
    } else {
      failures.push(result.report)
      total = addRun(total, {})
    }
    onProgress(total.seeds)
  }

  if (options.isInProcess) {
    becomeWorker()
    for (const job of generateJobs()) recordResult(await playSeed(job))
  } else {
    await runJobs(workerScript, generateJobs(), jobs, recordResult)
  }

  if (failures.length === 0) {
    const { commands, effects = {}, neverSucceeds } = total
    const problems = [
      describeNeverSucceeded(commands, neverSucceeds),
      describeFailingEffects(effects, neverSucceeds),
    ]
    failures.push(...problems.filter((problem) => problem !== undefined))
  }
  return { total, failures }
}

function addRun(total: SimulationResult, run: Partial<SimulationResult>): SimulationResult {
  const events = { ...total.events }
  for (const [kind, count] of Object.entries(run.events ?? {})) {
    events[kind] = (events[kind] ?? 0) + count
  }

  return {
    seeds: total.seeds + 1,
    steps: total.steps + (run.steps ?? 0),
    events,
    commands: addCounts(total.commands, run.commands ?? {}),
    effects: mergeEffectResults(total.effects ?? {}, run.effects ?? {}),
    neverSucceeds: [...new Set([...total.neverSucceeds, ...(run.neverSucceeds ?? [])])],
    neverRan: intersect(run.neverRan, total.neverRan),
  }
}

/** Returns the names that are in both lists. A missing list rules nothing out. */
function intersect(a?: readonly string[], b?: readonly string[]): readonly string[] | undefined {
  if (a === undefined) return b
  if (b === undefined) return a
  return a.filter((name) => b.includes(name))
}
