// Implements the commands for data directories and backups. commands.ts declares them and loads this file on
// demand, because it pulls in all of `@quorate/core`.

import { resolve } from 'node:path'
import { downloadBackup } from '@quorate/client'
import { checkUpgrade, endOf, type NewGroupOptions, stateAtEnd, upTo } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { type Backup, encodeBackup, type LongWork, openBackup, restore, writeBackup } from '@quorate/storage'
import { checkBlocks } from '@quorate/storage/internal'
import { defaultVotersMax } from '../../../admin/members/plan.ts'
import type { AnyCommand } from '../../command-line/index.ts'
import type { Io } from '../../command-line/io.ts'
import { readNodeOptions } from '../../command-line/nodes.ts'
import { findOwnEntry, type ListedNode, readNodeList } from '../../host/corosync-conf.ts'
import { announceWait, type Shell, toCliError } from '../shell.ts'
import { formatLogLines } from './log-lines.ts'
import {
  formatBackup,
  formatInspection,
  formatReplay,
  formatReplayJson,
  formatRestore,
  formatUpgradeCheck,
  inspectSource,
  type RestoredStorage,
} from './output.ts'
import { openSource, type Source } from './source.ts'

interface ReadOptions {
  readonly json?: true | undefined
  readonly archive?: number | undefined
}

interface RangeOptions extends ReadOptions {
  readonly from?: number | undefined
  readonly to?: number | undefined
}

/** The file name that stands for stdin or stdout. */
const standardStream = '-'

const progressIntervalMs = 200
const bytesPerMib = 2 ** 20

/** Prints a summary of a data directory or backup. */
export function inspect(path: string, { json, archive }: ReadOptions, io: Io): Promise<void> {
  return withSource(path, archive, io, async (source) => {
    const summary = await inspectSource(source, io.signal)
    await io.out(json ? JSON.stringify(summary) : formatInspection(summary))
  })
}

export function printLog(path: string, options: RangeOptions, io: Io): Promise<void> {
  return withSource(path, options.archive, io, async ({ stored }) => {
    for (const line of formatLogLines(stored, options)) {
      io.signal.throwIfAborted()
      await io.out(line)
    }
  })
}

/** Replays the log, by default up to the last entry known to be committed, and prints the resulting state. */
export function replay(
  command: AnyCommand,
  path: string,
  options: RangeOptions,
  shell: Shell,
): Promise<void> {
  return withSource(path, options.archive, shell, async ({ stored }) => {
    const truncated = upTo(stored, options.to ?? stored.record.commit)
    const { machine, tools = { stateAtEnd } } = await shell.loadMachine(command, stored)

    const result = await tools.stateAtEnd(machine, truncated, shell.signal)
    await shell.out(options.json ? formatReplayJson(result) : formatReplay(result, stored.record))
  })
}

/** Tests whether this build can open, replay and migrate the data. */
export function check(command: AnyCommand, path: string, options: ReadOptions, shell: Shell): Promise<void> {
  return withSource(path, options.archive, shell, async ({ stored }) => {
    const { machine, tools = { checkUpgrade } } = await shell.loadMachine(command, stored)

    using _notice = announceWait(shell, () => 'the replay and the migration')
    const result = await tools.checkUpgrade(machine, stored, shell.signal)
    await shell.out(options.json ? JSON.stringify(result) : formatUpgradeCheck(result))
  })
}

/** Downloads a backup from a running group. */
export async function backUpGroup(
  command: AnyCommand,
  file: string,
  options: ReadOptions,
  shell: Shell,
): Promise<void> {
  const blocks = downloadBackup({ ...readNodeOptions(command), onWait: shell.problem, signal: shell.signal })

  try {
    await saveBackup(file, blocks, options, shell)
  } catch (error) {
    throw toCliError(error, shell)
  }
}

/** Creates a backup from a stopped node's data directory, or from another backup. */
export function backUpStorage(path: string, file: string, options: RangeOptions, io: Io): Promise<void> {
  return withSource(path, options.archive, io, async ({ stored }) => {
    const selected = options.to === undefined ? stored : upTo(stored, options.to)
    if (endOf(selected).index === 0) {
      throw new Error('There is nothing to back up: the log is empty, or --to is 0')
    }

    await saveBackup(file, encodeBackup(selected), options, io)
  })
}

async function saveBackup(
  file: string,
  blocks: AsyncIterable<Uint8Array>,
  { json }: ReadOptions,
  io: Io,
): Promise<void> {
  if (file === standardStream) {
    for await (const block of checkBlocks(blocks)) await io.write(block)
    return
  }

  const summary = await withProgress(io, 'written', (work) => writeBackup(resolve(file), blocks, work))
  await io.out(json ? JSON.stringify(summary) : formatBackup(summary))
}

export async function restoreBackup(
  file: string,
  dir: string,
  { json, ...options }: NewGroupOptions & Pick<ReadOptions, 'json'>,
  io: Io,
): Promise<void> {
  await using backup = await readBackup(file, io)
  const restored = await restoreStored(backup.stored, dir, options, io)
  await io.out(json ? JSON.stringify(restored) : formatRestore(restored))
}

/** Opens a backup and verifies all of it. Reads stdin if `file` is `-`. */
export function readBackup(file: string, io: Io): Promise<Backup> {
  const path = file === standardStream ? file : resolve(file)
  return withProgress(io, 'read', (work) => openBackup(path, work))
}

/**
 * Creates a data directory from the contents of a backup. Unless overridden, the node id and the voters come
 * from this host's corosync.conf or, failing that, from the backup.
 */
export async function restoreStored(
  stored: Stored,
  dir: string,
  overrides: NewGroupOptions,
  io: Io,
): Promise<RestoredStorage> {
  const path = resolve(dir)
  const clusterNodes = await readNodeList()

  const defaultNodeid = findOwnEntry(clusterNodes)?.nodeid ?? stored.owner.nodeid
  const nodeid = overrides.nodeid ?? defaultNodeid
  const voters = overrides.voters ?? chooseVoters(nodeid, clusterNodes, stored, overrides)
  const options = { ...overrides, nodeid, voters }

  const { owner, record } = await withProgress(io, 'written', (work) => restore(stored, path, options, work))
  return { path, owner, voters: record.voters, group: record.group, index: endOf(stored).index }
}

/** Picks voters from the cluster, the restored node first. Returns `undefined` if it is not a member. */
function chooseVoters(
  restoredNodeid: number,
  clusterNodes: readonly ListedNode[],
  stored: Stored,
  overrides: NewGroupOptions,
): number[] | undefined {
  const nodeids = clusterNodes.map(({ nodeid }) => nodeid)
  if (!nodeids.includes(restoredNodeid)) return undefined

  const candidates = [...new Set([restoredNodeid, ...nodeids])]
  const oldVoters = stored.record.voters

  // Under `votequorum`, voters cannot be added later, so every node votes from the start.
  const policy = overrides.policy ?? oldVoters.policy
  if (policy === 'votequorum') return candidates

  // Once the group is running, the backup's `voters.max` setting applies and may add more voters.
  return candidates.slice(0, Math.max(defaultVotersMax, oldVoters.nodeids.length))
}

async function withSource(
  path: string,
  archive: number | undefined,
  io: Io,
  use: (source: Source) => Promise<void>,
): Promise<void> {
  const source = await withProgress(io, 'read', (work) => openSource(path, archive, work))
  try {
    await use(source)
  } finally {
    await source.close()
  }
}

/** Runs a task while showing a byte count on the terminal. Without one, only a long wait is announced. */
async function withProgress<T>(
  io: Io,
  verb: 'read' | 'written',
  task: (work: LongWork) => Promise<T>,
): Promise<T> {
  const { progress, signal } = io
  if (progress === undefined) {
    using _notice = announceWait(io, () => `the data to be ${verb}`)
    return await task({ signal })
  }

  let lastUpdateMs = performance.now()
  const showBytes = (bytes: number): void => {
    const nowMs = performance.now()
    if (nowMs - lastUpdateMs < progressIntervalMs) return

    lastUpdateMs = nowMs
    progress(`${Math.floor(bytes / bytesPerMib)} MiB ${verb}`)
  }

  try {
    return await task({ signal, progress: showBytes })
  } finally {
    progress('')
  }
}
