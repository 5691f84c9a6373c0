// Ensures that only one process at a time uses a data directory.
//
// A process that wants the lock listens on its own Unix socket in the `lock` folder, and then looks for
// rivals, that is, other processes that listen there. If it finds none, it holds the lock. The kernel closes
// the socket when the process exits, even after SIGKILL, so a crash never leaves the directory locked.
//
// The lock works across the containers of a host, but not on a network file system. Only users who can enter
// the folder can take it.

import { readdirSync, renameSync } from 'node:fs'
import { rm, unlink } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { allowAllUsers, type LockFolder, openLockFolder } from './lock-folder.ts'

export interface DirectoryLock {
  release(): Promise<void>
}

/** `TIME.PID`, where TIME is when the process started to acquire the lock, in nanoseconds since boot. */
type SocketName = `${bigint}.${number}`

/** How many times to check whether a newer rival has given up, before concluding that it holds the lock. */
const attemptsMax = 100

const retryDelayMs = 10

/**
 * Acquires the lock, or throws if another process holds it.
 *
 * @param folderPath the `lock` folder of the data directory
 * @param createError turns a phrase such as "is in use by process 42" into the error to throw
 */
export async function lockDirectory(
  folderPath: string,
  createError: (problem: string) => Error,
): Promise<DirectoryLock> {
  const folder = openLockFolder(folderPath)
  const startTime = process.hrtime.bigint()
  const socketName: SocketName = `${startTime}.${process.pid}`
  const lock = await listen(folder, socketName)

  try {
    for (let attempt = 1; ; attempt++) {
      const rivalName = await sweepSockets(folder.path, socketName)
      if (rivalName === undefined) return lock

      // We yield to an older rival, and expect a newer rival to yield to us. If it never does, it must have
      // searched the folder before our socket appeared, and already holds the lock.
      const rival = parseSocketName(rivalName)
      if (rival.startTime < startTime || attempt === attemptsMax) {
        throw createError(describeHolder(rival.pid))
      }

      await sleep(retryDelayMs)
    }
  } catch (error) {
    await lock.release()
    throw error
  }
}

/**
 * Listens on a new socket, and takes ownership of `folder`.
 *
 * The socket gets its final name only once it is listening, because a rival could otherwise mistake it for a
 * stale socket and delete it. If we are killed before the rename, the temporary name stays behind, which is
 * harmless because all processes ignore it.
 */
async function listen(folder: LockFolder, name: SocketName): Promise<DirectoryLock> {
  const server = createServer((connection) => connection.destroy())
  const temporaryPath = join(folder.path, `new.${name}`)
  const finalPath = join(folder.path, name)

  try {
    await new Promise<void>((resolve, reject) => {
      server.on('error', reject)
      // `exclusive` keeps node:cluster from sharing the socket.
      server.listen({ path: temporaryPath, exclusive: true }, resolve)
    })

    allowAllUsers(temporaryPath)
    renameSync(temporaryPath, finalPath)
  } catch (error) {
    server.close()
    folder.close()
    throw error
  }

  server.unref()

  return {
    async release() {
      // This fails if an error has made the file system read-only. The next process then deletes the socket.
      await unlink(finalPath).catch(() => {})

      await new Promise((resolve) => server.close(resolve))
      folder.close()
    },
  }
}

/** Deletes the sockets of dead processes until it reaches a live rival, whose socket name it returns. */
async function sweepSockets(folder: string, ownName: SocketName): Promise<SocketName | undefined> {
  for (const name of readdirSync(folder).filter(isSocketName)) {
    if (name === ownName) continue

    const path = join(folder, name)
    if (await isListening(path)) return name
    await rm(path, { force: true })
  }
  return undefined
}

function isListening(socketPath: string): Promise<boolean> {
  return new Promise((resolve) => {
    const connection = connect(socketPath, () => {
      connection.destroy()
      resolve(true)
    })

    connection.on('error', ({ code }: NodeJS.ErrnoException) => {
      // Any other error, such as EAGAIN for a full backlog, counts as a live process.
      const isDead = code === 'ECONNREFUSED' || code === 'ENOENT'
      resolve(!isDead)
    })
  })
}

function isSocketName(name: string): name is SocketName {
  return /^\d+\.\d+$/.test(name)
}

function parseSocketName(name: SocketName): { startTime: bigint; pid: number } {
  const [startTime, pid] = name.split('.')
  return { startTime: BigInt(startTime as string), pid: Number(pid) }
}

function describeHolder(pid: number): string {
  if (pid !== process.pid) return `is in use by process ${pid}`
  return 'is open in this process already, or in a process with the same number in another container'
}
