// The API for listing and stopping runs, and for reading or following their output.

import { type Feed, type Identity, pageFields, pageOf, RequestError, Scope } from '@quorate/server'
import { strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { listAttempts } from '../../machine/attempts.ts'
import { jobName } from '../../machine/job-spec.ts'
import { presentMessage } from '../../machine/losses.ts'
import { outputOf } from '../../machine/output.ts'
import { isOpen, type ReadonlyJobsState, type Run, runKey } from '../../machine/state.ts'
import { define } from '../define.ts'
import { runDetails, runId, runInfo, runStatus, searchText } from '../schemas.ts'
import { createTextMatcher } from '../text-search.ts'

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

type Progress = z.input<typeof progress>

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

      const matchesText = createTextMatcher(text)
      const matchesFilters = (run: Run, state: ReadonlyJobsState): boolean =>
        scope.has(run.job) &&
        (status === undefined || run.status === status) &&
        (text === undefined || matchesText(presentMessage(run.message)) || matchesText(outputOf(state, run)))

      return call.page(
        page,
        ({ runs }) =>
          job === undefined ? runs.range({ reverse: true }) : runs.where('job', job, { reverse: true }),
        (run, _, state) => (matchesFilters(run, state) ? run : undefined),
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
      const run = await call.read((state) => requireRun(state, id, call.identity))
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
      call.read((state) => outputOf(state, requireRun(state, run, call.identity), from)),
  }),
}

export const runWatches = {
  output: define.watch({
    summary: 'Reports the output of a run as it is written, and then its end',
    role: 'reader',
    names: 'scoped',
    input: strict({
      ...outputInput.shape,
      dueMs: z
        .int()
        .min(1)
        .optional()
        .describe(
          'Fails unless the run has this `dueMs`. A group that has lost data uses the ids of runs again',
        ),
    }),
    result: progress,
    async open({ run: id, from, dueMs }, call) {
      const run = await call.read((state) => requireRun(state, id, call.identity))
      if (dueMs !== undefined && dueMs !== run.dueMs) {
        throw new RequestError(
          404,
          'not-found',
          `The group has lost run ${id}, and another run now has its id`,
        )
      }

      return followRun(run, from)
    },
  }),
}

/** @throws {RequestError} `not-found` if the run does not exist, or the identity may not see its job */
function requireRun({ runs }: ReadonlyJobsState, id: number, identity: Identity): Run {
  const run = runs.get(runKey(id))
  if (run === undefined || !new Scope(identity, 'jobs').has(run.job)) {
    throw new RequestError(404, 'not-found', `There is no run ${id}. Its record may have been deleted`)
  }
  return run
}

/** Returns a feed of a run's output, starting at the position `from`, followed by a single `end` event. */
export function followRun(initialRun: Run, from: number): Feed<Progress, ReadonlyJobsState> {
  const key = runKey(initialRun.id)
  let lastKnownRun = initialRun
  let position = from
  let hasSentEnd = false

  return (state, since) => {
    const run = state.runs.get(key)
    if (run !== undefined) {
      lastKnownRun = run
    } else {
      // The record was deleted, but the states since the last call may still show how the run ended.
      for (const entry of since?.entries() ?? []) {
        lastKnownRun = entry.state.runs.get(key) ?? lastKnownRun
      }
    }

    const events: Progress[] = []
    if (run !== undefined && position < run.output.end) {
      // If all output was dropped, `text` is empty, but `end` still tells the client how much it missed.
      events.push({ type: 'output', text: outputOf(state, run, position), end: run.output.end })
      position = run.output.end
    }

    const hasEnded = run === undefined || !isOpen(run)
    if (hasEnded && !hasSentEnd) {
      events.push({ type: 'end', run: asEnded(lastKnownRun) })
      hasSentEnd = true
    }
    return events
  }
}

/** Deleting a job stops its open runs and removes their records, so such a run never gets a final status. */
function asEnded(run: Run): Run {
  return isOpen(run) ? { ...run, status: 'stopped' } : run
}
