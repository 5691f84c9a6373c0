// The next times at which jobs are due. The replica knows the first few of each job, and later ones are
// computed here.

import { isCron, nextCronTimes } from '@quorate/core'
import type { JobsReplica } from '../machine/machine.ts'
import { policyOf } from '../machine/policy.ts'
import type { Job, ReadonlyJobsState } from '../machine/state.ts'
import { dueTimer } from '../machine/state.ts'

const searchedAtOnce = 10

/** Yields the next times of a job, possibly without end. A paused job has none. */
export function* timesOf(replica: JobsReplica, job: Job): Generator<number, undefined> {
  if (job.isPaused) return
  const { expiresMs } = policyOf(job.spec)
  for (const timeMs of scheduled(replica, job)) {
    if (timeMs > expiresMs) return
    yield timeMs
  }
}

function* scheduled(replica: JobsReplica, { name, spec, lastDueMs }: Job): Generator<number, undefined> {
  const { cron, timeZone = 'UTC' } = spec
  const { everyMs } = policyOf(spec)
  // A node that does not know the time zone finds no times. It lists only those that the group has already
  // found.
  const search = (after: number): readonly number[] =>
    cron !== undefined && isCron(cron, timeZone)
      ? nextCronTimes(cron, { timeZone, after, max: searchedAtOnce })
      : []
  let times = replica.timesOf(dueTimer(name))
  // Just after a job was stored, the group may not have found its times yet.
  if (times.length === 0) times = search(lastDueMs)
  for (;;) {
    yield* times
    const after = times.at(-1)
    if (after === undefined) return
    times = everyMs === null ? search(after) : [after + everyMs]
  }
}

export interface NextTime {
  readonly job: string
  readonly dueMs: number
}

/** Returns the first `limit` times when a selected job is due, in order. Leaves out times after `untilMs`. */
export function nextTimes(
  replica: JobsReplica,
  { jobs }: ReadonlyJobsState,
  {
    untilMs,
    limit,
    isSelected,
  }: { readonly untilMs: number; readonly limit: number; readonly isSelected: (name: string) => boolean },
): NextTime[] {
  // The result has at most `limit` times. So it needs only the `limit` jobs that are due first.
  const queue: (NextTime & { readonly times: Iterator<number, undefined> })[] = []
  const prefix = dueTimer('')
  for (const { key, dueMs } of replica.admin.timers()) {
    if (dueMs > untilMs || queue.length === limit) break
    const job = key.startsWith(prefix) ? jobs.get(key.slice(prefix.length)) : undefined
    if (job === undefined || !isSelected(job.name)) continue
    const times = timesOf(replica, job)
    const { value: firstMs } = times.next()
    // A paused or expired job still has its timer, but no next time.
    if (firstMs !== undefined) queue.push({ job: job.name, dueMs: firstMs, times })
  }
  const next: NextTime[] = []
  for (let first = queue.shift(); first !== undefined && next.length < limit; first = queue.shift()) {
    const { job, dueMs, times } = first
    if (dueMs <= untilMs) next.push({ job, dueMs })
    const later = { job, dueMs: times.next().value ?? Number.POSITIVE_INFINITY, times }
    const place = queue.findIndex((other) => other.dueMs > later.dueMs)
    if (later.dueMs <= untilMs) queue.splice(place === -1 ? queue.length : place, 0, later)
  }
  return next
}
