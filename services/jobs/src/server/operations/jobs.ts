// Jobs: reading, changing, pausing and starting them.

import type { JobSpec } from '@quorate/client'
import { Rejection } from '@quorate/core'
import {
  allow,
  checkUnrestricted,
  conditionOf,
  failures,
  hasShare,
  type Identity,
  idempotencyHeaders,
  nothing,
  RequestError,
  type Routes,
  Scope,
  stale,
  tagOf,
} from '@quorate/server'
import { jobSpec } from '../../machine/job-spec.ts'
import type { Job } from '../../machine/state.ts'
import { detailsOf, infoOf, isIn } from '../job-info.ts'
import type { JobsNode } from '../routes.ts'
import { changed, jobDetails, jobPage, jobPath, jobsQuery, paused, started } from '../schemas.ts'
import { containing } from '../text-search.ts'

export function jobListRoutes(app: Routes, node: JobsNode): void {
  readJobs(app, node)
  changeJobs(app, node)
}

function readJobs(app: Routes, node: JobsNode): void {
  app.get(
    '/jobs',
    {
      schema: {
        summary: 'Lists jobs by name, each with its next time and its last runs',
        querystring: jobsQuery,
        response: { 200: jobPage, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    ({ query, identity }) =>
      node.look(query.stale, ({ jobs }) => {
        const { limit, text, state } = query
        const isFound = containing(text)
        const isWanted = (job: Job): boolean =>
          isFound(`${job.name}\n${job.spec.description ?? ''}\n${job.spec.command ?? ''}`) &&
          (state === undefined || isIn(state, job, node))
        const found: Job[] = []
        for (const [, job] of new Scope(identity, 'jobs').list(jobs, query))
          if (isWanted(job) && found.push(job) > limit) break
        const page = found.slice(0, limit)
        const last = found.length > limit ? page.at(-1) : undefined
        return { jobs: page.map((job) => infoOf(node, job)), after: last?.name ?? null }
      }),
  )

  app.get(
    '/jobs/:job',
    {
      schema: {
        summary: 'Returns a job with its next times and its runs. Its revision is the entity tag',
        params: jobPath,
        querystring: stale,
        response: { 200: jobDetails, ...failures },
      },
      ...allow('reader', { jobs: 'job' }),
    },
    async ({ params: { job: name }, query }, reply) => {
      const details = await node.look(query.stale, ({ jobs }) => {
        const job = jobs.get(name)
        return job && detailsOf(node, job)
      })
      if (details === undefined) throw new RequestError(404, 'not-found', `There is no job '${name}'`)
      return reply.header('etag', tagOf(details.revision)).send(details)
    },
  )
}

const unproven =
  'A job with a command or request needs a valid access token, but yours is missing or unknown. Set QUORATE_TOKEN to ' +
  'the one that `npm start` or `quorate serve --dev` has printed. On a node of a cluster, run the command as root'

/**
 * Refuses a job that could reach more than its author.
 *
 * @throws {RequestError} `identity-needed`, `forbidden`
 */
function checkReach(identity: Identity, { handler, after, lock }: JobSpec): void {
  const jobs = new Scope(identity, 'jobs')
  if (handler !== undefined) jobs.check(handler)
  else {
    // No prefix confines a command or request. It can read the secrets of other jobs, and reach all that a node reaches.
    if (!identity.isProven) throw new RequestError(403, 'identity-needed', unproven)
    checkUnrestricted(identity, 'A job with a command or request')
  }
  // A run receives the name and the output of the job that has caused it.
  if (after === '*' && !jobs.has('')) checkUnrestricted(identity, "A job with after: '*'")
  if (after !== undefined) jobs.check(after)
  if (lock !== undefined) new Scope(identity, 'locks').check(lock)
}

function changeJobs(app: Routes, node: JobsNode): void {
  app.put(
    '/jobs/:job',
    {
      schema: {
        summary: 'Creates or replaces a job',
        params: jobPath,
        body: jobSpec,
        headers: idempotencyHeaders,
        response: { 200: changed, 201: changed, ...failures },
      },
      ...allow('operator', { jobs: 'job' }),
      // Variables, headers and the URL are left out, because they often contain passwords. The files with secrets are not.
      audit: [
        ...['command', 'user', 'directory', 'handler', 'cron', 'every', 'at', 'after'],
        ...['envFiles', 'request.method', 'request.urlFile', 'request.headerFiles'],
      ],
    },
    async (request, reply) => {
      const { params, headers, body: spec, identity } = request
      checkReach(identity, spec)
      const condition = conditionOf(headers)
      const answer = await node
        .submitFor(request)
        .put({ name: params.job, spec, condition, by: identity.name, hasShare: hasShare(identity) })
        .catch((error) => {
          // The machine's message names all jobs of the cycle, and some of them may be foreign.
          const isCycle = error instanceof Rejection && error.code === 'cycle' && identity.prefixes !== null
          throw isCycle ? new Rejection('cycle', `'${params.job}' would run after itself`) : error
        })
      return reply
        .code(answer.created ? 201 : 200)
        .header('etag', tagOf(answer.revision))
        .send(answer)
    },
  )

  app.delete(
    '/jobs/:job',
    {
      schema: {
        summary: 'Deletes a job with its history, and ends its runs',
        params: jobPath,
        headers: idempotencyHeaders,
        response: { 204: nothing, ...failures },
      },
      ...allow('operator', { jobs: 'job' }),
    },
    async (request, reply) => {
      const { params, headers, identity } = request
      await node
        .submitFor(request)
        .remove({ name: params.job, condition: conditionOf(headers), by: identity.name })
      return reply.code(204).send()
    },
  )

  app.put(
    '/jobs/:job/paused',
    {
      schema: {
        summary: 'Pauses or resumes a job. A paused job starts only by hand',
        params: jobPath,
        body: paused,
        headers: idempotencyHeaders,
        response: { 204: nothing, ...failures },
      },
      ...allow('operator', { jobs: 'job' }),
      audit: ['paused'],
    },
    async (request, reply) => {
      const { params, body, identity } = request
      await node.submitFor(request).setPaused({ name: params.job, isPaused: body.paused, by: identity.name })
      return reply.code(204).send()
    },
  )

  app.post(
    '/jobs/:job/runs',
    {
      schema: {
        summary: 'Starts a job now',
        params: jobPath,
        headers: idempotencyHeaders,
        response: { 201: started, ...failures },
      },
      ...allow('client', { jobs: 'job' }),
      audit: [],
    },
    async (request, reply) => {
      const { params, identity } = request
      const input = { name: params.job, by: identity.name, hasShare: hasShare(identity) }
      return reply.code(201).send(await node.submitFor(request).run(input))
    },
  )
}
