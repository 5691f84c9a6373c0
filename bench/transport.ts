// Compares our transport for CPG, Corosync's group messaging, with a C program that calls libcpg directly. It
// measures throughput and round trips at several message sizes, and the CPU usage of an idle channel.

import { readFileSync } from 'node:fs'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { CorosyncCluster } from '@quorate/testkit'
import type { Bench, BenchContext, BenchResult, Efforts, Row } from '../scripts/bench/bench.ts'
import { type CompiledPeer, compilePeer, packageVersion, runTool } from './support/compile.ts'
import { schedulingClass, sourceCommand } from './support/line-program.ts'
import { ratioRow, row } from './support/results.ts'
import {
  type Contestants,
  compareRoundTrips,
  compareThroughput,
  type Effort,
  type Kind,
  type Load,
  type Result,
  type RoundTrips,
} from './transport/compare.ts'
import { Peers } from './transport/peers.ts'

const loads: readonly Load[] = [
  { bytes: 64, window: 256 },
  { bytes: 1024, window: 256 },
  { bytes: 16_384, window: 64 },
  { bytes: 262_144, window: 4 },
]

const efforts: Efforts<Effort> = {
  thorough: { trials: 9, warmUpMs: 2000, throughputMs: 1500, roundTripMs: 1000 },
  quick: { trials: 3, warmUpMs: 500, throughputMs: 500, roundTripMs: 300 },
  smoke: { trials: 1, warmUpMs: 50, throughputMs: 50, roundTripMs: 50 },
}

/** Messages of at least this size are never packed, so they are not measured again with packing off. */
const unpackedBytesMin = 16 * 1024

/** The warm-ups avoid the garbage collections of 30 to 100 ms that V8 runs about 8 and 17 s after startup. */
const idleEfforts: Efforts<{ readonly warmUpMs: number; readonly measureMs: number }> = {
  thorough: { warmUpMs: 20_000, measureMs: 20_000 },
  quick: { warmUpMs: 11_000, measureMs: 5000 },
  smoke: { warmUpMs: 0, measureMs: 100 },
}
const idleTimeoutMarginMs = 20_000

const peerSource = new URL('transport/peer.ts', import.meta.url)
const idleSource = new URL('transport/idle.ts', import.meta.url)

export const bench: Bench = {
  description: 'CPG transport: throughput and round trip against a C program on libcpg; CPU when idle',
  needsCluster: true,

  // A tool for work on the bindings. The manual measures whole replicas instead.
  published: {},

  async run(context) {
    const compiled = compilePeer(temporaryFolder('bench'), context.progress)

    context.progress('Starting three nodes ...')
    await using cluster = await CorosyncCluster.start({ nodes: 3 })
    const idleRow = await measureIdleCpu(cluster, context)

    const contestants = await startContestants(cluster, compiled)
    const loadRows = await measureLoads(contestants, context)
    await Promise.all(Object.values(contestants).map((peers) => peers.stop()))

    return { rows: [...loadRows, idleRow], versions: readVersions(compiled) }
  },
}

async function startContestants(
  cluster: CorosyncCluster,
  compiled: CompiledPeer | undefined,
): Promise<Contestants> {
  const node = await Peers.start(cluster.nodes, sourceCommand(peerSource, 'node'))
  const unpacked = await Peers.start(cluster.nodes, sourceCommand(peerSource, 'unpacked', '0'))
  if (compiled === undefined) return { node, unpacked }

  return { node, unpacked, c: await Peers.start(cluster.nodes, [compiled.binary, 'c']) }
}

async function measureIdleCpu(cluster: CorosyncCluster, { effort, progress }: BenchContext): Promise<Row> {
  const { warmUpMs, measureMs } = idleEfforts[effort]
  progress(`One idle channel, for ${(warmUpMs + measureMs) / 1000} s ...`)

  const [executable, ...args] = sourceCommand(idleSource, String(warmUpMs), String(measureMs))
  const timeoutMs = warmUpMs + measureMs + idleTimeoutMarginMs
  const { code, stdout, stderr } = await cluster.node(1).exec(executable, args, { timeoutMs })
  if (code !== 0) throw new Error(`The idle channel failed: ${stderr}`)

  return row('idle_cpu_percent', Number(stdout), '%')
}

async function measureLoads(contestants: Contestants, context: BenchContext): Promise<Row[]> {
  const effort = efforts[context.effort]
  const { unpacked: _, ...withoutUnpacked } = contestants
  const rows: Row[] = []

  for (const load of loads) {
    const { bytes } = load
    const canBePacked = bytes < unpackedBytesMin

    context.progress(`${bytes} bytes: throughput, ${effort.trials} trials ...`)
    const throughputs = await compareThroughput(canBePacked ? contestants : withoutUnpacked, load, effort)
    rows.push(...throughputs.flatMap((result) => buildThroughputRows(bytes, result)))

    context.progress(`${bytes} bytes: round trips, ${effort.trials} trials ...`)
    const roundTrips = await compareRoundTrips(withoutUnpacked, bytes, effort)
    rows.push(...roundTrips.flatMap((result) => buildRoundTripRows(bytes, result)))
  }

  return rows
}

function buildThroughputRows(bytes: number, { kind, value, trials, trialsOfC }: Result<number>): Row[] {
  const rows = [
    row(`throughput_${kind}_${bytes}`, value, 'msg/s', 'higher'),
    row(`throughput_${kind}_${bytes}_mb`, (value * bytes) / 1e6, 'MB/s', 'higher'),
  ]
  if (trialsOfC.length === 0 || kind === 'c') return rows

  return [ratioRow(ratioName('throughput', kind, bytes), trials, trialsOfC, 'higher'), ...rows]
}

function buildRoundTripRows(bytes: number, { kind, value, trials, trialsOfC }: Result<RoundTrips>): Row[] {
  const rows = [
    row(`rtt_p50_${kind}_${bytes}_us`, value.p50Us, 'µs'),
    row(`rtt_p99_${kind}_${bytes}_us`, value.p99Us, 'µs'),
  ]
  if (trialsOfC.length === 0 || kind === 'c') return rows

  return [ratioRow(ratioName('rtt_p50', kind, bytes), trials, trialsOfC), ...rows]
}

/** Returns a name such as `throughput_unpacked_ratio_64`. The default kind, `node`, is left out. */
function ratioName(metric: string, kind: Kind, bytes: number): string {
  return kind === 'node' ? `${metric}_ratio_${bytes}` : `${metric}_${kind}_ratio_${bytes}`
}

function readVersions(compiled: CompiledPeer | undefined): BenchResult['versions'] {
  const ffiManifest = readFileSync(new URL('../packages/corosync-ffi/package.json', import.meta.url), 'utf8')
  const { dependencies } = JSON.parse(ffiManifest) as { dependencies: { koffi: string } }
  const corosyncBanner = runTool('corosync', '-v') ?? ''

  return {
    corosync: /version '(.+)'/.exec(corosyncBanner)?.[1] ?? 'unknown',
    libcpg: packageVersion('libcpg4'),
    koffi: dependencies.koffi,
    gcc: compiled?.gccVersion ?? 'none',
    scheduling: schedulingClass,
  }
}
