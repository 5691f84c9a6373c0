// Safe access to the folder that holds the sockets of a directory lock (directory-lock.ts).
//
// Root may lock the data directory of another user, who can replace any name in it with a symbolic link at
// any moment. To avoid being tricked into changing an unrelated file, we open the folder and the socket
// without following links, and from then on refer to them through /proc/self/fd. On a system without /proc,
// such as macOS, users can lock only their own directories.

import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  fchownSync,
  fstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { privateFolderMode } from './disk.ts'

export interface LockFolder {
  /**
   * An alias for the folder, which is short because a socket's path is limited to 107 bytes. With /proc, it
   * keeps pointing to the same folder even if the original name is replaced.
   */
  readonly path: string

  close(): void
}

/** Linux's O_PATH, which Node.js does not export. It opens any kind of file, but not to read or write. */
const openPathOnly = 0o10000000

const worldAccessibleMode = 0o777

/**
 * Opens the lock folder, creating it if necessary.
 *
 * @throws {Error} if the folder is a symbolic link or, without /proc, is in another user's directory
 */
export function openLockFolder(folder: string): LockFolder {
  return hasProc() ? openThroughProc(folder) : openThroughTemporaryLink(folder)
}

/**
 * Lets every user connect to a socket, so that they can detect a lock that root holds. We cannot use the
 * `writableAll` option of `listen`: if a link had replaced the socket, it would make the link's target
 * writable.
 */
export function allowAllUsers(socketPath: string): void {
  if (!hasProc()) {
    chmodSync(socketPath, worldAccessibleMode)
    return
  }

  const fd = openSync(socketPath, openPathOnly | constants.O_NOFOLLOW)
  try {
    const stats = fstatSync(fd)
    if (!stats.isSocket()) throw new Error('another process has replaced the socket of its lock')

    chmodSync(`/proc/self/fd/${fd}`, worldAccessibleMode)
  } finally {
    closeSync(fd)
  }
}

function hasProc(): boolean {
  return existsSync('/proc/self/fd')
}

function openThroughProc(folder: string): LockFolder {
  const createdFolder = mkdirSync(folder, { recursive: true, mode: privateFolderMode })
  const fd = openSync(folder, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW)
  const path = `/proc/self/fd/${fd}`

  try {
    // The folder must belong to the replica's user, even if root was the first to take the lock.
    const isCreatedByRoot = createdFolder !== undefined && process.getuid?.() === 0
    if (isCreatedByRoot) {
      const { uid, gid } = statSync(`${path}/..`)
      fchownSync(fd, uid, gid)
    }
  } catch (error) {
    closeSync(fd)
    throw error
  }

  return { path, close: () => closeSync(fd) }
}

/** A link is resolved by name every time it is used, so this is safe only in a directory that we own. */
function openThroughTemporaryLink(folder: string): LockFolder {
  const { uid } = statSync(dirname(folder))
  if (uid !== process.getuid?.()) {
    throw new Error(`it belongs to user ${uid}. On a system without /proc, run this as that user`)
  }

  mkdirSync(folder, { recursive: true, mode: privateFolderMode })

  const temporaryFolder = mkdtempSync(join(tmpdir(), 'lock-'))
  const path = join(temporaryFolder, 'to')
  symlinkSync(resolve(folder), path)

  return { path, close: () => rmSync(temporaryFolder, { recursive: true }) }
}
