// The implementation of the commands for data directories. commands.ts loads this file only when such a
// command runs, because this file needs all of `@quorate/core`.

import { resolve } from 'node:path'
import { downloadBackup } from '@quorate/client'
import { checkUpgrade, endOf, type NewGroupOptions, stateAtEnd, upTo } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { encodeBackup, type LongWork, restore, writeBackup } from '@quorate/storage'
import { checkBlocks, openBackup } from '@quorate/storage/internal'
import { defaultVotersMax } from '../../../admin/members/plan.ts'
import type { AnyCommand } from '../../command-line/index.ts'
import type { Io } from '../../command-line/io.ts'
import { readNodeOptions } from '../../command-line/nodes.ts'
import { findOwnEntry, readNodeList } from '../../host/corosync-conf.ts'
import { announceWait, forShell, type Shell } from '../shell.ts'
import { logLines } from './log-lines.ts'
import {
  backupText,
  checkText,
  inspection,
  inspectionText,
  type RestoredStorage,
  replayText,
  restoreText,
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

export const inspect = (dir: string, { json, archive }: ReadOptions, io: Io): Promise<void> =>
  withSource(dir, archive, io, async (source) => {
    const found = await inspection(source, io.signal)
    await io.out(json ? JSON.stringify(found) : inspectionText(found))
  })

export const printLog = (dir: string, options: RangeOptions, io: Io): Promise<void> =>
  withSource(dir, options.archive, io, async ({ stored }) => {
    for (const line of logLines(stored, options)) {
      io.signal.throwIfAborted()
      await io.out(line)
    }
  })

export const replay = (
  command: AnyCommand,
  dir: string,
  options: RangeOptions,
  shell: Shell,
): Promise<void> =>
  withSource(dir, options.archive, shell, async ({ stored }) => {
    const { json = false, to = stored.record.commit } = options
    const cut = upTo(stored, to)
    const { machine, tools = { stateAtEnd } } = await shell.loadMachine(command, stored)
    await shell.out(replayText(await tools.stateAtEnd(machine, cut, shell.signal), stored.record, json))
  })

export const check = (command: AnyCommand, dir: string, options: ReadOptions, shell: Shell): Promise<void> =>
  withSource(dir, options.archive, shell, async ({ stored }) => {
    const { machine, tools = { checkUpgrade } } = await shell.loadMachine(command, stored)
    using _ = announceWait(shell, () => 'the replay and the migration')
    const found = await tools.checkUpgrade(machine, stored, shell.signal)
    await shell.out(options.json ? JSON.stringify(found) : checkText(found))
  })

export async function backUpGroup(
  command: AnyCommand,
  file: string,
  options: ReadOptions,
  shell: Shell,
): Promise<void> {
  const blocks = downloadBackup({ ...readNodeOptions(command), onWait: shell.problem, signal: shell.signal })
  await save(file, blocks, options, shell).catch((error: unknown) => {
    throw forShell(error, shell)
  })
}

export const backUpStorage = (dir: string, file: string, options: RangeOptions, io: Io): Promise<void> =>
  withSource(dir, options.archive, io, async ({ stored }) => {
    const cut = options.to === undefined ? stored : upTo(stored, options.to)
    if (endOf(cut).index === 0) throw new Error('There is nothing to back up: the log is empty, or --to is 0')
    await save(file, encodeBackup(cut), options, io)
  })

async function save(
  file: string,
  blocks: AsyncIterable<Uint8Array>,
  { json }: ReadOptions,
  io: Io,
): Promise<void> {
  if (file === '-') {
    for await (const block of checkBlocks(blocks)) await io.write(block)
    return
  }
  const summary = await withProgress(io, 'written', (work) => writeBackup(resolve(file), blocks, work))
  await io.out(json ? JSON.stringify(summary) : backupText(summary))
}

export async function restoreBackup(
  file: string,
  dir: string,
  { json, ...options }: NewGroupOptions & Pick<ReadOptions, 'json'>,
  io: Io,
): Promise<void> {
  await using backup = await readBackup(file, io)
  const found = await restoreStored(backup.stored, dir, options, io)
  await io.out(json ? JSON.stringify(found) : restoreText(found))
}

/** Opens a backup, and checks all of it. `-` is the standard input. */
export async function readBackup(
  file: string,
  io: Io,
): Promise<{ readonly stored: Stored } & AsyncDisposable> {
  const opened = await withProgress(io, 'read', (work) =>
    openBackup(file === '-' ? file : resolve(file), work),
  )
  return { stored: opened.stored, [Symbol.asyncDispose]: () => opened.close() }
}

/**
 * Creates a data directory from a backup. By default, the node and the voters are those of this host's
 * corosync.conf.
 */
export async function restoreStored(
  stored: Stored,
  dir: string,
  given: NewGroupOptions,
  io: Io,
): Promise<RestoredStorage> {
  const path = resolve(dir)
  const nodes = await readNodeList()
  const nodeids = nodes.map(({ nodeid }) => nodeid)
  const nodeid = given.nodeid ?? findOwnEntry(nodes)?.nodeid ?? stored.owner.nodeid
  // The backup's `voters.max` applies once the group runs, and may then add further voters.
  // With `votequorum`, none can be added later, so all nodes vote.
  const { policy, nodeids: before } = stored.record.voters
  const votersMax =
    (given.policy ?? policy) === 'votequorum' ? nodeids.length : Math.max(defaultVotersMax, before.length)
  const listed = nodeids.includes(nodeid) ? [...new Set([nodeid, ...nodeids])].slice(0, votersMax) : undefined
  const options = { ...given, nodeid, voters: given.voters ?? listed }
  const { owner, record } = await withProgress(io, 'written', (work) => restore(stored, path, options, work))
  return { path, owner, voters: record.voters, group: record.group, index: endOf(stored).index }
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

/** Time between two updates of the progress. */
const intervalMs = 200

/**
 * Runs `work` and shows its progress on a terminal.
 *
 * @param done word after the number of bytes: `read` or `written`
 */
async function withProgress<T>(io: Io, done: string, work: (work: LongWork) => Promise<T>): Promise<T> {
  const { progress, signal } = io
  if (progress === undefined) {
    using _ = announceWait(io, () => `the data to be ${done}`)
    return await work({ signal })
  }
  let shownMs = performance.now()
  const show = (bytes: number): void => {
    const nowMs = performance.now()
    if (nowMs - shownMs < intervalMs) return
    shownMs = nowMs
    progress(`${Math.floor(bytes / 2 ** 20)} MiB ${done}`)
  }
  try {
    return await work({ signal, progress: show })
  } finally {
    progress('')
  }
}
