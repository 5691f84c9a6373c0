// Runs: their records, their output, and how to end them.

import type { RunPage } from '@quorate/client'
import {
  allow,
  events,
  failures,
  type Identity,
  idempotencyHeaders,
  nothing,
  RequestError,
  type Routes,
  Scope,
  searchMs,
  stale,
} from '@quorate/server'
import { z } from 'zod'
import { listAttempts } from '../../machine/attempts.ts'
import { outputOf } from '../../machine/output.ts'
import { type ReadonlyJobsState, type Run, runKey } from '../../machine/state.ts'
import { OutputFeed } from '../output-feed.ts'
import type { JobsNode } from '../routes.ts'
import { outputQuery, runDetails, runPage, runPath, runsQuery } from '../schemas.ts'
import { containing } from '../text-search.ts'

export function runRoutes(app: Routes, node: JobsNode): void {
  app.get(
    '/runs',
    {
      schema: {
        summary: 'Lists runs, the newest first',
        querystring: runsQuery,
        response: { 200: runPage, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    async ({ query, identity }) =>
      node.look(query.stale, (state) => findRuns(node, state, new Scope(identity, 'jobs'), query)),
  )

  app.get(
    '/runs/:run',
    {
      schema: {
        summary: 'Returns a run with its attempts',
        params: runPath,
        querystring: stale,
        response: { 200: runDetails, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    ({ params, query, identity }) =>
      node.look(query.stale, (state) => {
        const run = runOf(state, params.run, identity)
        return { ...run, attempts: listAttempts(run) }
      }),
  )

  app.get(
    '/runs/:run/output',
    {
      schema: {
        summary: 'Returns the output of a run. Only the end of a long output is kept',
        params: runPath,
        querystring: outputQuery,
        response: { 200: { content: { 'text/plain': { schema: z.string() } } }, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    async ({ params, query, identity }, reply) => {
      const text = await node.read((state) => outputOf(state, runOf(state, params.run, identity), query.from))
      return reply.type('text/plain; charset=utf-8').send(text)
    },
  )

  app.get(
    '/runs/:run/output/events',
    {
      schema: {
        summary: 'Server-sent events: `output` has a new part of the output, `end` has the record of the run',
        params: runPath,
        querystring: outputQuery,
        response: { 200: events, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    async (request, reply) => {
      const run = await node.read((state) => runOf(state, request.params.run, request.identity))
      const open = (wake: () => void) => new OutputFeed(node.replica, run, request.query.from, wake)
      return node.streams.send(request, reply, open)
    },
  )

  app.post(
    '/runs/:run/stop',
    {
      schema: {
        summary: 'Ends a run, if it has not ended yet',
        params: runPath,
        headers: idempotencyHeaders,
        response: { 204: nothing, ...failures },
      },
      ...allow('client', 'scoped'),
      audit: [],
    },
    async (request, reply) => {
      const { params, identity } = request
      const { prefixes } = new Scope(identity, 'jobs')
      await node.submitFor(request).stopRun({ run: params.run, by: identity.name, prefixes })
      return reply.code(204).send()
    },
  )
}

/** @throws {RequestError} `not-found`, also for the run of a foreign job */
function runOf({ runs }: ReadonlyJobsState, id: number, identity: Identity): Run {
  const run = runs.get(runKey(id))
  if (run === undefined || !new Scope(identity, 'jobs').has(run.job))
    throw new RequestError(404, 'not-found', `There is no run ${id}. Its record may have been deleted`)
  return run
}

async function findRuns(
  node: JobsNode,
  state: ReadonlyJobsState,
  scope: Scope,
  { job, status, text, before, limit }: z.output<typeof runsQuery>,
): Promise<RunPage> {
  if (job !== undefined) scope.check(job)
  const isFound = containing(text)
  const runs: Run[] = []
  const endMs = performance.now() + searchMs
  const all =
    job === undefined
      ? state.runs.range({ below: before === undefined ? undefined : runKey(before), reverse: true })
      : state.runs.where('job', job, { reverse: true })
  for await (const [, run] of node.givingWay(all)) {
    if (before !== undefined && run.id >= before) continue
    const isOwn = scope.has(run.job)
    if ((isOwn && runs.length === limit) || performance.now() > endMs) return { runs, before: run.id + 1 }
    if (!isOwn || (status !== undefined && run.status !== status)) continue
    if (text === undefined || isFound(run.message) || isFound(outputOf(state, run))) runs.push(run)
  }
  return { runs, before: null }
}
