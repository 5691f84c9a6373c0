// Compares the CPG transport with a C program on libcpg.

import { readFileSync } from 'node:fs'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { CorosyncCluster } from '@quorate/testkit'
import type { Bench, BenchContext, BenchResult, Efforts, Row } from '../scripts/bench/bench.ts'
import { type CompiledPeer, compilePeer, packageVersion, run } from './support/compile.ts'
import { row } from './support/figures.ts'
import { schedulingClass, sourceCommand } from './support/line-program.ts'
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
/**
 * Messages of at least this size are never packed, so they are not measured again with packing turned off.
 */
const unpackedBytesMin = 16 * 1024
/**
 * About 8 s and 17 s after a program starts, V8 collects garbage for 30 to 100 ms. The measurement avoids
 * this.
 */
const idleWarmUpMs = { thorough: 20_000, quick: 11_000, smoke: 0 }
const idleMs = { thorough: 20_000, quick: 5000, smoke: 100 }

export const bench: Bench = {
  description: 'CPG transport: throughput and round trip against a C program on libcpg; CPU when idle',
  needsCluster: true,
  async run(context) {
    const compiled = compilePeer(temporaryFolder('bench'), context.progress)
    context.progress('Starting three nodes ...')
    await using cluster = await CorosyncCluster.start({ nodes: 3 })
    const idle = await idleRow(cluster, context)
    const contestants = await start(cluster, compiled)
    const rows = await compare(contestants, context)
    await Promise.all(Object.values(contestants).map((peers) => peers.end()))
    return { rows: [...rows, idle], versions: versions(compiled) }
  },
}

const nodePeer = new URL('transport/peer.ts', import.meta.url)

async function start(cluster: CorosyncCluster, compiled: CompiledPeer | undefined): Promise<Contestants> {
  const node = await Peers.start(cluster.nodes, sourceCommand(nodePeer, 'node'))
  const unpacked = await Peers.start(cluster.nodes, sourceCommand(nodePeer, 'unpacked', '0'))
  if (compiled === undefined) return { node, unpacked }
  return { node, unpacked, c: await Peers.start(cluster.nodes, [compiled.program, 'c']) }
}

async function idleRow(cluster: CorosyncCluster, context: BenchContext): Promise<Row> {
  const { effort } = context
  const warmUpMs = idleWarmUpMs[effort]
  const ms = idleMs[effort]
  context.progress(`One idle channel, for ${(warmUpMs + ms) / 1000} s ...`)
  const [program, ...args] = sourceCommand(new URL('transport/idle.ts', import.meta.url))
  const options = { timeoutMs: warmUpMs + ms + 20_000 }
  const { code, stdout, stderr } = await cluster
    .node(1)
    .exec(program, [...args, String(warmUpMs), String(ms)], options)
  if (code !== 0) throw new Error(`The idle channel failed: ${stderr}`)
  return row('idle_cpu_percent', Number(stdout), '%')
}

async function compare(contestants: Contestants, context: BenchContext): Promise<Row[]> {
  const effort = efforts[context.effort]
  const { unpacked: _, ...withoutUnpacked } = contestants
  const rows: Row[] = []
  for (const load of loads) {
    const { bytes } = load
    context.progress(`${bytes} bytes: throughput, ${effort.trials} trials ...`)
    const all = bytes < unpackedBytesMin ? contestants : withoutUnpacked
    rows.push(...throughputRows(bytes, await compareThroughput(all, load, effort)))
    context.progress(`${bytes} bytes: round trips, ${effort.trials} trials ...`)
    rows.push(...roundTripRows(bytes, await compareRoundTrips(withoutUnpacked, bytes, effort)))
  }
  return rows
}

/** Returns for example `throughput_unpacked_ratio_64`, or `throughput_ratio_64` for the kind `node`. */
const ratioName = (what: string, kind: Kind, bytes: number): string =>
  kind === 'node' ? `${what}_ratio_${bytes}` : `${what}_${kind}_ratio_${bytes}`

function throughputRows(bytes: number, results: readonly Result<number>[]): Row[] {
  return results.flatMap(({ kind, figure, ratio }) => [
    ...ratioRow(ratioName('throughput', kind, bytes), kind, ratio, 'higher'),
    row(`throughput_${kind}_${bytes}`, figure, 'msg/s', 'higher'),
    row(`throughput_${kind}_${bytes}_mb`, (figure * bytes) / 1e6, 'MB/s', 'higher'),
  ])
}

function roundTripRows(bytes: number, results: readonly Result<RoundTrips>[]): Row[] {
  return results.flatMap(({ kind, figure, ratio }) => [
    ...ratioRow(ratioName('rtt_p50', kind, bytes), kind, ratio, 'lower'),
    row(`rtt_p50_${kind}_${bytes}_us`, figure.p50, 'µs'),
    row(`rtt_p99_${kind}_${bytes}_us`, figure.p99, 'µs'),
  ])
}

/**
 * Returns a row that compares a figure with the C program's. Returns none for the C program, or if it did not
 * run.
 */
function ratioRow(name: string, kind: Kind, ratio: number | undefined, better: Row['better']): Row[] {
  return ratio === undefined || kind === 'c' ? [] : [row(name, ratio, '×', better)]
}

function versions(compiled: CompiledPeer | undefined): BenchResult['versions'] {
  const ffi = new URL('../packages/corosync-ffi/package.json', import.meta.url)
  const { dependencies } = JSON.parse(readFileSync(ffi, 'utf8')) as { dependencies: { koffi: string } }
  return {
    corosync: /version '(.+)'/.exec(run('corosync', '-v') ?? '')?.[1] ?? 'unknown',
    libcpg: packageVersion('libcpg4'),
    koffi: dependencies.koffi,
    gcc: compiled?.gcc ?? 'none',
    scheduling: schedulingClass,
  }
}
