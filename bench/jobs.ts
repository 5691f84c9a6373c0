// Measures how late jobs start when many are due together, and how responsive the web page stays meanwhile.
//
// `start_last_s` is how late the last job starts, and `start_vs_bare` divides that by the time that plain
// shells need to run the same commands. `page_p99_ms` is the 99th percentile of the page's latency while the
// jobs start.
//
// For the `minute_…` rows, the jobs are spread over one minute. All other rows measure a burst, in which they
// are due in the same second. The three nodes share one host here, whereas each of three real hosts would
// only start a third of the jobs, so the `third_…` rows measure a burst of that size.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Bench, Efforts, Row } from '../scripts/bench/bench.ts'
import { startJobService, timeBareShells } from './jobs/processes.ts'
import { StartLog } from './jobs/start-log.ts'
import { BenchmarkCluster, relaxedTokenMs } from './support/bench-cluster.ts'
import type { CallStats } from './support/callers.ts'
import { createDiskFolder } from './support/disk-folder.ts'
import { eventually } from './support/eventually.ts'
import { type LineProgram, schedulingClass } from './support/line-program.ts'
import { median, medianRow, pluck, ratioRow, row } from './support/results.ts'

interface Effort {
  readonly trials: number

  /** Number of jobs that are due in the same minute or second. */
  readonly dueJobs: number

  /** Number of seconds over which the jobs are spread for the `minute_…` rows. */
  readonly spreadS: number

  /** Time between two full bursts. The smaller bursts fall halfway between them. */
  readonly periodMs: number

  /** Duration of one measurement of the page. All jobs of a burst should start within this time. */
  readonly measureMs: number
}

interface Setup {
  readonly cluster: BenchmarkCluster
  readonly client: LineProgram
  readonly startLog: StartLog
  readonly effort: Effort
  progress(line: string): void
}

interface Burst {
  readonly lastDelayS: number
  readonly medianDelayS: number

  /** The page's latency while the jobs start. */
  readonly pageP99Ms: number

  /** The page's latency shortly before the jobs are due. */
  readonly calmPageP99Ms: number
}

const totalJobs = 10_000

/** Time allowed for rescheduling the jobs before the first of them is due. */
const schedulingLeadMs = 10_000

const thorough: Effort = { trials: 7, dueJobs: 500, spreadS: 60, periodMs: 30_000, measureMs: 2000 }
const efforts: Efforts<Effort> = {
  thorough,
  quick: { ...thorough, trials: 2 },
  smoke: { trials: 1, dueJobs: 6, spreadS: 2, periodMs: 10_000, measureMs: 200 },
}

export const bench: Bench = {
  description: `how late ${thorough.dueJobs} of ${totalJobs} jobs start if they are due in the same minute or second`,
  needsCluster: true,

  published: {
    minute_start_last_s: 'delay of the latest of 500 jobs that are due within one minute',
    start_last_s: 'the same if all are due in the same second',
  },

  async run({ effort: effortName, progress }) {
    const effort = efforts[effortName]

    progress('Starting three nodes ...')
    await using cluster = await BenchmarkCluster.start({ corosync: true, tokenMs: relaxedTokenMs })
    const folder = createDiskFolder()
    const startLog = new StartLog(join(folder, 'record'))
    const client = await startJobService(cluster, folder, startLog.command)

    progress(`Adding ${totalJobs} jobs ...`)
    await client.call(`add ${totalJobs}`)

    const setup: Setup = { cluster, client, startLog, effort, progress }
    const minuteRows = await measureMinute(setup)
    const burstRows = await measureBursts(setup)

    return {
      rows: [...minuteRows, ...burstRows],
      versions: { trials: `${effort.trials}`, scheduling: schedulingClass },
    }
  },
}

async function measureMinute(setup: Setup): Promise<Row[]> {
  const { client, progress } = setup
  const { dueJobs, spreadS } = setup.effort

  progress('Waiting for the minute in which jobs are due ...')
  const firstDueMs = roundUp(Date.now(), 1000) + schedulingLeadMs
  await client.call(`spread ${dueJobs} ${firstDueMs} ${spreadS}`)

  // A job that was scheduled too late would not be due for another hour.
  if (Date.now() >= firstDueMs) {
    throw new Error('Scheduling the jobs took too long: the first are already due. Repeat the benchmark')
  }

  const pageP99Ms = await measurePageP99Ms(client, firstDueMs, 1000 * spreadS)
  const dueTimesMs = Array.from({ length: spreadS }, (_, second) => firstDueMs + 1000 * second)
  const delaysS = await waitForStarts(setup, dueJobs, dueTimesMs)

  return [row('minute_start_last_s', Math.max(...delaysS), 's'), row('minute_page_p99_ms', pageP99Ms, 'ms')]
}

async function measureBursts(setup: Setup): Promise<Row[]> {
  const { cluster, client, startLog, progress } = setup
  const { trials, dueJobs, periodMs } = setup.effort

  const thirdOfJobs = Math.ceil(dueJobs / 3)
  await client.call(`gather ${dueJobs} ${thirdOfJobs} ${periodMs / 1000}`)

  progress('Warming up ...')
  await measureNextBurst(setup, dueJobs)

  const fullBursts: Burst[] = []
  const smallBursts: Burst[] = []
  const bareShellsS: number[] = []
  for (let trial = 1; trial <= trials; trial++) {
    progress(`Trial ${trial} of ${trials} ...`)
    fullBursts.push(await measureNextBurst(setup, dueJobs))
    smallBursts.push(await measureNextBurst(setup, thirdOfJobs, periodMs / 2))
    bareShellsS.push(await timeBareShells(cluster, startLog.command, dueJobs))
  }

  return [
    medianRow('third_start_last_s', pluck(smallBursts, 'lastDelayS'), 's'),
    medianRow('third_page_p99_ms', pluck(smallBursts, 'pageP99Ms'), 'ms'),
    medianRow('start_last_s', pluck(fullBursts, 'lastDelayS'), 's'),
    ratioRow('start_vs_bare', pluck(fullBursts, 'lastDelayS'), bareShellsS),
    medianRow('start_p50_s', pluck(fullBursts, 'medianDelayS'), 's'),
    medianRow('page_p99_ms', pluck(fullBursts, 'pageP99Ms'), 'ms'),
    medianRow('page_calm_p99_ms', pluck([...fullBursts, ...smallBursts], 'calmPageP99Ms'), 'ms'),
  ]
}

/** Measures a burst of `count` jobs, which are due `offsetMs` into each period. */
async function measureNextBurst(setup: Setup, count: number, offsetMs = 0): Promise<Burst> {
  const { periodMs, measureMs } = setup.effort

  // Choose the first burst that leaves enough time to measure the page beforehand.
  const leadMs = 2 * measureMs
  const dueMs = roundUp(Date.now() + leadMs - offsetMs, periodMs) + offsetMs

  const calmPageP99Ms = await measurePageP99Ms(setup.client, dueMs - leadMs, measureMs)
  const pageP99Ms = await measurePageP99Ms(setup.client, dueMs, measureMs)
  const delaysS = await waitForStarts(setup, count, [dueMs])

  return { calmPageP99Ms, pageP99Ms, lastDelayS: Math.max(...delaysS), medianDelayS: median(delaysS) }
}

/** Sleeps until `startMs`, and then measures the page's latency. */
async function measurePageP99Ms(client: LineProgram, startMs: number, durationMs: number): Promise<number> {
  await sleep(startMs - Date.now())

  const { p99Us } = await client.call<CallStats>(`measurePage ${durationMs}`)
  return p99Us / 1000
}

/** Waits for the `count` jobs due at the given times, and returns how many seconds late each started. */
async function waitForStarts(
  { client, startLog }: Setup,
  count: number,
  dueTimesMs: readonly number[],
): Promise<number[]> {
  try {
    return await eventually('all jobs to start', async () => {
      const delaysS = dueTimesMs.flatMap((dueMs) => startLog.readDelaysS(dueMs))
      if (delaysS.length !== count) throw new Error(`${delaysS.length} of ${count} jobs have started`)
      return delaysS
    })
  } catch (error) {
    const runs = await client.call<string[]>('unsuccessful')
    throw new Error(`${(error as Error).message}. Unsuccessful runs:\n${runs.join('\n')}`)
  }
}

function roundUp(value: number, step: number): number {
  return Math.ceil(value / step) * step
}
