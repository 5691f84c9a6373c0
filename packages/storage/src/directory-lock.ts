// Ensures that only one process uses a data directory. Each process listens on its own Unix socket in the
// folder `lock`. It has the lock if no other process listens on a socket there. The kernel closes the socket
// when the process ends, even by SIGKILL. The lock works across the containers of a host. Only users who can
// enter the folder can take the lock.
//
// Root takes the lock in the directories of other users, who can replace any name there with a symbolic link
// at any moment. So this code reaches the folder only through a descriptor, and changes nothing through a
// link.
//
// The directory must not be on a network file system.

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
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs'
import { unlink } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

export interface DirectoryLock {
  release(): Promise<void>
}

/**
 * `TIME.PID` of the listening process. TIME is when it started to take the lock, in nanoseconds since boot.
 */
type SocketName = `${bigint}.${number}`

/**
 * Number of attempts to take the lock while another process has a newer socket. That process normally gives
 * up. If it stays until the last attempt, it already has the lock.
 */
const attemptsMax = 100
const pauseMs = 10

/**
 * Takes the lock, or throws the error that `rejection` returns.
 *
 * @param folder the folder of the lock, in the storage's directory
 * @param rejection creates an error for a lock that is already taken. `found` says by which process
 */
export async function lockDirectory(
  folder: string,
  rejection: (found: string) => Error,
): Promise<DirectoryLock> {
  const opened = openFolder(folder)
  const name: SocketName = `${process.hrtime.bigint()}.${process.pid}`
  const lock = await listen(opened, name)
  try {
    for (let attempt = 1; ; attempt++) {
      const other = await findOther(opened.path, name)
      if (other === undefined) return lock
      // If the other socket is older, we give up. If it is newer, its process gives up when it finds ours. If
      // that process stays, it already has the lock: it started after us, but searched before our socket
      // existed.
      if (timeOf(other) < timeOf(name) || attempt === attemptsMax) {
        throw rejection(inUse(Number(other.split('.')[1])))
      }
      await sleep(pauseMs)
    }
  } catch (error) {
    await lock.release()
    throw error
  }
}

/**
 * Creates a socket under a temporary name, and renames it once this process listens there. Otherwise, another
 * process could find the socket before anybody listens there, and delete it. If this process is killed before
 * the renaming, the temporary name stays. It does no harm, because nobody searches for it.
 */
async function listen(folder: OpenFolder, name: SocketName): Promise<DirectoryLock> {
  const server = createServer((connection) => connection.destroy())
  const temporary = join(folder.path, `new.${name}`)
  const path = join(folder.path, name)
  try {
    await new Promise<void>((resolve, reject) => {
      server.on('error', reject)
      // `exclusive` keeps node:cluster from sharing the socket.
      server.listen({ path: temporary, exclusive: true }, resolve)
    })
    openToAll(temporary)
    renameSync(temporary, path)
  } catch (error) {
    server.close()
    folder.close()
    throw error
  }
  server.unref()
  return {
    async release() {
      // If the file system became read-only after an error, the name stays. The next process deletes it,
      // since nobody listens there.
      await unlink(path).catch(() => {})
      await new Promise((closed) => server.close(closed))
      folder.close()
    },
  }
}

const hasProc = (): boolean => existsSync('/proc/self/fd')

/**
 * Linux's O_PATH, which Node.js does not name. It opens a file of any kind, but not for reading or writing.
 */
const onlyPath = 0o10000000

/**
 * Lets all users connect to a socket, because they must notice a lock that root has taken. The option
 * `writableAll` of `listen` would follow a link that has replaced the socket, and make any file writable.
 */
function openToAll(socket: string): void {
  if (!hasProc()) {
    chmodSync(socket, 0o777)
    return
  }
  const fd = openSync(socket, onlyPath | constants.O_NOFOLLOW)
  try {
    // `bigint` avoids the fault of Node.js that `findOther` describes.
    if (!fstatSync(fd, { bigint: true }).isSocket()) {
      throw new Error('another process has replaced the socket of its lock')
    }
    chmodSync(`/proc/self/fd/${fd}`, 0o777)
  } finally {
    closeSync(fd)
  }
}

/** Finds a socket on which another process listens, and deletes the sockets of dead processes. */
async function findOther(folder: string, own: SocketName): Promise<SocketName | undefined> {
  for (const name of readdirSync(folder).filter(isSocketName)) {
    if (name === own) continue
    if (await isListening(join(folder, name))) return name
    // Use `unlink`, because `rm` would first call `stat`. After a `stat` of a socket, Node's next `require`
    // of a linked package fails (`statValues` in `fs.realpathSync`).
    await unlink(join(folder, name)).catch((error: NodeJS.ErrnoException) => {
      // Another process has already deleted the socket.
      if (error.code !== 'ENOENT') throw error
    })
  }
  return undefined
}

/**
 * Returns whether a process listens on a socket. An error such as EAGAIN, for a full queue, also means yes.
 */
function isListening(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const connection = connect(path, () => {
      connection.destroy()
      resolve(true)
    })
    connection.on('error', ({ code }: NodeJS.ErrnoException) =>
      resolve(code !== 'ECONNREFUSED' && code !== 'ENOENT'),
    )
  })
}

interface OpenFolder {
  /**
   * Leads to the folder even if its name is replaced. It is short, because a socket's path has at most 107
   * bytes.
   */
  readonly path: string
  close(): void
}

/** Opens the folder of the lock, and creates it if it is missing. @throws {Error} it is a symbolic link */
function openFolder(folder: string): OpenFolder {
  if (!hasProc()) return linkFolder(folder)
  const isNew = mkdirSync(folder, { recursive: true, mode: 0o700 }) !== undefined
  const fd = openSync(folder, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW)
  const path = `/proc/self/fd/${fd}`
  try {
    // If root reads the storage first, the folder must still belong to the replica's user.
    if (isNew && process.getuid?.() === 0) {
      const { uid, gid } = statSync(`${path}/..`)
      fchownSync(fd, uid, gid)
    }
  } catch (error) {
    closeSync(fd)
    throw error
  }
  return { path, close: () => closeSync(fd) }
}

/**
 * Without /proc, as on macOS, a link gives the short path. It follows names, so it is safe only in our own
 * directory.
 */
function linkFolder(folder: string): OpenFolder {
  const { uid } = statSync(dirname(folder))
  if (uid !== process.getuid?.()) {
    throw new Error(`it belongs to user ${uid}. On a system without /proc, run this as that user`)
  }
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const parent = mkdtempSync(join(tmpdir(), 'lock-'))
  const path = join(parent, 'to')
  symlinkSync(resolve(folder), path)
  return { path, close: () => rmSync(parent, { recursive: true }) }
}

const isSocketName = (name: string): name is SocketName => /^\d+\.\d+$/.test(name)
const timeOf = (name: SocketName): bigint => BigInt(name.split('.')[0] as string)

function inUse(pid: number): string {
  return pid === process.pid
    ? 'is open in this process already, or in a process with the same number in another container'
    : `is in use by process ${pid}`
}
