// Measures how long a well-behaved client waits while another one attacks each route of a node with a large
// state. The attacks are those of the sweep in services/quorate. The well-behaved client has its own token,
// and opens a new connection for each request.

import type { Bench, Efforts } from '../scripts/bench/bench.ts'
import { fronts, OverloadTest } from '../test/support/overload/overload.ts'
import { median, row } from './support/results.ts'

/** Selects the routes to attack by their titles. */
const targetPatterns: Efforts<RegExp> = {
  thorough: /./,
  quick:
    /^POST \/queries\/(admin\/status|locks\/(list|get)|store\/list)$|unknown path|^gRPC KV\/(Range|Txn)|HTTP\/2/,
  // Together, these targets must be open to every kind of attack that has a goal.
  smoke:
    /^GET \/queries\/admin\/status$|^WebSocket (\/queries\/locks\/get|pings)$|^gRPC Maintenance\/Status$|^HTTP\/2 pings$|^gateway KV\/Put with/,
}

export const bench: Bench = {
  description: 'how long a well-behaved client waits while another one attacks each route',

  // The waits depend mostly on the host, and are only compared with their goals.
  published: {},

  async run({ effort, progress }) {
    const waitsByAttack = new Map<string, number[]>()
    let memoryGrowthMb = 0

    for (const front of fronts) {
      progress('Starting a node with a large state ...')
      await using overload = await OverloadTest.open()

      for await (const { title, name, attack } of overload.listRounds(front)) {
        if (!targetPatterns[effort].test(title)) continue

        const outcome = await overload.run(attack)
        const earlierWaitsMs = waitsByAttack.get(name) ?? []
        waitsByAttack.set(name, [...earlierWaitsMs, outcome.waitMs])
        memoryGrowthMb = Math.max(memoryGrowthMb, outcome.growthMb)
        progress(`${title}, ${name}: ${outcome.waitMs.toFixed(0)} ms`)
      }
    }

    const rows = [...waitsByAttack].flatMap(([name, waitsMs]) => [
      row(`${name}_median_ms`, median(waitsMs), 'ms'),
      row(`${name}_longest_ms`, Math.max(...waitsMs), 'ms'),
    ])
    return { rows: [...rows, row('growth_mb', memoryGrowthMb, 'MB')], versions: {} }
  },
}
