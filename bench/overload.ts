// Measures how long a well-behaved client waits while another one attacks each route of a node with a large
// state. The attacks are those of the sweep in services/quorate. The well-behaved client has its own token,
// and opens a new connection for each request.

import type { Bench, Efforts } from '../scripts/bench/bench.ts'
import { fronts, OverloadTest } from '../test/support/overload/overload.ts'
import { median, row } from './support/figures.ts'

/** The titles of the targets to attack. */
const efforts: Efforts<RegExp> = {
  thorough: /./,
  quick:
    /^POST \/queries\/(admin\/status|locks\/(list|get)|store\/list)$|unknown path|^gRPC KV\/(Range|Txn)|HTTP\/2/,
  smoke: /^GET \/queries\/admin\/status$|^gRPC Maintenance\/Status$|^HTTP\/2 pings$|^gateway KV\/Put with/,
}

export const bench: Bench = {
  description: 'how long a well-behaved client waits while another one attacks each route',
  async run({ effort, progress }) {
    const waits = new Map<string, number[]>()
    let growthMb = 0
    for (const front of fronts) {
      progress('Starting a node with a large state ...')
      await using overload = await OverloadTest.open()
      for await (const { title, name, attack } of overload.listRounds(front)) {
        if (!efforts[effort].test(title)) continue
        const outcome = await overload.run(attack)
        waits.set(name, [...(waits.get(name) ?? []), outcome.waitMs])
        growthMb = Math.max(growthMb, outcome.growthMb)
        progress(`${title}, ${name}: ${outcome.waitMs.toFixed(0)} ms`)
      }
    }
    const rows = [...waits].flatMap(([name, allMs]) => [
      row(`${name}_median_ms`, median(allMs), 'ms'),
      row(`${name}_longest_ms`, Math.max(...allMs), 'ms'),
    ])
    return { rows: [...rows, row('growth_mb', growthMb, 'MB')], versions: {} }
  },
}
