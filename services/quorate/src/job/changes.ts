// The changes that `quorate job apply` makes.

import { isDeepStrictEqual } from 'node:util'
import { type JobClient, type JobInfo, type JobSpec, ServiceError } from '@quorate/client'
import { previewTimes } from '@quorate/jobs/spec'
import type { Io } from '@quorate/server/command-line'
import { CliError, plain } from '@quorate/server/command-line'
import { structuredPatch } from 'diff'
import { nextTimesText } from './output.ts'
import { type FileJob, type Jobs, yamlOf } from './yaml.ts'

export interface Change {
  readonly job: string
  readonly before: JobInfo | undefined
  /** `undefined` deletes the job. */
  readonly spec: FileJob | undefined
}

/** Returns the changes that turn the current jobs into the wanted ones. */
export function changesTo(present: readonly JobInfo[], wanted: Jobs, isPruned: boolean): Change[] {
  const before = new Map(present.map((job) => [job.name, job]))
  const specs = new Map(Object.entries(wanted))
  const names = [
    ...inOrder(specs),
    ...(isPruned ? [...before.keys()].filter((name) => !specs.has(name)) : []),
  ]
  return names
    .map((job) => ({ job, before: before.get(job), spec: specs.get(job) }))
    .filter(({ before, spec }) => !isDeepStrictEqual(comparable(before, spec), spec))
}

/** Returns an existing job with the fields that the file decides about. */
const comparable = (before: JobInfo | undefined, wanted: FileJob | undefined): FileJob | undefined =>
  before && { ...before.spec, ...(wanted?.paused !== undefined && { paused: before.isPaused }) }

/**
 * Returns the names of the jobs in the order in which to change them. If A runs after B, B is changed first. In another
 * order, the old `after` of one job and the new `after` of another could form a cycle, which the service rejects.
 *
 * @throws {CliError} a job runs after itself
 */
function inOrder(specs: ReadonlyMap<string, JobSpec>): Set<string> {
  const ordered = new Set<string>()
  const visit = (name: string, path: readonly string[]): void => {
    if (path.includes(name))
      throw new CliError(1, `'${name}' would run after itself: ${[...path, name].join(' after ')}`)
    const { after } = specs.get(name) ?? {}
    if (after !== undefined && specs.has(after)) visit(after, [...path, name])
    ordered.add(name)
  }
  for (const name of specs.keys()) visit(name, [])
  return ordered
}

/** Shows a change like `diff -u`, followed by a comment with the next times of the job. */
export function differenceOf({ job, before, spec }: Change): string {
  const [old, now] = [comparable(before, spec), spec].map((each) =>
    each === undefined ? '' : yamlOf({ [job]: each }),
  )
  const { hunks } = structuredPatch('', '', old ?? '', now ?? '', '', '', {
    context: Number.POSITIVE_INFINITY,
  })
  const times = spec && previewTimes(spec, { max: 3, before })
  const comments = times ? [`   # ${nextTimesText(times)}`] : []
  return [...hunks.flatMap(({ lines }) => lines.map(plain)), ...comments].join('\n')
}

/**
 * Makes the changes, several at a time. Jobs with `after` are changed last, one by one: see `inOrder`.
 *
 * @throws the error of a change that failed. Changes that had not started are not made
 */
export async function makeChanges(
  client: JobClient,
  changes: readonly Change[],
  { progress, problem }: Io,
): Promise<void> {
  let count = 0
  const makeAll = async (left: Change[], concurrency: number): Promise<void> => {
    const work = async (): Promise<void> => {
      try {
        for (let change = left.shift(); change !== undefined; change = left.shift()) {
          await make(client, change)
          count += 1
          progress?.(`${count} of ${changes.length}`)
        }
      } finally {
        left.length = 0 // After a failure, nothing more is sent.
      }
    }
    const ended = await Promise.allSettled(Array.from({ length: concurrency }, work))
    for (const each of ended) if (each.status === 'rejected') throw each.reason
  }
  const isDependent = ({ spec }: Change): boolean => spec?.after !== undefined
  try {
    await makeAll(
      changes.filter((change) => !isDependent(change)),
      16,
    )
    await makeAll(changes.filter(isDependent), 1)
  } finally {
    progress?.('')
    if (count < changes.length) problem(`Only ${count} of ${changes.length} changes were confirmed`)
  }
}

/** Makes a change. Fails if somebody else has changed the job since the difference was shown. */
async function make(client: JobClient, { job, before, spec }: Change): Promise<void> {
  const condition = before?.revision ?? 'absent'
  try {
    if (spec === undefined) await client.delete(job, { condition })
    else {
      const { paused, ...fields } = spec
      await client.put(job, fields, { condition, paused })
    }
  } catch (error) {
    if (!(error instanceof ServiceError && error.code === 'revision-mismatch')) throw error
    throw new CliError(4, `Somebody else has just changed '${job}'. Apply the file again`)
  }
}
