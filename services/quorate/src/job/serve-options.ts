// The options of `quorate serve` that control which jobs its node runs. They are deliberately kept out of the
// replicated state, which any user whom Corosync admits can change.

import type { JobKind, RunnerOptions } from '@quorate/jobs'
import { jobKinds } from '@quorate/jobs/internal'
import { jobSpec } from '@quorate/jobs/internal/spec'
import {
  type Command,
  InvalidArgumentError,
  splitList,
  wholeNumber,
} from '@quorate/server/internal/command-line'

export interface JobOptions {
  readonly privileged?: string | undefined
  readonly jobKinds?: JobKind[] | undefined
  readonly jobTags?: string[] | undefined
  readonly jobConcurrency?: number | undefined
}

export function addJobOptions(cli: Command): Command<[], JobOptions & Record<string, unknown>> {
  return cli
    .option(
      '--privileged <socket>',
      'let the privileged process at this socket run the commands of jobs, as the users that root has listed. ' +
        'Default: commands run as the user of this process',
    )
    .option(
      '--job-kinds <kinds>',
      `jobs that this node runs: none, or some of ${jobKinds.join(',')}. ` +
        'Default: all, except for commands if they would run as root',
      parseKinds,
    )
    .option('--job-tags <tags>', 'tags of this node, which jobs can require, such as db,ssd', parseTags)
    .option(
      '--job-concurrency <n>',
      'jobs that this node runs at the same time, not counting those that wait for a lock. Default: 200',
      wholeNumber({ min: 1 }),
    )
}

export function toRunnerOptions(options: JobOptions & { readonly dev?: true | undefined }): RunnerOptions {
  // By default, the runner executes no commands as root. `--dev` allows this by listing all kinds explicitly.
  const defaultKinds = options.dev ? jobKinds : undefined

  return {
    privileged: options.privileged,
    kinds: options.jobKinds ?? defaultKinds,
    tags: options.jobTags,
    concurrency: options.jobConcurrency,
  }
}

function parseTags(text: string): string[] {
  const tags = splitList(text)

  for (const tag of tags) {
    const issue = jobSpec.shape.tag.safeParse(tag).error?.issues[0]
    if (issue !== undefined) throw new InvalidArgumentError(`Each tag ${issue.message}.`)
  }
  return tags
}

function parseKinds(text: string): JobKind[] {
  if (text === 'none') return []

  const kinds = splitList(text)
  if (kinds.every(isJobKind)) return kinds
  throw new InvalidArgumentError(`It must be none, or some of ${jobKinds.join(',')}.`)
}

function isJobKind(name: string): name is JobKind {
  return jobKinds.some((kind) => kind === name)
}
