// Measures how long a well-behaved client waits while another one attacks each route of a node with a large state.
// The attacks are those of the sweep in services/quorate. The well-behaved client has its own token, and opens a new
// connection for each request.

import type { Bench, Efforts } from '../scripts/bench/bench.ts'
import { attacks, Siege } from '../test/support/siege/siege.ts'
import { median, row } from './support/figures.ts'

/** The titles of the targets to attack. */
const efforts: Efforts<RegExp> = {
  thorough: /./,
  quick: /^GET \/(status|locks|locks\/\{lock\}|keys)$|unknown path/,
  smoke: /^GET \/status$/,
}

export const bench: Bench = {
  description: 'how long a well-behaved client waits while another one attacks each route',
  async run({ effort, progress }) {
    progress('Starting a node with a large state ...')
    await using siege = await Siege.open()
    const waits = Object.entries(attacks).map(([name, attack]) => ({ name, attack, allMs: [] as number[] }))
    let growthMb = 0
    for await (const target of siege.listTargets()) {
      if (!efforts[effort].test(target.title)) continue
      for (const { attack, allMs } of waits) {
        const outcome = await siege.run(attack, target)
        allMs.push(outcome.waitMs)
        growthMb = outcome.growthMb
      }
      progress(`${target.title}: ${waits.map(({ allMs }) => allMs.at(-1)?.toFixed(0)).join(', ')} ms`)
    }
    const rows = waits.flatMap(({ name, allMs }) => [
      row(`${name}_median_ms`, median(allMs), 'ms'),
      row(`${name}_longest_ms`, Math.max(...allMs), 'ms'),
    ])
    return { rows: [...rows, row('growth_mb', growthMb, 'MB')], versions: {} }
  },
}
