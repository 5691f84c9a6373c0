// The API for listing, changing, pausing and starting jobs. Access is checked here, before a command reaches
// the log. An identity's scope is the set of names that its prefixes allow.

import type { JobSpec } from '@quorate/client'
import { Rejection } from '@quorate/core'
import { type Identity, pageFields, pageOf, RequestError, Scope } from '@quorate/server'
import { bodyBytesFor, checkUnrestricted, condition, hasShare, strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { jobName, jobSpec } from '../../machine/job-spec.ts'
import { checkSpec, measureChange } from '../../machine/jobs.ts'
import { jobSizeCeiling } from '../../machine/settings.ts'
import { define } from '../define.ts'
import { isInState, toJobDetails, toJobInfo } from '../job-info.ts'
import { listRelatedJobs } from '../related-jobs.ts'
import { jobDetails, jobInfo, jobState, searchText } from '../schemas.ts'
import { createTextMatcher } from '../text-search.ts'

/** Tells the server which name to check against the caller's scope. */
const accessedNames = ({ job }: { readonly job: string }) => ({ jobs: job })

/**
 * The fields of a spec that go into the audit log. Variables, headers and the URL are left out because they
 * often contain passwords, but the paths of secret files are included.
 */
const auditedFields = [
  'command',
  'user',
  'directory',
  'handler',
  'cron',
  'every',
  'at',
  'after',
  'envFiles',
  'request.method',
  'request.urlFile',
  'request.headerFiles',
]

/** The setting `jobSizeMax` decides how large a job may be, so its routes must never be the lower limit. */
const inputBytesMax = bodyBytesFor(jobSizeCeiling)

export const jobCommands = {
  put: define.command({
    summary: 'Creates or replaces a job',
    role: 'operator',
    names: accessedNames,
    audit: ['job', 'paused', ...auditedFields.map((field) => `spec.${field}`)],
    inputBytesMax,
    input: strict({
      job: jobName,
      spec: jobSpec,
      condition: condition.default('any'),
      paused: z.boolean().optional().describe('Also pauses or resumes the job'),
    }),
    result: z
      .object({
        revision: z.number(),
        created: z.boolean(),
        changed: z.boolean().describe('False if the job was the same already'),
      })
      .meta({ title: 'JobChange', description: 'The result of creating or replacing a job' }),
    run({ job: name, spec, condition, paused: isPaused }, { identity, submit }) {
      checkAuthorAccess(identity, spec)

      const input = { name, spec, condition, isPaused, by: identity.name, hasShare: hasShare(identity) }
      return submit.put(input).catch((error) => {
        // The machine's message names every job in the cycle, and some may be outside the caller's scope.
        const isCycle = error instanceof Rejection && error.code === 'cycle'
        if (isCycle && identity.prefixes !== null) {
          throw new Rejection('cycle', `'${name}' would run after itself`)
        }
        throw error
      })
    },
  }),

  delete: define.command({
    summary: 'Deletes a job with its history, and stops its runs',
    role: 'operator',
    names: accessedNames,
    audit: ['job'],
    input: strict({ job: jobName, condition: condition.default('any') }),
    result: z.void(),
    run: ({ job, condition }, { identity, submit }) =>
      submit.remove({ name: job, condition, by: identity.name }),
  }),

  pause: define.command({
    summary: 'Pauses or resumes a job. A paused job starts only by hand',
    role: 'operator',
    names: accessedNames,
    audit: ['job', 'paused'],
    input: strict({ job: jobName, paused: z.boolean() }),
    result: z.void(),
    run: ({ job, paused }, { identity, submit }) =>
      submit.setPaused({ name: job, isPaused: paused, by: identity.name }),
  }),

  resumeRestored: define.command({
    summary: 'Lets a group that was restored from a backup run jobs',
    role: 'operator',
    audit: [],
    input: z.void(),
    result: z.object({ resumed: z.boolean().describe('False if the jobs were not on hold') }),
    async run(_, call) {
      // A node that has just joined may not know its group's id until it has completed a read.
      const groupId = await call.read(() => call.node.replica.status.groupId)
      return { resumed: await call.submit.resumeRestored(groupId) }
    },
  }),

  run: define.command({
    summary: 'Starts a job now',
    role: 'client',
    names: accessedNames,
    audit: ['job'],
    input: strict({ job: jobName }),
    result: z.object({
      runs: z.array(z.number()).describe('Ids of the new runs: several if the job runs on every node'),
    }),
    run: ({ job }, { identity, submit }) =>
      submit.run({ name: job, by: identity.name, hasShare: hasShare(identity) }),
  }),
}

export const jobQueries = {
  list: define.query({
    summary: 'Lists jobs by name, each with its next time and its last runs',
    role: 'reader',
    names: 'scoped',
    input: strict({
      prefix: z.string().default('').describe('Only jobs whose names start with this string'),
      text: searchText.describe(
        'Only jobs whose name, description or command contains this. Case is ignored',
      ),
      state: jobState
        .optional()
        .describe('Only jobs in this state. `failed` means that a run has failed since the last success'),
      relatedTo: z
        .array(z.string())
        .max(100)
        .optional()
        .describe(
          'Only these jobs, the chains of jobs that they run after, and the jobs that run directly after them',
        ),
      ...pageFields,
    }).prefault({}),
    result: pageOf(jobInfo),
    run: ({ text, state: stateFilter, relatedTo, ...page }, call) =>
      call.page(page, function* (state) {
        const matchesText = createTextMatcher(text)
        const scope = call.scope('jobs')
        const jobs = relatedTo ? listRelatedJobs(state, relatedTo, scope, page) : scope.list(state.jobs, page)

        for (const [name, job] of jobs) {
          const isMatch =
            matchesText(searchableText(name, job.spec)) &&
            (stateFilter === undefined || isInState(stateFilter, job, call.node))
          yield [name, isMatch ? toJobInfo(call.node, job) : undefined]
        }
      }),
  }),

  get: define.query({
    summary: 'Returns a job with its next times and its runs',
    role: 'reader',
    names: accessedNames,
    input: strict({ job: jobName }),
    result: jobDetails,
    run: ({ job: name }, call) =>
      call.read(({ jobs }) => {
        const job = jobs.get(name)
        if (job === undefined) throw new RequestError(404, 'not-found', `There is no job '${name}'`)

        return toJobDetails(call.node, job)
      }),
  }),

  checkChange: define.query({
    summary: 'Makes those checks of put or delete that do not depend on other jobs, and measures the change',
    role: 'operator',
    names: accessedNames,
    inputBytesMax,
    input: strict({ job: jobName, spec: jobSpec.optional().describe('Default: the job would be deleted') }),
    result: z.array(
      z
        .object({
          setting: z.string().describe('Name of the quota, such as `jobsMax`'),
          growth: z.number().describe('How much the change would add. Negative if it would make room'),
          room: z.number().describe('How much is left now. Negative if the quota is exceeded'),
        })
        .meta({ title: 'QuotaUse', description: 'The effect of a changed job on one quota' }),
    ),
    run({ job: name, spec }, call) {
      const { identity } = call
      if (spec !== undefined) checkAuthorAccess(identity, spec)

      return call.read((state) => {
        if (spec !== undefined) checkSpec(state, name, spec)

        const limit = { stateBytesMax: call.node.replica.status.memory.bytesMax }
        return measureChange(state, { name, spec, by: identity.name, hasShare: hasShare(identity) }, limit)
      })
    },
  }),
}

function searchableText(name: string, { description, command }: JobSpec): string {
  return `${name}\n${description ?? ''}\n${command ?? ''}`
}

const tokenNeededMessage =
  'A job with a command or request needs a valid access token, but yours is missing or unknown. Set QUORATE_TOKEN to ' +
  'the one that `npm start` or `quorate serve --dev` has printed. On a node of a cluster, run the command as root'

/**
 * Rejects a job that could access more than its author may.
 *
 * @throws {RequestError} `identity-needed` or `forbidden`
 */
function checkAuthorAccess(identity: Identity, { handler, after, lock }: JobSpec): void {
  const jobScope = new Scope(identity, 'jobs')

  if (handler !== undefined) {
    jobScope.check(handler)
  } else {
    // No prefix can confine a command or request, which can read other jobs' secrets and reach everything
    // that its node can reach.
    if (!identity.isProven) throw new RequestError(403, 'identity-needed', tokenNeededMessage)
    checkUnrestricted(identity, 'A job with a command or request')
  }

  // A run receives the name and the output of the job that triggered it.
  const seesAllJobs = jobScope.has('')
  if (after === '*' && !seesAllJobs) checkUnrestricted(identity, "A job with after: '*'")
  if (after !== undefined) jobScope.check(after)

  if (lock !== undefined) new Scope(identity, 'locks').check(lock)
}
