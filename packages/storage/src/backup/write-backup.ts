// Saves backups to files. Taking a backup has two halves, which may run on different hosts: `encodeBackup`
// produces the bytes, and `writeBackup` verifies and saves them. `backUp` does both for a local replica.

import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { type FileHandle, link, open, rename, rm } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { QuorateError, type Replica } from '@quorate/core'
import { endOf, messageOf } from '@quorate/core/internal/tools'
import { isDataDirectory } from '../directory.ts'
import { privateFileMode, syncPath } from '../disk.ts'
import { checkBackup } from './check-backup.ts'
import { encodeBackup } from './encode-backup.ts'
import { InvalidBackupError } from './errors.ts'
import type { LongWork } from './long-work.ts'
import { checkLongWork } from './long-work.ts'

export interface BackupSummary {
  readonly file: string
  readonly bytes: number

  /** The SHA-256 at the end of the file, which covers everything before it, in hexadecimal. */
  readonly digest: string

  /** Index of the last entry. */
  readonly index: number
}

/**
 * Writes a backup of a running replica, containing everything that was confirmed before this call. The state
 * is encoded in chunks, so the replica keeps accepting commands in the meantime.
 *
 * ```ts
 * await backUp(replica, `/var/backups/service-${Date.now()}.backup`)
 * ```
 *
 * A failed backup leaves no file behind, unless only the final sync of its directory failed.
 *
 * @param file path of the new file
 * @throws {QuorateError} with any code of `Replica.read`, such as `NoQuorum`, or with one of these:
 * - `BadOption` if the file exists, or its folder is part of a data directory
 * - `StorageFailed` if the file cannot be written
 * - `Unserializable` if the state cannot be encoded
 * @throws the signal's reason, if the signal fires while the file is being written
 */
export async function backUp(replica: Replica, file: string, work: LongWork = {}): Promise<BackupSummary> {
  checkLongWork(work)

  const stored = await replica.admin.capture({ signal: work.signal })
  return writeBackup(resolve(file), encodeBackup(stored), work)
}

/**
 * Saves a backup to a new file, with mode 0600 because it contains all of the group's data. The file gets its
 * final name only after it has passed the checks of `openBackup` and is on disk. If anything fails before
 * that, no file is left behind.
 *
 * @param file absolute path of the new file
 * @param blocks the bytes from {@link encodeBackup} or `GET /backup`, which are consumed only if the file can
 * be created
 * @throws {QuorateError} `BadOption` or `StorageFailed`, as for {@link backUp}; `Malformed` if the bytes are
 * not a complete backup; `VersionTooNew` if they have a newer format
 * @throws the signal's reason, or any error that `blocks` throws
 */
export async function writeBackup(
  file: string,
  blocks: AsyncIterable<Uint8Array>,
  work: LongWork = {},
): Promise<BackupSummary> {
  checkLongWork(work)
  checkOutsideDataDirectory(dirname(file))
  checkAbsent(file)

  const { progress, signal } = work
  const temporaryFile = chooseTemporaryPath(file)
  const handle = await wrapErrors(file, () => open(temporaryFile, 'wx+', privateFileMode))

  try {
    let bytes = 0
    for await (const block of blocks) {
      signal?.throwIfAborted()
      await wrapErrors(file, () => handle.appendFile(block))
      bytes += block.length
      progress?.(bytes)
    }

    const { stored, digest } = await checkBackup(handle, bytes, { signal }).catch((error: Error) => {
      signal?.throwIfAborted()
      throw notWrittenError(file, error)
    })

    await wrapErrors(file, () => publish(handle, temporaryFile, file))

    try {
      // The temporary name is already gone if `linkOrRename` had to rename the file.
      await rm(temporaryFile, { force: true })
      await syncPath(dirname(file))
    } catch (cause) {
      throw notDurableError(file, cause as Error)
    }

    return { file, bytes, digest, index: endOf(stored).index }
  } catch (error) {
    // A failure to close must not hide the original error, or prevent the cleanup.
    await handle.close().catch(() => {})
    await rm(temporaryFile, { force: true })
    throw error
  }
}

/** A backup inside a data directory would be lost together with the data. */
function checkOutsideDataDirectory(folder: string): void {
  if (isDataDirectory(folder) || isDataDirectory(dirname(folder))) {
    throw new QuorateError(
      'BadOption',
      `${folder} belongs to the storage of a replica, which must not contain other files. ` +
        'Choose another folder',
    )
  }
}

function checkAbsent(file: string): void {
  if (existsSync(file)) {
    throw new QuorateError('BadOption', `${file} exists and would be overwritten. Choose another name`)
  }
}

/** The name is random because a process id is not unique: in a container, the next process can reuse it. */
function chooseTemporaryPath(file: string): string {
  return join(dirname(file), `.${basename(file)}.${randomUUID()}.unfinished`)
}

/** Flushes and closes the temporary file, and gives it its final name. */
async function publish(handle: FileHandle, temporaryFile: string, file: string): Promise<void> {
  await handle.sync()
  await handle.close()
  await linkOrRename(temporaryFile, file)
}

/** Prefers a hard link, which never replaces an existing file, even if two writers finish simultaneously. */
async function linkOrRename(temporaryFile: string, file: string): Promise<void> {
  try {
    await link(temporaryFile, file)
  } catch {
    // Either the name is taken, which is an error, or the file system does not support hard links.
    checkAbsent(file)
    await rename(temporaryFile, file)
  }
}

/** Runs a file system operation, and converts any failure into an error that names the backup. */
async function wrapErrors<T>(file: string, operation: () => Promise<T>): Promise<T> {
  try {
    return await operation()
  } catch (cause) {
    throw notWrittenError(file, cause as Error)
  }
}

function notWrittenError(file: string, cause: Error): QuorateError {
  if (cause instanceof QuorateError) return cause

  const isInvalid = cause instanceof InvalidBackupError
  const code = isInvalid ? 'Malformed' : 'StorageFailed'
  const problem = isInvalid ? cause.problem : messageOf(cause)

  const message = `The backup ${file} could not be written: ${problem}. No file was left`
  return new QuorateError(code, message, { cause })
}

function notDurableError(file: string, cause: Error): QuorateError {
  const message =
    `The backup ${file} is complete, but a power failure could still delete it: ${messageOf(cause)}. ` +
    'Copy it to another disk'
  return new QuorateError('StorageFailed', message, { cause })
}
