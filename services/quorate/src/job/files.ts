// Defines the commands that work with YAML files of jobs: `quorate job export` writes such a file, `apply`
// makes the service match one, and `import` generates one from crontabs.

import { statSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { JobClient, type JobInfo } from '@quorate/client'
import { cronProblem } from '@quorate/core/cron'
import { jobSpec } from '@quorate/jobs/internal/spec'
import {
  Argument,
  CliError,
  type Command,
  InvalidArgumentError,
  type Io,
  plain,
  UsageError,
} from '@quorate/server/internal/command-line'
import { collect, withClient } from '../connection.ts'
import { exitCodes } from '../errors.ts'
import { decodeText, describeFile, formatCount, readFileOrInput } from '../text.ts'
import { applyChanges, checkChanges, formatChange, type PlannedChange, planChanges } from './changes.ts'
import { findCrontabOwner, isSystemCrontab, translateCrontab } from './crontab.ts'
import { findSecrets } from './crontab-heuristics.ts'
import { findHostTimeZone } from './host-time-zone.ts'
import { warnAboutJobs } from './output.ts'
import { formatJobFile, type Jobs, parseJobFile, toFileJob } from './yaml.ts'

interface ApplyOptions {
  readonly prune?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
}

interface ImportOptions {
  readonly system?: boolean
  readonly user?: string
  readonly timeZone?: string
}

const fileNotes = `
A file looks like this:

  backup:
    cron: 0 2 * * *
    command: pg_dump -f /backup/db.sql
    retries: 3

A job can have these fields: ${Object.keys(jobSpec.shape).join(' ')}
"paused: true" or "paused: false" also pauses or resumes a job. Anchors and merge keys (<<) share fields.`

const importNotes = `# Each run takes place on only one node. If every host needs a job, such as cron.daily,
# add this line to the job:
#   nodes: every
`

export function addExportCommand(parent: Command, io: Io): void {
  parent
    .command('export')
    .description('print jobs as a file for "quorate job apply"')
    .argument('[prefix]', 'only jobs that start with this', '')
    .action((prefix, _, self) =>
      withClient(JobClient, self, io, async (client) => {
        const jobs = await collect(client.list(prefix))
        const jobsByName = Object.fromEntries(jobs.map((job) => [job.name, toFileJob(job)]))
        await io.write(formatJobFile(jobsByName))
      }),
    )
}

export function addApplyCommand(parent: Command, io: Io): void {
  parent
    .command('apply')
    .description('create and change jobs to match a file, after showing the differences')
    .argument('<file>', 'YAML or JSON; - is the standard input')
    .option('--prune', 'delete all jobs that are not in the file, which must have at least one')
    .option('--dry-run', 'only show the differences, and check that the service would accept them')
    .option('-y, --yes', 'do not ask')
    .addHelpText('after', fileNotes)
    .action(async (file, options, self) => {
      const jobs = parseJobFile(await readText(file, io), describeFile(file))

      // An empty set is probably an accident: a failed generator can print `{}`, as can `job export` with a
      // misspelt prefix.
      if (options.prune && Object.keys(jobs).length === 0) {
        throw new CliError(
          exitCodes.failure,
          `${describeFile(file)} has no jobs, so --prune would delete all. Nothing was changed. ` +
            'To delete the last jobs, use quorate job delete',
        )
      }

      await withClient(JobClient, self, io, (client) => applyJobs(client, jobs, options, io))
    })
}

async function applyJobs(
  client: JobClient,
  desiredJobs: Jobs,
  { prune = false, dryRun, yes }: ApplyOptions,
  io: Io,
): Promise<void> {
  const currentJobs = await collect(
    prune ? client.list() : client.listRelated(listMentionedNames(desiredJobs)),
  )
  const changes = planChanges(currentJobs, desiredJobs, { prune })
  if (changes.length === 0) return io.out('All jobs in the file are up to date')

  for (const change of changes) await io.out(formatChange(change))
  await checkChanges(client, currentJobs, changes)
  if (dryRun) return

  const jobCount = formatCount(changes.length, 'job')
  if (!yes) await requireConfirmation(`Change ${jobCount}?`, io)

  await applyChanges(client, changes, io)
  await io.out(`${jobCount} changed`)
  warnAboutJobs(await fetchAffectedJobs(client, changes), io)
}

/** Returns the names of the jobs and of their parents, whose chains and dependents `checkChanges` needs. */
function listMentionedNames(jobs: Jobs): string[] {
  const parents = Object.values(jobs).flatMap(({ after }) => after ?? [])
  return [...new Set([...Object.keys(jobs), ...parents])]
}

async function requireConfirmation(question: string, io: Io): Promise<void> {
  if (!io.isStdinTerminal) throw new UsageError('Add --yes to make these changes without confirmation.')

  const reply = await io.ask(`${question} [y/N] `)
  if (!/^y(es)?$/i.test(reply)) throw new CliError(exitCodes.failure, 'Nothing was changed')
}

/** Returns the jobs that were changed, and those that run after a changed job. */
async function fetchAffectedJobs(client: JobClient, changes: readonly PlannedChange[]): Promise<JobInfo[]> {
  const changedNames = new Set(changes.map(({ name }) => name))
  const jobs = await collect(client.listRelated([...changedNames]))

  return jobs.filter(({ name, spec }) => changedNames.has(name) || changedNames.has(spec.after ?? ''))
}

export function addImportCommand(parent: Command, io: Io): void {
  parent
    .command('import')
    .description('print the jobs of a crontab as a file for "quorate job apply"')
    .addArgument(new Argument('<format>').choices(['crontab'] as const))
    .argument('<file>', 'the crontab, or a directory such as /etc/cron.d; - is the standard input')
    .option('--system', 'each line names a user; default for /etc/crontab and /etc/cron.d')
    .option('--user <name>', 'user whose crontab it is; default for files in /var/spool/cron: the file name')
    .option('--time-zone <zone>', 'time zone of the crontab; default: that of this host', parseTimeZone)
    .action((_format, path, options) => importCrontabs(path, options, io))
}

function parseTimeZone(timeZone: string): string {
  const problem = cronProblem('@daily', timeZone)
  if (problem !== undefined) throw new InvalidArgumentError(`${problem}.`)

  return timeZone
}

async function importCrontabs(path: string, options: ImportOptions, io: Io): Promise<void> {
  const timeZone = options.timeZone ?? findHostTimeZone()
  if (timeZone === null) {
    throw new UsageError(
      "The name of this host's time zone is unknown. Give it, as in --time-zone Europe/Berlin.",
    )
  }

  const sections = [importNotes]
  const jobNames = new Set<string>()
  let skippedCount = 0

  const warn = (message: string): void => io.problem(plain(message))
  const onSkip = (message: string): void => {
    skippedCount += 1
    warn(message)
  }

  for (const file of await selectCrontabs(path, io)) {
    const hasUsers = options.system ?? isSystemCrontab(file)
    const user = options.user ?? findCrontabOwner(file)
    const crontab = await readCrontab(file, io)
    if (!hasUsers && user === undefined) throw unknownKindError(file)

    const heading = file === path ? '' : `# From ${plain(file)}\n`
    const yaml = translateCrontab(crontab, { hasUsers, user, timeZone, file, warn, onSkip }, jobNames)
    sections.push(heading + yaml)
    warnAboutSecrets(crontab, io)
  }

  // Print the result even if it has no jobs, because its comments explain why.
  await io.out(sections.join('\n').trimEnd())
  if (jobNames.size === 0) {
    throw new CliError(exitCodes.failure, `${describeFile(path)} has no line that can become a job`)
  }
  if (skippedCount > 0) {
    const lines = formatCount(skippedCount, 'line')
    throw new CliError(exitCodes.failure, `${lines} could not be translated. The output has all other jobs`)
  }
}

/** Only the user can tell whether `0 2 * * * backup daily` runs the command `backup`, or runs as that user. */
function unknownKindError(file: string): UsageError {
  const source = file === '-' ? 'the crontab' : file
  return new UsageError(
    `If each line of ${source} names a user before its command, as in /etc/crontab, add --system. ` +
      'Otherwise, add --user with the name of the user whose crontab it is.',
  )
}

function warnAboutSecrets(crontab: string, io: Io): void {
  for (const name of findSecrets(crontab)) {
    io.problem(
      `${name} looks like a password, and every reader of the jobs would see it. ` +
        'Put its value into a file on the nodes, and name that file in envFiles',
    )
  }
}

/**
 * Expands a directory into the files that cron would read, and reports the others. Any other path is returned
 * as is.
 */
async function selectCrontabs(path: string, io: Io): Promise<string[]> {
  if (path === '-') return [path]

  const stats = statSync(path, { throwIfNoEntry: false })
  if (!stats?.isDirectory()) return [path]

  const names = await readdir(path)
  const crontabs: string[] = []
  for (const name of names.sort()) {
    const file = join(path, name)
    if (isReadByCron(file)) {
      crontabs.push(file)
    } else {
      io.problem(plain(`Skipped ${file}, as cron does`))
    }
  }
  return crontabs
}

function isReadByCron(file: string): boolean {
  if (!statSync(file, { throwIfNoEntry: false })?.isFile()) return false

  // In /etc/cron.d, Debian's cron skips names with a dot, like backup.dpkg-old. A user name may contain one.
  return /^[\w-]+$/.test(basename(file)) || findCrontabOwner(file) !== undefined
}

/** A carriage return may be part of a command, so it cannot simply count as a line break. */
async function readCrontab(file: string, io: Io): Promise<string> {
  const crontab = await readText(file, io)
  if (crontab.includes('\n') || !crontab.includes('\r')) return crontab

  const message = `The lines of ${describeFile(file)} end with carriage returns. Convert them with tr '\\r' '\\n'`
  throw new CliError(exitCodes.failure, message)
}

async function readText(file: string, io: Io): Promise<string> {
  const data = await readFileOrInput(file, io)
  return decodeText(data, describeFile(file))
}
