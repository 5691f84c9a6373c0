// Restores a backup as the data directory of a new group. The data is written to a staging folder inside the
// target directory and moved into place only when it is complete, so that a replica can never start from a
// partial restore. Any files that another process creates in the directory in the meantime are left alone.

import { randomUUID } from 'node:crypto'
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
} from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { QuorateError, type Storage } from '@quorate/core'
import { type NewGroup, type NewGroupOptions, newGroup } from '@quorate/core/internal/tools'
import type { Entry, StorageWrite, Stored } from '@quorate/core/ports'
import { listContents, lockFolder } from '../directory.ts'
import { syncPath } from '../disk.ts'
import { openStorage } from '../open-storage.ts'
import { checkPathForRoot } from '../root-access.ts'
import type { LongWork } from './long-work.ts'
import { checkLongWork } from './long-work.ts'

/** Entries are written in batches of about this size, because larger writes would need too much memory. */
const batchPayloadBytes = 1024 * 1024

interface EntryBatch {
  readonly entries: Entry[]
  payloadBytes: number
}

/**
 * Creates a data directory from a backup that has already been verified. A failed restore deletes the data
 * that it has written.
 *
 * @param path absolute path of the directory, which must be missing, or empty except for the old data of resets
 * @throws {QuorateError} `BadOption` if an option is invalid, the directory is not empty, or root would be
 * writing to another user's folder; any error of `openStorage`
 * @throws the signal's reason, if the signal fires
 */
export async function restore(
  stored: Stored,
  path: string,
  options: NewGroupOptions,
  work: LongWork = {},
): Promise<NewGroup> {
  checkLongWork(work)
  checkPathForRoot(
    path,
    'Restore as that user, or into a directory that belongs to root, like all folders above it',
  )
  const group = newGroup(stored, options)

  const initialState = inspectTarget(path)
  if (initialState === 'occupied') throw wouldOverwriteError(`${path} is not empty`)

  const stagingFolder = join(path, `unfinished-restore-${randomUUID()}`)
  try {
    const storage = await openStorage({ path: stagingFolder })
    await fillStorage(storage, stored, group, work).finally(() => storage.close())

    await moveIntoPlace(stagingFolder, path)
    return group
  } catch (error) {
    if (existsSync(stagingFolder)) rmSync(stagingFolder, { recursive: true })
    if (initialState === 'missing' && isEmpty(path)) rmdirSync(path)

    throw toRestoreError(path, error)
  }
}

/** @throws {QuorateError} `BadOption` if `path` exists but is not a directory */
function inspectTarget(path: string): 'missing' | 'empty' | 'occupied' {
  if (!existsSync(path)) return 'missing'
  if (!statSync(path).isDirectory()) throw wouldOverwriteError(`${path} is not a directory`)

  // A reset leaves an empty `lock` folder behind, which `moveIntoPlace` replaces.
  const isUnusedLock = (name: string): boolean =>
    join(path, name) === lockFolder(path) && isEmpty(lockFolder(path))
  return listContents(path).every(isUnusedLock) ? 'empty' : 'occupied'
}

function isEmpty(path: string): boolean {
  return existsSync(path) && lstatSync(path).isDirectory() && readdirSync(path).length === 0
}

async function fillStorage(
  storage: Storage,
  stored: Stored,
  group: NewGroup,
  { progress, signal }: LongWork,
): Promise<void> {
  const write: (write: StorageWrite) => Promise<void> = promisify(storage.write.bind(storage))
  let writtenBytes = 0

  for await (const bytes of stored.snapshot?.chunks ?? []) {
    signal?.throwIfAborted()
    await write({ chunk: { offset: writtenBytes, bytes } })
    writtenBytes += bytes.length
    progress?.(writtenBytes)
  }

  await write(createMetadataWrite(stored, group))

  for (const batch of splitIntoBatches(stored.entries)) {
    signal?.throwIfAborted()
    await write({ append: batch.entries })
    writtenBytes += batch.payloadBytes
    progress?.(writtenBytes)
  }

  signal?.throwIfAborted()
}

/** Returns the write that records the new group, completes the snapshot and sets the start of the log. */
function createMetadataWrite({ snapshot, start }: Stored, group: NewGroup): StorageWrite {
  if (snapshot === null) return { ...group, begin: start }
  return { ...group, snapshot: { index: snapshot.index, chain: snapshot.chain }, begin: start }
}

function* splitIntoBatches(entries: readonly Entry[]): Generator<EntryBatch> {
  let batch: EntryBatch = { entries: [], payloadBytes: 0 }

  for (const entry of entries) {
    batch.entries.push(entry)
    batch.payloadBytes += entry.payload.length

    if (batch.payloadBytes >= batchPayloadBytes) {
      yield batch
      batch = { entries: [], payloadBytes: 0 }
    }
  }

  if (batch.entries.length > 0) yield batch
}

/**
 * Moves the contents of the staging folder into the target directory.
 *
 * The names are sorted so that `lock` moves first. If another process is already using the directory, its
 * `lock` folder contains a socket, and our rename fails because it can only replace an empty folder.
 */
async function moveIntoPlace(stagingFolder: string, path: string): Promise<void> {
  const movedNames: string[] = []

  try {
    for (const name of readdirSync(stagingFolder).sort()) {
      renameSync(join(stagingFolder, name), join(path, name))
      movedNames.push(name)
    }
    await syncPath(path)

    rmdirSync(stagingFolder)
    await syncPath(path)
  } catch (error) {
    // Do not roll back after a conflict. If a concurrent restore finished first, our `lock` folder may have
    // replaced the one it created, and a replica may already be using ours.
    if (isNotEmptyError(error)) throw wouldOverwriteError(`${path} is not empty`)

    mkdirSync(stagingFolder, { recursive: true })
    for (const name of movedNames) renameSync(join(path, name), join(stagingFolder, name))
    throw error
  }
}

/** A rename onto a non-empty folder fails with EEXIST on XFS, and ENOTEMPTY on most other file systems. */
function isNotEmptyError(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === 'EEXIST' || code === 'ENOTEMPTY'
}

function wouldOverwriteError(problem: string): QuorateError {
  const message = `${problem}. Choose another directory: a restore never overwrites anything`
  return new QuorateError('BadOption', message)
}

/** Rewords a `StorageFailed` error, whose advice is meant for a running replica. Others pass through. */
function toRestoreError(path: string, error: unknown): unknown {
  if (!(error instanceof QuorateError) || error.code !== 'StorageFailed') return error

  const rootCause = Error.isError(error.cause) ? error.cause : error
  const message =
    `${path} could not be written: ${rootCause.message}. ` +
    'Nothing was left there. Correct the cause, then restore again'
  return new QuorateError('StorageFailed', message, { cause: error })
}
