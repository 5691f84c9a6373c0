// Looks up the job or run that a command refers to. If it does not exist, these functions throw a `CliError`
// with the exit code for "not found".

import type { JobClient, JobDetails, RunInfo } from '@quorate/client'
import { CliError, type Io } from '@quorate/server/internal/command-line'
import { exitCodes } from '../errors.ts'

export function noSuchJobError(name: string): CliError {
  return new CliError(exitCodes.notFound, `There is no job '${name}'`)
}

export async function requireJob(client: JobClient, name: string): Promise<JobDetails> {
  const job = await client.get(name)
  if (job === null) throw noSuchJobError(name)
  return job
}

export async function requireRun(client: JobClient, jobName: string, id: number): Promise<RunInfo> {
  const run = await client.getRun(id)
  if (run?.job === jobName) return run

  // If the job itself is missing, that is the more helpful error.
  await requireJob(client, jobName)
  throw new CliError(exitCodes.notFound, `'${jobName}' has no run ${id}`)
}

/**
 * Returns the job's latest run that has started. For a job that runs on every node, it prefers the run with
 * the worst result, and tells the user which one it chose.
 */
export async function requireLatestRun(client: JobClient, jobName: string, io: Io): Promise<RunInfo> {
  const { spec, last, runs } = await requireJob(client, jobName)

  const candidates = last === null ? runs : [last, ...runs]
  const run = candidates.find(({ startedMs }) => startedMs !== null)
  if (run === undefined) throw new CliError(exitCodes.notFound, `No run of '${jobName}' has started`)

  if (spec.nodes === 'every') {
    io.problem(
      `Run ${run.id} on node ${run.node}: ${run.status}. "quorate job history" lists those of the other nodes`,
    )
  }
  return run
}
