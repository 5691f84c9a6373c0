// Defines the subcommands of `quorate job`. A job says what to execute and when, and a run is one execution
// of it.

import { JobClient, type Permissions, type RunInfo, type RunStatus } from '@quorate/client'
import { CliError, type Command, type Io, Option, wholeNumber } from '@quorate/server/internal/command-line'
import { addConnectionOptions, collect, withClient } from '../connection.ts'
import { jsonHelp } from '../text.ts'
import { addJobAddCommand } from './add.ts'
import { addApplyCommand, addExportCommand, addImportCommand } from './files.ts'
import { followRun } from './follow.ts'
import { noSuchJobError, requireJob, requireLatestRun, requireRun } from './lookup.ts'
import { formatJobDetails, formatJobTable, formatRunTable, warnAboutJobs } from './output.ts'

/** A subcommand that takes only a job's name, and changes that job's state. */
interface ControlCommand {
  readonly name: string
  readonly description: string

  /** Makes the change, and returns a few words that describe the result. */
  readonly apply: (client: JobClient, job: string, io: Io) => Promise<string>
}

const controlCommands: readonly ControlCommand[] = [
  { name: 'pause', description: 'let a job start only by hand', apply: pauseJob },
  { name: 'resume', description: 'resume a paused job', apply: resumeJob },
  { name: 'stop', description: 'stop the runs of a job', apply: stopRuns },
  { name: 'delete', description: 'delete a job and its history, and stop its runs', apply: deleteJob },
]

const defaultHistoryLength = 20

export function addJobCommands(cli: Command, io: Io): void {
  const parent = cli.command('job').description('schedule commands, and see how they ran')

  addJobAddCommand(parent, io)
  addListCommand(parent, io)
  addShowCommand(parent, io)
  addRunCommand(parent, io)
  addHistoryCommand(parent, io)
  addLogsCommand(parent, io)
  for (const control of controlCommands) addControlCommand(parent, control, io)
  addExportCommand(parent, io)
  addApplyCommand(parent, io)

  // `import` works offline, so it is added after the others have received their connection options.
  for (const command of parent.commands) addConnectionOptions(command)
  addImportCommand(parent, io)
}

function addListCommand(parent: Command, io: Io): void {
  parent
    .command('ls')
    .description('list jobs with their next and last times')
    .option('--json', jsonHelp)
    .argument('[prefix]', 'only jobs that start with this', '')
    .action((prefix, { json }, self) =>
      withClient(JobClient, self, io, async (client) => {
        const jobs = await collect(client.list(prefix))
        if (!json) return io.out(formatJobTable(jobs))

        for (const job of jobs) await io.out(JSON.stringify(job))
      }),
    )
}

function addShowCommand(parent: Command, io: Io): void {
  parent
    .command('show')
    .description('print a job, its next times and its last runs')
    .option('--json', jsonHelp)
    .argument('<job>')
    .action((name, { json }, self) =>
      withClient(JobClient, self, io, async (client) => {
        const job = await requireJob(client, name)
        await io.out(json ? JSON.stringify(job) : formatJobDetails(job))
      }),
    )
}

function addRunCommand(parent: Command, io: Io): void {
  const waitHelp = 'print the output, and return the exit code. Ctrl-C does not stop the run'

  parent
    .command('run')
    .description('start a job now')
    .option('--json', jsonHelp)
    .argument('<job>')
    .addOption(new Option('--wait', waitHelp).conflicts('json'))
    .action((job, { json, wait }, self) => {
      async function startJob(client: JobClient): Promise<void> {
        const runIds = await client.run(job)
        if (wait) return waitForRuns(client, runIds, io)

        return io.out(json ? JSON.stringify({ job, runs: runIds }) : `${job}: run ${runIds.join(', ')}`)
      }

      const failoverPermissions: Permissions = { role: 'client', prefixes: { jobs: [job] } }
      return withClient(JobClient, self, io, startJob, wait ? failoverPermissions : undefined)
    })
}

/** Prints the output of each run in turn. If any run fails, the command exits with the highest exit code. */
async function waitForRuns(client: JobClient, runIds: readonly number[], io: Io): Promise<void> {
  const codes: number[] = []
  for (const id of runIds) codes.push(await followRun(client, id, io))

  if (codes.some((code) => code !== 0)) throw new CliError(Math.max(...codes))
}

function addHistoryCommand(parent: Command, io: Io): void {
  parent
    .command('history')
    .description('list the runs of a job, or of all jobs, the newest first')
    .option('--json', jsonHelp)
    .argument('[job]')
    .option('-n, --number <n>', 'list at most N runs', wholeNumber({ min: 1 }), defaultHistoryLength)
    .option('--status <status>', 'only runs with this status, such as failed')
    .option('--text <text>', 'only runs whose output or message contains this')
    .action((job, { json, number: limit, status, text }, self) =>
      withClient(JobClient, self, io, async (client) => {
        const filter = { job, status: status as RunStatus | undefined, text }
        const runs = await collect(client.runs(filter), limit)

        // An empty history is fine, but an unknown job is an error.
        if (runs.length === 0 && job !== undefined) await requireJob(client, job)

        if (!json) return io.out(formatRunTable(runs))
        for (const run of runs) await io.out(JSON.stringify(run))
      }),
    )
}

function addLogsCommand(parent: Command, io: Io): void {
  parent
    .command('logs')
    .description('print the output of a run')
    .argument('<job>')
    .argument(
      '[run]',
      'number of the run; default: the last that has started. Of several nodes, one that failed',
      wholeNumber(),
    )
    .option('-f, --follow', 'go on until the run finishes')
    .action((job, id, { follow }, self) => {
      async function printLogs(client: JobClient): Promise<void> {
        const run =
          id === undefined ? await requireLatestRun(client, job, io) : await requireRun(client, job, id)

        if (follow) {
          await followRun(client, run.id, io)
        } else {
          await printStoredOutput(client, run, io)
        }
      }

      const failoverPermissions: Permissions = { role: 'reader', prefixes: { jobs: [job] } }
      return withClient(JobClient, self, io, printLogs, follow ? failoverPermissions : undefined)
    })
}

async function printStoredOutput(client: JobClient, run: RunInfo, io: Io): Promise<void> {
  if (run.output.start > 0) {
    io.problem(`The first ${run.output.start} characters of the output are no longer kept`)
  }

  const output = await client.output(run.id)
  if (output !== '') await io.write(output)
}

function addControlCommand(parent: Command, { name, description, apply }: ControlCommand, io: Io): void {
  parent
    .command(name)
    .description(description)
    .option('--json', jsonHelp)
    .argument('<job>')
    .action((job, { json }, self) =>
      withClient(JobClient, self, io, async (client) => {
        const result = await apply(client, job, io)
        await io.out(json ? JSON.stringify({ job }) : `${job}: ${result}`)
      }),
    )
}

async function pauseJob(client: JobClient, job: string): Promise<string> {
  await client.pause(job)
  return 'paused'
}

async function resumeJob(client: JobClient, job: string): Promise<string> {
  await client.resume(job)
  return 'resumed'
}

async function stopRuns(client: JobClient, job: string): Promise<string> {
  await requireJob(client, job)

  // Stop the waiting runs first, because they would start as soon as the running ones are gone.
  let stoppedCount = 0
  for (const status of ['waiting', 'running'] as const) {
    const runs = await collect(client.runs({ job, status }))
    for (const { id } of runs) await client.stop(id)
    stoppedCount += runs.length
  }

  return stoppedCount > 0 ? 'stopped' : 'no run to stop'
}

async function deleteJob(client: JobClient, job: string, io: Io): Promise<string> {
  const existed = await client.delete(job)
  if (!existed) throw noSuchJobError(job)

  const relatedJobs = await collect(client.listRelated([job]))
  const dependents = relatedJobs.filter(({ spec }) => spec.after === job)
  warnAboutJobs(dependents, io)
  return 'deleted'
}
