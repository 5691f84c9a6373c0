// The bystanders of the job service: on each node, one job with a lock and one without. Their commands run
// until a file appears. A run that is lost does not start again, so only a command that was never ended
// succeeds.

import { existsSync, mkdtempSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { JobClient, RunInfo } from '@quorate/client'
import type { Bystander, Bystanders, ControlledProcess, Nemesis } from '@quorate/testkit'

/** Returns the tag that only this node has. */
export const nodeTag = (node: number): string => `node-${node}`

type Asking = Pick<Nemesis<ControlledProcess>, 'ask'>

/** Each object serves for one fault. */
export class LongJobs implements Bystanders {
  readonly #client: JobClient
  readonly #nemesis: Asking
  /** Each command creates a file here when it begins. */
  readonly #folder: string
  readonly #jobs: readonly { readonly job: string; readonly node: number; readonly hasLock: boolean }[]

  constructor(nodes: readonly number[], client: JobClient, folder: string, nemesis: Asking) {
    this.#client = client
    this.#nemesis = nemesis
    this.#folder = mkdtempSync(join(folder, 'bystander-'))
    this.#jobs = nodes.flatMap((node) =>
      [false, true].map((hasLock) => {
        return { job: `${basename(this.#folder)}-${node}${hasLock ? '-locked' : ''}`, node, hasLock }
      }),
    )
  }

  async begin(): Promise<void> {
    const command = `cd '${this.#folder}'; touch "$QUORATE_JOB"; until [ -e finish ]; do sleep 0.5; done`
    for (const { job, node, hasLock } of this.#jobs) {
      await this.#nemesis.ask(`the service to start '${job}'`, async () => {
        const spec = {
          command,
          tag: nodeTag(node),
          whenLost: 'fail',
          ...(hasLock && { lock: job }),
        } as const
        await this.#client.put(job, spec)
        return (await this.#firstRun(job)) ?? this.#client.run(job)
      })
    }
    await this.#nemesis.ask(
      'the long jobs to begin',
      async () => this.#jobs.every(({ job }) => existsSync(join(this.#folder, job))) || undefined,
    )
  }

  async finish(): Promise<readonly Bystander[]> {
    writeFileSync(join(this.#folder, 'finish'), '')
    const work: Bystander[] = []
    for (const { job, node } of this.#jobs) {
      const run = await this.#nemesis.ask(`the run of '${job}' to end`, async () => {
        const run = await this.#firstRun(job)
        return run?.endedMs === null ? undefined : run
      })
      work.push({ name: `the job '${job}'`, node, ended: howEnded(run) })
    }
    return work
  }

  async #firstRun(job: string): Promise<RunInfo | undefined> {
    let first: RunInfo | undefined
    for await (const run of this.#client.runs({ job })) {
      if (first === undefined || run.id < first.id) first = run
    }
    return first
  }
}

/** Returns `null` if the first attempt has succeeded. */
export const howEnded = ({ status, attempt, message }: RunInfo): string | null =>
  status === 'succeeded' && attempt === 1 ? null : `${status} in attempt ${attempt}, ${message}`
