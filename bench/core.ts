// Measures the replication core alone: three replicas, an in-memory network and their callers in one thread.

import type { Bench, Row } from '../scripts/bench/bench.ts'
import { checkGroup, type Load, type Measured, measure, openGroup } from './core/group.ts'
import { median, row } from './support/figures.ts'

const loads: readonly (Load & { readonly name: string })[] = [
  { name: '1', clients: 1, inFlight: 1 },
  { name: '256', clients: 1, inFlight: 256 },
  { name: '3x256', clients: 3, inFlight: 256 },
]
const efforts = {
  thorough: { trials: 9, warmUpMs: 3000, measureMs: 1500 },
  quick: { trials: 3, warmUpMs: 1500, measureMs: 500 },
  smoke: { trials: 1, warmUpMs: 100, measureMs: 100 },
}

export const bench: Bench = {
  description: 'replication core: three replicas on the in-memory network in one process, commands of 100 B',
  async run(context) {
    const { trials, warmUpMs, measureMs } = efforts[context.effort]
    const replicas = await openGroup()
    const results = new Map<string, Measured[]>(loads.map(({ name }) => [name, []]))
    for (const load of loads) await measure(replicas, load, warmUpMs)
    for (let trial = 1; trial <= trials; trial++) {
      context.progress(`Trial ${trial} of ${trials} ...`)
      for (const load of loads) results.get(load.name)?.push(await measure(replicas, load, measureMs))
    }
    await checkGroup(replicas)
    await Promise.all(replicas.map((replica) => replica.close()))
    return { rows: [...results].flatMap(([name, measured]) => rowsOf(name, measured)), versions: {} }
  },
}

function rowsOf(name: string, measured: readonly Measured[]): Row[] {
  const middle = (of: keyof Measured): number => median(measured.map((each) => each[of]))
  return [
    row(`commits_per_s_${name}`, middle('commitsPerSecond'), 'commits/s', 'higher'),
    row(`latency_p50_${name}_us`, middle('p50Us'), 'µs'),
    row(`latency_p99_${name}_us`, middle('p99Us'), 'µs'),
    row(`cpu_per_commit_${name}_us`, middle('cpuUs'), 'µs'),
  ]
}
