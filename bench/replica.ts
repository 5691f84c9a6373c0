// Measures replicas on three real nodes: commits, the interruption after a crash, the transfer of state to a
// joiner, and reads.

import { setTimeout as sleep } from 'node:timers/promises'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import type { Bench, BenchContext, Efforts, Row } from '../scripts/bench/bench.ts'
import { measureReads } from './replica/reads.ts'
import type { Measured } from './support/callers.ts'
import { compilePeer } from './support/compile.ts'
import { median, quantile, row } from './support/figures.ts'
import { sourceCommand } from './support/line-program.ts'
import type { Joined } from './support/replicas/member.ts'
import { Members } from './support/replicas/members.ts'
import { Peers } from './transport/peers.ts'

interface Effort {
  readonly trials: number
  readonly warmUpMs: number
  readonly measureMs: number
  readonly failovers: number
  readonly transfers: number
}

/** Warming up takes long, because V8 optimises the code only after about ten thousand commands. */
const efforts: Efforts<Effort> = {
  thorough: {
    trials: 9,
    warmUpMs: 15_000,
    measureMs: 1500,
    failovers: 5,
    transfers: 5,
  },
  quick: {
    trials: 3,
    warmUpMs: 5000,
    measureMs: 500,
    failovers: 1,
    transfers: 1,
  },
  smoke: { trials: 1, warmUpMs: 100, measureMs: 100, failovers: 1, transfers: 1 },
}

const commandBytes = 100
const nodes = [1, 2, 3]
/** The caller's node. It is never killed. */
const caller = 2
/** The node that is killed. It has the lowest id, so it is the coordinator: the worst case. */
const victim = 1
const beforeCrashMs = 500
/** Size of the state. The log retains less, so that a joiner receives a snapshot and not the entries. */
const stateMegabytes = 200
const tokenMs = 1000
/** Corosync's consensus timeout, by default 1.2 times the token timeout. */
const consensusMs = 1200
/**
 * Minimum size of a snapshot, in bytes per megabyte of state. A joiner that receives less has replayed
 * entries.
 */
const snapshotBytesPerMegabyteMin = 900_000
const afterCrashMs = tokenMs + consensusMs + 1500

export const bench: Bench = {
  description: 'replicas on three real nodes: commits, failover, state transfer, reads',
  needsCluster: true,
  parts: ['commits', 'failovers', 'transfers', 'reads'],
  async run(context) {
    const effort = efforts[context.effort]
    context.progress('Starting three nodes ...')
    await using cluster = await CorosyncCluster.start({ nodes: nodes.length, tokenMs })
    const members = new Members(cluster)
    await members.start()
    const rows: Row[] = []
    for (const [name, measure] of Object.entries({ commits, failovers, transfers })) {
      if (context.selects(name)) rows.push(...(await measure(cluster, members, effort, context)))
    }
    await members.check()
    await members.end()
    if (context.selects('reads')) {
      rows.push(...(await measureReads(cluster, { ...effort, afterCrashMs }, context)))
    }
    return { rows, versions: {} }
  },
}

/** Program that measures the round trip of a bare CPG message. It is used only if there is no C compiler. */
const nodePeer = sourceCommand(new URL('transport/peer.ts', import.meta.url), 'raw')

/** Measures all loads and the bare round trip in turn, so that whatever slows the host slows all of them. */
async function commits(
  cluster: CorosyncCluster,
  members: Members,
  { trials, warmUpMs, measureMs }: Effort,
  context: BenchContext,
): Promise<Row[]> {
  const compiled = compilePeer(temporaryFolder('bench'), context.progress)
  const peers = await Peers.start(
    cluster.nodes,
    compiled === undefined ? nodePeer : [compiled.program, 'raw'],
  )
  context.progress(`Warming up, for ${(2 * warmUpMs) / 1000} s ...`)
  for (const inFlight of [1, 256]) await members.load(caller, inFlight, warmUpMs)
  const measured = {
    raw: [] as number[],
    one: [] as Measured[],
    many: [] as Measured[],
    all: [] as number[],
  }
  for (let trial = 1; trial <= trials; trial++) {
    context.progress(`Commits, trial ${trial} of ${trials} ...`)
    measured.raw.push(quantile(await peers.roundTripsUs(commandBytes, measureMs), 0.5))
    measured.one.push(await members.load(caller, 1, measureMs))
    measured.many.push(await members.load(caller, 256, measureMs))
    measured.all.push(await members.loadAll(256, measureMs))
  }
  await peers.end()
  const { raw, one, many, all } = measured
  return [
    row('commit_p50_over_rtt', median(one.map(({ p50Us }, trial) => p50Us / (raw[trial] as number))), '×'),
    row('commit_p50_us', median(one.map(({ p50Us }) => p50Us)), 'µs'),
    row('commit_p99_us', median(one.map(({ p99Us }) => p99Us)), 'µs'),
    row('rtt_p50_us', median(raw), 'µs'),
    row('commits_per_s_1', median(one.map(({ perSecond }) => perSecond)), 'commits/s', 'higher'),
    row('commits_per_s_256', median(many.map(({ perSecond }) => perSecond)), 'commits/s', 'higher'),
    row('commit_p50_256_us', median(many.map(({ p50Us }) => p50Us)), 'µs'),
    row('commit_p99_256_us', median(many.map(({ p99Us }) => p99Us)), 'µs'),
    row('origin_cpu_per_commit_256_us', median(many.map(({ cpuUs }) => cpuUs)), 'µs'),
    row('commits_per_s_3x256', median(all), 'commits/s', 'higher'),
  ]
}

/** Measures how long a crash interrupts the commits of a client on another node. */
async function failovers(
  cluster: CorosyncCluster,
  members: Members,
  { failovers }: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  const gapsMs = { process: [] as number[], node: [] as number[] }
  for (let count = 1; count <= failovers; count++) {
    progress(`Crashes of a process and of a node, ${count} of ${failovers} ...`)
    gapsMs.process.push(await gapAround(members, beforeCrashMs, () => members.kill(victim)))
    await members.start([victim])
    const crash = async (): Promise<void> => {
      await Promise.all([cluster.node(victim).daemon.kill(), members.kill(victim)])
    }
    gapsMs.node.push(await gapAround(members, afterCrashMs, crash))
    await cluster.node(victim).daemon.start()
    await cluster.waitForRing(nodes)
    await members.start([victim])
  }
  return [
    row('failover_process_ms', median(gapsMs.process), 'ms'),
    row('failover_process_max_ms', Math.max(...gapsMs.process), 'ms'),
    row('failover_node_ms', median(gapsMs.node), 'ms'),
    row('failover_node_max_ms', Math.max(...gapsMs.node), 'ms'),
  ]
}

async function gapAround(members: Members, afterMs: number, crash: () => Promise<void>): Promise<number> {
  const load = members.load(caller, 1, beforeCrashMs + afterMs)
  await sleep(beforeCrashMs)
  await crash()
  return (await load).gapMs
}

/**
 * Measures how fast an empty replica receives the state, and how much that delays a client of another node.
 */
async function transfers(
  cluster: CorosyncCluster,
  members: Members,
  { transfers, measureMs }: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  await members.kill(victim)
  progress(`Filling the state with ${stateMegabytes} MB ...`)
  await members.ask(caller, `fill ${stateMegabytes}`)
  const join = async (): Promise<Joined> => {
    await members.start([victim])
    const joined = await members.ask<Joined>(victim, 'joined')
    if (joined.snapshotBytes >= stateMegabytes * snapshotBytesPerMegabyteMin) return joined
    throw new Error(
      `The joiner received only ${joined.snapshotBytes} bytes of snapshot, so it replayed entries instead`,
    )
  }
  const measured: { readonly readyAfterMs: number; readonly overIdle: number; readonly gapMs: number }[] = []
  for (let count = 1; count <= transfers; count++) {
    progress(`Sending the state to a joiner, ${count} of ${transfers} ...`)
    const idle = await members.load(caller, 1, measureMs)
    const [latenciesMs, { readyAfterMs }] = await Promise.all([
      members.ask<number[]>(caller, 'loadDuringJoin'),
      join(),
    ])
    const overIdle = (1000 * quantile(latenciesMs, 0.99)) / idle.p99Us
    measured.push({ readyAfterMs, overIdle, gapMs: quantile(latenciesMs, 1) })
    await members.kill(victim)
  }
  // This transfer has no concurrent commits, because the ring would carry their bytes, too.
  const beforeBytes = await readRingBytes(cluster.node(victim))
  const { snapshotBytes } = await join()
  const ringBytes = (await readRingBytes(cluster.node(victim))) - beforeBytes
  const rates = measured.map(({ readyAfterMs }) => (stateMegabytes / readyAfterMs) * 1000)
  return [
    row('transfer_mb_per_s', median(rates), 'MB/s', 'higher'),
    row('transfer_min_mb_per_s', Math.min(...rates), 'MB/s', 'higher'),
    row('transfer_p99_over_idle', median(measured.map(({ overIdle }) => overIdle)), '×'),
    row('transfer_gap_ms', median(measured.map(({ gapMs }) => gapMs)), 'ms'),
    row('transfer_ring_percent', (100 * ringBytes) / snapshotBytes, '%'),
  ]
}

/** Returns the bytes that a node's Corosync has received from the other nodes since its start. */
async function readRingBytes(node: ClusterNode): Promise<number> {
  const { stdout, stderr } = await node.exec('corosync-cmapctl', ['-m', 'stats', 'stats.knet'])
  const links = [...stdout.matchAll(/rx_data_bytes \(u64\) = (\d+)/g)]
  if (links.length === 0) throw new Error(`Corosync has no statistics of its links: ${stdout}${stderr}`)
  return links.reduce((sum, [, bytes]) => sum + Number(bytes), 0)
}
