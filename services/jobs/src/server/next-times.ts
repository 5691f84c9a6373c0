// Lists the upcoming due times of jobs. The replica's timers know the first few times of each job, and later
// ones are computed on demand.

import { nextCronTimes, QuorateError } from '@quorate/core'
import type { JobsReplica } from '../machine/machine.ts'
import { policyOf } from '../machine/policy.ts'
import { dueTimer, type Job, type ReadonlyJobsState } from '../machine/state.ts'

export interface NextTime {
  readonly job: string
  readonly dueMs: number
}

interface NextTimesQuery {
  readonly untilMs: number
  readonly limit: number
  readonly isSelected: (jobName: string) => boolean
}

/** A position in one job's sequence of due times. */
interface Cursor extends NextTime {
  readonly laterTimes: Iterator<number, undefined>
}

const cronBatchSize = 10

/** Yields a job's upcoming due times, possibly forever. A paused job has none. */
export function* upcomingTimes(replica: JobsReplica, job: Job): Generator<number, undefined> {
  if (job.isPaused) return

  const { expiresMs } = policyOf(job.spec)
  for (const timeMs of scheduledTimes(replica, job)) {
    if (timeMs > expiresMs) return
    yield timeMs
  }
}

function* scheduledTimes(replica: JobsReplica, job: Job): Generator<number, undefined> {
  const { everyMs } = policyOf(job.spec)

  // Just after a job was stored, the group may not have computed its times yet.
  let batch = replica.timesOf(dueTimer(job.name))
  if (batch.length === 0) batch = computeCronTimes(job, job.lastDueMs)

  while (batch.length > 0) {
    yield* batch

    const lastMs = batch.at(-1) as number
    batch = everyMs === null ? computeCronTimes(job, lastMs) : [lastMs + everyMs]
  }
}

function computeCronTimes({ spec }: Job, afterMs: number): readonly number[] {
  const { cron, timeZone = 'UTC' } = spec
  if (cron === undefined) return []

  try {
    return nextCronTimes(cron, { timeZone, after: afterMs, max: cronBatchSize })
  } catch (error) {
    // A node that does not know the time zone can list only the times that the group has already computed.
    if (error instanceof QuorateError && error.code === 'BadOption') return []
    throw error
  }
}

/** Merges the selected jobs' due times in order, and returns the first `limit` of them up to `untilMs`. */
export function nextTimes(replica: JobsReplica, state: ReadonlyJobsState, query: NextTimesQuery): NextTime[] {
  const { untilMs, limit } = query
  const cursors = openCursors(replica, state, query)
  const merged: NextTime[] = []

  while (merged.length < limit) {
    const earliest = cursors.shift()
    if (earliest === undefined) break

    const { job, dueMs, laterTimes } = earliest
    if (dueMs <= untilMs) merged.push({ job, dueMs })

    const nextMs = laterTimes.next().value ?? Number.POSITIVE_INFINITY
    if (nextMs <= untilMs) insertInOrder(cursors, { job, dueMs: nextMs, laterTimes })
  }
  return merged
}

/** Returns cursors for the `limit` jobs due first, in order. No other job can appear in the result. */
function openCursors(replica: JobsReplica, { jobs }: ReadonlyJobsState, query: NextTimesQuery): Cursor[] {
  const timerPrefix = dueTimer('')
  const cursors: Cursor[] = []

  for (const timer of replica.admin.timers()) {
    if (timer.dueMs > query.untilMs || cursors.length === query.limit) break
    if (!timer.key.startsWith(timerPrefix)) continue

    const job = jobs.get(timer.key.slice(timerPrefix.length))
    if (job === undefined || !query.isSelected(job.name)) continue

    // A paused or expired job still has its timer, but no upcoming time.
    const times = upcomingTimes(replica, job)
    const firstMs = times.next().value
    if (firstMs !== undefined) cursors.push({ job: job.name, dueMs: firstMs, laterTimes: times })
  }
  return cursors
}

function insertInOrder(cursors: Cursor[], cursor: Cursor): void {
  const index = cursors.findIndex((other) => other.dueMs > cursor.dueMs)
  cursors.splice(index === -1 ? cursors.length : index, 0, cursor)
}
