// Reads and writes job files: YAML documents that map each job's name to its specification.

import type { JobInfo, JobSpec } from '@quorate/client'
import { encodeJson } from '@quorate/client/internal'
import { type jobSpec, jobSpecs } from '@quorate/jobs/internal/spec'
import { CliError } from '@quorate/server/internal/command-line'
import { Document, parseDocument, visit, type YAMLParseError } from 'yaml'
import { exitCodes } from '../errors.ts'
import { findTrap, type Trap } from './yaml-traps.ts'

/** A job in a file. Without `paused`, applying the file neither pauses nor resumes it. */
export type FileJob = JobSpec & { readonly paused?: boolean | undefined }

export type Jobs = Readonly<Record<string, FileJob>>

type ValidationError = NonNullable<ReturnType<typeof jobSpec.safeParse>['error']>
type Issue = ValidationError['issues'][number]

/**
 * High enough for every job to use the same anchor. Without a limit, nested aliases could expand into
 * billions of values.
 */
const aliasesMax = 100_000

/** The parser errors that missing quotes can cause. */
const missingQuoteCodes = [
  'BAD_ALIAS',
  'BAD_SCALAR_START',
  'BLOCK_AS_IMPLICIT_KEY',
  'TAG_RESOLVE_FAILED',
  'UNEXPECTED_TOKEN',
]

const quotingHint =
  "Values that start with *, !, @ or a quote, or contain ': ', need quotes, such as cron: '* * * * *'"

/** Formats jobs as YAML that {@link parseJobFile} accepts, without folding long lines. */
export function formatJobFile(jobs: Jobs): string {
  const tree = new Document(jobs)

  // Without quotes, a key `<<` would come back as a merge, and a block of blank lines without its spaces.
  visit(tree, {
    Scalar(_, scalar) {
      if (typeof scalar.value === 'string' && /^(<<|\s+)$/.test(scalar.value)) {
        scalar.type = 'QUOTE_DOUBLE'
      }
    },
  })
  return tree.toString({ lineWidth: 0 })
}

export function toFileJob({ spec, isPaused }: JobInfo): FileJob {
  return isPaused ? { ...spec, paused: true } : spec
}

/**
 * Parses and validates a job file.
 *
 * @param source names the file in error messages
 * @throws {CliError} if the file is empty or invalid. The message lists every invalid job and field
 */
export function parseJobFile(text: string, source: string): Jobs {
  const tree = parseYaml(text, source, 'core')
  const trap = findTrap(tree, text)
  if (trap !== undefined) throw trapError(trap, text, source)

  keepLeadingZeros(tree)
  const document = toJson(tree, source)
  if (document === null) {
    throw new CliError(
      exitCodes.failure,
      `${source} is empty, so nothing was changed. Has the program that writes it failed?`,
    )
  }

  restoreStrings(document, () => toJson(parseYaml(text, source, 'failsafe'), source))
  const { data: jobs, error } = jobSpecs.safeParse(document)
  if (jobs !== undefined) return jobs

  const lines = [
    `${source} is invalid, so nothing was changed:`,
    ...formatIssues(error).map((issue) => `  ${issue}`),
    'quorate job apply --help shows a valid file, and lists all fields',
  ]
  throw new CliError(exitCodes.failure, lines.join('\n'))
}

/** @param schema `core` recognizes numbers and booleans, whereas `failsafe` reads every scalar as a string */
function parseYaml(text: string, source: string, schema: 'core' | 'failsafe'): Document {
  // Without `stringKeys`, the job `007` would be named `7`.
  const tree = parseDocument(text, { schema, merge: true, stringKeys: true })

  const [error] = tree.errors
  if (error === undefined) return tree

  if (error.code === 'MULTIPLE_DOCS') {
    const message = 'A second YAML document starts here. Remove the line with --- or ... between the jobs'
    throw trapError({ offset: error.pos[0], message }, text, source)
  }
  throw parseError(error, source)
}

function toJson(tree: Document, source: string): unknown {
  try {
    // Jobs are stored as JSON, which turns -0 into 0, for example. Without the same conversion here,
    // `quorate job apply` would always find a difference.
    return JSON.parse(encodeJson(tree.toJS({ maxAliasCount: aliasesMax })))
  } catch (error) {
    throw parseError(error as YAMLParseError, source)
  }
}

/** Turns a number such as `0640` into a string, because it may be octal, decimal, or a postal code. */
function keepLeadingZeros(tree: Document): void {
  visit(tree, {
    Scalar(_, scalar) {
      const hasLeadingZero = typeof scalar.value === 'number' && /^[+-]?0\d/.test(scalar.source ?? '')
      if (hasLeadingZero) scalar.value = scalar.source
    },
  })
}

function trapError({ offset, message }: Trap, text: string, source: string): CliError {
  const lineNumber = text.slice(0, offset).split('\n').length
  return new CliError(exitCodes.failure, `${source}, line ${lineNumber}: ${message}`)
}

function parseError(error: YAMLParseError, source: string): CliError {
  return new CliError(exitCodes.failure, `${source}: ${explainParseError(error)}`)
}

function explainParseError({ code, message }: YAMLParseError): string {
  // An unquoted value such as *.log looks like an alias without an anchor.
  const mayLackQuotes = message.startsWith('Unresolved alias') || missingQuoteCodes.includes(code)
  if (!mayLackQuotes) return message.trimEnd()

  return `${message.trimEnd()}\n\n${quotingHint}`
}

/**
 * Modifies `document` wherever YAML produced a number or boolean but a job needs a string, as in
 * `PORT: 8080`. The string comes from a second parse rather than from a conversion, so that `1.10` keeps its
 * trailing zero.
 */
function restoreStrings(document: unknown, parseAsStrings: () => unknown): void {
  const issues = jobSpecs.safeParse(document).error?.issues ?? []
  let stringDocument: unknown

  for (const { path } of issues.filter(mayNeedString)) {
    const value = getAtPath(document, path)
    if (typeof value !== 'number' && typeof value !== 'boolean') continue

    stringDocument ??= parseAsStrings()
    setAtPath(document, path, getAtPath(stringDocument, path))
  }
}

function mayNeedString(issue: Issue): boolean {
  if (issue.code === 'invalid_type') return issue.expected === 'string'
  return issue.code === 'invalid_union'
}

function getAtPath(root: unknown, path: readonly PropertyKey[]): unknown {
  let value = root
  for (const key of path) value = Reflect.get(Object(value), key)
  return value
}

function setAtPath(root: unknown, path: readonly PropertyKey[], value: unknown): void {
  const parent = getAtPath(root, path.slice(0, -1))
  Reflect.set(Object(parent), path.at(-1) ?? '', value)
}

/** Describes each validation issue in one line, such as `backup.every: must be a duration such as 10m`. */
export function formatIssues({ issues }: Pick<ValidationError, 'issues'>): string[] {
  return issues.map((issue) => {
    // For an invalid key, only the nested issue says what is wrong with it.
    const nestedIssue = issue.code === 'invalid_key' ? issue.issues[0] : undefined
    const { message } = nestedIssue ?? issue

    return issue.path.length === 0 ? message : `${issue.path.join('.')}: ${message}`
  })
}
