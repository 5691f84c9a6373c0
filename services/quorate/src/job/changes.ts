// The changes that `quorate job apply` makes.

import { isDeepStrictEqual } from 'node:util'
import { type JobClient, type JobInfo, type JobSpec, type QuotaUse, ServiceError } from '@quorate/client'
import { findChainProblem, type Links, previewTimes } from '@quorate/jobs/internal/spec'
import type { Io } from '@quorate/server/internal/command-line'
import { CliError, plain } from '@quorate/server/internal/command-line'
import { structuredPatch } from 'diff'
import { nextTimesText } from './output.ts'
import { type FileJob, type Jobs, yamlOf } from './yaml.ts'

export interface PlannedChange {
  readonly job: string
  readonly before: JobInfo | undefined
  /** `undefined` deletes the job. */
  readonly spec: FileJob | undefined
}

/** Returns the changes that turn the current jobs into the wanted ones. */
export function changesTo(present: readonly JobInfo[], wanted: Jobs, isPruned: boolean): PlannedChange[] {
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
 * Returns the names of the jobs in the order in which to change them. If A runs after B, B is changed first.
 * In another order, the old `after` of one job and the new `after` of another could form a cycle, which the
 * service rejects.
 *
 * @throws {CliError} a job runs after itself
 */
function inOrder(specs: ReadonlyMap<string, JobSpec>): Set<string> {
  const ordered = new Set<string>()
  const visit = (name: string, path: readonly string[]): void => {
    if (path.includes(name)) {
      throw new CliError(1, `'${name}' would run after itself: ${[...path, name].join(' after ')}`)
    }
    const { after } = specs.get(name) ?? {}
    if (after !== undefined && specs.has(after)) visit(after, [...path, name])
    ordered.add(name)
  }
  for (const name of specs.keys()) visit(name, [])
  return ordered
}

/** Shows a change like `diff -u`, followed by a comment with the next times of the job. */
export function differenceOf({ job, before, spec }: PlannedChange): string {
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

/** Requests that are open concurrently. */
const concurrencyMax = 16

/**
 * Returns the changes in the steps in which they are made. Jobs with `after` come last, one by one: see
 * `inOrder`.
 */
const toSteps = (changes: readonly PlannedChange[]): (readonly PlannedChange[])[] => [
  changes.filter(({ spec }) => spec !== undefined && spec.after === undefined),
  changes.filter(({ spec }) => spec === undefined),
  ...changes.filter(({ spec }) => spec?.after !== undefined).map((change) => [change]),
]

/**
 * Calls `act` for several changes at a time. After a failure, it starts no more, and throws the first
 * change's error.
 */
async function forEachChange(
  changes: readonly PlannedChange[],
  act: (change: PlannedChange) => Promise<void>,
): Promise<void> {
  const left = changes.entries()
  const errors = new Map<number, unknown>()
  const work = async (): Promise<void> => {
    for (const [place, change] of left) {
      if (errors.size > 0) return
      await act(change).catch((error) => errors.set(place, error))
    }
  }
  await Promise.all(Array.from({ length: concurrencyMax }, work))
  if (errors.size > 0) throw errors.get(Math.min(...errors.keys()))
}

/**
 * Checks that the service would accept each change after those before it. Changes nothing.
 *
 * @throws {CliError} it would reject one
 */
export async function checkChanges(
  client: JobClient,
  present: readonly JobInfo[],
  changes: readonly PlannedChange[],
): Promise<void> {
  const reject = (job: string, problem: string): never => {
    throw new CliError(1, plain(`Nothing was changed, because the change of '${job}' would fail. ${problem}`))
  }
  const uses = new Map<string, readonly QuotaUse[]>()
  await forEachChange(changes, async ({ job, spec }) => {
    try {
      uses.set(job, await client.checkChange(job, spec && withoutPaused(spec)))
    } catch (error) {
      if (!(error instanceof ServiceError) || error.code === 'unavailable') throw error
      reject(job, error.message)
    }
  })
  const links = new PlannedLinks()
  for (const { name, spec } of present) links.set(name, spec.after)
  const added = new Map<string, number>()
  for (const { job, spec } of toSteps(changes).flat()) {
    const problem = findChainProblem(links, job, spec?.after)
    if (problem !== null) reject(job, problem.message)
    links.set(job, spec?.after)
    for (const { setting, growth, room } of uses.get(job) ?? []) {
      const sum = (added.get(setting) ?? 0) + growth
      if (growth > 0 && sum > room) {
        reject(job, `There is no room. First delete jobs, or raise the setting jobs.${setting}`)
      }
      added.set(setting, sum)
    }
  }
}

/** The `after` of all jobs, as it will be after some of the changes. */
class PlannedLinks implements Links {
  readonly #afters = new Map<string, string | undefined>()
  readonly #dependents = new Map<string | undefined, Set<string>>()

  set(name: string, after: string | undefined): void {
    this.#dependents.get(this.afterOf(name))?.delete(name)
    this.#afters.set(name, after)
    this.#dependents.set(after, (this.#dependents.get(after) ?? new Set<string>()).add(name))
  }

  afterOf(name: string): string | undefined {
    return this.#afters.get(name)
  }

  listDependents(name: string): string[] {
    return [...(this.#dependents.get(name) ?? [])]
  }
}

const withoutPaused = ({ paused: _, ...spec }: FileJob): JobSpec => spec

/** @throws the error of a change that failed. Changes that had not started are not made */
export async function makeChanges(
  client: JobClient,
  changes: readonly PlannedChange[],
  { progress, problem }: Io,
): Promise<void> {
  let count = 0
  try {
    for (const step of toSteps(changes)) {
      await forEachChange(step, async (change) => {
        await make(client, change)
        count += 1
        progress?.(`${count} of ${changes.length}`)
      })
    }
  } finally {
    progress?.('')
    if (count < changes.length) problem(`Only ${count} of ${changes.length} changes were confirmed`)
  }
}

/** Makes a change. Fails if somebody else has changed the job since the difference was shown. */
async function make(client: JobClient, { job, before, spec }: PlannedChange): Promise<void> {
  const condition = before?.revision ?? 'absent'
  try {
    if (spec === undefined) await client.delete(job, { condition })
    else await client.put(job, withoutPaused(spec), { condition, paused: spec.paused })
  } catch (error) {
    if (!(error instanceof ServiceError && error.code === 'revision-mismatch')) throw error
    throw new CliError(4, `Somebody else has just changed '${job}'. Apply the file again`)
  }
}
