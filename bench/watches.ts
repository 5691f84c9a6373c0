// Measures how much open watches slow down commands, and how soon a change reaches its watcher.
//
// The table has 200,000 rows. 1,000 watches select 200 rows each, and 10,000 watches select 20. Each command
// changes a random row, so it affects exactly one watch. All callers and watchers use the same node, and
// share its host's cores.

import { join } from 'node:path'
import { totemSettings } from 'quorate'
import type { Bench, Efforts, Row } from '../scripts/bench/bench.ts'
import { BenchmarkCluster, relaxedHttpLimits, relaxedTokenMs } from './support/bench-cluster.ts'
import type { CallStats } from './support/callers.ts'
import { createDiskFolder } from './support/disk-folder.ts'
import { LineProgram, normalPriority, sourceCommand } from './support/line-program.ts'
import { medianRow, pluck, ratioRow } from './support/results.ts'
import { port } from './watches/service.ts'

const efforts: Efforts<{ readonly trials: number; readonly teams: number; readonly measureMs: number }> = {
  thorough: { trials: 5, teams: 1_000, measureMs: 5_000 },
  quick: { trials: 2, teams: 1_000, measureMs: 3_000 },
  smoke: { trials: 1, teams: 5, measureMs: 200 },
}

const callers = 64
const moderatePerSecond = 100

const nodeSource = new URL('watches/node.ts', import.meta.url)
const clientSource = new URL('watches/clients.ts', import.meta.url)

/** Two processes of watches/clients.ts. */
interface Clients {
  readonly writer: LineProgram
  readonly watcher: LineProgram
}

interface Measurement {
  /** Peak command rate. */
  readonly perSecond: number

  /** Median time from a call until its change reaches the watcher, at the moderate rate. */
  readonly arrivalMs: number

  /** Like `arrivalMs`, but at the peak rate. */
  readonly busyArrivalMs: number

  /** Median time from a call to its response, at the moderate rate. */
  readonly responseMs: number
}

interface Trial {
  readonly withoutWatches: Measurement
  readonly watchPerTeam: Measurement
  readonly watchPerPerson: Measurement

  /** The client's CPU time per change when it follows many rows with `watch`. */
  readonly watchCpuMs: number

  /** Like `watchCpuMs`, but with `live`. */
  readonly liveCpuMs: number
}

export const bench: Bench = {
  description: 'commands without watches, and with 1,000 and 10,000 that each select their own rows',
  needsCluster: true,

  published: {
    commands_1000_vs_alone: 'commands/s while 1,000 watches are open, and without watches',
  },

  async run({ effort, progress }) {
    const { trials, teams, measureMs } = efforts[effort]

    progress('Starting three nodes, and filling the table ...')
    await using cluster = await BenchmarkCluster.start({
      corosync: true,
      tokenMs: relaxedTokenMs,
      configure(conf) {
        conf.set('quorate.http.deadlineMs', relaxedHttpLimits.deadlineMs)
        conf.set('totem.seqno_unchanged_const', totemSettings.seqno_unchanged_const)
      },
    })
    const clients = await startProcesses(cluster, teams)

    // Fill the table, and warm up.
    await clients.writer.call('fill')
    await write(clients.writer, measureMs)

    const results: Trial[] = []
    for (let trial = 1; trial <= trials; trial++) {
      progress(`Trial ${trial} of ${trials} ...`)
      results.push(await runTrial(clients, measureMs))
    }

    return { rows: buildRows(results), versions: { trials: `${trials}` } }
  },
}

/** Starts the servers and both clients, and waits until all of them are ready. */
async function startProcesses(cluster: BenchmarkCluster, teams: number): Promise<Clients> {
  const folder = createDiskFolder()
  const servers = cluster.servers.map(
    (node) => new LineProgram(node, sourceCommand(nodeSource, join(folder, `${node.id}`)), normalPriority),
  )

  const url = `http://${cluster.node(1).address}:${port}`
  const clientCommand = sourceCommand(clientSource, url, `${teams}`)
  const writer = new LineProgram(cluster.client, clientCommand, normalPriority)
  const watcher = new LineProgram(cluster.client, clientCommand, normalPriority)

  await Promise.all([...servers, writer, watcher].map((child) => child.readLine()))
  return { writer, watcher }
}

async function runTrial(clients: Clients, measureMs: number): Promise<Trial> {
  return {
    withoutWatches: await measureWrites(clients, 'leave', measureMs),
    watchCpuMs: await clients.watcher.call<number>('changeWatched'),
    liveCpuMs: await clients.watcher.call<number>('changeLive'),
    watchPerTeam: await measureWrites(clients, 'watchTeams', measureMs),
    watchPerPerson: await measureWrites(clients, 'watchPersons', measureMs),
  }
}

/** Replaces the open watches with those from `watchCommand`, if any, and measures writes at both rates. */
async function measureWrites(
  { writer, watcher }: Clients,
  watchCommand: string,
  measureMs: number,
): Promise<Measurement> {
  await watcher.call('leave')
  await watcher.call(watchCommand)

  // Warm up, and discard the arrival times so far.
  await write(writer, measureMs, moderatePerSecond)
  await drainArrivalMs(watcher)

  const { p50Us } = await write(writer, measureMs, moderatePerSecond)
  const arrivalMs = await drainArrivalMs(watcher)

  const { perSecond } = await write(writer, measureMs)
  const busyArrivalMs = await drainArrivalMs(watcher)

  return { perSecond, arrivalMs, busyArrivalMs, responseMs: p50Us / 1000 }
}

function write(
  writer: LineProgram,
  durationMs: number,
  perSecond = Number.POSITIVE_INFINITY,
): Promise<CallStats> {
  return writer.call(`write ${callers} ${durationMs} ${perSecond}`)
}

/** Returns the median arrival time of the changes since the previous call, or NaN if there were none. */
async function drainArrivalMs(watcher: LineProgram): Promise<number> {
  const medianMs = await watcher.call<number | null>('takeDelayMs')
  return medianMs ?? Number.NaN
}

function buildRows(trials: readonly Trial[]): Row[] {
  const baselineRates = trials.map(({ withoutWatches }) => withoutWatches.perSecond)

  return [
    ...buildWatchRows(1000, pluck(trials, 'watchPerTeam'), baselineRates),
    ...buildWatchRows(10_000, pluck(trials, 'watchPerPerson'), baselineRates),
    medianRow('commands_alone_per_s', baselineRates, '/s', 'higher'),
    ratioRow('live_cpu_vs_watch', pluck(trials, 'liveCpuMs'), pluck(trials, 'watchCpuMs')),
  ]
}

function buildWatchRows(
  watches: number,
  trials: readonly Measurement[],
  baselineRates: readonly number[],
): Row[] {
  return [
    ratioRow(`commands_${watches}_vs_alone`, pluck(trials, 'perSecond'), baselineRates, 'higher'),
    ratioRow(`arrival_${watches}_vs_response`, pluck(trials, 'arrivalMs'), pluck(trials, 'responseMs')),
    medianRow(`arrival_${watches}_ms`, pluck(trials, 'arrivalMs'), 'ms'),
    medianRow(`arrival_${watches}_busy_ms`, pluck(trials, 'busyArrivalMs'), 'ms'),
  ]
}
