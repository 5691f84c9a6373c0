// Opens a backup from a file, a pipe or the standard input. The whole backup is verified (check-backup.ts)
// before any of its data is returned.

import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { type FileHandle, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { addAbortSignal } from 'node:stream'
import { QuorateError } from '@quorate/core'
import { messageOf, otherBuildError } from '@quorate/core/internal/tools'
import { openAndHold, privateFileMode } from '../disk.ts'
import { OtherBuildError } from '../errors.ts'
import { type CheckedBackup, checkBackup } from './check-backup.ts'
import { InvalidBackupError, wrongFileError } from './errors.ts'
import type { LongWork } from './long-work.ts'
import { checkLongWork } from './long-work.ts'

const standardInput = '-'

/** An open backup. The chunks of its snapshot can be read until it is closed. */
export interface Backup extends CheckedBackup, AsyncDisposable {
  /** Size of the file. */
  readonly diskBytes: number

  close(): Promise<void>
}

/**
 * Opens and verifies a backup. A pipe is first copied to an anonymous file in `$TMPDIR` or /var/tmp.
 *
 * ```ts
 * await using backup = await openBackup('/var/backups/service.backup')
 * await restore(backup.stored, '/var/lib/service/replica', { nodeid: 1 })
 * ```
 *
 * @param file path of a file or a pipe, or `-` for the standard input
 * @throws {QuorateError} `Malformed` if the file is damaged or is not a backup; `VersionTooNew` if it has a
 * newer format; `UnknownFormat` if it is intact, but this build cannot read it; `StorageFailed` if it cannot be read
 * @throws the signal's reason, if the signal fires
 */
export async function openBackup(file: string, work: LongWork = {}): Promise<Backup> {
  checkLongWork(work)

  const handle = await openSeekable(file, work).catch((cause: Error) => {
    work.signal?.throwIfAborted()
    throw readFailedError(file, cause)
  })

  try {
    const stats = await handle.stat()
    if (stats.isDirectory()) throw wrongFileError('it is a directory, not a backup of a replica')

    const { stored, digest } = await checkBackup(handle, stats.size, work)
    const close = (): Promise<void> => handle.close()
    return { stored, digest, diskBytes: stats.size, close, [Symbol.asyncDispose]: close }
  } catch (error) {
    await handle.close()

    if (error instanceof InvalidBackupError) throw malformedError(file, error)
    if (error instanceof OtherBuildError) {
      throw otherBuildError(`The backup ${describeSource(file)}`, error.part)
    }
    if (isSystemError(error)) throw readFailedError(file, error)
    throw error
  }
}

/** Opens the file, or a temporary copy if it is a pipe, because a backup has to be read more than once. */
async function openSeekable(file: string, { signal }: LongWork): Promise<FileHandle> {
  const isPipe = file === standardInput || (await stat(file)).isFIFO()
  if (!isPipe) return openAndHold(file, 'r')

  const copyPath = join(process.env['TMPDIR'] || '/var/tmp', `quorate-${randomUUID()}`)
  const copy = await openAndHold(copyPath, 'wx+', privateFileMode)

  try {
    // Unlink the copy right away, so that it disappears when the handle is closed.
    await rm(copyPath)

    const input = file === standardInput ? process.stdin : createReadStream(file)
    if (signal !== undefined) addAbortSignal(signal, input)

    await writeFile(copy, input)
    return copy
  } catch (error) {
    await copy.close()
    throw error
  }
}

function isSystemError(error: unknown): error is Error {
  return Error.isError(error) && 'syscall' in error
}

function malformedError(file: string, { message }: InvalidBackupError): QuorateError {
  return new QuorateError('Malformed', `The backup ${describeSource(file)} cannot be used: ${message}`)
}

function readFailedError(file: string, cause: Error): QuorateError {
  const message = `The backup ${describeSource(file)} cannot be read: ${messageOf(cause)}`
  return new QuorateError('StorageFailed', message, { cause })
}

function describeSource(file: string): string {
  return file === standardInput ? 'on the standard input' : file
}
