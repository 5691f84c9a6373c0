// Compares the embedded replica with hashicorp/raft and its BoltDB log. Both run the same application, in
// which callers inside one of the three processes put a small value. docs/reference/performance.md explains the
// set-up.

import { join } from 'node:path'
import type { Bench, Efforts, Row } from '../scripts/bench/bench.ts'
import { findMissing } from '../test/support/peers.ts'
import { Installation } from './compare/installation.ts'
import { buildShipped, embeddedSystem } from './compare/shipped.ts'
import { buildPeer, readPeerVersions } from './raft/peer.ts'
import { callerCounts } from './raft/steps.ts'
import type { CallStats } from './support/callers.ts'
import { packageVersion, runTool } from './support/compile.ts'
import { createDiskFolder } from './support/disk-folder.ts'
import { median, medianRow, ratioRow } from './support/results.ts'

interface Effort {
  readonly trials: number
  readonly warmUpMs: number
  readonly measureMs: number
}

const efforts: Efforts<Effort> = {
  thorough: { trials: 3, warmUpMs: 5000, measureMs: 4000 },
  quick: { trials: 1, warmUpMs: 2000, measureMs: 2000 },
  smoke: { trials: 1, warmUpMs: 20, measureMs: 50 },
}

const systems = ['embedded', 'raft'] as const
type BySystem<T> = Readonly<Record<(typeof systems)[number], T>>

/** One value per trial. Values at the same index come from the same trial. */
type Trials = BySystem<readonly number[]>

export const bench: Bench = {
  description: 'an embedded replica against hashicorp/raft: latency of a single put, and puts/s',
  needsCluster: true,

  // The report has a separate table for these results.
  published: {},

  async run({ effort: effortName, progress }) {
    const missing = findMissing('raft')
    if (missing !== null) throw new Error(`The benchmark compares with hashicorp/raft. ${missing}`)

    const effort = efforts[effortName]
    const folder = createDiskFolder()

    progress('Building the package and the Raft application ...')
    const shipped = await buildShipped(join(folder, 'package'))
    const peer = await buildPeer(join(folder, 'peer'))

    progress('Starting Quorate and hashicorp/raft ...')
    await using embedded = await Installation.start(embeddedSystem(shipped), join(folder, 'embedded'))
    await using raft = await Installation.start(peer, join(folder, 'raft'))
    const installations = { embedded, raft }

    progress('Warming up ...')
    for (const { client } of Object.values(installations)) {
      await client.call(`write 256 ${effort.warmUpMs}`)
      await client.call(`write 1 ${2 * effort.warmUpMs}`)
    }

    progress('A single put ...')
    const latencies = await runTrials(installations, 1, effort, ({ p50Us }) => p50Us / 1000)
    const rows = buildRows('write_1', latencies, 'ms')

    const allRates: Trials[] = []
    for (const callers of callerCounts) {
      progress(`${callers} in flight ...`)
      const rates = await runTrials(installations, callers, effort, ({ perSecond }) => perSecond)
      allRates.push(rates)
      rows.push(...buildRows(`write_${callers}`, rates, '/s'))
    }
    rows.push(...buildRows('write_peak', findPeaks(allRates), '/s'))

    const versions = {
      node: String(runTool(...shipped.runtime, '--version')),
      corosync: packageVersion('corosync'),
      ...readPeerVersions(),
      trials: String(effort.trials),
    }
    return { rows, versions }
  },
}

/** Measures the systems one at a time, while the other one is idle. */
async function runTrials(
  installations: BySystem<Installation>,
  callers: number,
  { trials, measureMs }: Effort,
  pickValue: (calls: CallStats) => number,
): Promise<Trials> {
  const values: BySystem<number[]> = { embedded: [], raft: [] }
  const order = [...systems]

  for (let trial = 1; trial <= trials; trial++) {
    // Alternate the order, because one system may still be collecting garbage when the next one starts.
    order.reverse()
    for (const system of order) {
      const { client } = installations[system]

      // A system that has been idle is slow at first, so give it a running start.
      await client.call(`write ${callers} ${measureMs / 5}`)
      values[system].push(pickValue(await client.call<CallStats>(`write ${callers} ${measureMs}`)))
    }
  }

  return values
}

/** Returns each system's trials with the highest median, which may have different numbers of callers. */
function findPeaks(allRates: readonly Trials[]): Trials {
  const findPeak = (system: keyof Trials): readonly number[] =>
    allRates.map((rates) => rates[system]).reduce((best, next) => (median(next) > median(best) ? next : best))

  return { embedded: findPeak('embedded'), raft: findPeak('raft') }
}

function buildRows(name: string, trials: Trials, unit: 'ms' | '/s'): Row[] {
  const better = unit === '/s' ? 'higher' : 'lower'
  const suffix = unit === '/s' ? 'per_s' : 'ms'

  return [
    ...systems.map((system) => medianRow(`${system}_${name}_${suffix}`, trials[system], unit, better)),
    ratioRow(`${name}_vs_raft`, trials.embedded, trials.raft, better),
  ]
}
