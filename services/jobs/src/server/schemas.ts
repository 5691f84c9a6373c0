// Schemas for the job service's responses, and for input fields that several operations share. A schema with
// a title corresponds to the type of the same name in `@quorate/client`.

import { z } from 'zod'
import { jobEvent, jobSpec } from '../machine/job-spec.ts'
import { presentMessage } from '../machine/losses.ts'

export const runId = z.int().min(0)
export const searchText = z.string().max(1_000).optional()

/** The states by which jobs can be filtered and counted. A job can be in several, or in none. */
export const jobState = z.enum(['running', 'failed', 'overdue', 'paused'])
export type JobState = z.infer<typeof jobState>

/** Milliseconds since 1970. */
const timestamp = z.number()

const runMessage = z.string().overwrite(presentMessage)

/** The causes that look the same in the history and to a handler. */
const plainCauses = [
  z.object({ type: z.literal('schedule') }),
  z.object({ type: z.literal('person'), by: z.string() }),
] as const

/** Another job's event, as it appears in the history. */
const jobCause = z.object({
  type: z.literal('job'),
  job: z.string(),
  on: jobEvent,
  run: z.number().nullable().describe('Run of that job; `null` for the event `overdue`, which has none'),
  message: runMessage,
})

const describedCause = z
  .discriminatedUnion('type', [
    ...plainCauses,
    jobCause.extend({
      node: z.number().nullable().describe('Node on which the run started last; `null` if there is none'),
      host: z.string().nullable().describe('Host name of that node'),
      output: z
        .string()
        .describe(
          "The last lines of the run's output, at most 1,000 characters. Empty for the event `success`",
        ),
      link: z
        .string()
        .nullable()
        .describe('URL at which the web page shows the run, or else the job; `null` if there is no page'),
      text: z
        .string()
        .describe('Several lines that say what has happened, on which host, with `output` and `link`'),
    }),
  ])
  .meta({
    title: 'DescribedCause',
    description:
      'The reason why a run was started. An event of another job comes with a description for people',
  })

export const runStatus = z
  .enum(['waiting', 'running', 'succeeded', 'failed', 'timed-out', 'lost', 'stopped', 'skipped', 'missed'])
  .meta({
    title: 'RunStatus',
    description:
      'The state of a run, or how it has ended. ' +
      '`waiting`: for its delay, for the end of another run, for a node or lock that it needs, or for its next attempt. ' +
      '`lost`: its node, application or lock was lost, and it must not be attempted again. ' +
      '`stopped`: by a person, or by the next run. ' +
      '`skipped`: not started, for example because another run of the job had not finished, or the job was paused. ' +
      '`missed`: the group or its nodes could not start it in time',
  })

export const runInfo = z
  .object({
    id: z.number(),
    job: z.string(),
    dueMs: timestamp,
    untilMs: timestamp
      .nullable()
      .describe(
        'One run can stand for all missed or skipped due times from `dueMs` to `untilMs`. ' +
          '`null` if the run stands only for `dueMs`',
      ),
    cause: z
      .discriminatedUnion('type', [...plainCauses, jobCause])
      .describe('The reason why the run was started'),
    status: runStatus,
    message: runMessage.describe('Why it waits, was skipped or has failed; may be empty'),
    node: z
      .number()
      .nullable()
      .describe(
        'Node of the current or last attempt. Until the first attempt starts, the node that must run it, ' +
          'or `null` if no particular node must run it',
      ),
    attempt: z.number().describe('Number of the current or last attempt; 0 before the first'),
    nextAttemptMs: timestamp.nullable().describe('When the next attempt starts, if the run waits for it'),
    token: z.number().describe('Fencing token of the current or last attempt; 0 before the first'),
    startedMs: timestamp.nullable().describe('When the current or last attempt started'),
    endedMs: timestamp.nullable(),
    exitCode: z.number().nullable(),
    output: z
      .object({ start: z.number(), end: z.number() })
      .describe('Positions in the output, in characters. Everything before `start` was dropped'),
  })
  .meta({ title: 'RunInfo', description: 'One run of a job. All times are milliseconds since 1970' })

const attemptInfo = runInfo
  .pick({
    attempt: true,
    node: true,
    token: true,
    status: true,
    message: true,
    endedMs: true,
    exitCode: true,
  })
  .extend({
    startedMs: timestamp,
    output: runInfo.shape.output.describe("Positions of the attempt's own part in the output of the run"),
  })
  .meta({ title: 'AttemptInfo', description: 'An attempt of a run that has started on a node' })

export const runDetails = runInfo
  .extend({
    attempts: z
      .array(attemptInfo)
      .describe('The last attempts that have started, at most 11, the oldest first'),
  })
  .meta({ title: 'RunDetails', description: 'A run with its attempts' })

export const jobInfo = z
  .object({
    name: z.string(),
    // Only individual fields are checked, because `jobSpec`'s cross-field checks would slow down long lists.
    spec: z.object(jobSpec.shape).meta({ ...jobSpec.meta() }),
    revision: z.number().describe('Grows with each change of the spec'),
    by: z.string().describe('Name of the client that has changed the job last'),
    changedMs: timestamp,
    isPaused: z.boolean(),
    isBroken: z.boolean().describe('Whether a run has failed since the last success, on any node'),
    isOverdue: z
      .boolean()
      .describe(
        'Whether the time `overdueAfter` has passed without a successful run. False while it is paused',
      ),
    lastSuccessMs: timestamp.nullable(),
    nextMs: timestamp.nullable().describe('When it is due next; `null` if it is paused or has no such time'),
    last: runInfo
      .nullable()
      .describe(
        'The newest run; a skipped one only if all recent runs were skipped. With `nodes: every`, the worst of the ' +
          'newest runs of the nodes',
      ),
    recent: z
      .array(runInfo.pick({ id: true, status: true }))
      .describe(
        'The last 10 runs at most, the oldest first. With `nodes: every`, the worst of each due time',
      ),
    running: z.number().describe('Number of runs that have not ended'),
    nodes: z.array(z.number()).describe('Present nodes that can run it'),
    missingCause: z
      .string()
      .nullable()
      .describe(
        "Why the event in `after` and `on` cannot occur, such as `there is no job 'dump'`; otherwise `null`",
      ),
  })
  .meta({ title: 'JobInfo', description: 'A job in a list' })

export const jobDetails = jobInfo
  .extend({
    next: z.array(timestamp).describe('The next times at which it is due'),
    runs: z.array(runInfo).describe('The newest runs first'),
  })
  .meta({ title: 'JobDetails', description: 'A job with its next times and its last runs' })

export const jobTotals = z
  .object({
    jobs: z.number(),
    running: z.number().describe('Jobs with a run that has not ended'),
    failed: z.number().describe('Jobs with a failed run since their last success'),
    overdue: z.number(),
    paused: z.number(),
  })
  .meta({ title: 'JobTotals', description: 'Numbers of jobs. A job can count for several states' })

const jobNode = z
  .object({
    nodeid: z.number(),
    labels: z.array(z.string()).describe('Labels that jobs can need, such as `command` or `user backup`'),
    isPresent: z.boolean(),
  })
  .meta({ title: 'JobNodeInfo', description: 'A node that can run jobs' })

export const schedule = z
  .object({
    past: z.array(runInfo).describe('Runs that were due or in progress since `fromMs`, the newest first'),
    next: z
      .array(z.object({ job: z.string(), dueMs: timestamp }))
      .describe('Due times until `untilMs`, the earliest first'),
    nodes: z.array(jobNode),
  })
  .meta({ title: 'Schedule', description: 'The runs and due times within a period' })

export const handlerRun = z
  .object({
    run: z.number(),
    node: z.number().describe('The node that has assigned this attempt'),
    job: z.string(),
    dueMs: timestamp,
    attempt: z.number().describe('Number of this attempt, starting with 1'),
    cause: describedCause,
    handler: z.string(),
    input: z.unknown(),
    token: z.number().describe('Fencing token of this attempt'),
    lockToken: z.number().nullable().describe("Fencing token of the job's `lock`; `null` if it has none"),
  })
  .meta({ title: 'HandlerRun', description: 'A run as its application receives it' })
