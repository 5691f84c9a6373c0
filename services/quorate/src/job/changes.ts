// Plans, checks and applies the changes that make the service's jobs match a file, for `quorate job apply`.
//
// Each change is a separate request, so applying a file is not atomic. To make a partial result unlikely,
// `checkChanges` rehearses the whole plan before `applyChanges` touches anything.

import { isDeepStrictEqual } from 'node:util'
import { type JobClient, type JobInfo, type JobSpec, type QuotaUse, ServiceError } from '@quorate/client'
import { findChainProblem, type Links, previewTimes } from '@quorate/jobs/internal/spec'
import { CliError, type Io, plain } from '@quorate/server/internal/command-line'
import { structuredPatch } from 'diff'
import { exitCodes, hasErrorCode } from '../errors.ts'
import { formatNextTimes, shownTimesMax } from './output.ts'
import { type FileJob, formatJobFile, type Jobs } from './yaml.ts'

export interface PlannedChange {
  readonly name: string

  /** The job as the service has it, or `undefined` if the change creates it. */
  readonly current: JobInfo | undefined

  /** The job as the file has it, or `undefined` if the change deletes it. */
  readonly desired: FileJob | undefined
}

const concurrentRequestsMax = 16

/** Returns the changes that turn the current jobs into the desired ones. Only `prune` allows deletions. */
export function planChanges(
  currentJobs: readonly JobInfo[],
  desiredJobs: Jobs,
  { prune }: { readonly prune: boolean },
): PlannedChange[] {
  const currentByName = new Map(currentJobs.map((job) => [job.name, job]))
  const desiredByName = new Map(Object.entries(desiredJobs))

  const names = sortByDependency(desiredByName)
  if (prune) {
    for (const name of currentByName.keys()) names.add(name)
  }

  return [...names]
    .map((name) => ({ name, current: currentByName.get(name), desired: desiredByName.get(name) }))
    .filter((change) => !isDeepStrictEqual(currentAsFileJob(change), change.desired))
}

/** Makes the current job comparable to the desired one. Its paused state counts only if the file sets it. */
function currentAsFileJob({ current, desired }: PlannedChange): FileJob | undefined {
  if (current === undefined) return undefined
  if (desired?.paused === undefined) return { ...current.spec }
  return { ...current.spec, paused: current.isPaused }
}

/**
 * Orders the job names so that B comes first if A runs after B. In any other order, one job's old `after` and
 * another job's new `after` could briefly form a cycle, which the service would reject.
 *
 * @throws {CliError} if a job would run after itself
 */
function sortByDependency(specs: ReadonlyMap<string, JobSpec>): Set<string> {
  const sorted = new Set<string>()

  function visit(name: string, dependents: readonly string[]): void {
    const chain = [...dependents, name]
    if (dependents.includes(name)) {
      throw new CliError(exitCodes.failure, `'${name}' would run after itself: ${chain.join(' after ')}`)
    }

    const after = specs.get(name)?.after
    if (after !== undefined && specs.has(after)) visit(after, chain)
    sorted.add(name)
  }

  for (const name of specs.keys()) visit(name, [])
  return sorted
}

/** Formats a change like `diff -u`, followed by a comment with the job's next start times. */
export function formatChange(change: PlannedChange): string {
  const { name, current, desired } = change
  const toYaml = (job: FileJob | undefined): string =>
    job === undefined ? '' : formatJobFile({ [name]: job })
  const lines = diffWithFullContext(toYaml(currentAsFileJob(change)), toYaml(desired)).map(plain)

  const times = desired && previewTimes(desired, { max: shownTimesMax, before: current })
  if (times) lines.push(`   # ${formatNextTimes(times)}`)

  return lines.join('\n')
}

function diffWithFullContext(oldText: string, newText: string): string[] {
  // The empty strings are file names and headers, which we do not print.
  const { hunks } = structuredPatch('', '', oldText, newText, '', '', { context: Number.POSITIVE_INFINITY })
  return hunks.flatMap(({ lines }) => lines)
}

/**
 * Checks that the service would accept each change after those that precede it, without changing anything.
 *
 * @throws {CliError} if the service would reject a change
 */
export async function checkChanges(
  client: JobClient,
  currentJobs: readonly JobInfo[],
  changes: readonly PlannedChange[],
): Promise<void> {
  const quotaUsesByJob = await checkIndividually(client, changes)

  // The service sees each change alone, so we simulate their combined effect on dependencies and quotas.
  const dependencies = new DependencyGraph()
  for (const { name, spec } of currentJobs) dependencies.set(name, spec.after)
  const growthBySetting = new Map<string, number>()

  for (const { name, desired } of splitIntoBatches(changes).flat()) {
    const problem = findChainProblem(dependencies, name, desired?.after)
    if (problem !== null) throw rejectedChangeError(name, problem.message)
    dependencies.set(name, desired?.after)

    for (const { setting, growth, room } of quotaUsesByJob.get(name) ?? []) {
      const totalGrowth = (growthBySetting.get(setting) ?? 0) + growth
      if (growth > 0 && totalGrowth > room) {
        throw rejectedChangeError(
          name,
          `There is no room. First delete jobs, or raise the setting jobs.${setting}`,
        )
      }
      growthBySetting.set(setting, totalGrowth)
    }
  }
}

/** Has the service check each change, and returns its effect on the quotas, by job name. */
async function checkIndividually(
  client: JobClient,
  changes: readonly PlannedChange[],
): Promise<Map<string, readonly QuotaUse[]>> {
  const quotaUsesByJob = new Map<string, readonly QuotaUse[]>()

  await forEachConcurrently(changes, async ({ name, desired }) => {
    try {
      const quotaUses = await client.checkChange(name, desired && withoutPaused(desired))
      quotaUsesByJob.set(name, quotaUses)
    } catch (error) {
      if (!(error instanceof ServiceError) || error.code === 'unavailable') throw error
      throw rejectedChangeError(name, error.message)
    }
  })
  return quotaUsesByJob
}

function rejectedChangeError(name: string, reason: string): CliError {
  return new CliError(
    exitCodes.failure,
    plain(`Nothing was changed, because the change of '${name}' would fail. ${reason}`),
  )
}

/** Applies the changes. After a failure, it starts no further change, but does not undo the earlier ones. */
export async function applyChanges(
  client: JobClient,
  changes: readonly PlannedChange[],
  io: Io,
): Promise<void> {
  let confirmed = 0

  try {
    for (const batch of splitIntoBatches(changes)) {
      await forEachConcurrently(batch, async (change) => {
        await applyChange(client, change)
        confirmed += 1
        io.progress?.(`${confirmed} of ${changes.length}`)
      })
    }
  } finally {
    io.progress?.('')
    if (confirmed < changes.length) {
      io.problem(`Only ${confirmed} of ${changes.length} changes were confirmed`)
    }
  }
}

async function applyChange(client: JobClient, { name, current, desired }: PlannedChange): Promise<void> {
  // Fail if somebody else has changed the job since we showed the diff.
  const condition = current?.revision ?? 'absent'

  try {
    if (desired === undefined) {
      await client.delete(name, { condition })
    } else {
      await client.put(name, withoutPaused(desired), { condition, paused: desired.paused })
    }
  } catch (error) {
    if (!hasErrorCode(error, 'revision-mismatch')) throw error
    throw new CliError(exitCodes.conflict, `Somebody else has just changed '${name}'. Apply the file again`)
  }
}

function withoutPaused({ paused: _paused, ...spec }: FileJob): JobSpec {
  return spec
}

/**
 * Splits the plan into consecutive batches, within which the changes can run concurrently. Jobs with `after`
 * come last, one per batch, which preserves the order from `sortByDependency`.
 */
function splitIntoBatches(changes: readonly PlannedChange[]): PlannedChange[][] {
  const independent = changes.filter(({ desired }) => desired !== undefined && desired.after === undefined)
  const deletions = changes.filter(({ desired }) => desired === undefined)
  const dependent = changes.filter(({ desired }) => desired?.after !== undefined)

  return [independent, deletions, ...dependent.map((change) => [change])]
}

/**
 * Runs `action` for several changes at a time. After a failure, it waits for the calls in flight, and then
 * throws the error of the failed change that comes first in the list.
 */
async function forEachConcurrently(
  changes: readonly PlannedChange[],
  action: (change: PlannedChange) => Promise<void>,
): Promise<void> {
  // The workers share this iterator, so each change goes to exactly one of them.
  const queue = changes.entries()
  const errorsByIndex = new Map<number, unknown>()

  async function runWorker(): Promise<void> {
    for (const [index, change] of queue) {
      if (errorsByIndex.size > 0) return
      await action(change).catch((error) => errorsByIndex.set(index, error))
    }
  }

  await Promise.all(Array.from({ length: concurrentRequestsMax }, runWorker))
  if (errorsByIndex.size > 0) throw errorsByIndex.get(Math.min(...errorsByIndex.keys()))
}

/** Tracks which job runs after which while the plan is being rehearsed. */
class DependencyGraph implements Links {
  readonly #predecessors = new Map<string, string | undefined>()
  readonly #dependents = new Map<string | undefined, Set<string>>()

  set(name: string, after: string | undefined): void {
    this.#dependents.get(this.afterOf(name))?.delete(name)
    this.#predecessors.set(name, after)

    const dependents = this.#dependents.get(after) ?? new Set<string>()
    dependents.add(name)
    this.#dependents.set(after, dependents)
  }

  afterOf(name: string): string | undefined {
    return this.#predecessors.get(name)
  }

  listDependents(name: string): string[] {
    return [...(this.#dependents.get(name) ?? [])]
  }
}
