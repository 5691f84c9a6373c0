// Options of `quorate serve` that say which jobs its node runs. They are not part of the replicated state,
// because every user whom Corosync admits can change that state.

import type { JobKind, RunnerOptions } from '@quorate/jobs'
import { jobKinds } from '@quorate/jobs/internal'
import { jobSpec } from '@quorate/jobs/internal/spec'
import { type Command, InvalidArgumentError, wholeNumber } from '@quorate/server/internal/command-line'

export interface JobOptions {
  readonly privileged?: string | undefined
  readonly jobKinds?: JobKind[] | undefined
  readonly jobTags?: string[] | undefined
  readonly jobConcurrency?: number | undefined
}

export const addJobOptions = (cli: Command): Command<[], JobOptions & Record<string, unknown>> =>
  cli
    .option(
      '--privileged <socket>',
      'let the privileged process at this socket run the commands of jobs, as the users that root has listed. Default: commands run as the user of this process',
    )
    .option(
      '--job-kinds <kinds>',
      `jobs that this node runs: none, or some of ${jobKinds.join(',')}. Default: all, except for commands if they would run as root`,
      kinds,
    )
    .option('--job-tags <tags>', 'tags of this node, which jobs can require, such as db,ssd', tags)
    .option(
      '--job-concurrency <n>',
      'jobs that this node runs at the same time, not counting those that wait for a lock. Default: 200',
      wholeNumber({ min: 1 }),
    )

const list = (text: string): string[] => text.split(',').map((each) => each.trim())

function tags(text: string): string[] {
  const found = list(text)
  const [issue] = found.flatMap((tag) => jobSpec.shape.tag.safeParse(tag).error?.issues ?? [])
  if (issue === undefined) return found
  throw new InvalidArgumentError(`Each tag ${issue.message}.`)
}

function kinds(text: string): JobKind[] {
  const found = text === 'none' ? [] : list(text)
  const isKind = (each: string): each is JobKind => jobKinds.some((kind) => kind === each)
  if (found.every(isKind)) return found
  throw new InvalidArgumentError(`It must be none, or some of ${jobKinds.join(',')}.`)
}

/** @param dev whether this is a trial. Jobs can then run as the user of this process, even if that is root */
export const runnerOptions = ({
  privileged,
  jobKinds: kinds,
  jobTags: tags,
  jobConcurrency: concurrency,
  dev,
}: JobOptions & { readonly dev?: true | undefined }): RunnerOptions => ({
  privileged,
  kinds: kinds ?? (dev ? jobKinds : undefined),
  tags,
  concurrency,
})
