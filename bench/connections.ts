// Measures how much slower `quorate` commits while pages are open and clients are connected.
//
// Two figures have goals. `p50_vs_alone` is the latency of a commit at a moderate rate, divided by the
// latency without pages and clients. `load_percent` is the part of a processor that each node spends on the
// pages and clients, and therefore not on commits.
//
// `commits_vs_alone` compares the highest rates of commits, but exaggerates the difference: here, the pages
// and clients use the same processors as the three nodes. Real pages and clients run on other hosts.

import { join } from 'node:path'
import type { Bench, Efforts, Row } from '../scripts/bench/bench.ts'
import { BenchCluster, patientTokenMs } from './support/bench-cluster.ts'
import type { Measured } from './support/callers.ts'
import { connect } from './support/clients/connect.ts'
import { servicePort } from './support/clients/quorate.ts'
import { diskFolder } from './support/disk-folder.ts'
import { figure, ratio } from './support/figures.ts'
import { LineProgram, quorateCommand, schedulingClass, sourceCommand } from './support/line-program.ts'

interface Effort {
  readonly trials: number
  readonly warmUpMs: number
  /** Time between a change of the load and the measurement. */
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

const writers = 256
/** A moderate rate. At 500 commits/s, the daemons of three nodes already keep two processors busy. */
const moderatePerSecond = 100

export const bench: Bench = {
  description: `commits of quorate, without and with ${thorough.pages} open pages and ${thorough.clients} clients`,
  needsCluster: true,
  async run({ effort, progress }) {
    const { trials, warmUpMs, settleMs, measureMs, pages, clients } = efforts[effort]
    progress('Starting three nodes ...')
    await using cluster = await BenchCluster.start({ corosync: true, tokenMs: patientTokenMs })
    const nodes = await startNodes(cluster, diskFolder(), clients)
    const crowd = await startCrowd(cluster)
    const writer = await connect(cluster, 'quorate')
    const write = (milliseconds: number, perSecond = Number.POSITIVE_INFINITY): Promise<Measured> =>
      writer.call(`write ${writers} ${milliseconds} ${perSecond}`)
    /** Measures writes, and the processor time of all nodes meanwhile. */
    const measure = async (perSecond?: number): Promise<readonly [Measured, cpuMs: number]> => {
      const cpuMs = (): number => nodes.reduce((sum, node) => sum + node.cpuMs, 0)
      const beforeMs = cpuMs()
      return [await write(measureMs, perSecond), cpuMs() - beforeMs]
    }
    const measureTrial = async (): Promise<Figures> => {
      // The moderate rate comes first, because nodes still tidy up for a while after many commits.
      await write(settleMs, moderatePerSecond)
      const [{ p50Us }, moderateCpuMs] = await measure(moderatePerSecond)
      await write(settleMs / 4)
      const [{ perSecond }, cpuMs] = await measure()
      return {
        p50Us,
        busyPercent: (100 * moderateCpuMs) / measureMs / nodes.length,
        perSecond,
        cpuUs: (1e6 * cpuMs) / (perSecond * measureMs),
      }
    }
    progress('Warming up ...')
    await crowd.call(`open ${clients}`)
    await write(warmUpMs)
    await crowd.call(`join ${pages}`)
    await write(warmUpMs)
    const [alone, crowded]: [Figures[], Figures[]] = [[], []]
    for (let trial = 1; trial <= trials; trial++) {
      progress(`Trial ${trial} of ${trials} ...`)
      await crowd.call('leave')
      alone.push(await measureTrial())
      await crowd.call(`join ${pages}`)
      crowded.push(await measureTrial())
    }
    return { rows: rowsOf(alone, crowded), versions: { trials: `${trials}`, scheduling: schedulingClass } }
  },
}

/** Figures of one trial, either without or with the pages and clients. */
interface Figures {
  /** Median latency at the moderate rate. */
  readonly p50Us: number
  /** Processor time that each node takes at the moderate rate, in percent of one processor. */
  readonly busyPercent: number
  /** Highest rate of commits. */
  readonly perSecond: number
  /** Processor time of all nodes for each commit at the highest rate. */
  readonly cpuUs: number
}

/** Starts `quorate serve` on three nodes. */
async function startNodes(cluster: BenchCluster, folder: string, clients: number): Promise<LineProgram[]> {
  // Without access tokens, the service counts all clients as one. So raise the limit of sessions per client.
  const limit = ['-s', 'quorate.locks.sessionsPerClientMax', 'u32', `${clients}`]
  await Promise.all(cluster.servers.map((node) => node.exec('corosync-cmapctl', limit)))
  const options = ['serve', '--host', '0.0.0.0', '--insecure', '--port', `${servicePort}`, '--storage']
  const nodes = cluster.servers.map((node) => {
    const command = quorateCommand(...options, join(folder, `node-${node.id}`))
    return new LineProgram(node, ['env', 'NODE_ENV=production', ...command])
  })
  await Promise.all(nodes.map((node) => node.respond()))
  return nodes
}

/** Starts the process of the pages and clients. */
async function startCrowd(cluster: BenchCluster): Promise<LineProgram> {
  const urls = cluster.servers.map(({ address }) => `http://${address}:${servicePort}`)
  const program = new URL('connections/crowd.ts', import.meta.url)
  const crowd = new LineProgram(cluster.client, sourceCommand(program, ...urls))
  await crowd.respond()
  return crowd
}

function rowsOf(alone: readonly Figures[], crowded: readonly Figures[]): Row[] {
  const of = (figures: readonly Figures[], key: keyof Figures): number[] => figures.map((each) => each[key])
  const load = crowded.map(({ busyPercent }, trial) => busyPercent - (alone[trial] as Figures).busyPercent)
  return [
    ratio('p50_vs_alone', of(crowded, 'p50Us'), of(alone, 'p50Us')),
    figure('load_percent', load, '%'),
    ratio('commits_vs_alone', of(crowded, 'perSecond'), of(alone, 'perSecond'), 'higher'),
    ratio('cpu_per_commit_vs_alone', of(crowded, 'cpuUs'), of(alone, 'cpuUs')),
    figure('p50_us', of(crowded, 'p50Us'), 'µs'),
    figure('p50_alone_us', of(alone, 'p50Us'), 'µs'),
    figure('commits_per_s', of(crowded, 'perSecond'), '/s', 'higher'),
    figure('commits_alone_per_s', of(alone, 'perSecond'), '/s', 'higher'),
    figure('cpu_per_commit_us', of(crowded, 'cpuUs'), 'µs'),
    figure('cpu_per_commit_alone_us', of(alone, 'cpuUs'), 'µs'),
  ]
}
