// Options of `quorate serve` that say which jobs its node runs. They are not part of the replicated state, because
// every user whom Corosync admits can change that state.

import { type Command, InvalidArgumentError, wholeNumber } from '@quorate/command-line'
import { type JobKind, jobKinds, type RunnerOptions } from '@quorate/jobs'

export interface JobOptions {
  readonly jobUsers?: string[] | undefined
  readonly jobKinds?: JobKind[] | undefined
  readonly jobTags?: string[] | undefined
  readonly jobConcurrency?: number | undefined
}

export const addJobOptions = (program: Command): Command<[], JobOptions & Record<string, unknown>> =>
  program
    .option(
      '--job-users <names>',
      'system users that the commands of jobs may run as, such as backup,www-data. Jobs that name no user run as the first one. Default: the user of this program, or none if that is root',
      list,
    )
    .option(
      '--job-kinds <kinds>',
      `jobs that this node runs: none, or some of ${jobKinds.join(',')}. Default: all`,
      kinds,
    )
    .option('--job-tags <tags>', 'tags of this node, which jobs can require, such as db,ssd', list)
    .option(
      '--job-concurrency <n>',
      'jobs that this node runs at the same time, not counting those that wait for a lock. Default: 200',
      wholeNumber({ min: 1 }),
    )

const list = (text: string): string[] => text.split(',').map((each) => each.trim())

function kinds(text: string): JobKind[] {
  const found = text === 'none' ? [] : list(text)
  const isKind = (each: string): each is JobKind => jobKinds.some((kind) => kind === each)
  if (found.every(isKind)) return found
  throw new InvalidArgumentError(`It must be none, or some of ${jobKinds.join(',')}.`)
}

/** @param dev whether this is a trial. Jobs can then run as the user of this program, even if that is root */
export const runnerOptions = ({
  jobUsers,
  jobKinds: kinds,
  jobTags: tags,
  jobConcurrency: concurrency,
  dev,
}: JobOptions & { readonly dev?: true | undefined }): RunnerOptions => ({
  users: jobUsers ?? (dev && process.getuid?.() === 0 ? ['root'] : undefined),
  kinds,
  tags,
  concurrency,
})
