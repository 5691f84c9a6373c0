// The job service's *bystanders*: long-running work that a fault on another host must not interrupt.
//
// Each node gets one job with a lock and one without, whose commands run until a marker file appears. A lost
// run is not retried, so a run can only succeed if its command was never killed.

import { existsSync, mkdtempSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { JobClient, JobSpec, RunInfo } from '@quorate/client'
import type { Bystander, Bystanders, ControlledProcess, Nemesis } from '@quorate/testkit'

type RequestRetrier = Pick<Nemesis<ControlledProcess>, 'ask'>

interface LongJob {
  readonly name: string
  readonly node: number
  readonly hasLock: boolean
}

/** Name of the file whose appearance makes all commands exit. */
const finishMarker = 'finish'

/** Returns the tag that pins a job to this node. */
export const nodeTag = (node: number): string => `node-${node}`

/** The bystanders for one fault. An instance cannot be reused. */
export class LongJobs implements Bystanders {
  readonly #client: JobClient
  readonly #nemesis: RequestRetrier
  readonly #jobs: readonly LongJob[]

  /** Holds the finish marker, and a file that each command creates under its job's name when it starts. */
  readonly #folder: string

  constructor(nodes: readonly number[], client: JobClient, parentFolder: string, nemesis: RequestRetrier) {
    this.#client = client
    this.#nemesis = nemesis
    this.#folder = mkdtempSync(join(parentFolder, 'bystander-'))

    const uniquePrefix = basename(this.#folder)
    this.#jobs = nodes.flatMap((node) => [
      { name: `${uniquePrefix}-${node}`, node, hasLock: false },
      { name: `${uniquePrefix}-${node}-locked`, node, hasLock: true },
    ])
  }

  async begin(): Promise<void> {
    for (const job of this.#jobs) {
      await this.#nemesis.ask(`the service to start '${job.name}'`, async () => {
        await this.#client.put(job.name, this.#createSpec(job))

        // If this is a retry, the failed request may have started a run after all.
        const existingRun = await this.#findFirstRun(job.name)
        return existingRun ?? this.#client.run(job.name)
      })
    }

    await this.#nemesis.ask('the long jobs to start', async () => {
      const haveAllStarted = this.#jobs.every(({ name }) => existsSync(join(this.#folder, name)))
      return haveAllStarted ? true : undefined
    })
  }

  async finish(): Promise<readonly Bystander[]> {
    writeFileSync(join(this.#folder, finishMarker), '')

    const bystanders: Bystander[] = []
    for (const { name, node } of this.#jobs) {
      const run = await this.#untilFirstRunEnds(name)
      bystanders.push({ name: `the job '${name}'`, node, ended: describeInterruption(run) })
    }
    return bystanders
  }

  #createSpec({ name, node, hasLock }: LongJob): JobSpec {
    const command = `cd '${this.#folder}'; touch "$QUORATE_JOB"; until [ -e ${finishMarker} ]; do sleep 0.5; done`
    const spec: JobSpec = { command, tag: nodeTag(node), whenLost: 'fail' }

    return hasLock ? { ...spec, lock: name } : spec
  }

  #untilFirstRunEnds(job: string): Promise<RunInfo> {
    return this.#nemesis.ask(`the run of '${job}' to end`, async () => {
      const run = await this.#findFirstRun(job)
      return run?.endedMs === null ? undefined : run
    })
  }

  async #findFirstRun(job: string): Promise<RunInfo | undefined> {
    let first: RunInfo | undefined

    for await (const run of this.#client.runs({ job })) {
      if (first === undefined || run.id < first.id) first = run
    }
    return first
  }
}

/** Says what went wrong with a run, or returns `null` if its first attempt succeeded. */
export function describeInterruption({ status, attempt, message }: RunInfo): string | null {
  if (status === 'succeeded' && attempt === 1) return null
  return `${status} in attempt ${attempt}, ${message}`
}
