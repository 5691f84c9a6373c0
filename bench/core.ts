// Measures the replication core in isolation. Three replicas, their in-memory network and their callers all
// run in a single thread.

import type { Bench, Row } from '../scripts/bench/bench.ts'
import { type CommitStats, checkConsistency, type Load, measureCommits, openGroup } from './core/group.ts'
import { median, pluck, row } from './support/results.ts'

const loads: readonly Load[] = [
  { name: '1', origins: 1, inFlight: 1 },
  { name: '256', origins: 1, inFlight: 256 },
  { name: '3x256', origins: 3, inFlight: 256 },
]

const efforts = {
  thorough: { trials: 9, warmUpMs: 3000, measureMs: 1500 },
  quick: { trials: 3, warmUpMs: 1500, measureMs: 500 },
  smoke: { trials: 1, warmUpMs: 100, measureMs: 100 },
}

export const bench: Bench = {
  description: 'replication core: three replicas on the in-memory network in one process, commands of 100 B',

  published: {
    commits_per_s_256: 'commands through three replicas in one thread, without Corosync or a disk',
  },

  async run({ effort, progress }) {
    const { trials, warmUpMs, measureMs } = efforts[effort]

    const replicas = await openGroup()
    for (const load of loads) await measureCommits(replicas, load, warmUpMs)

    const statsByLoad = new Map<Load, CommitStats[]>(loads.map((load) => [load, []]))
    for (let trial = 1; trial <= trials; trial++) {
      progress(`Trial ${trial} of ${trials} ...`)
      for (const [load, stats] of statsByLoad) {
        stats.push(await measureCommits(replicas, load, measureMs))
      }
    }

    await checkConsistency(replicas)
    await Promise.all(replicas.map((replica) => replica.close()))

    const rows = [...statsByLoad].flatMap(([load, stats]) => buildRows(load, stats))
    return { rows, versions: {} }
  },
}

function buildRows({ name }: Load, trials: readonly CommitStats[]): Row[] {
  return [
    row(`commits_per_s_${name}`, median(pluck(trials, 'commitsPerSecond')), 'commits/s', 'higher'),
    row(`latency_p50_${name}_us`, median(pluck(trials, 'p50Us')), 'µs'),
    row(`latency_p99_${name}_us`, median(pluck(trials, 'p99Us')), 'µs'),
    row(`cpu_per_commit_${name}_us`, median(pluck(trials, 'cpuUs')), 'µs'),
  ]
}
