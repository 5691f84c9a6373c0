// Read-only access to the data directory of a stopped replica. Unlike `openStorage`, this never changes the
// stored data, but it takes the same lock, so that no replica can start while the directory is being read.

import { accessSync, constants, statSync } from 'node:fs'
import type { Stored } from '@quorate/core/ports'
import { lockFolder, rejectLinks } from './directory.ts'
import { type DirectoryLock, lockDirectory } from './directory-lock.ts'
import { measureFolder } from './disk.ts'
import { openFailedError, unreadableDirectoryError } from './errors.ts'
import { checkFormat, storageFolder } from './format.ts'
import { readArchives, recover, toStored } from './recover.ts'

/** A data directory that is open for reading. See {@link readStorage}. */
export interface StorageReader extends AsyncDisposable {
  /** Total size of the stored files. */
  readonly diskBytes: number

  /** Returns the stored data, as `Storage.load` does. The snapshot can be read until the reader is closed. */
  load(): Promise<Stored | null>

  /** Reads the archives, as `FileStorage.archives` does. */
  archives(): Promise<readonly Stored[]>

  /** Releases the lock. Repeated calls return the same promise. */
  close(): Promise<void>
}

/** Stands in for the lock on a read-only file system, where it cannot be taken. */
const noLock: DirectoryLock = { release: async () => {} }

/**
 * Opens a data directory for reading, and locks it until the reader is closed. A directory on a read-only
 * mount cannot be locked, so in that case you must make sure that no replica uses it through another mount.
 *
 * ```ts
 * await using reader = await readStorage('/var/lib/service/replica')
 * const stored = await reader.load()
 * ```
 *
 * @throws {QuorateError} with one of these codes:
 * - `BadOption` if the storage is missing, contains a symbolic link, is not accessible to this user, or is in
 *   use by another process
 * - `VersionTooNew` if it has a newer format
 * - `UnknownFormat` if it is intact, but this build cannot read it
 * - `Malformed` if it is damaged
 * - `StorageFailed` if it cannot be read
 */
export async function readStorage(path: string): Promise<StorageReader> {
  checkDataDirectory(path)
  checkFormat(path)

  return lockAndRead(path).catch((error: Error) => {
    throw openFailedError(path, error)
  })
}

function checkDataDirectory(path: string): void {
  const hint = 'give the directory in which a node keeps its data'

  try {
    const stats = statSync(path, { throwIfNoEntry: false })
    if (stats === undefined) throw unreadableDirectoryError(path, 'does not exist', hint)
    if (!stats.isDirectory()) throw unreadableDirectoryError(path, 'is not a directory', hint)

    rejectLinks(path, unreadableDirectoryError)

    const storageStats = statSync(storageFolder(path), { throwIfNoEntry: false })
    if (storageStats === undefined) throw unreadableDirectoryError(path, 'holds no storage', hint)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code !== 'EACCES') throw error

    throw unreadableDirectoryError(
      path,
      `cannot be read by this user (${message})`,
      'read it as the user of the replica, or as root',
    )
  }
}

async function lockAndRead(path: string): Promise<StorageReader> {
  const access = checkAccess(path)
  const lock = access === 'writable' ? await acquireLock(path) : noLock

  let closing: Promise<void> | undefined
  const close = (): Promise<void> => {
    closing ??= lock.release()
    return closing
  }

  try {
    const recovered = await recover(path)
    const stored = toStored(path, recovered)

    return {
      diskBytes: measureFolder(storageFolder(path)),
      load: async () => stored,
      archives: () => readArchives(path, recovered.contents.head.archives),
      close,
      [Symbol.asyncDispose]: close,
    }
  } catch (error) {
    await lock.release()
    throw error
  }
}

/** Taking the lock requires write access. Throws if we lack it for any reason but a read-only mount. */
function checkAccess(path: string): 'writable' | 'read-only-mount' {
  try {
    accessSync(path, constants.W_OK)
    return 'writable'
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'EROFS') return 'read-only-mount'

    throw unreadableDirectoryError(
      path,
      `cannot be locked by user ${process.getuid?.()} (${message})`,
      'read it as its owner',
    )
  }
}

function acquireLock(path: string): Promise<DirectoryLock> {
  const hint =
    'stop that replica first. The other replicas of the group continue. ' +
    'To back up a running replica, use backUp'
  return lockDirectory(lockFolder(path), (problem) => unreadableDirectoryError(path, problem, hint))
}
