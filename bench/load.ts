// Measures the latency of a put against the offered load, from almost idle up to saturation. Calls are due at
// a fixed rate, whether or not earlier ones have returned, and each latency counts from the time when its
// call was due. A system is saturated when it can no longer complete the calls as fast as they are due.

import { join } from 'node:path'
import type { Bench, BenchContext, Efforts, Row } from '../scripts/bench/bench.ts'
import { prepareBuilds, readBuildVersions } from './compare/builds.ts'
import { startGoClient } from './compare/go-client.ts'
import { Installation } from './compare/installation.ts'
import { embeddedSystem } from './compare/shipped.ts'
import type { Target } from './compare/trials.ts'
import { type LoadSystem, loadRowName, loadSystems, offeredRates, sustainedShareMin } from './load/steps.ts'
import type { CallStats } from './support/callers.ts'
import { readCpuMs } from './support/cpu-time.ts'
import { median, medianRow, pluck } from './support/results.ts'
import { clientPort, etcd } from './support/servers/etcd.ts'

interface Effort {
  readonly trials: number
  readonly warmUpMs: number
  readonly measureMs: number

  /** A trial lasts for at least this many calls, so that its 99th percentile is not just the slowest call. */
  readonly callsMin: number
}

const efforts: Efforts<Effort> = {
  thorough: { trials: 3, warmUpMs: 10_000, measureMs: 4000, callsMin: 200 },
  quick: { trials: 1, warmUpMs: 4000, measureMs: 2000, callsMin: 1 },
  smoke: { trials: 1, warmUpMs: 100, measureMs: 200, callsMin: 1 },
}

/** Maximum number of calls in flight. Further calls wait in the client, which counts toward their latency. */
const callers = 1024

/** One system at one rate. CPU usage is in cores, so that 1 means one fully used core. */
interface Trial {
  readonly calls: CallStats
  readonly daemonCores: number
  readonly serverCores: number
  readonly clientCores: number
}

type Targets = Readonly<Record<LoadSystem, Target>>

export const bench: Bench = {
  description: 'latency of a put against the offered load: our client, an embedded replica and etcd',
  needsCluster: true,

  // The report has a plot and separate tables for these results.
  published: {},

  async run({ effort: effortName, progress }) {
    const effort = efforts[effortName]
    const builds = await prepareBuilds(progress)
    const { shipped, folder } = builds

    progress('Starting Quorate and etcd ...')
    await using quorate = await Installation.start(shipped, join(folder, 'quorate'))
    await using embedded = await Installation.start(embeddedSystem(shipped), join(folder, 'embedded'))
    await using peer = await Installation.start(etcd, join(folder, 'etcd'))

    const targets: Targets = {
      client: { installation: quorate, client: quorate.client },
      embedded: { installation: embedded, client: embedded.client },
      etcd: { installation: peer, client: await startGoClient(builds, peer, clientPort) },
    }

    progress('Warming up ...')
    for (const { client } of Object.values(targets)) {
      await client.call(`write 64 ${effort.warmUpMs}`)
      await client.call(`write 1 ${effort.warmUpMs}`)
    }

    const rows = await raiseLoad(targets, effort, progress)
    return { rows, versions: { ...readBuildVersions(shipped), trials: String(effort.trials) } }
  },
}

/** Measures each system at rising rates, up to and including the first one that it cannot sustain. */
async function raiseLoad(
  targets: Targets,
  effort: Effort,
  progress: BenchContext['progress'],
): Promise<Row[]> {
  const unsaturated = new Set(loadSystems)
  const rows: Row[] = []

  for (const rate of offeredRates) {
    if (unsaturated.size === 0) break
    progress(`${rate} puts/s ...`)

    const trialsBySystem = new Map([...unsaturated].map((system) => [system, [] as Trial[]]))
    const order = [...trialsBySystem]
    for (let trial = 1; trial <= effort.trials; trial++) {
      // Alternate the order, because one system may still be collecting garbage when the next one starts.
      order.reverse()
      for (const [system, trials] of order) {
        trials.push(await measureTrial(targets[system], rate, effort))
      }
    }

    for (const [system, trials] of trialsBySystem) {
      rows.push(...buildRows(system, rate, trials))

      const achievedRate = median(trials.map(({ calls }) => calls.perSecond))
      if (achievedRate < sustainedShareMin * rate) unsaturated.delete(system)
    }
  }

  return rows
}

async function measureTrial({ installation, client }: Target, rate: number, effort: Effort): Promise<Trial> {
  const measureMs = Math.max(effort.measureMs, Math.ceil((1000 * effort.callsMin) / rate))

  // The system was idle while the others were measured, so give it a running start.
  await client.call(`write ${callers} ${effort.measureMs / 8} ${rate}`)

  const before = installation.readCpuTimes()
  const clientBeforeMs = readCpuMs(client.pid)
  const startMs = performance.now()

  const calls = await client.call<CallStats>(`write ${callers} ${measureMs} ${rate}`)

  const elapsedMs = performance.now() - startMs
  const after = installation.readCpuTimes()
  return {
    calls,
    daemonCores: (after.daemonsMs - before.daemonsMs) / elapsedMs,
    serverCores: (after.serversMs - before.serversMs) / elapsedMs,
    clientCores: (readCpuMs(client.pid) - clientBeforeMs) / elapsedMs,
  }
}

function buildRows(system: LoadSystem, rate: number, trials: readonly Trial[]): Row[] {
  const calls = pluck(trials, 'calls')
  const mediansMs = calls.map(({ p50Us }) => p50Us / 1000)
  const tailsMs = calls.map(({ p99Us }) => p99Us / 1000)

  return [
    medianRow(loadRowName(system, rate, 'achieved_per_s'), pluck(calls, 'perSecond'), '/s', 'higher'),
    medianRow(loadRowName(system, rate, 'p50_ms'), mediansMs, 'ms'),
    medianRow(loadRowName(system, rate, 'p99_ms'), tailsMs, 'ms'),
    medianRow(loadRowName(system, rate, 'daemon_cores'), pluck(trials, 'daemonCores'), 'cores'),
    medianRow(loadRowName(system, rate, 'server_cores'), pluck(trials, 'serverCores'), 'cores'),
    medianRow(loadRowName(system, rate, 'client_cores'), pluck(trials, 'clientCores'), 'cores'),
  ]
}
