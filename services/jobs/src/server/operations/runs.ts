// Operations that show runs and their output, and stop them.

import { type Feed, type Identity, pageFields, pageOf, RequestError, Scope } from '@quorate/server'
import { strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { listAttempts } from '../../machine/attempts.ts'
import { jobName } from '../../machine/job-spec.ts'
import { outputOf } from '../../machine/output.ts'
import { isOpen, type ReadonlyJobsState, type Run, runKey } from '../../machine/state.ts'
import { define } from '../define.ts'
import { runDetails, runId, runInfo, runStatus, searchText } from '../schemas.ts'
import { containing } from '../text-search.ts'

const outputInput = strict({
  run: runId,
  from: z.int().min(0).default(0).describe('Only the output from this position on'),
})

const progress = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('output'),
    text: z.string(),
    end: z.number().describe('Position after the last character of `text`'),
  }),
  z.object({ type: z.literal('end'), run: runInfo }),
])

export const runCommands = {
  stop: define.command({
    summary: 'Stops a run, if it has not finished yet',
    role: 'client',
    names: 'scoped',
    audit: ['run'],
    input: strict({ run: runId }),
    result: z.void(),
    run: ({ run }, call) =>
      call.submit.stopRun({ run, by: call.identity.name, prefixes: call.scope('jobs').prefixes }),
  }),
}

export const runQueries = {
  runs: define.query({
    summary: 'Lists runs, the newest first',
    role: 'reader',
    names: 'scoped',
    input: strict({
      job: jobName.optional(),
      status: runStatus.optional(),
      text: searchText.describe('Only runs whose output or message contains this. Case is ignored'),
      ...pageFields,
    }).prefault({}),
    result: pageOf(runInfo),
    run({ job, status, text, ...page }, call) {
      const scope = call.scope('jobs')
      if (job !== undefined) scope.check(job)
      const isFound = containing(text)
      const isWanted = (run: Run, state: ReadonlyJobsState): boolean =>
        scope.has(run.job) &&
        (status === undefined || run.status === status) &&
        (text === undefined || isFound(run.message) || isFound(outputOf(state, run)))
      return call.page(
        page,
        ({ runs }) =>
          job === undefined ? runs.range({ reverse: true }) : runs.where('job', job, { reverse: true }),
        (run, _, state) => (isWanted(run, state) ? run : undefined),
      )
    },
  }),

  getRun: define.query({
    summary: 'Returns a run with its attempts',
    role: 'reader',
    names: 'scoped',
    input: strict({ run: runId }),
    result: runDetails,
    async run({ run: id }, call) {
      const run = await call.read((state) => runOf(state, id, call.identity))
      return { ...run, attempts: listAttempts(run) }
    },
  }),

  output: define.query({
    summary: 'Returns the output of a run. Only the end of a long output is kept',
    role: 'reader',
    names: 'scoped',
    input: outputInput,
    result: z.string(),
    run: ({ run, from }, call) =>
      call.read((state) => outputOf(state, runOf(state, run, call.identity), from)),
  }),
}

export const runWatches = {
  output: define.watch({
    summary: 'Reports the output of a run as it is written, and then its end',
    role: 'reader',
    names: 'scoped',
    input: outputInput,
    result: progress,
    open: async ({ run, from }, call) =>
      followRun(await call.read((state) => runOf(state, run, call.identity)), from),
  }),
}

/** @throws {RequestError} `not-found`, also for the run of a foreign job */
function runOf({ runs }: ReadonlyJobsState, id: number, identity: Identity): Run {
  const run = runs.get(runKey(id))
  if (run === undefined || !new Scope(identity, 'jobs').has(run.job)) {
    throw new RequestError(404, 'not-found', `There is no run ${id}. Its record may have been deleted`)
  }
  return run
}

/** @param from position from which the client needs the output */
export function followRun(first: Run, from: number): Feed<z.input<typeof progress>, ReadonlyJobsState> {
  const find = ({ runs }: ReadonlyJobsState): Run | undefined => runs.get(runKey(first.id))
  /** Last known record of the run, because the run may be deleted at any time. */
  let last = first
  let position = from
  let hasEnded = false
  return (state, since) => {
    const run = find(state)
    const values: z.input<typeof progress>[] = []
    if (run !== undefined) last = run
    else for (const entry of since?.entries() ?? []) last = find(entry.state) ?? last
    if (run !== undefined && position < run.output.end) {
      // If all of the output was dropped, `text` is empty. The client still learns from `end` how much it has
      // missed.
      values.push({ type: 'output', text: outputOf(state, run, position), end: run.output.end })
      position = run.output.end
    }
    if (hasEnded || (run !== undefined && isOpen(run))) return values
    hasEnded = true
    // An open run is stopped when its job is deleted. Its record is then deleted, too, without a result.
    return [...values, { type: 'end', run: isOpen(last) ? { ...last, status: 'stopped' } : last }]
  }
}
