// The schema of a spec, which is a job's definition as its author writes it: in a file, on the command line,
// on the web page or over HTTP. `jobFields` validates each field in isolation, and `jobSpec` also checks that
// the fields agree with each other. A stored job only has to pass `jobFields` in order to run, so a check that
// it might fail belongs in `jobSpec`.

import type { JobSpec } from '@quorate/client'
import { durationForm, formatDuration, parseDuration, parseSize } from '@quorate/client/base'
import { cronProblem, timesOfCron } from '@quorate/core/cron'
import { lockName } from '@quorate/locks/internal/names'
import { z } from 'zod'
import { explainLongStep } from './long-steps.ts'

const dayMs = 86_400_000
const mebibyte = 2 ** 20
const pebibyte = 2 ** 50

/** A hundred years. A timestamp this far ahead is still an exact number and a valid date. */
const durationMsMax = 36_500 * dayMs

/** Node.js timers last at most 24.8 days. */
const timeoutMsMax = 24 * dayMs

const duration = z
  .string()
  .max(40)
  .regex(durationForm, {
    error: ({ input }) => `must be a duration such as 90s, 10m, 1h 30m or 7d (got '${input}')`,
    abort: true,
  })
  .refine((value) => parseDuration(value) <= durationMsMax, { error: 'must be at most 36500d', abort: true })

const positiveDuration = duration.refine((value) => parseDuration(value) > 0, 'must be longer than 0s')

const durationOfAtLeast = (minimum: string) =>
  duration.refine((value) => parseDuration(value) >= parseDuration(minimum), `must be at least ${minimum}`)

/** The form in which a time enters the log, and which the machines of all releases can read. */
const storedInstant = z.iso.datetime({ offset: true })

const isStoredInstant = (text: string): boolean => storedInstant.safeParse(text).success

/** Converts other forms of a time, such as `2027-01-01 03:00+0100`. Returns any other string unchanged. */
function normalizeInstant(text: string): string {
  if (isStoredInstant(text)) return text

  try {
    return Temporal.Instant.from(text).toString()
  } catch (error) {
    if (error instanceof RangeError) return text
    throw error
  }
}

function explainInstant(text: string): string {
  const inUtc = normalizeInstant(`${text}Z`)
  if (isStoredInstant(inUtc)) return `must have a time zone, such as ${inUtc} for UTC (got '${text}')`

  return `must be a time such as 2027-01-01T02:00:00Z (got '${text}')`
}

const instant = z
  .string()
  .overwrite(normalizeInstant)
  .refine(isStoredInstant, { error: ({ input }) => explainInstant(`${input}`) })
  .meta({ format: 'date-time' })

/** Name of a job, tag, user or handler. */
export const word = z
  .string()
  .regex(/^[\w.@/-]{1,100}$/, 'must have 1 to 100 letters, digits, or any of _ . @ / -')

export const jobName = word
  .regex(/^(?!\.{1,2}$)/, "must not be '.' or '..', because browsers remove these from URLs")
  .regex(/^(?!__proto__$)/, 'must not be __proto__, because many parsers lose this key of a file')

/** A string that is passed to a command as UTF-8. The operating system would truncate it at a NUL. */
const commandText = z
  .string()
  .refine(
    (text) => !/[\0\p{Cs}]/u.test(text),
    'must not contain a NUL character, or half of a surrogate pair',
  )

/**
 * Maximum nesting depth of a spec. It must stay below the limit of 500 in `@quorate/core`, because an attempt
 * wraps its spec in additional levels.
 */
export const levelsMax = 100

/** Returns whether a value is nested more than `levels` deep. */
export function isDeeperThan(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false
  if (levels === 0) return true

  return Object.values(value).some((child) => isDeeperThan(child, levels - 1))
}

/** Returns whether a value contains a number probably rounded during parsing, such as a 64-bit id. */
function hasHugeNumber(value: unknown): boolean {
  if (typeof value === 'number') return Number.isNaN(value) || Math.abs(value) > Number.MAX_SAFE_INTEGER
  if (typeof value !== 'object' || value === null) return false

  return Object.values(value).some(hasHugeNumber)
}

/** Returns whether plain JSON would lose part of a value, such as a bigint or a Map sent as typed JSON. */
function isLostInJson(value: unknown): boolean {
  if (typeof value === 'bigint') return true
  if (typeof value !== 'object' || value === null) return false

  const isPlain = Array.isArray(value) || Object.prototype.toString.call(value) === '[object Object]'
  return !isPlain || Object.hasOwn(value, '__proto__') || Object.values(value).some(isLostInJson)
}

/**
 * A JSON value. We avoid `z.json()` because it takes about 50 ms for a large value, and listing the jobs
 * would block the replica for seconds.
 */
const json = z
  .unknown()
  .refine((value) => !isDeeperThan(value, levelsMax - 1), {
    error: `must have at most ${levelsMax - 1} nested levels`,
    abort: true,
  })
  .refine((value) => !isLostInJson(value), 'must be plain JSON, without the key __proto__')
  .refine((value) => !hasHugeNumber(value), 'must have only numbers below 2^53: write larger ones as strings')

const variableName = z
  .string()
  .regex(/^[A-Za-z_]\w*$/)
  .max(100)

/** Path of a file with a secret, on the node that runs the job. */
const secretFile = commandText.max(4_000).regex(/^\//, 'must be an absolute path')

export const httpUrl = z.url({ protocol: /^https?$/ }).max(2_000)

/** See RFC 9110, section 5. Node.js rejects other names and values only when it sends the request. */
const headerName = z
  .string()
  .regex(/^[\w!#$%&'*+.^`|~-]{1,200}$/, 'must be the name of a header, without spaces or a colon')

const headerValue = z
  .string()
  .max(4_000)
  .regex(/^[\t\x20-\x7e\x80-\xff]*$/, 'must be one line of Latin-1 characters')

const request = z
  .strictObject({
    url: httpUrl.optional().describe('A request has exactly one of `url` and `urlFile`'),
    urlFile: secretFile
      .optional()
      .describe(
        "Path of a file on the node that contains a secret URL. The job's `user` must be able to read it",
      ),
    method: z.enum(['GET', 'POST', 'PUT', 'PATCH', 'DELETE']).optional().describe('Default: POST'),
    headers: z.record(headerName, headerValue).optional(),
    headerFiles: z
      .record(headerName, secretFile)
      .optional()
      .describe('Secret headers. Each value is the path of a file on the node, as for `urlFile`'),
    body: z.string().max(30_000).optional(),
  })
  .refine(
    ({ url, urlFile }) => (url === undefined) !== (urlFile === undefined),
    "must have exactly one of 'url' and 'urlFile'",
  )
  .meta({ title: 'JobRequest', description: 'An HTTP request. It succeeds with a status from 200 to 299' })

/** Returns whether a job needs a system user, to run its command or read its request's secrets. */
export const needsUser = ({ command, request }: Pick<JobSpec, 'command' | 'request'>): boolean =>
  command !== undefined || request?.urlFile !== undefined || request?.headerFiles !== undefined

/** Converts `limits.memoryMb` to bytes. */
export const memoryBytes = (memoryMb: number | string): number => parseSize(`${memoryMb}`, mebibyte)

const limits = z
  .strictObject({
    cpu: positiveDuration
      .refine((value) => parseDuration(value) % 1_000 === 0, 'must be whole seconds')
      .optional()
      .describe('CPU time. The operating system counts whole seconds'),
    memoryMb: z
      .union([z.int(), z.string().max(40)])
      .refine(
        (value) => memoryBytes(value) >= mebibyte && memoryBytes(value) <= pebibyte,
        'must be a size from 1MiB to 1024TiB, such as 512MiB',
      )
      .optional()
      .describe('Address space of each process: a number of MiB, or a size such as `2GiB`'),
    nice: z
      .int()
      .min(0)
      .max(19)
      .optional()
      .describe('From 0 to 19. It is added to the niceness of the service'),
  })
  .meta({ title: 'JobLimits', description: 'Limits of each process of a command' })

export const jobEvent = z.enum(['success', 'failure', 'broken', 'recovered', 'overdue']).meta({
  title: 'JobEvent',
  description:
    'An event of a job after which other jobs can run. `broken`: its first failure, or the first since its last success. ' +
    '`recovered`: its first success after a failure, or after it was overdue',
})

/** The fields of a job, without a check for contradictions between them. */
export const jobFields = z.strictObject({
  description: z.string().max(1_000).optional(),

  // The schedule. Without any of these fields, the job runs only by hand.
  cron: z.string().max(200).optional().describe('Cron expression, such as `0 2 * * *`'),
  timeZone: z
    .string()
    .max(100)
    .optional()
    .describe('Time zone of `cron`, such as `Europe/Berlin`. Default: UTC'),
  every: durationOfAtLeast('1s').optional().describe('Time between two starts, at least 1s'),
  at: instant.optional().describe('Runs once, at this time, such as `2027-01-01T02:00:00Z`'),
  after: z
    .union([jobName, z.literal('*')])
    .optional()
    .describe('Runs after this other job, or after any other job (`*`)'),
  on: jobEvent.optional().describe('Event of the job in `after` that starts this one. Default: success'),

  // The work.
  command: commandText
    .max(30_000)
    .regex(/\S/, 'must not be empty')
    .optional()
    .describe('Command line for `sh -c`'),
  user: word
    .optional()
    .describe(
      'User who runs the command, and reads the files with secrets. ' +
        "Default: the node's first permitted user",
    ),
  directory: commandText
    .max(4_000)
    .optional()
    .describe("Working directory of the command, as an absolute path. Default: the user's home"),
  env: z.record(variableName, commandText.max(10_000)).optional(),
  envFiles: z
    .record(variableName, secretFile)
    .optional()
    .describe(
      'Secret environment variables. ' +
        'Each value is the path of a file on the node, which `user` must be able to read',
    ),
  limits: limits.optional(),
  request: request.optional(),
  handler: jobName
    .optional()
    .describe('Name of a function in an application that is connected to the service'),
  input: json.optional().describe('Argument of the handler'),

  // The nodes.
  nodes: z
    .enum(['any', 'every'])
    .optional()
    .describe('`any`: one node performs the run. `every`: each suitable node gets its own run. Default: any'),
  tag: word.optional().describe('Tag that a node must have to run the job'),
  lock: lockName.optional().describe('Lock that a run holds'),

  // Rules for runs that cannot start or end as planned.
  overlap: z
    .enum(['skip', 'allow', 'queue', 'replace'])
    .optional()
    .describe(
      'Rule for a run that is due while another run of the job has not ended. With `queue`, one run waits. ' +
        'With `replace`, the other run is stopped first. Default: `skip`, or `allow` for a job with `after`. ' +
        'The last time of a schedule, such as `at`, waits by default',
    ),
  missed: z
    .enum(['once', 'skip', 'all'])
    .optional()
    .describe(
      'Rule for times at which the group could not run the job. ' +
        '`once`: one run makes up for all times of an outage. ' +
        '`all`: each time gets its run, one after the other. `skip`: they get no run. ' +
        'A time is not missed if its run is at most a minute late, and starts before the next time. ' +
        'Default: once',
    ),
  missedFor: durationOfAtLeast('1m')
    .optional()
    .describe('Missed times that are longer ago than this get no run. Minimum: 1m. Default: 1d'),
  retries: z
    .int()
    .min(0)
    .max(100)
    .optional()
    .describe('Number of retries after a failure. Default: 0, or 10 if `on` is not `success`'),
  retryAfter: duration
    .optional()
    .describe('Time before the first retry. It doubles with each further retry, up to an hour. Default: 10s'),
  timeout: positiveDuration
    .refine((value) => parseDuration(value) <= timeoutMsMax, 'must be at most 24d')
    .optional()
    .describe('Longest time of an attempt. Default: 1d, or 5m for a request'),
  whenLost: z
    .enum(['retry', 'fail'])
    .optional()
    .describe(
      'Rule for a run whose node dies. `retry`: the run starts again, on another node if possible. ' +
        '`fail`: the run ends as lost. After five lost nodes, the run ends as lost even with `retry`. ' +
        'Default: retry',
    ),
  delay: duration
    .optional()
    .describe('Maximum of a random delay before each run, unless a person starts it. Default: 0s'),
  expires: instant.optional().describe('No run starts after this time'),
  overdueAfter: durationOfAtLeast('1m')
    .optional()
    .describe('The job is overdue if no run has succeeded for this long. Minimum: 1m'),

  // The history.
  keepRuns: z
    .int()
    .min(1)
    .max(1_000)
    .optional()
    .describe(
      'Number of ended runs to keep, and as many failed ones besides. With `nodes: every`, it counts for each node. Default: 20',
    ),
  keepFor: positiveDuration.optional().describe('How long to keep ended runs. Default: 30d'),
})

export const jobSpec = jobFields
  .superRefine((spec, context) => {
    if (spec.directory?.startsWith('/') === false) {
      const message = `must be an absolute path (got '${spec.directory}')`
      context.addIssue({ code: 'custom', path: ['directory'], message })
    }

    for (const message of findContradictions(spec)) context.addIssue(message)
    if (context.issues.length > 0) return

    for (const message of findTimingProblems(spec)) context.addIssue(message)
  })
  .meta({
    title: 'JobSpec',
    description:
      'A job. It needs exactly one of `command`, `request` and `handler`. Durations are strings such as `1h 30m`',
  })

/** The contents of a jobs file: specs by job name. */
export const jobSpecs = z.record(jobName, jobSpec.safeExtend({ paused: z.boolean().optional() }))

type JobFields = z.output<typeof jobFields>

const scheduleFields = ['cron', 'every', 'at', 'after']
const workFields = ['command', 'request', 'handler']

/** Maps a field to the field without which it would be meaningless. */
const prerequisites = {
  timeZone: 'cron',
  on: 'after',
  directory: 'command',
  env: 'command',
  envFiles: 'command',
  limits: 'command',
  input: 'handler',
}

/** Yields a message for each invalid combination of fields. */
function* findContradictions(spec: Readonly<Record<string, unknown>>): Iterable<string> {
  const isSet = (field: string): boolean => spec[field] !== undefined

  const schedules = scheduleFields.filter(isSet)
  if (schedules.length > 1) {
    yield `a job can have only one of 'cron', 'every', 'at' and 'after' (got ${schedules.join(', ')})`
  }

  const workCount = workFields.filter(isSet).length
  if (workCount !== 1) {
    yield `a job needs exactly one of 'command', 'request' and 'handler' (got ${workCount})`
  }

  for (const [field, prerequisite] of Object.entries(prerequisites)) {
    if (isSet(field) && !isSet(prerequisite)) yield `'${field}' needs '${prerequisite}'`
  }
  if (isSet('user') && !needsUser(spec)) {
    yield "'user' needs 'command', or a 'request' with 'urlFile' or 'headerFiles'"
  }

  const { cron, timeZone } = spec as JobFields
  if (cron !== undefined) {
    const problem = cronProblem(cron, timeZone)
    if (problem !== undefined) yield explainLongStep(cron) ?? problem
  }
}

/** Yields a message for each time or duration that conflicts with the schedule of an otherwise valid spec. */
function* findTimingProblems(spec: JobFields): Iterable<string> {
  const { at, expires, delay, overlap, overdueAfter } = spec
  if (at !== undefined && expires !== undefined && Date.parse(expires) < Date.parse(at)) {
    yield "'expires' is before 'at', so the job would never run"
  }

  if (delay === undefined && overdueAfter === undefined) return

  const intervalsMs = sampleIntervalsMs(spec)
  if (intervalsMs.length === 0) return

  const shortestMs = Math.min(...intervalsMs)
  const interval = `the time between two runs (${formatDuration(shortestMs)})`

  if (delay !== undefined && overlap !== 'allow' && parseDuration(delay) > shortestMs) {
    yield `'delay' must not be longer than ${interval}, or runs would be skipped (got ${delay})`
  }
  if (overdueAfter !== undefined && parseDuration(overdueAfter) < shortestMs) {
    yield `'overdueAfter' must not be shorter than ${interval}, or each run would be overdue (got ${overdueAfter})`
  }
}

/** Cron times are sampled in UTC from a fixed date, so neither today's date nor daylight saving matters. */
const cronSample = { after: Date.UTC(2026, 0), max: 25 }

/** Returns a sample of the intervals between a job's due times, which is empty if the job does not repeat. */
function sampleIntervalsMs({ cron, every }: JobFields): number[] {
  if (cron !== undefined) {
    const times = timesOfCron(cron, cronSample)
    return times.slice(1).map((timeMs, index) => timeMs - (times[index] as number))
  }

  return every === undefined ? [] : [parseDuration(every)]
}
