// Measures how much durability adds to the cost of a commit. It compares a durable group, which writes to
// disk, with a volatile group, which does not. A bare fdatasync and the storage backend on its own serve as
// baselines. Each trial measures all four in turn, so that anything that slows the host affects them all.

import { join } from 'node:path'
import type { CorosyncCluster } from '@quorate/testkit'
import type { BenchContext, Row } from '../../scripts/bench/bench.ts'
import type { CallStats } from '../support/callers.ts'
import { LineProgram, sourceCommand } from '../support/line-program.ts'
import { Members } from '../support/replicas/members.ts'
import { divideTrials, median, medianRow, pluck, ratioRow, row } from '../support/results.ts'

export interface CommitEffort {
  readonly trials: number
  readonly warmUpMs: number
  readonly measureMs: number
}

interface Targets {
  readonly durable: Members
  readonly volatile: Members

  /** The process of syncs.ts. */
  readonly disk: LineProgram

  /** The process of writes.ts. */
  readonly backend: LineProgram
}

/** A group's commits with one caller, and with `manyCallers`. */
interface GroupStats {
  readonly serial: CallStats
  readonly concurrent: CallStats
}

interface Trial {
  /** Median duration of a sync while nothing else runs. */
  readonly idleSyncUs: number

  /** Median duration of a sync while the volatile group commits commands. */
  readonly busySyncUs: number

  // The storage backend on its own, with 1, 16 and 256 writes in flight.
  readonly backend1: CallStats
  readonly backend16: CallStats
  readonly backend256: CallStats

  readonly durable: GroupStats
  readonly volatile: GroupStats
}

/** The node that generates all loads. */
const originId = 2

const manyCallers = 256
const syncsSource = new URL('syncs.ts', import.meta.url)
const writesSource = new URL('writes.ts', import.meta.url)

export async function measureCommits(
  cluster: CorosyncCluster,
  folder: string,
  effort: CommitEffort,
  context: BenchContext,
): Promise<Row[]> {
  const targets = await startAndWarmUp(cluster, folder, effort, context)

  const trials: Trial[] = []
  for (let trial = 1; trial <= effort.trials; trial++) {
    context.progress(`Commits, trial ${trial} of ${effort.trials} ...`)
    trials.push(await runTrial(targets, effort.measureMs))
  }

  await targets.disk.stop()
  await targets.backend.stop()
  for (const group of [targets.durable, targets.volatile]) {
    await group.checkConsistency()
    await group.stop()
  }

  return buildRows(trials)
}

async function startAndWarmUp(
  cluster: CorosyncCluster,
  folder: string,
  { warmUpMs }: CommitEffort,
  { progress }: BenchContext,
): Promise<Targets> {
  const durable = new Members(cluster, { group: 'durable', storageFolder: join(folder, 'commits') })
  const volatile = new Members(cluster, { group: 'volatile' })
  for (const group of [durable, volatile]) {
    await group.start()
    progress(`Warming up, for ${(2 * warmUpMs) / 1000} s ...`)
    await measureGroup(group, warmUpMs)
  }

  // syncs.ts does not report when it is ready, so there is nothing to wait for.
  const origin = cluster.node(originId)
  const disk = new LineProgram(origin, sourceCommand(syncsSource, folder))

  const backend = await LineProgram.start(origin, sourceCommand(writesSource, join(folder, 'writes')))
  for (const callers of [1, manyCallers]) await backend.call(`writes ${callers} ${warmUpMs / 5}`)

  return { durable, volatile, disk, backend }
}

async function runTrial(targets: Targets, measureMs: number): Promise<Trial> {
  const { disk, backend } = targets

  const idleSyncUs = await measureSyncUs(disk, measureMs)
  const backend1 = await backend.call<CallStats>(`writes 1 ${measureMs}`)
  const backend16 = await backend.call<CallStats>(`writes 16 ${measureMs}`)
  const backend256 = await backend.call<CallStats>(`writes 256 ${measureMs}`)

  const [busySyncUs] = await Promise.all([
    measureSyncUs(disk, measureMs),
    targets.volatile.measureWrites(originId, 1, measureMs),
  ])

  const durable = await measureGroup(targets.durable, measureMs)
  const volatile = await measureGroup(targets.volatile, measureMs)
  return { idleSyncUs, busySyncUs, backend1, backend16, backend256, durable, volatile }
}

async function measureSyncUs(disk: LineProgram, durationMs: number): Promise<number> {
  return Number(await disk.request(String(durationMs)))
}

async function measureGroup(group: Members, durationMs: number): Promise<GroupStats> {
  const serial = await group.measureWrites(originId, 1, durationMs)
  const concurrent = await group.measureWrites(originId, manyCallers, durationMs)
  return { serial, concurrent }
}

function buildRows(trials: readonly Trial[]): Row[] {
  const idleSyncUs = pluck(trials, 'idleSyncUs')
  const busySyncUs = pluck(trials, 'busySyncUs')
  const backend1 = pluck(trials, 'backend1')
  const backend16 = pluck(trials, 'backend16')
  const backend256 = pluck(trials, 'backend256')
  const durabilityCostUs = trials.map(({ durable, volatile }) => durable.serial.p50Us - volatile.serial.p50Us)

  return [
    ratioRow('write_over_sync', pluck(backend1, 'p50Us'), idleSyncUs),
    medianRow('writes_per_s_16', pluck(backend16, 'perSecond'), 'writes/s', 'higher'),
    medianRow('writes_per_s_256', pluck(backend256, 'perSecond'), 'writes/s', 'higher'),
    medianRow('cpu_per_write_256_us', pluck(backend256, 'cpuUs'), 'µs'),
    row('durable_extra_syncs', median(divideTrials(durabilityCostUs, busySyncUs)), 'syncs'),
    row('durable_extra_idle_syncs', median(divideTrials(durabilityCostUs, idleSyncUs)), 'syncs'),
    row('sync_p50_us', median(idleSyncUs), 'µs'),
    row('sync_beside_ring_p50_us', median(busySyncUs), 'µs'),
    ...buildGroupRows('durable', pluck(trials, 'durable')),
    ...buildGroupRows('volatile', pluck(trials, 'volatile')),
  ]
}

function buildGroupRows(name: string, trials: readonly GroupStats[]): Row[] {
  const serial = pluck(trials, 'serial')
  const concurrent = pluck(trials, 'concurrent')

  return [
    row(`${name}_p50_us`, median(pluck(serial, 'p50Us')), 'µs'),
    row(`${name}_p99_us`, median(pluck(serial, 'p99Us')), 'µs'),
    row(`${name}_commits_per_s_256`, median(pluck(concurrent, 'perSecond')), 'commits/s', 'higher'),
    row(`${name}_p50_256_us`, median(pluck(concurrent, 'p50Us')), 'µs'),
    row(`${name}_p99_256_us`, median(pluck(concurrent, 'p99Us')), 'µs'),
    row(`${name}_cpu_per_commit_256_us`, median(pluck(concurrent, 'cpuUs')), 'µs'),
  ]
}
