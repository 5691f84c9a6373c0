// Measures how much a crowd of open web pages and connected lock clients slows down Quorate's commits. Each
// trial measures a writer twice: alone, and then with the crowd.
//
// Two results have goals. `p50_vs_alone` compares the commit latency at a moderate rate. `load_percent` is
// the share of a core that each node spends on the crowd, and therefore cannot spend on commits.
//
// `commits_vs_alone` compares the peak commit rates. It exaggerates the difference, because this crowd
// competes with the three nodes for the same cores, whereas real pages and clients run on other hosts.

import { join } from 'node:path'
import type { Bench, Efforts, Row } from '../scripts/bench/bench.ts'
import { BenchmarkCluster, relaxedTokenMs } from './support/bench-cluster.ts'
import type { CallStats } from './support/callers.ts'
import { connect } from './support/clients/connect.ts'
import { servicePort } from './support/clients/quorate.ts'
import { readCpuMs } from './support/cpu-time.ts'
import { createDiskFolder } from './support/disk-folder.ts'
import { LineProgram, quorateCommand, schedulingClass, sourceCommand } from './support/line-program.ts'
import { medianRow, pluck, ratioRow, subtractTrials } from './support/results.ts'

interface Effort {
  readonly trials: number
  readonly warmUpMs: number

  /** Time for the nodes to settle after the load changes, before they are measured. */
  readonly settleMs: number

  readonly measureMs: number
  readonly pages: number
  readonly clients: number
}

const thorough: Effort = {
  trials: 9,
  warmUpMs: 10_000,
  settleMs: 2000,
  measureMs: 1500,
  pages: 200,
  clients: 2000,
}
const efforts: Efforts<Effort> = {
  thorough,
  quick: { ...thorough, trials: 3, warmUpMs: 5000, measureMs: 1000 },
  // A busy host could not keep the sessions of all clients alive.
  smoke: { trials: 1, warmUpMs: 100, settleMs: 100, measureMs: 200, pages: 10, clients: 30 },
}

const callers = 256

/** Well below 500 commits/s, at which the three Corosync daemons already keep two cores busy. */
const moderatePerSecond = 100

const crowdSource = new URL('connections/crowd.ts', import.meta.url)

interface Measurement {
  /** Median latency at the moderate rate. */
  readonly p50Us: number

  /** CPU usage of each node at the moderate rate, as a percentage of one core. */
  readonly busyPercent: number

  /** Peak commit rate. */
  readonly perSecond: number

  /** CPU time per commit of all nodes together, at the peak rate. */
  readonly cpuUs: number
}

export const bench: Bench = {
  description: `commits of quorate, without and with ${thorough.pages} open pages and ${thorough.clients} clients`,
  needsCluster: true,

  // The crowd shares the cores with the nodes, so the results vary too much for the manual.
  published: {},

  async run({ effort: effortName, progress }) {
    const effort = efforts[effortName]
    const { trials, warmUpMs, pages, clients } = effort

    progress('Starting three nodes ...')
    await using cluster = await BenchmarkCluster.start({ corosync: true, tokenMs: relaxedTokenMs })
    const servers = await startServers(cluster, createDiskFolder(), clients)
    const crowd = await startCrowd(cluster)
    const writer = await connect(cluster, 'quorate')

    progress('Warming up ...')
    await crowd.call(`open ${clients}`)
    await write(writer, warmUpMs)
    await crowd.call(`join ${pages}`)
    await write(writer, warmUpMs)

    const alone: Measurement[] = []
    const crowded: Measurement[] = []
    for (let trial = 1; trial <= trials; trial++) {
      progress(`Trial ${trial} of ${trials} ...`)
      await crowd.call('leave')
      alone.push(await measureCommits(writer, servers, effort))

      await crowd.call(`join ${pages}`)
      crowded.push(await measureCommits(writer, servers, effort))
    }

    return { rows: buildRows(alone, crowded), versions: { trials: `${trials}`, scheduling: schedulingClass } }
  },
}

async function startServers(
  cluster: BenchmarkCluster,
  folder: string,
  clients: number,
): Promise<LineProgram[]> {
  // Without access tokens the service counts all clients as one, so raise the per-client session limit.
  const setLimitArgs = ['-s', 'quorate.locks.sessionsPerClientMax', 'u32', `${clients}`]
  await Promise.all(cluster.servers.map((node) => node.exec('corosync-cmapctl', setLimitArgs)))

  const options = ['--host', '0.0.0.0', '--insecure', '--port', `${servicePort}`]
  const starting = cluster.servers.map((node) => {
    const commandLine = quorateCommand('serve', ...options, '--storage', join(folder, `node-${node.id}`))
    return LineProgram.start(node, ['env', 'NODE_ENV=production', ...commandLine])
  })
  return Promise.all(starting)
}

function startCrowd(cluster: BenchmarkCluster): Promise<LineProgram> {
  const urls = cluster.servers.map(({ address }) => `http://${address}:${servicePort}`)
  return LineProgram.start(cluster.client, sourceCommand(crowdSource, ...urls))
}

function write(
  writer: LineProgram,
  durationMs: number,
  perSecond = Number.POSITIVE_INFINITY,
): Promise<CallStats> {
  return writer.call(`write ${callers} ${durationMs} ${perSecond}`)
}

async function measureCommits(
  writer: LineProgram,
  servers: readonly LineProgram[],
  { settleMs, measureMs }: Effort,
): Promise<Measurement> {
  // The moderate rate comes first, because the nodes keep cleaning up for a while after a heavy load.
  await write(writer, settleMs, moderatePerSecond)
  const cpuBeforeModerateMs = readTotalCpuMs(servers)
  const { p50Us } = await write(writer, measureMs, moderatePerSecond)
  const moderateCpuMs = readTotalCpuMs(servers) - cpuBeforeModerateMs

  await write(writer, settleMs / 4)
  const cpuBeforePeakMs = readTotalCpuMs(servers)
  const { perSecond } = await write(writer, measureMs)
  const peakCpuMs = readTotalCpuMs(servers) - cpuBeforePeakMs

  return {
    p50Us,
    busyPercent: (100 * moderateCpuMs) / measureMs / servers.length,
    perSecond,
    cpuUs: (1e6 * peakCpuMs) / (perSecond * measureMs),
  }
}

function readTotalCpuMs(servers: readonly LineProgram[]): number {
  return servers.reduce((sum, { pid }) => sum + readCpuMs(pid), 0)
}

function buildRows(alone: readonly Measurement[], crowded: readonly Measurement[]): Row[] {
  const crowdPercent = subtractTrials(pluck(crowded, 'busyPercent'), pluck(alone, 'busyPercent'))

  return [
    ratioRow('p50_vs_alone', pluck(crowded, 'p50Us'), pluck(alone, 'p50Us')),
    medianRow('load_percent', crowdPercent, '%'),
    ratioRow('commits_vs_alone', pluck(crowded, 'perSecond'), pluck(alone, 'perSecond'), 'higher'),
    ratioRow('cpu_per_commit_vs_alone', pluck(crowded, 'cpuUs'), pluck(alone, 'cpuUs')),
    medianRow('p50_us', pluck(crowded, 'p50Us'), 'µs'),
    medianRow('p50_alone_us', pluck(alone, 'p50Us'), 'µs'),
    medianRow('commits_per_s', pluck(crowded, 'perSecond'), '/s', 'higher'),
    medianRow('commits_alone_per_s', pluck(alone, 'perSecond'), '/s', 'higher'),
    medianRow('cpu_per_commit_us', pluck(crowded, 'cpuUs'), 'µs'),
    medianRow('cpu_per_commit_alone_us', pluck(alone, 'cpuUs'), 'µs'),
  ]
}
