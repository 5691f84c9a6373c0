// Plays one seed of the simulation that the user's file exports.

import { extname } from 'node:path'
import { pathToFileURL } from 'node:url'
import { describePlan, type FailedPlan, isFailedPlan, shrink } from '../../virtual/service/plan.ts'
import type { SimulateOptions, SimulationResult } from '../replicas/simulate.ts'

/** The file, or an argument of `quorate-simulate`, is wrong. */
export class UsageError extends Error {}

export interface SeedJob {
  readonly file: string
  readonly seed: number
  readonly shrinkMs: number
  readonly hasTrace: boolean
}

export interface SeedResult {
  /** Counts of the run; missing if it failed, or did not start. */
  readonly played?: SimulationResult
  /** Describes the run that failed, or another error while the file was loaded or played. */
  readonly failure?: string
  /** Error message if the default export of the file is not a function. */
  readonly rejection?: string
}

type Play = (
  seeds: Required<Pick<SimulateOptions<unknown, unknown>, 'seed' | 'seeds'>>,
) => SimulationResult | Promise<SimulationResult>

async function load(file: string): Promise<Play> {
  if (['.ts', '.mts'].includes(extname(file))) (await import('tsx/esm/api')).register()
  const { default: play } = await import(pathToFileURL(file).href)
  if (typeof play === 'function') return play
  throw new UsageError(
    `The default export of ${file} must be a function that plays the seeds that it receives.`,
  )
}

/** The file's function. All jobs of one worker play the same file. */
let loaded: Promise<Play> | undefined

export async function playSeed(job: SeedJob): Promise<SeedResult> {
  const { file, seed } = job
  const play = async (): Promise<SimulationResult> => {
    loaded ??= load(file)
    return (await loaded)({ seed, seeds: 1 })
  }
  try {
    return { played: await play() }
  } catch (error) {
    if (error instanceof UsageError) return { rejection: error.message }
    const text = isFailedPlan(error) ? await explain(error, play, job) : describeError(error)
    return { failure: `Seed ${seed} fails. To play it again: --seed ${seed}\n${text}` }
  }
}

/**
 * `simulate` has already shrunk its run, and put it into the message. The file may have its own copy of the
 * class.
 */
function describeError(error: unknown): string | undefined {
  const { name, message, stack = `${error}` } = Object(error) as Partial<Error>
  return name === 'SimulationFailure' ? message : stack
}

async function explain(
  first: FailedPlan,
  play: () => unknown,
  { shrinkMs, hasTrace }: SeedJob,
): Promise<string> {
  const smallest = await shrink(first, play, shrinkMs)
  const origin = smallest === first ? '' : `It was shrunk from ${describePlan(first.plan)}. `
  const trace = hasTrace ? `The whole run:\n${smallest.trace}` : '--trace prints the whole run.'
  return `${smallest.message}\n${origin}${trace}`
}
