// Measures replicas on three real nodes: commits, the interruption after a crash, the transfer of state to a
// joiner, and reads.

import { setTimeout as sleep } from 'node:timers/promises'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import type { Bench, BenchContext, Efforts, Row } from '../scripts/bench/bench.ts'
import { measureReads } from './replica/reads.ts'
import type { CallStats } from './support/callers.ts'
import { compilePeer } from './support/compile.ts'
import { type CommandLine, sourceCommand } from './support/line-program.ts'
import type { JoinStats } from './support/replicas/member.ts'
import { Members } from './support/replicas/members.ts'
import { median, medianRow, pluck, quantile, ratioRow, row } from './support/results.ts'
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

/** The running group, and the settings that all parts of the benchmark share. */
interface Setup {
  readonly cluster: CorosyncCluster
  readonly members: Members
  readonly effort: Effort
  readonly progress: BenchContext['progress']
}

const commandBytes = 100
const manyCallers = 256
const nodeids = [1, 2, 3]

/** The node that submits the commands. It is never killed. */
const originId = 2

/** The node that is killed. Its low id makes it the coordinator, which is the worst case. */
const victimId = 1

const tokenMs = 1000

/** Corosync's consensus timeout, which defaults to 1.2 times the token timeout. */
const consensusMs = 1200

// How long the load runs before and after a crash. Corosync only recovers from the loss of a node once both
// of its timeouts have expired.
const beforeCrashMs = 500
const afterProcessCrashMs = 500
const afterNodeCrashMs = tokenMs + consensusMs + 1500

/** More than the log retains, so that a joiner has to receive a snapshot. */
const stateMegabytes = 200

/** A joiner that receives less than this must have replayed log entries instead. */
const snapshotBytesMin = stateMegabytes * 900_000

export const bench: Bench = {
  description: 'replicas on three real nodes: commits, failover, state transfer, reads',
  needsCluster: true,
  parts: ['commits', 'failovers', 'transfers', 'reads'],

  published: {
    transfer_mb_per_s: 'rate at which a joiner without a disk receives a snapshot of 200 MB',
    transfer_gap_ms: "the writer's slowest command in a typical transfer",
    failover_process_ms:
      "pause of the commits when a replica's process is killed, but its Corosync keeps running",
  },

  async run(context) {
    const { progress, selects } = context
    const effort = efforts[context.effort]

    progress('Starting three nodes ...')
    await using cluster = await CorosyncCluster.start({ nodes: nodeids.length, tokenMs })
    const members = new Members(cluster)
    await members.start()

    const setup: Setup = { cluster, members, effort, progress }
    const rows: Row[] = []
    if (selects('commits')) rows.push(...(await measureCommits(setup)))
    if (selects('failovers')) rows.push(...(await measureFailovers(setup)))
    if (selects('transfers')) rows.push(...(await measureTransfers(setup)))

    await members.checkConsistency()
    await members.stop()

    // This part starts its own groups.
    if (selects('reads')) {
      rows.push(...(await measureReads(cluster, { ...effort, afterCrashMs: afterNodeCrashMs }, context)))
    }
    return { rows, versions: {} }
  },
}

/**
 * Compares commits with the round trip of a bare CPG message. Each trial measures every load in turn, so that
 * anything that slows the host affects them all.
 */
async function measureCommits({ cluster, members, effort, progress }: Setup): Promise<Row[]> {
  const { trials, warmUpMs, measureMs } = effort
  const peers = await Peers.start(cluster.nodes, prepareBarePeer(progress))

  progress(`Warming up, for ${(2 * warmUpMs) / 1000} s ...`)
  await members.measureWrites(originId, 1, warmUpMs)
  await members.measureWrites(originId, manyCallers, warmUpMs)

  const roundTripUs: number[] = []
  const serial: CallStats[] = []
  const concurrent: CallStats[] = []
  const totalRates: number[] = []
  for (let trial = 1; trial <= trials; trial++) {
    progress(`Commits, trial ${trial} of ${trials} ...`)
    roundTripUs.push(median(await peers.measureRoundTripsUs(commandBytes, measureMs)))
    serial.push(await members.measureWrites(originId, 1, measureMs))
    concurrent.push(await members.measureWrites(originId, manyCallers, measureMs))
    totalRates.push(await members.measureTotalRate(manyCallers, measureMs))
  }
  await peers.stop()

  const commitUs = pluck(serial, 'p50Us')
  return [
    ratioRow('commit_p50_over_rtt', commitUs, roundTripUs),
    row('commit_p50_us', median(commitUs), 'µs'),
    row('commit_p99_us', median(pluck(serial, 'p99Us')), 'µs'),
    row('rtt_p50_us', median(roundTripUs), 'µs'),
    row('commits_per_s_1', median(pluck(serial, 'perSecond')), 'commits/s', 'higher'),
    medianRow('commits_per_s_256', pluck(concurrent, 'perSecond'), 'commits/s', 'higher'),
    row('commit_p50_256_us', median(pluck(concurrent, 'p50Us')), 'µs'),
    row('commit_p99_256_us', median(pluck(concurrent, 'p99Us')), 'µs'),
    row('origin_cpu_per_commit_256_us', median(pluck(concurrent, 'cpuUs')), 'µs'),
    medianRow('commits_per_s_3x256', totalRates, 'commits/s', 'higher'),
  ]
}

/** Compiles the C peer that measures bare round trips, or falls back to Node.js if there is no compiler. */
function prepareBarePeer(progress: Setup['progress']): CommandLine {
  const group = 'raw'
  const compiled = compilePeer(temporaryFolder('bench'), progress)
  if (compiled !== undefined) return [compiled.binary, group]

  return sourceCommand(new URL('transport/peer.ts', import.meta.url), group)
}

/** Measures how long a crash interrupts the commits on another node. */
async function measureFailovers({ cluster, members, effort, progress }: Setup): Promise<Row[]> {
  const victim = cluster.node(victimId)
  const crashProcess = () => members.kill(victimId)
  const crashNode = () => Promise.all([victim.daemon.kill(), members.kill(victimId)])

  const processGapsMs: number[] = []
  const nodeGapsMs: number[] = []
  for (let trial = 1; trial <= effort.failovers; trial++) {
    progress(`Crashes of a process and of a node, ${trial} of ${effort.failovers} ...`)
    processGapsMs.push(await measureGapMs(members, crashProcess, afterProcessCrashMs))
    await members.start([victimId])

    nodeGapsMs.push(await measureGapMs(members, crashNode, afterNodeCrashMs))
    await victim.daemon.start()
    await cluster.waitForRing(nodeids)
    await members.start([victimId])
  }

  return [
    medianRow('failover_process_ms', processGapsMs, 'ms'),
    row('failover_process_max_ms', Math.max(...processGapsMs), 'ms'),
    row('failover_node_ms', median(nodeGapsMs), 'ms'),
    row('failover_node_max_ms', Math.max(...nodeGapsMs), 'ms'),
  ]
}

/** Causes a crash in the middle of a stream of commits, and returns the longest time without a commit. */
async function measureGapMs(
  members: Members,
  crash: () => Promise<unknown>,
  afterCrashMs: number,
): Promise<number> {
  const writing = members.measureWrites(originId, 1, beforeCrashMs + afterCrashMs)
  await sleep(beforeCrashMs)
  await crash()

  const { gapMs } = await writing
  return gapMs
}

/** Measures how fast an empty replica receives the state, and how that delays commits on another node. */
async function measureTransfers({ cluster, members, effort, progress }: Setup): Promise<Row[]> {
  await members.kill(victimId)
  progress(`Filling the state with ${stateMegabytes} MB ...`)
  await members.call(originId, `fill ${stateMegabytes}`)

  const rates: number[] = []
  const idleP99Us: number[] = []
  const transferP99Us: number[] = []
  const gapsMs: number[] = []
  for (let trial = 1; trial <= effort.transfers; trial++) {
    progress(`Sending the state to a joiner, ${trial} of ${effort.transfers} ...`)
    const baseline = await members.measureWrites(originId, 1, effort.measureMs)
    const [latenciesMs, { readyAfterMs }] = await Promise.all([
      members.call<number[]>(originId, 'loadDuringJoin'),
      joinFromSnapshot(members),
    ])

    rates.push((stateMegabytes / readyAfterMs) * 1000)
    idleP99Us.push(baseline.p99Us)
    transferP99Us.push(1000 * quantile(latenciesMs, 0.99))
    gapsMs.push(quantile(latenciesMs, 1))
    await members.kill(victimId)
  }

  // One more transfer shows how much of the snapshot goes through Corosync's ring. It runs without commits,
  // because their bytes would be counted too.
  const ringBytesBefore = await readRingBytes(cluster.node(victimId))
  const { snapshotBytes } = await joinFromSnapshot(members)
  const ringBytes = (await readRingBytes(cluster.node(victimId))) - ringBytesBefore

  return [
    medianRow('transfer_mb_per_s', rates, 'MB/s', 'higher'),
    row('transfer_min_mb_per_s', Math.min(...rates), 'MB/s', 'higher'),
    ratioRow('transfer_p99_over_idle', transferP99Us, idleP99Us),
    medianRow('transfer_gap_ms', gapsMs, 'ms'),
    row('transfer_ring_percent', (100 * ringBytes) / snapshotBytes, '%'),
  ]
}

/** Restarts the victim's replica, and checks that it caught up by receiving a snapshot. */
async function joinFromSnapshot(members: Members): Promise<JoinStats> {
  await members.start([victimId])

  const stats = await members.call<JoinStats>(victimId, 'joined')
  if (stats.snapshotBytes < snapshotBytesMin) {
    throw new Error(
      `The joiner received only ${stats.snapshotBytes} bytes of snapshot, so it replayed entries instead`,
    )
  }
  return stats
}

/** Returns the bytes that a node's Corosync has received from the other nodes since its start. */
async function readRingBytes(node: ClusterNode): Promise<number> {
  const { stdout, stderr } = await node.exec('corosync-cmapctl', ['-m', 'stats', 'stats.knet'])
  const links = [...stdout.matchAll(/rx_data_bytes \(u64\) = (\d+)/g)]
  if (links.length === 0) throw new Error(`Corosync has no statistics of its links: ${stdout}${stderr}`)

  return links.reduce((sum, [, bytes]) => sum + Number(bytes), 0)
}
