// Measures replicas with storages: the cost of durable commits, restarts with a long log, and a table of a
// million entries on disk and in transfer.

import { execFile } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { CorosyncCluster } from '@quorate/testkit'
import type { Bench, BenchContext, Efforts, Row } from '../scripts/bench/bench.ts'
import type { LogKind, Restarted } from './storage/restart.ts'
import type { Measured } from './support/callers.ts'
import { diskFolder } from './support/disk-folder.ts'
import { figure, median, ratio, row } from './support/figures.ts'
import { LineProgram, sourceCommand } from './support/line-program.ts'
import type { Joined } from './support/replicas/member.ts'
import { Members } from './support/replicas/members.ts'
import type { TimedSnapshot } from './support/replicas/timed-storage.ts'

interface Effort {
  readonly trials: number
  readonly warmUpMs: number
  readonly measureMs: number
  readonly entries: number
  readonly restarts: number
  /** Number of entries in the large table. */
  readonly seats: number
}

const efforts: Efforts<Effort> = {
  thorough: {
    trials: 9,
    warmUpMs: 15_000,
    measureMs: 1500,
    entries: 1_000_000,
    restarts: 3,
    seats: 1_000_000,
  },
  quick: {
    trials: 3,
    warmUpMs: 4000,
    measureMs: 500,
    entries: 100_000,
    restarts: 1,
    seats: 100_000,
  },
  smoke: { trials: 1, warmUpMs: 200, measureMs: 100, entries: 10_000, restarts: 1, seats: 100_000 },
}

const nodes = [1, 2, 3]
const caller = 2
/** The node whose replica is killed, or loses its storage. */
const victim = 1
const tokenMs = 1000
/** A snapshot that contains the table has at least this many bytes per entry. */
const leastSeatBytes = 180

const run = promisify(execFile)

export const bench: Bench = {
  description: 'replicas with storage: durable commits, restart with a long log, a large table on disk',
  needsCluster: true,
  async run(context) {
    const effort = efforts[context.effort]
    const folder = diskFolder()
    const restarted = [
      ...(await restarts('entries', folder, effort, context)),
      ...(await restarts('replayed', folder, effort, context)),
      ...(await restarts('default', folder, effort, context)),
    ]
    context.progress('Starting three nodes ...')
    await using cluster = await CorosyncCluster.start({ nodes: nodes.length, tokenMs })
    const committed = await commits(cluster, folder, effort, context)
    return {
      rows: [...committed, ...restarted, ...(await table(cluster, folder, effort, context))],
      versions: {},
    }
  },
}

/**
 * Measures replicas with storages, replicas without, and the disk alone. They take turns, so that whatever
 * slows the host slows all of them.
 */
async function commits(
  cluster: CorosyncCluster,
  folder: string,
  { trials, warmUpMs, measureMs }: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  const durable = new Members(cluster, { group: 'durable', storageFolder: join(folder, 'commits') })
  const volatile = new Members(cluster, { group: 'volatile' })
  const kinds = [durable, volatile]
  for (const members of kinds) {
    await members.start()
    progress(`Warming up, for ${(2 * warmUpMs) / 1000} s ...`)
    for (const inFlight of [1, 256]) await members.load(caller, inFlight, warmUpMs)
  }
  const measured = kinds.map(() => ({ one: [] as Measured[], many: [] as Measured[] }))
  const program = (name: string, path: string): LineProgram =>
    new LineProgram(cluster.node(caller), sourceCommand(new URL(`storage/${name}`, import.meta.url), path))
  const syncs = program('syncs.ts', folder)
  const storage = program('writes.ts', join(folder, 'writes'))
  await storage.respond()
  for (const inFlight of [1, 256]) await storage.call(`writes ${inFlight} ${warmUpMs / 5}`)
  const syncUs: number[] = []
  /** Median duration of a sync in each trial, measured while the replicas of `volatile` commit commands. */
  const besideRingUs: number[] = []
  const alone = { one: [] as Measured[], some: [] as Measured[], many: [] as Measured[] }
  for (let trial = 1; trial <= trials; trial++) {
    progress(`Commits, trial ${trial} of ${trials} ...`)
    syncUs.push(Number(await syncs.ask(String(measureMs))))
    alone.one.push(await storage.call(`writes 1 ${measureMs}`))
    alone.some.push(await storage.call(`writes 16 ${measureMs}`))
    alone.many.push(await storage.call(`writes 256 ${measureMs}`))
    const [beside] = await Promise.all([syncs.ask(String(measureMs)), volatile.load(caller, 1, measureMs)])
    besideRingUs.push(Number(beside))
    for (const [kind, members] of kinds.entries()) {
      measured[kind]?.one.push(await members.load(caller, 1, measureMs))
      measured[kind]?.many.push(await members.load(caller, 256, measureMs))
    }
  }
  await syncs.end()
  await storage.end()
  for (const members of kinds) {
    await members.check()
    await members.end()
  }
  const [onDisk, inMemory] = measured as [(typeof measured)[0], (typeof measured)[0]]
  /** Returns how much longer a commit takes with a storage, as a multiple of a sync's duration. */
  const extraIn = (syncsUs: readonly number[]): number =>
    median(
      onDisk.one.map(
        ({ p50Us }, trial) => (p50Us - (inMemory.one[trial] as Measured).p50Us) / (syncsUs[trial] as number),
      ),
    )
  const writesPerS = (measured: readonly Measured[]): number[] => measured.map(({ perSecond }) => perSecond)
  return [
    ratio(
      'write_over_sync',
      alone.one.map(({ p50Us }) => p50Us),
      syncUs,
    ),
    figure('writes_per_s_16', writesPerS(alone.some), 'writes/s', 'higher'),
    figure('writes_per_s_256', writesPerS(alone.many), 'writes/s', 'higher'),
    figure(
      'cpu_per_write_256_us',
      alone.many.map(({ cpuUs }) => cpuUs),
      'µs',
    ),
    row('durable_extra_syncs', extraIn(besideRingUs), 'syncs'),
    row('durable_extra_idle_syncs', extraIn(syncUs), 'syncs'),
    row('sync_p50_us', median(syncUs), 'µs'),
    row('sync_beside_ring_p50_us', median(besideRingUs), 'µs'),
    ...rowsOf('durable', onDisk),
    ...rowsOf('volatile', inMemory),
  ]
}

function rowsOf(
  kind: string,
  { one, many }: { readonly one: readonly Measured[]; readonly many: readonly Measured[] },
): Row[] {
  const middle = (measured: readonly Measured[], of: keyof Measured): number =>
    median(measured.map((each) => each[of]))
  return [
    row(`${kind}_p50_us`, middle(one, 'p50Us'), 'µs'),
    row(`${kind}_p99_us`, middle(one, 'p99Us'), 'µs'),
    row(`${kind}_commits_per_s_256`, middle(many, 'perSecond'), 'commits/s', 'higher'),
    row(`${kind}_p50_256_us`, middle(many, 'p50Us'), 'µs'),
    row(`${kind}_p99_256_us`, middle(many, 'p99Us'), 'µs'),
    row(`${kind}_cpu_per_commit_256_us`, middle(many, 'cpuUs'), 'µs'),
  ]
}

/**
 * Measures how long the only replica of a group takes to open a long log again. All restarts open nearly the
 * same log, because each adds just one entry.
 */
async function restarts(
  kind: LogKind,
  folder: string,
  { entries, restarts }: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  const path = join(folder, `restart-${kind}`)
  progress(`Writing a log of ${entries} commands ...`)
  await restart('fill', path, entries, kind)
  const measured: Restarted[] = []
  for (let count = 1; count <= restarts; count++) {
    progress(`Restarts, ${count} of ${restarts} ...`)
    measured.push(await restart<Restarted>('open', path, entries, kind))
  }
  const middle = (of: keyof Restarted): number => median(measured.map((each) => each[of]))
  if (kind !== 'entries') return [row(`restart_${kind}_s`, middle('all'), 's')]
  return [
    row('restart_s', middle('all'), 's'),
    row('restart_cpu_s', middle('cpu'), 's'),
    row('restart_reading_s', middle('reading'), 's'),
    row('restart_applying_s', middle('applying'), 's'),
    row('restart_pause_ms', middle('pause') * 1000, 'ms'),
  ]
}

async function restart<T>(order: 'fill' | 'open', path: string, entries: number, kind: LogKind): Promise<T> {
  const program = new URL('storage/restart.ts', import.meta.url)
  const [command, ...args] = sourceCommand(program, order, path, String(entries), kind)
  const { stdout } = await run(command, args)
  return JSON.parse(stdout) as T
}

/**
 * Measures storing a large table, restoring it after a restart, and sending it to a replica that has lost its
 * disk.
 */
async function table(
  cluster: CorosyncCluster,
  folder: string,
  { seats }: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  const members = new Members(cluster, { group: 'seats', storageFolder: join(folder, 'seats'), seats: true })
  await members.start()
  progress(`Filling a table with ${seats} entries ...`)
  await members.ask(caller, `seat ${seats}`)
  progress('Storing a snapshot of the table ...')
  const { milliseconds, bytes } = await members.ask<TimedSnapshot>(victim, 'snapshot')
  progress('Restarting a replica ...')
  await members.kill(victim)
  await members.start([victim])
  const restored = await members.ask<Joined>(victim, 'joined')
  if (restored.snapshotBytes > 0) {
    throw new Error('The restarted replica received a snapshot from another one')
  }
  progress('Sending the table to a replica whose disk is empty ...')
  await members.kill(victim)
  rmSync(members.storagePath(victim) as string, { recursive: true })
  await members.start([victim])
  const joined = await members.ask<Joined>(victim, 'joined')
  if (Math.min(bytes, joined.snapshotBytes) < seats * leastSeatBytes) {
    throw new Error(`The snapshots are too small for the table: ${bytes} and ${joined.snapshotBytes} bytes`)
  }
  await checkSizes(members, seats)
  await members.end()
  return [
    row('seats_snapshot_s', milliseconds / 1000, 's'),
    row('seats_restore_s', (restored.openMs + restored.readyAfterMs) / 1000, 's'),
    row('seats_transfer_s', joined.readyAfterMs / 1000, 's'),
  ]
}

async function checkSizes(members: Members, seats: number): Promise<void> {
  const sizes = await Promise.all(nodes.map((node) => members.ask<number>(node, 'seats')))
  if (sizes.some((size) => size !== seats)) throw new Error(`The tables have ${sizes} entries, not ${seats}`)
}
