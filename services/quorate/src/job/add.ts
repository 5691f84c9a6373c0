// Defines `quorate job add`, which builds a job's specification from command-line options.

import { JobClient, type JobSpec } from '@quorate/client'
import { jobSpec } from '@quorate/jobs/internal/spec'
import {
  CliError,
  type Command,
  InvalidArgumentError,
  type Io,
  Option,
  quote,
  UsageError,
  wholeNumber,
} from '@quorate/server/internal/command-line'
import { withClient } from '../connection.ts'
import { exitCodes } from '../errors.ts'
import { jsonHelp } from '../text.ts'
import { requireJob } from './lookup.ts'
import { formatJobTable, formatNextTimes, warnAboutJobs } from './output.ts'
import { formatIssues } from './yaml.ts'

/** The options that set a field of the job. Each has the same name as its field. */
const fieldOptions = [
  new Option('--cron <times>', "minute, hour, day, month and weekday, such as '0 2 * * *'"),
  new Option('--time-zone <zone>', 'time zone of --cron, such as Europe/Berlin; default: UTC'),
  new Option('--every <duration>', 'time between two starts, such as 10m'),
  new Option('--at <time>', 'start once, at a time such as 2027-01-01T02:00:00Z'),
  new Option('--after <job>', "start after this job, or after any other job ('*')"),
  new Option('--on <event>', 'what must have happened to the job of --after; default: success').choices(
    jobSpec.shape.on.unwrap().options,
  ),
  new Option('--user <name>', 'user who runs COMMAND, if the nodes permit it'),
  new Option(
    '--directory <path>',
    'working directory of COMMAND, as an absolute path; default: home of the user',
  ),
  new Option('--env <name=value>', 'environment variable; repeat the option for each').argParser(addVariable),
  new Option(
    '--env-files <name=path>',
    'secret environment variable, from a file on the node; repeat the option for each',
  ).argParser(addVariable),
  new Option('--nodes <which>', 'run on any node, or on every node; default: any').choices(
    jobSpec.shape.nodes.unwrap().options,
  ),
  new Option('--tag <tag>', 'run only on nodes with this tag'),
  new Option('--lock <lock>', 'hold this lock while COMMAND runs'),
  new Option(
    '--overlap <policy>',
    'what to do if the last run has not finished; default: skip (with --after: allow; with --at: wait)',
  ).choices(jobSpec.shape.overlap.unwrap().options),
  new Option(
    '--missed <policy>',
    'what to do about times missed while the service was down; default: once',
  ).choices(jobSpec.shape.missed.unwrap().options),
  new Option('--retries <n>', 'try N times again after a failure; default: 0 (alerts: 10)').argParser(
    wholeNumber(),
  ),
  new Option(
    '--retry-after <duration>',
    'time before the first retry, doubled for each further one; default: 10s',
  ),
  new Option('--timeout <duration>', 'kill COMMAND after this time; default: 1d'),
  new Option('--when-lost <policy>', 'what to do if the node of a run dies; default: retry').choices(
    jobSpec.shape.whenLost.unwrap().options,
  ),
  new Option('--overdue-after <duration>', 'the job is overdue if no run has succeeded for this long'),
]

/** The fields that have no option, and can only be set with `quorate job apply`. */
const fileOnlyFields = Object.keys(jobSpec.shape).filter(
  (field) => field !== 'command' && fieldOptions.every((option) => option.attributeName() !== field),
)

const notes = `
To use pipes or variables, put the whole COMMAND in single quotes: -- 'pg_dump | gzip > /backup/db.gz'
--on broken: the job of --after has failed for the first time since its last success.
--on recovered: the job of --after has succeeded after a failure, or after it was overdue.
A job with any --on except success is an alert. $QUORATE_CAUSE_TEXT tells its COMMAND what has happened.
Without --cron, --every, --at and --after, the job runs only by hand.
Other fields need a file (see quorate job apply --help): ${fileOnlyFields.join(' ')}`

export function addJobAddCommand(parent: Command, io: Io): void {
  const command = parent
    .command('add')
    .description('schedule COMMAND')
    .option('--json', jsonHelp)
    .usage('[options] <job> -- <command...>')
    .argument('<job>', 'name of the job')
    .argument('<command...>', 'command with its arguments, after --')
    .option('--replace', 'replace the job if it exists')
    .addHelpText('after', notes)
    .action(async (name, commandWords, { json, replace }, self) => {
      const spec = parseSpec(self.opts(), commandWords)

      await withClient(JobClient, self, io, async (client) => {
        if (!replace && (await client.get(name)) !== null) {
          throw new CliError(exitCodes.conflict, `The job '${name}' exists. To replace it, add --replace`)
        }
        await client.put(name, spec, { condition: replace ? 'any' : 'absent' })

        const job = await requireJob(client, name)
        if (json) {
          await io.out(JSON.stringify(job))
        } else {
          await io.out(formatJobTable([job]))
          if (job.next.length > 0) await io.out(formatNextTimes(job.next))
        }
        warnAboutJobs([job], io)
      })
    })

  for (const option of fieldOptions) command.addOption(option)
}

/** @throws {UsageError} if the options do not describe a valid job */
function parseSpec(options: object, commandWords: readonly string[]): JobSpec {
  const fields = Object.entries(options).filter(([name]) => name in jobSpec.shape)

  // A single word is taken as a complete shell command, so that it can contain pipes and variables.
  const command = commandWords.length === 1 ? commandWords[0] : quote(commandWords)

  const { data: spec, error } = jobSpec.safeParse({ ...Object.fromEntries(fields), command })
  if (error !== undefined) throw new UsageError(formatIssues(error).join('\n'))
  return spec
}

/** Parses one `NAME=VALUE` of a repeatable option, and adds it to the earlier ones. */
function addVariable(text: string, variables: Readonly<Record<string, string>> = {}): Record<string, string> {
  const [, name, value = ''] = /^([A-Za-z_]\w*)=(.*)$/s.exec(text) ?? []
  if (name === undefined || name === '__proto__') {
    throw new InvalidArgumentError('It must be like NAME=VALUE, and NAME must not be __proto__.')
  }

  return { ...variables, [name]: value }
}
