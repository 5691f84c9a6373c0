// Plays one seed of the simulation that the user's file exports. This normally runs in a worker process, so
// errors are returned as plain data that can be sent to the parent.

import { extname } from 'node:path'
import { pathToFileURL } from 'node:url'
import { describePlan, type FailedPlan, isFailedPlan, shrink } from '../../virtual/service/plan.ts'
import type { SimulateOptions, SimulationResult } from '../replicas/simulate.ts'

/** Thrown if the simulation file or a command-line argument is invalid. */
export class UsageError extends Error {}

export interface SeedJob {
  readonly file: string
  readonly seed: number
  readonly shrinkMs: number
  readonly hasTrace: boolean
}

export type SeedResult =
  /** `counts` is missing if the user's function returns nothing. */
  | { readonly status: 'passed'; readonly counts: SimulationResult | undefined }
  /** The run failed, or loading or playing the file threw some other error. */
  | { readonly status: 'failed'; readonly report: string }
  /** The file's default export is not a function. */
  | { readonly status: 'usage-error'; readonly message: string }

type SeedRange = Required<Pick<SimulateOptions<unknown, unknown>, 'seed' | 'seeds'>>

/** The default export of a simulation file. */
type Simulation = (range: SeedRange) => SimulationResult | Promise<SimulationResult>

/** All jobs of one worker play the same file, so it is loaded only once. */
let cachedSimulation: Promise<Simulation> | undefined

export async function playSeed(job: SeedJob): Promise<SeedResult> {
  try {
    return { status: 'passed', counts: await callSimulation(job) }
  } catch (error) {
    if (error instanceof UsageError) return { status: 'usage-error', message: error.message }

    const headline = `Seed ${job.seed} fails. To play it again: --seed ${job.seed}`
    const details = isFailedPlan(error) ? await shrinkAndDescribe(error, job) : describeError(error)
    return { status: 'failed', report: `${headline}\n${details}` }
  }
}

async function callSimulation({ file, seed }: SeedJob): Promise<SimulationResult> {
  cachedSimulation ??= loadSimulation(file)

  const simulation = await cachedSimulation
  return simulation({ seed, seeds: 1 })
}

async function loadSimulation(file: string): Promise<Simulation> {
  const isTypeScript = ['.ts', '.mts'].includes(extname(file))
  if (isTypeScript) {
    const tsx = await import('tsx/esm/api')
    tsx.register()
  }

  const { default: simulation } = await import(pathToFileURL(file).href)
  if (typeof simulation !== 'function') {
    throw new UsageError(
      `The default export of ${file} must be a function that plays the seeds that it receives.`,
    )
  }
  return simulation
}

function describeError(error: unknown): string | undefined {
  const { name, message, stack = `${error}` } = Object(error) as Partial<Error>

  // `simulate` has already shrunk its run and described it in the message. We compare the name instead of
  // using `instanceof`, because the user's file may have its own copy of the class.
  return name === 'SimulationFailure' ? message : stack
}

/** Shrinks a failed run of `simulateService`, and describes the smallest failure that was found. */
async function shrinkAndDescribe(original: FailedPlan, job: SeedJob): Promise<string> {
  const smallest = await shrink(original, () => callSimulation(job), job.shrinkMs)

  let report = `${smallest.message}\n`
  if (smallest !== original) report += `It was shrunk from ${describePlan(original.plan)}. `

  if (job.hasTrace) return `${report}The whole run:\n${smallest.trace}`
  return `${report}--trace prints the whole run.`
}
