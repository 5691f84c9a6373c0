// Jobs as a YAML file.

import type { JobInfo, JobSpec } from '@quorate/client'
import { encodeJson } from '@quorate/client/internal'
import { type jobSpec, jobSpecs } from '@quorate/jobs/internal/spec'
import { CliError } from '@quorate/server/internal/command-line'
import { parse, stringify, type YAMLParseError } from 'yaml'

/** A job in a file. Without `paused`, applying the file neither pauses nor resumes it. */
export type FileJob = JobSpec & { readonly paused?: boolean | undefined }

export type Jobs = Readonly<Record<string, FileJob>>

/** Returns jobs as text that {@link readJobs} accepts. */
export const yamlOf = (jobs: Jobs): string => stringify(jobs, { lineWidth: 0 })

/** Returns a job as a file has it. */
export const toFileJob = ({ spec, isPaused }: JobInfo): FileJob =>
  isPaused ? { ...spec, paused: true } : spec

const whereToSeeFile = 'quorate job apply --help shows a valid file, and lists all fields'

/**
 * Parses a file of jobs.
 *
 * @throws {CliError} the file is empty or invalid; the message names each wrong job and field
 */
export function readJobs(text: string, file: string): Jobs {
  const parsed = parseYaml(text, file)
  if (parsed === null) {
    throw new CliError(1, `${file} is empty, so nothing was changed. Has the program that writes it failed?`)
  }
  keepStrings(parsed, () => parseYaml(text, file, 'failsafe'))
  const { data, error } = jobSpecs.safeParse(parsed)
  if (data !== undefined) return data
  throw new CliError(
    1,
    `${[`${file} is invalid, so nothing was changed:`, ...problemsOf(error)].join('\n  ')}\n${whereToSeeFile}`,
  )
}

/**
 * Replaces each number and boolean by its text where a job needs a string, as in `PORT: 8080`. `1.10` keeps
 * its zero.
 *
 * @param parseAsStrings parses the same file, but reads all values as strings
 */
function keepStrings(parsed: unknown, parseAsStrings: () => unknown): void {
  let strings: unknown
  const find = (root: unknown, keys: readonly PropertyKey[]): unknown =>
    keys.reduce((part, key) => Reflect.get(Object(part), key), root)
  for (const issue of jobSpecs.safeParse(parsed).error?.issues ?? []) {
    const { path } = issue
    const needsString =
      issue.code === 'invalid_type' ? issue.expected === 'string' : issue.code === 'invalid_union'
    if (!needsString || !['number', 'boolean'].includes(typeof find(parsed, path))) continue
    strings ??= parseAsStrings()
    Reflect.set(Object(find(parsed, path.slice(0, -1))), path.at(-1) ?? '', find(strings, path))
  }
}

/** Errors that a value without the necessary quotes can cause. */
const quotesMissing = ['BAD_ALIAS', 'BAD_SCALAR_START', 'BLOCK_AS_IMPLICIT_KEY', 'UNEXPECTED_TOKEN']

/** Each job may use the same anchor. Without a limit, nested aliases could unfold into billions of values. */
const aliasesMax = 100_000

function parseYaml(text: string, file: string, schema: 'core' | 'failsafe' = 'core'): unknown {
  try {
    // Jobs are stored as JSON, which turns -0 into 0, for example. Without the same conversion here,
    // `quorate job apply` would always find a difference.
    return JSON.parse(encodeJson(parse(text, { schema, merge: true, maxAliasCount: aliasesMax })))
  } catch (error) {
    const { code, message } = error as YAMLParseError
    // A value such as *.log looks like an alias without an anchor.
    const needsQuotes = message.startsWith('Unresolved alias') || quotesMissing.includes(code)
    const hint = needsQuotes
      ? "\n\nValues that start with *, @ or a quote, or contain ': ', need quotes, such as cron: '* * * * *'"
      : ''
    throw new CliError(1, `${file}: ${message.trimEnd()}${hint}`)
  }
}

type Invalid = NonNullable<ReturnType<typeof jobSpec.safeParse>['error']>

/** Describes each problem in one line, such as `backup.every: must be a duration such as 10m`. */
export const problemsOf = ({ issues }: Pick<Invalid, 'issues'>): string[] =>
  issues.map((issue) => {
    const { message } = (issue.code === 'invalid_key' && issue.issues[0]) || issue
    return issue.path.length === 0 ? message : `${issue.path.join('.')}: ${message}`
  })
