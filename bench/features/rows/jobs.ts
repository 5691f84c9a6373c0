// Jobs and their runs. The jobs have handlers, so that no cell measures how long it takes to start a shell.

import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import type { JobSpec } from '@quorate/client'
import { repeatConcurrently } from '../../support/callers.ts'
import { sampleText } from '../../support/sample-text.ts'
import {
  action,
  cells,
  checkCount,
  cli,
  type Feature,
  type Fixture,
  http,
  httpAndClient,
  operation,
  type Setting,
  scratchPath,
} from '../feature.ts'
import { countPages } from '../interfaces/api.ts'
import { readAndClose } from '../interfaces/streams.ts'
import { sampleName, sampleValue, times } from '../sample-data.ts'
import type { Site } from '../sites.ts'
import { changingCell, type Watched } from '../watch-cells.ts'

const poolSize = 32
const callers = 8

/** Returns a job that is practically never due, and whose runs print `outputLength` characters. */
export function yearlyJob(index: number, outputLength = 200): JobSpec {
  const cron = `${index % 60} ${index % 24} 29 2 *`
  return { cron, handler: 'print', input: outputLength, overlap: 'allow', description: sampleValue(index) }
}

/** Performs the site's jobs until the driver exits. */
export function startWorker({ jobs }: Site): void {
  void jobs.work({
    print: ({ input, log }) => log(sampleText(input)),
    hang: ({ signal }) => once(signal, 'abort'),
  })
}

/** Starts a job, waits until its run has succeeded, and returns the run's id. */
export async function runToEnd({ jobs }: Site, job: string): Promise<number> {
  const [run] = (await jobs.run(job)) as [number]

  for await (const event of jobs.follow(run)) {
    if (event.type === 'end' && event.run.status !== 'succeeded') throw new Error(JSON.stringify(event.run))
  }
  return run
}

function deleteAfterwards({ site, prefix, defer }: Setting): void {
  defer(async () => {
    const names: string[] = []
    for await (const { name } of site.jobs.list(prefix)) names.push(name)
    await repeatConcurrently(names.length, callers, (index) => site.jobs.delete(names[index] as string))
  })
}

async function createJobs(setting: Setting, count: number, toSpec = yearlyJob): Promise<string[]> {
  const names = times(count, (index) => setting.prefix + sampleName(index))
  await repeatConcurrently(count, callers, (index) =>
    setting.site.jobs.put(names[index] as string, toSpec(index)),
  )
  deleteAfterwards(setting)
  return names
}

/** An existing job, with a new spec for it. */
const existingJob: Fixture<{ job: string; spec: JobSpec }> = async (setting) => {
  const names = await createJobs(setting, poolSize)
  return (index) => ({ job: names[index % poolSize] as string, spec: yearlyJob(poolSize + index) })
}

/** An existing job, and whether it is its turn to be paused. */
const pausableJob: Fixture<{ job: string; paused: boolean }> = async (setting) => {
  const names = await createJobs(setting, poolSize)
  return (index) => ({
    job: names[index % poolSize] as string,
    paused: Math.floor(index / poolSize) % 2 === 0,
  })
}

const existingRange: Fixture<{ prefix: string; count: number }> = async (setting) => {
  await createJobs(setting, setting.work)
  return () => ({ prefix: setting.prefix, count: setting.work })
}

const disposableJob: Fixture<string> =
  async ({ site, prefix }) =>
  async (index) => {
    await site.jobs.put(prefix + sampleName(index), yearlyJob(index))
    return prefix + sampleName(index)
  }

/** A job with `work` ended runs. */
const jobWithRuns: Fixture<{ job: string; count: number }> = async (setting) => {
  const { site, work } = setting
  const [job = ''] = await createJobs(setting, 1, (index) => ({ ...yearlyJob(index), keepRuns: work }))
  await repeatConcurrently(work, callers, () => runToEnd(site, job))
  return () => ({ job, count: work })
}

/** An ended run with `work` characters of output. */
const endedRun: Fixture<{ job: string; run: number }> = async (setting) => {
  const [job = ''] = await createJobs(setting, 1, (index) => yearlyJob(index, setting.work))
  const run = await runToEnd(setting.site, job)
  return () => ({ job, run })
}

const openRun: Fixture<{ job: string; run: number }> = async (setting) => {
  const names = await createJobs(setting, poolSize, () => ({ handler: 'hang', overlap: 'allow' }))
  return async (index) => {
    const job = names[index % poolSize] as string
    const [run] = (await setting.site.jobs.run(job)) as [number]
    return { job, run }
  }
}

/** A function that starts a job and performs the run, as an application does without our client. */
const httpWorker: Fixture<() => Promise<void>> = async (setting) => {
  const api = setting.site.http
  const handler = `${setting.prefix}handler`
  const [job = ''] = await createJobs(setting, 1, () => ({ handler, overlap: 'allow' }))
  const assignments = await api.startWatch('POST', 'watches/jobs/attempts', { handlers: [handler] })
  setting.defer(() => assignments.return(null))

  return () => async () => {
    await api.call('commands/jobs/run', { job })
    const { value } = await assignments.next()

    const { run, token, node } = value.run
    await api.call('commands/jobs/renewAttempt', { run, token, node })
    await api.call('commands/jobs/endAttempt', { run, token, node, ok: true, output: sampleText(200) })
    await readAndClose(api.watch('watches/jobs/output', { run }), 1, ({ type }) => (type === 'end' ? 1 : 0))
  }
}

function writeFile({ site, prefix }: Setting, content: string): string {
  const path = scratchPath({ site, prefix })
  writeFileSync(path, content)
  return path
}

/** A file with `work` jobs, each of which differs from the service's. */
const jobFile: Fixture<string> = async (setting) => {
  const names = await createJobs(setting, setting.work)
  const exported = await setting.site.cli.run(['job', 'export', setting.prefix])
  checkCount(exported.split('handler: print').length - 1, names.length)

  return (index) => writeFile(setting, exported.replaceAll('input: 200', `input: ${index}`))
}

const crontab: Fixture<string> = async (setting) => {
  const lines = times(
    setting.work,
    (index) => `${index % 60} ${index % 24} * * * /opt/${sampleName(index)} --all\n`,
  )
  const path = writeFile(setting, lines.join(''))
  return () => path
}

async function watchedJobs(setting: Setting): Promise<Watched> {
  const [job = ''] = await createJobs(setting, 1)
  return { initialItems: 1, change: (index) => setting.site.jobs.put(job, yearlyJob(index + 1)) }
}

export const jobFeatures: readonly Feature[] = [
  {
    name: 'jobs.put',
    cells: cells(
      existingJob,
      action('client', 'commands/jobs/put', ({ job, spec }, { jobs }) => jobs.put(job, spec)),
      http('commands/jobs/put', (input) => input),
      cli('job add', ({ job, spec }) => [job, '--replace', '--cron', `${spec.cron}`, '--', 'true']),
    ),
  },
  {
    name: 'jobs.check',
    cells: cells(
      existingJob,
      operation('queries/jobs/checkChange', (input) => input),
    ),
  },
  {
    name: 'jobs.delete',
    cells: cells(
      disposableJob,
      operation('commands/jobs/delete', (job) => ({ job })),
      cli('job delete', (job) => [job]),
    ),
  },
  {
    name: 'jobs.pause',
    cells: cells(
      pausableJob,
      operation('commands/jobs/pause', (input) => input),
      action('cli', ['job pause', 'job resume'], ({ job, paused }, site) =>
        site.cli.run(['job', paused ? 'pause' : 'resume', job]),
      ),
    ),
  },
  {
    name: 'jobs.run',
    callers: 1,
    cells: [
      ...cells(
        existingJob,
        action(
          'client',
          [
            'commands/jobs/run',
            'watches/jobs/attempts',
            'commands/jobs/renewAttempt',
            'commands/jobs/endAttempt',
          ],
          ({ job }, site) => runToEnd(site, job),
        ),
        cli('job run', ({ job }) => [job, '--wait']),
      ),
      ...cells(
        httpWorker,
        action(
          'http',
          [
            'commands/jobs/run',
            'watches/jobs/attempts',
            'commands/jobs/renewAttempt',
            'commands/jobs/endAttempt',
          ],
          (run) => run(),
        ),
      ),
    ],
  },
  {
    name: 'jobs.stop',
    callsMax: 64,
    cells: cells(
      openRun,
      operation('commands/jobs/stop', ({ run }) => ({ run })),
      cli('job stop', ({ job }) => [job]),
    ),
  },
  {
    name: 'jobs.get',
    cells: cells(
      existingJob,
      operation('queries/jobs/get', ({ job }) => ({ job })),
      cli('job show', ({ job }) => [job]),
    ),
  },
  {
    name: 'jobs.list',
    work: 20,
    cells: cells(
      existingRange,
      httpAndClient('queries/jobs/list', async ({ prefix, count }, api) =>
        checkCount(await countPages(api, 'queries/jobs/list', { prefix }), count),
      ),
      cli('job ls', ({ prefix }) => [prefix]),
    ),
  },
  {
    name: 'jobs.runs',
    work: 20,
    cells: cells(
      jobWithRuns,
      httpAndClient('queries/jobs/runs', async ({ job, count }, api) =>
        checkCount(await countPages(api, 'queries/jobs/runs', { job }), count),
      ),
      cli('job history', ({ job, count }) => [job, '--number', `${count}`]),
    ),
  },
  {
    name: 'jobs.get-run',
    cells: cells(
      endedRun,
      operation('queries/jobs/getRun', ({ run }) => ({ run })),
    ),
  },
  {
    name: 'jobs.output',
    work: 3_000,
    cells: cells(
      endedRun,
      operation('queries/jobs/output', ({ run }) => ({ run })),
      cli('job logs', ({ job }) => [job]),
    ),
  },
  {
    name: 'jobs.follow',
    work: 3_000,
    cells: cells(
      endedRun,
      httpAndClient('watches/jobs/output', ({ run }, api) =>
        readAndClose(api.watch('watches/jobs/output', { run }), 2),
      ),
    ),
  },
  {
    name: 'jobs.schedule',
    work: 20,
    cells: cells(
      async ({ work }) =>
        () => ({ limit: work, untilMs: Date.now() + 5 * 366 * 86_400_000 }),
      operation('queries/jobs/schedule', (input) => input),
    ),
  },
  {
    name: 'jobs.totals',
    isAllDataWork: true,
    cells: cells(
      async () => () => undefined,
      operation('queries/jobs/totals', (input) => input),
    ),
  },
  {
    name: 'jobs.watch-change',
    work: 10,
    callers: 1,
    cells: (['client', 'http'] as const).map((via) =>
      changingCell(watchedJobs, {
        via,
        covers: ['watches/jobs/changes'],
        open: ({ site }) => site[via].watch('watches/jobs/changes'),
      }),
    ),
  },
  {
    name: 'jobs.export',
    work: 20,
    cells: cells(
      existingRange,
      cli('job export', ({ prefix }) => [prefix]),
    ),
  },
  {
    name: 'jobs.apply',
    work: 20,
    callsMax: 1,
    cells: cells(
      jobFile,
      cli('job apply', (path) => ['--yes', path]),
    ),
  },
  {
    name: 'jobs.import',
    work: 20,
    cells: cells(
      crontab,
      cli('job import', (path) => ['crontab', path, '--user', 'backup']),
    ),
  },
]
