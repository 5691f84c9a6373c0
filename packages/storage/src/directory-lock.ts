// Ensures that only one process uses a storage's directory. Each process listens on a Unix socket of its own in the
// folder `lock`. It has the lock if no other process listens on a socket there. The kernel closes the socket when the
// process ends, even by SIGKILL. The lock works across the containers of a host. Only users who can enter the folder
// can take the lock.
//
// The directory must not be on a network file system.

import { closeSync, mkdirSync, openSync, readdirSync, renameSync } from 'node:fs'
import { unlink } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

export interface DirectoryLock {
  release(): Promise<void>
}

/** `TIME.PID` of the listening process. TIME is when it began to take the lock, in nanoseconds since boot. */
type SocketName = `${bigint}.${number}`

/**
 * Number of attempts to take the lock while another process has a newer socket. That process normally gives up. If it
 * stays until the last attempt, it already has the lock.
 */
const attemptsMax = 100
const pauseMs = 10

/**
 * Takes the lock, or throws the error that `refusal` returns.
 *
 * @param folder the folder of the lock, in the storage's directory
 * @param refusal creates an error for a lock that is already taken. `found` says by which process
 */
export async function lockDirectory(
  folder: string,
  refusal: (found: string) => Error,
): Promise<DirectoryLock> {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const name: SocketName = `${process.hrtime.bigint()}.${process.pid}`
  const lock = await listen(folder, name)
  try {
    for (let attempt = 1; ; attempt++) {
      const other = await findOther(folder, name)
      if (other === undefined) return lock
      // If the other socket is older, we give up. If it is newer, its process gives up when it finds ours. If that
      // process stays, it already has the lock: it began after us, but searched before our socket existed.
      if (timeOf(other) < timeOf(name) || attempt === attemptsMax)
        throw refusal(inUse(Number(other.split('.')[1])))
      await sleep(pauseMs)
    }
  } catch (error) {
    await lock.release()
    throw error
  }
}

/**
 * Creates a socket under a temporary name, and renames it once this process listens there. Otherwise, another process
 * could find the socket before anybody listens there, and delete it. If this process is killed before the renaming, the
 * temporary name stays. It does no harm, because nobody searches for it.
 */
async function listen(folder: string, name: SocketName): Promise<DirectoryLock> {
  const server = createServer((connection) => connection.destroy())
  const short = shorten(folder)
  const temporaryName = `new.${name}`
  try {
    await new Promise<void>((resolve, reject) => {
      server.on('error', reject)
      // `exclusive` keeps node:cluster from sharing the socket. All users may connect, because they must notice a lock
      // that root has taken.
      const options = { exclusive: true, readableAll: true, writableAll: true }
      server.listen({ path: join(short.path, temporaryName), ...options }, resolve)
    })
    renameSync(join(folder, temporaryName), join(folder, name))
  } catch (error) {
    server.close()
    short.release()
    throw error
  }
  server.unref()
  return {
    async release() {
      // If the file system became read-only after an error, the name stays. The next process deletes it, since nobody
      // listens there.
      await unlink(join(folder, name)).catch(() => {})
      await new Promise((closed) => server.close(closed))
      short.release()
    },
  }
}

/** Finds a socket on which another process listens, and deletes the sockets of ended processes. */
async function findOther(folder: string, own: SocketName): Promise<SocketName | undefined> {
  const short = shorten(folder)
  try {
    for (const name of readdirSync(folder).filter(isSocketName)) {
      if (name === own) continue
      if (await isListening(join(short.path, name))) return name
      // Use `unlink`, because `rm` would first call `stat`. After a `stat` of a socket, Node's next `require` of a
      // linked package fails (`statValues` in `fs.realpathSync`).
      await unlink(join(folder, name)).catch((error: NodeJS.ErrnoException) => {
        // Another process has already deleted the socket.
        if (error.code !== 'ENOENT') throw error
      })
    }
    return undefined
  } finally {
    short.release()
  }
}

/** Returns whether a process listens on a socket. An error such as EAGAIN, for a full queue, also means yes. */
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

/** Returns a short path to the folder, because the path of a socket can have at most 107 bytes. */
function shorten(folder: string): { readonly path: string; release(): void } {
  if (process.platform !== 'linux') return { path: folder, release() {} }
  const fd = openSync(folder, 'r')
  return { path: `/proc/self/fd/${fd}`, release: () => closeSync(fd) }
}

const isSocketName = (name: string): name is SocketName => /^\d+\.\d+$/.test(name)
const timeOf = (name: SocketName): bigint => BigInt(name.split('.')[0] as string)

function inUse(pid: number): string {
  return pid === process.pid
    ? 'is open in this process already, or in a process with the same number in another container'
    : `is in use by process ${pid}`
}
