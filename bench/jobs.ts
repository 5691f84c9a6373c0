// Measures how late jobs start if many are due in the same minute or second, and how long a page waits
// meanwhile.
//
// Each job's command appends its start time to a file. `start_last_s` is how late the last command starts.
// `start_vs_bare` divides this by the time that plain shells need to run the same commands. `page_p99_ms` is
// the 99th percentile of the time that a page waits for an answer while the jobs start.
//
// In the rows `minute_…`, the jobs are spread over one minute. In the other rows, they are due in the same
// second. The three nodes of this bench share the processors of one host. On three hosts, each host would
// start only a third of the jobs. So the rows `third_…` measure a third of the jobs.

import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Bench, Efforts } from '../scripts/bench/bench.ts'
import { BenchCluster, patientTokenMs } from './support/bench-cluster.ts'
import type { Measured } from './support/callers.ts'
import { diskFolder } from './support/disk-folder.ts'
import { eventually } from './support/eventually.ts'
import { figure, quantile, ratio } from './support/figures.ts'
import {
  LineProgram,
  quorateCommand,
  realTime,
  schedulingClass,
  sourceCommand,
} from './support/line-program.ts'

const jobs = 10_000

interface Effort {
  readonly trials: number
  /** Number of jobs that are due in the same minute or second. */
  readonly due: number
  /** Number of seconds over which the jobs of `minute_…` are spread. */
  readonly spreadS: number
  /**
   * Time between two starts of a job. The jobs of `third_…` are due halfway between the starts of the others.
   */
  readonly everyMs: number
  /** Duration of one measurement of the page. All jobs that are due should start within this time. */
  readonly measureMs: number
}

const thorough: Effort = { trials: 7, due: 500, spreadS: 60, everyMs: 30_000, measureMs: 2000 }
const efforts: Efforts<Effort> = {
  thorough,
  quick: { ...thorough, trials: 2 },
  smoke: { trials: 1, due: 6, spreadS: 2, everyMs: 10_000, measureMs: 200 },
}

const port = 8090

export const bench: Bench = {
  description: `how late ${thorough.due} of ${jobs} jobs start if they are due in the same minute or second`,
  needsCluster: true,
  async run({ effort, progress }) {
    const { trials, due, spreadS, everyMs, measureMs } = efforts[effort]
    const third = Math.ceil(due / 3)
    progress('Starting three nodes ...')
    await using cluster = await BenchCluster.start({ corosync: true, tokenMs: patientTokenMs })
    const folder = diskFolder()
    const record = join(folder, 'record')
    writeFileSync(record, '')
    const command = `read -r uptime _ </proc/uptime; echo "$QUORATE_DUE $QUORATE_JOB $uptime" >>${record}`
    const nodes = await startNodes(cluster, folder)
    const client = await startClient(cluster, command, operatorSocket(folder, 1))
    await client.call('begin')
    lowerPriority(nodes)
    progress(`Adding ${jobs} jobs ...`)
    await client.call(`add ${jobs}`)
    /** Measures the page from `atMs` on. Returns the 99th percentile of its waits, in milliseconds. */
    const measurePage = async (atMs: number, forMs = measureMs): Promise<number> => {
      await sleep(atMs - Date.now())
      return (await client.call<Measured>(`measurePage ${forMs}`)).p99Us / 1000
    }
    /**
     * Waits until `count` jobs have started that were due at one of these times. Returns how late they were.
     */
    const untilStarted = async (count: number, dueMs: readonly number[]): Promise<number[]> => {
      const look = async (): Promise<number[]> => {
        const startsS = dueMs.flatMap((eachMs) => startsIn(record, eachMs))
        if (startsS.length !== count) throw new Error(`${startsS.length} of ${count} jobs have started`)
        return startsS
      }
      try {
        return await eventually('all jobs to start', look)
      } catch (error) {
        const runs = await client.call<string[]>('unsuccessful')
        throw new Error(`${(error as Error).message}. Runs without success:\n${runs.join('\n')}`)
      }
    }

    progress('Waiting for the minute in which jobs are due ...')
    const minuteMs = Math.ceil(Date.now() / 1000) * 1000 + 10_000
    await client.call(`spread ${due} ${minuteMs} ${spreadS}`)
    // These jobs must be rescheduled before the minute begins. A job that misses its time is next due an hour
    // later.
    if (Date.now() >= minuteMs) {
      throw new Error('Scheduling the jobs took too long: the first are already due. Repeat the benchmark')
    }
    const minutePageMs = await measurePage(minuteMs, 1000 * spreadS)
    const secondsMs = Array.from({ length: spreadS }, (_, second) => minuteMs + 1000 * second)
    const minuteStartsS = await untilStarted(due, secondsMs)

    await client.call(`gather ${due} ${third} ${everyMs / 1000}`)
    /**
     * Waits until `count` jobs have started. Measures the page before the jobs are due, and while they start.
     */
    const measure = async (count: number, delayMs: number): Promise<Burst> => {
      const dueMs = Math.ceil((Date.now() + 2 * measureMs - delayMs) / everyMs) * everyMs + delayMs
      const calmMs = await measurePage(dueMs - 2 * measureMs)
      const pageMs = await measurePage(dueMs)
      const startsS = await untilStarted(count, [dueMs])
      return { calmMs, pageMs, lastS: Math.max(...startsS), medianS: quantile(startsS, 0.5) }
    }
    progress('Warming up ...')
    await measure(due, 0)
    const all: Burst[] = []
    const thirds: Burst[] = []
    const bareS: number[] = []
    for (let trial = 1; trial <= trials; trial++) {
      progress(`Trial ${trial} of ${trials} ...`)
      all.push(await measure(due, 0))
      thirds.push(await measure(third, everyMs / 2))
      bareS.push(await startBare(cluster, command, due))
    }
    const valuesOf = (bursts: readonly Burst[], name: keyof Burst): number[] =>
      bursts.map((burst) => burst[name])
    const rows = [
      figure('minute_start_last_s', [Math.max(...minuteStartsS)], 's'),
      figure('minute_page_p99_ms', [minutePageMs], 'ms'),
      figure('third_start_last_s', valuesOf(thirds, 'lastS'), 's'),
      figure('third_page_p99_ms', valuesOf(thirds, 'pageMs'), 'ms'),
      figure('start_last_s', valuesOf(all, 'lastS'), 's'),
      ratio('start_vs_bare', valuesOf(all, 'lastS'), bareS),
      figure('start_p50_s', valuesOf(all, 'medianS'), 's'),
      figure('page_p99_ms', valuesOf(all, 'pageMs'), 'ms'),
      figure('page_calm_p99_ms', valuesOf([...all, ...thirds], 'calmMs'), 'ms'),
    ]
    return { rows, versions: { trials: `${trials}`, scheduling: schedulingClass } }
  },
}

/** Starts of jobs that were due at the same time. */
interface Burst {
  /** How late the last command has started. */
  readonly lastS: number
  /** Median of how late the commands have started. */
  readonly medianS: number
  /** 99th percentile of the page's waits while the jobs start. */
  readonly pageMs: number
  /** 99th percentile of the page's waits before the jobs are due. */
  readonly calmMs: number
}

const operatorSocket = (folder: string, nodeid: number): string => join(folder, `operator-${nodeid}`)

/** Starts `quorate serve` on three nodes. */
async function startNodes(cluster: BenchCluster, folder: string): Promise<LineProgram[]> {
  const options = ['serve', '--host', '0.0.0.0', '--insecure', '--port', `${port}`, '--job-kinds', 'command']
  const nodes = cluster.servers.map((node) => {
    const own = ['--storage', join(folder, `node-${node.id}`), '--operator', operatorSocket(folder, node.id)]
    return new LineProgram(node, ['env', 'NODE_ENV=production', ...quorateCommand(...options, ...own)])
  })
  await Promise.all(nodes.map((node) => node.respond()))
  return nodes
}

/** Starts the client. It adds the jobs through the operator's socket, since no access token is set. */
async function startClient(cluster: BenchCluster, command: string, socket: string): Promise<LineProgram> {
  const urls = cluster.servers.map(({ address }) => `http://${address}:${port}`)
  const program = new URL('jobs/client.ts', import.meta.url)
  const client = new LineProgram(cluster.client, sourceCommand(program, command, `unix:${socket}`, ...urls))
  await client.respond()
  return client
}

/** Real-time priority of the commands, below that of the nodes. */
const lowPriority = '1'

/**
 * Lowers the priority of the nodes' helper processes. The commands inherit it, and would otherwise delay the
 * nodes.
 */
function lowerPriority(nodes: readonly LineProgram[]): void {
  for (const { pid } of nodes) {
    const helpers = `${spawnSync('pgrep', ['-P', `${pid}`]).stdout}`.split('\n').filter(Boolean)
    for (const helper of helpers) {
      if (realTime.length > 0) spawnSync('chrt', ['--rr', '--pid', lowPriority, helper])
    }
  }
}

/** Runs the same commands from plain shells, without Quorate. Returns how many seconds this takes. */
async function startBare(cluster: BenchCluster, command: string, due: number): Promise<number> {
  const count = Math.round(due / cluster.servers.length)
  const script = `i=0; while [ $i -lt ${count} ]; do sh -c '${command}' & i=$((i + 1)); done; wait`
  const [program = 'sh', ...args] = [
    ...(realTime.length > 0 ? ['chrt', '--rr', lowPriority] : []),
    'sh',
    '-c',
    script,
  ]
  const beginMs = performance.now()
  await Promise.all(cluster.servers.map((node) => node.exec(program, args)))
  return (performance.now() - beginMs) / 1000
}

/** Returns how late each job that was due at `dueMs` has started, in seconds. */
function startsIn(record: string, dueMs: number): number[] {
  // The commands record the time since the host was started, because a shell can read it without another
  // process.
  const bootMs = Date.now() - 1000 * Number.parseFloat(readFileSync('/proc/uptime', 'utf8'))
  const time = new Date(dueMs).toISOString()
  const starts = readFileSync(record, 'utf8')
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([due]) => due === time)
  // If a node is lost, its jobs may start again on another node. Only the first start counts.
  const firsts = new Map(starts.reverse().map(([, job, uptime]) => [job, Number(uptime)]))
  return [...firsts.values()].map((uptimeS) => uptimeS - (dueMs - bootMs) / 1000)
}
