// Opens a data directory for reading only. Nothing in the storage is changed, and no replica can open it
// meanwhile.

import { accessSync, constants, statSync } from 'node:fs'
import type { Stored } from '@quorate/core/ports'
import { lockFolder, rejectLinks } from './directory.ts'
import { type DirectoryLock, lockDirectory } from './directory-lock.ts'
import { openFailed, unreadable } from './errors.ts'
import { checkFormat, storageFolder } from './format.ts'
import { bytesIn } from './open-storage.ts'
import { readArchives, readCurrent, storedOf } from './recover.ts'

/**
 * Opens the storage in a directory for reading. No replica can use it until the reader is closed. If the file
 * system is mounted read-only, the reader cannot lock the storage. Then make sure that no replica uses it
 * through another mount.
 *
 * ```ts
 * await using reader = await readStorage('/var/lib/service/replica')
 * const stored = await reader.load()
 * ```
 *
 * @throws {QuorateError} `BadOption`: there is no storage, it contains a symbolic link, this user may not
 * open it, or another process uses it; `VersionTooNew`: it has a newer format; `Malformed`: it is damaged;
 * `StorageFailed`: it cannot be read
 */
export async function readStorage(path: string): Promise<StorageReader> {
  checkThere(path)
  return readLocked(path).catch((error: Error) => {
    throw openFailed(path, error)
  })
}

/** An open storage. See {@link readStorage}. */
export interface StorageReader extends AsyncDisposable {
  /** Size of all files of the storage. */
  readonly diskBytes: number
  /** Returns what is stored, as `Storage.load` does. The snapshot can be read until the reader is closed. */
  load(): Promise<Stored | null>
  /** Like `FileStorage.archives`. */
  archives(): Promise<readonly Stored[]>
  /** A second call waits for the first one. */
  close(): Promise<void>
}

function checkThere(path: string): void {
  const todo = 'give the directory in which a node keeps its data'
  try {
    const found = statSync(path, { throwIfNoEntry: false })
    if (found === undefined) throw unreadable(path, 'does not exist', todo)
    if (!found.isDirectory()) throw unreadable(path, 'is not a directory', todo)
    rejectLinks(path, unreadable)
    if (!statSync(storageFolder(path), { throwIfNoEntry: false })) {
      throw unreadable(path, 'holds no storage', todo)
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error
    throw unreadable(
      path,
      `cannot be read by this user (${(error as Error).message})`,
      'read it as the user of the replica, or as root',
    )
  }
  checkFormat(path)
}

async function readLocked(path: string): Promise<StorageReader> {
  const lock = isMountedReadOnly(path) ? noLock : await lockToRead(path)
  try {
    const recovered = await readCurrent(path)
    const stored = storedOf(path, recovered)
    let closed: Promise<void> | undefined
    const close = (): Promise<void> => {
      closed ??= lock.release()
      return closed
    }
    return {
      diskBytes: bytesIn(storageFolder(path)),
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

const lockToRead = (path: string): Promise<DirectoryLock> =>
  lockDirectory(lockFolder(path), (found) => unreadable(path, found, inUse))

const inUse =
  'stop that replica first. The other replicas of the group continue. To back up a running replica, use backUp'

/** Stands for the lock on a read-only file system, where nobody can take one. */
const noLock: DirectoryLock = { release: async () => {} }

function isMountedReadOnly(path: string): boolean {
  try {
    accessSync(path, constants.W_OK)
    return false
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'EROFS') return true
    throw unreadable(
      path,
      `cannot be locked by user ${process.getuid?.()} (${message})`,
      'read it as its owner',
    )
  }
}
