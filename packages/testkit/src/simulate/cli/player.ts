// A worker process of `quorate-simulate`. Each of its jobs plays one seed of the simulation that the user's file exports.

import { extname } from 'node:path'
import { pathToFileURL } from 'node:url'
import { UsageError } from '@quorate/server/command-line'
import type { SimulateOptions, SimulationResult } from '../replicas/simulate.ts'
import { serveJobs } from '../workers.ts'

export interface SeedJob {
  readonly file: string
  readonly seed: number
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

async function perform({ file, seed }: SeedJob): Promise<SeedResult> {
  try {
    loaded ??= load(file)
    return { played: await (await loaded)({ seed, seeds: 1 }) }
  } catch (error) {
    if (error instanceof UsageError) return { rejection: error.message }
    // The message of a failed run has its trace. The file may have its own copy of the class.
    const { name, message, stack = `${error}` } = Object(error) as Partial<Error>
    const text = name === 'SimulationFailure' ? message : stack
    return { failure: `Seed ${seed} fails. To play it again: --seed ${seed}\n${text}` }
  }
}

serveJobs(perform)
