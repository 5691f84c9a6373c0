// Measures replicas that keep their state on disk: the cost of durable commits, restarts with a long log,
// write amplification, and a table of a million entries on disk and in transfer.

import { execFile } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { CorosyncCluster } from '@quorate/testkit'
import type { Bench, BenchContext, Efforts, Row } from '../scripts/bench/bench.ts'
import { measureAmplification } from './storage/amplification.ts'
import { type CommitEffort, measureCommits } from './storage/commits.ts'
import type { LogKind, RestartTimes } from './storage/restart.ts'
import { createDiskFolder } from './support/disk-folder.ts'
import { sourceCommand } from './support/line-program.ts'
import type { JoinStats } from './support/replicas/member.ts'
import { Members } from './support/replicas/members.ts'
import type { TimedSnapshot } from './support/replicas/timed-storage.ts'
import { median, pluck, row } from './support/results.ts'

interface Effort extends CommitEffort {
  /** Number of commands in the log that a replica restarts from. */
  readonly entries: number

  readonly restarts: number

  /** Number of entries in the large table. */
  readonly seats: number

  /** Size of the state whose values are overwritten to measure the write amplification. */
  readonly stateMb: number
}

const efforts: Efforts<Effort> = {
  thorough: {
    trials: 9,
    warmUpMs: 15_000,
    measureMs: 1500,
    entries: 1_000_000,
    restarts: 3,
    seats: 1_000_000,
    stateMb: 40,
  },
  quick: {
    trials: 3,
    warmUpMs: 4000,
    measureMs: 500,
    entries: 100_000,
    restarts: 1,
    seats: 100_000,
    stateMb: 20,
  },
  smoke: {
    trials: 1,
    warmUpMs: 200,
    measureMs: 100,
    entries: 10_000,
    restarts: 1,
    seats: 100_000,
    stateMb: 1,
  },
}

const nodeids = [1, 2, 3]
const tokenMs = 1000

/** The node that fills the table. */
const originId = 2

/** The node whose replica is restarted, and later loses its disk. */
const victimId = 1

/** A snapshot that contains the table has at least this many bytes per entry. */
const bytesPerSeatMin = 180

const restartSource = new URL('storage/restart.ts', import.meta.url)
const execFileAsync = promisify(execFile)

export const bench: Bench = {
  description: 'replicas with storage: durable commits, restarts, write amplification, a large table on disk',
  needsCluster: true,
  parts: ['restarts', 'amplification', 'commits', 'table'],

  published: {
    amplification_1000: 'bytes of log and snapshots for each byte of a 1 KB value',
    restart_default_s: 'time to reopen a replica from its snapshot and log, after a million small commands',
  },

  async run(context) {
    const { progress, selects } = context
    const effort = efforts[context.effort]
    const folder = createDiskFolder()
    const rows: Row[] = []

    if (selects('restarts')) {
      for (const kind of ['entries', 'replayed', 'default'] as const) {
        const trials = await measureRestarts(kind, folder, effort, context)
        rows.push(...buildRestartRows(kind, trials))
      }
    }
    if (selects('amplification')) {
      for (const valueBytes of [1000, 10_000]) {
        progress(`Overwriting values of ${valueBytes} bytes ...`)
        rows.push(...(await measureAmplification(folder, effort.stateMb, valueBytes)))
      }
    }

    progress('Starting three nodes ...')
    await using cluster = await CorosyncCluster.start({ nodes: nodeids.length, tokenMs })
    if (selects('commits')) rows.push(...(await measureCommits(cluster, folder, effort, context)))
    if (selects('table')) rows.push(...(await measureLargeTable(cluster, folder, effort, context)))

    return { rows, versions: {} }
  },
}

/**
 * Measures how long the only replica of a group takes to reopen a long log. The trials can share one log,
 * because each restart adds just one entry.
 */
async function measureRestarts(
  kind: LogKind,
  folder: string,
  { entries, restarts }: Effort,
  { progress }: BenchContext,
): Promise<RestartTimes[]> {
  const logArgs = [join(folder, `restart-${kind}`), String(entries), kind]

  progress(`Writing a log of ${entries} commands ...`)
  await runRestartScript('fill', logArgs)

  const trials: RestartTimes[] = []
  for (let trial = 1; trial <= restarts; trial++) {
    progress(`Restarts, ${trial} of ${restarts} ...`)
    trials.push(await runRestartScript<RestartTimes>('open', logArgs))
  }
  return trials
}

async function runRestartScript<T>(action: 'fill' | 'open', logArgs: readonly string[]): Promise<T> {
  const [executable, ...args] = sourceCommand(restartSource, action, ...logArgs)
  const { stdout } = await execFileAsync(executable, args)
  return JSON.parse(stdout) as T
}

/** Reports the total time for every kind of log, and a breakdown for `entries`. */
function buildRestartRows(kind: LogKind, trials: readonly RestartTimes[]): Row[] {
  const totalS = median(pluck(trials, 'all'))
  if (kind !== 'entries') return [row(`restart_${kind}_s`, totalS, 's')]

  return [
    row('restart_s', totalS, 's'),
    row('restart_cpu_s', median(pluck(trials, 'cpu')), 's'),
    row('restart_reading_s', median(pluck(trials, 'reading')), 's'),
    row('restart_applying_s', median(pluck(trials, 'applying')), 's'),
    row('restart_pause_ms', median(pluck(trials, 'pause')) * 1000, 'ms'),
  ]
}

/** Measures storing a large table, restoring it after a restart, and sending it to a wiped replica. */
async function measureLargeTable(
  cluster: CorosyncCluster,
  folder: string,
  { seats }: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  const members = new Members(cluster, { group: 'seats', storageFolder: join(folder, 'seats'), seats: true })
  await members.start()

  progress(`Filling a table with ${seats} entries ...`)
  await members.call(originId, `seat ${seats}`)

  progress('Storing a snapshot of the table ...')
  const snapshot = await members.call<TimedSnapshot>(victimId, 'snapshot')

  progress('Restarting a replica ...')
  await members.kill(victimId)
  const restore = await startVictim(members)
  if (restore.snapshotBytes > 0) {
    throw new Error('The restarted replica received a snapshot from another one')
  }

  progress('Sending the table to a replica whose disk is empty ...')
  await members.kill(victimId)
  rmSync(members.storagePath(victimId) as string, { recursive: true })
  const transfer = await startVictim(members)

  if (Math.min(snapshot.bytes, transfer.snapshotBytes) < seats * bytesPerSeatMin) {
    throw new Error(
      `The snapshots are too small for the table: ${snapshot.bytes} and ${transfer.snapshotBytes} bytes`,
    )
  }
  await checkTableSizes(members, seats)
  await members.stop()

  return [
    row('seats_snapshot_s', snapshot.milliseconds / 1000, 's'),
    row('seats_restore_s', (restore.openMs + restore.readyAfterMs) / 1000, 's'),
    row('seats_transfer_s', transfer.readyAfterMs / 1000, 's'),
  ]
}

async function startVictim(members: Members): Promise<JoinStats> {
  await members.start([victimId])
  return members.call(victimId, 'joined')
}

async function checkTableSizes(members: Members, seats: number): Promise<void> {
  const sizes = await Promise.all(nodeids.map((nodeid) => members.call<number>(nodeid, 'seats')))
  if (sizes.some((size) => size !== seats)) throw new Error(`The tables have ${sizes} entries, not ${seats}`)
}
