// `quorate job`: schedules commands, and shows how they ran.

import { JobClient, type RunInfo, type RunStatus } from '@quorate/client'
import { jobSpec } from '@quorate/jobs/internal/spec'
import type { Io } from '@quorate/server/internal/command-line'
import {
  CliError,
  type Command,
  InvalidArgumentError,
  Option,
  quote,
  UsageError,
  wholeNumber,
} from '@quorate/server/internal/command-line'
import { addConnectionOptions, collect, withClient } from '../connection.ts'
import { exportAndApply, importCommand } from './files.ts'
import { follow } from './follow.ts'
import { detailsText, jobsText, nextTimesText, runsText, warnAbout } from './output.ts'
import { problemsOf } from './yaml.ts'

/** Options of `add`. Each is named like a field of a job. */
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
  new Option('--directory <path>', 'working directory of COMMAND; default: home of the user'),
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

const fileFields = Object.keys(jobSpec.shape).filter(
  (field) => field !== 'command' && fieldOptions.every((option) => option.attributeName() !== field),
)

const addNotes = `
To use pipes or variables, put the whole COMMAND in single quotes: -- 'pg_dump | gzip > /backup/db.gz'
--on broken: the job of --after has failed for the first time since its last success.
--on recovered: the job of --after has succeeded after a failure, or after it was overdue.
A job with any --on except success is an alert. $QUORATE_CAUSE_TEXT tells its COMMAND what has happened.
Without --cron, --every, --at and --after, the job runs only by hand.
Other fields need a file (see quorate job apply --help): ${fileFields.join(' ')}`

function addVariable(text: string, others: Readonly<Record<string, string>> = {}): Record<string, string> {
  const [, name, value = ''] = /^(?!__proto__=)([A-Za-z_]\w*)=(.*)$/s.exec(text) ?? []
  if (name === undefined) {
    throw new InvalidArgumentError('It must be like NAME=VALUE, and NAME must not be __proto__.')
  }
  return { ...others, [name]: value }
}

export function jobCommands(cli: Command, io: Io): void {
  const group = cli.command('job').description('schedule commands, and see how they ran')
  const command = (name: string, description: string) =>
    group.command(name).description(description).option('--json', 'print one JSON object per line')

  const add = command('add', 'schedule COMMAND')
    .usage('[options] <job> -- <command...>')
    .argument('<job>', 'name of the job')
    .argument('<command...>', 'command with its arguments, after --')
    .option('--replace', 'replace the job if it exists')
    .addHelpText('after', addNotes)
    .action(async (name, words, { json, replace }, self) => {
      const fields = Object.entries(self.opts()).filter(([field]) => field in jobSpec.shape)
      const line = words.length === 1 ? words[0] : quote(words)
      const { data: spec, error } = jobSpec.safeParse({ ...Object.fromEntries(fields), command: line })
      if (error !== undefined) throw new UsageError(problemsOf(error).join('\n'))
      await withClient(JobClient, self, io, async (client) => {
        if (!replace && (await client.get(name)) !== null) {
          throw new CliError(4, `The job '${name}' exists. To replace it, add --replace`)
        }
        await client.put(name, spec, { condition: replace ? 'any' : 'absent' })
        const job = (await client.get(name)) ?? missing(name)
        await io.out(json ? JSON.stringify(job) : jobsText([job]))
        if (!json && job.next.length > 0) await io.out(nextTimesText(job.next))
        warnAbout([job], io)
      })
    })
  for (const option of fieldOptions) add.addOption(option)

  command('ls', 'list jobs with their next and last times')
    .argument('[prefix]', 'only jobs that start with this', '')
    .action((prefix, { json }, self) =>
      withClient(JobClient, self, io, async (client) => {
        const jobs = await collect(client.list(prefix))
        if (!json) await io.out(jobsText(jobs))
        else for (const job of jobs) await io.out(JSON.stringify(job))
      }),
    )

  command('show', 'print a job, its next times and its last runs')
    .argument('<job>')
    .action((name, { json }, self) =>
      withClient(JobClient, self, io, async (client) => {
        const job = (await client.get(name)) ?? missing(name)
        await io.out(json ? JSON.stringify(job) : detailsText(job))
      }),
    )

  command('run', 'start a job now')
    .argument('<job>')
    .addOption(
      new Option(
        '--wait',
        'print the output, and return the exit code. Ctrl-C does not stop the run',
      ).conflicts('json'),
    )
    .action((name, { json, wait }, self) =>
      withClient(
        JobClient,
        self,
        io,
        async (client) => {
          const runs = await client.run(name)
          if (!wait) {
            return io.out(json ? JSON.stringify({ job: name, runs }) : `${name}: run ${runs.join(', ')}`)
          }
          const codes = []
          for (const run of runs) codes.push(await follow(client, run, io))
          if (codes.some((code) => code !== 0)) throw new CliError(Math.max(...codes))
        },
        wait && { role: 'client', prefixes: { jobs: [name] } },
      ),
    )

  command('history', 'list the runs of a job, or of all jobs, the newest first')
    .argument('[job]')
    .option('-n, --number <n>', 'list at most N runs', wholeNumber({ min: 1 }), 20)
    .option('--status <status>', 'only runs with this status, such as failed')
    .option('--text <text>', 'only runs whose output or message contains this')
    .action((job, { json, number, status, text }, self) =>
      withClient(JobClient, self, io, async (client) => {
        const runs = await collect(
          client.runs({ job, status: status as RunStatus | undefined, text }),
          number,
        )
        if (runs.length === 0 && job !== undefined && (await client.get(job)) === null) missing(job)
        if (!json) await io.out(runsText(runs))
        else for (const run of runs) await io.out(JSON.stringify(run))
      }),
    )

  group
    .command('logs')
    .description('print the output of a run')
    .argument('<job>')
    .argument(
      '[run]',
      'number of the run; default: the last that has started. Of several nodes, one that failed',
      wholeNumber(),
    )
    .option('-f, --follow', 'go on until the run finishes')
    .action((job, id, { follow: isFollowed }, self) =>
      withClient(
        JobClient,
        self,
        io,
        async (client) => {
          const run = await (id === undefined ? findLastRun(client, job, io) : findRun(client, job, id))
          if (isFollowed) return void (await follow(client, run.id, io))
          if (run.output.start > 0) {
            io.problem(`The first ${run.output.start} characters of the output are no longer kept`)
          }
          const text = await client.output(run.id)
          if (text !== '') await io.write(text)
        },
        isFollowed && { role: 'reader', prefixes: { jobs: [job] } },
      ),
    )

  const change = (name: string, description: string, make: Change): void => {
    command(name, description)
      .argument('<job>')
      .action((job, { json }, self) =>
        withClient(JobClient, self, io, async (client) => {
          const result = await make(client, job)
          await io.out(json ? JSON.stringify({ job }) : `${job}: ${result}`)
        }),
      )
  }
  change('pause', 'let a job start only by hand', async (client, job) => {
    await client.pause(job)
    return 'paused'
  })
  change('resume', 'resume a paused job', async (client, job) => {
    await client.resume(job)
    return 'resumed'
  })
  change('stop', 'stop the runs of a job', async (client, job) => {
    if ((await client.get(job)) === null) missing(job)
    let result = 'no run to stop'
    // First stop the runs that wait: they would start as soon as the running ones have ended.
    for (const status of ['waiting', 'running'] as const) {
      for (const { id } of await collect(client.runs({ job, status }))) {
        await client.stop(id)
        result = 'stopped'
      }
    }
    return result
  })
  change('delete', 'delete a job and its history, and stop its runs', async (client, job) => {
    if (!(await client.delete(job))) missing(job)
    const dependents = (await collect(client.list())).filter(({ spec }) => spec.after === job)
    warnAbout(dependents, io)
    return 'deleted'
  })

  exportAndApply(group, io)
  for (const each of group.commands) addConnectionOptions(each)
  importCommand(group, io)
}

/** Returns the result in words. */
type Change = (client: JobClient, job: string) => Promise<string>

const missing = (job: string): never => {
  throw new CliError(3, `There is no job '${job}'`)
}

async function findRun(client: JobClient, job: string, id: number): Promise<RunInfo> {
  const run = await client.getRun(id)
  if (run?.job === job) return run
  if ((await client.get(job)) === null) missing(job)
  throw new CliError(3, `'${job}' has no run ${id}`)
}

/**
 * Returns the job's latest run that has started. If the job runs on every node, prefers the worst, and names
 * it.
 */
async function findLastRun(client: JobClient, job: string, io: Io): Promise<RunInfo> {
  const { spec, last, runs } = (await client.get(job)) ?? missing(job)
  const run = [...(last === null ? [] : [last]), ...runs].find(({ startedMs }) => startedMs !== null)
  if (run === undefined) throw new CliError(3, `No run of '${job}' has started`)
  if (spec.nodes === 'every') {
    io.problem(
      `Run ${run.id} on node ${run.node}: ${run.status}. "quorate job history" lists those of the other nodes`,
    )
  }
  return run
}
