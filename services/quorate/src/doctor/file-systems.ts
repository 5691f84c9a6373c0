// Checks /dev/shm, through which Corosync talks to its clients, and the disk of the storage.

import { constants } from 'node:fs'
import { open, readdir, statfs } from 'node:fs/promises'
import { dirname } from 'node:path'
import { formatBytes } from '@quorate/client/internal'
import { checkTimeoutMs, failed, ok, skipped, type Verdict, warning } from './findings.ts'

const shm = '/dev/shm'

/** Corosync needs 8 MiB for itself, and about 3 MiB for each connection. The service has several. */
const shmFreeBytesMin = 32 * 2 ** 20

export async function checkSharedMemory(): Promise<Verdict> {
  try {
    const [{ bavail, blocks, bsize }, names] = await Promise.all([statfs(shm), readdir(shm)])
    const room = `${shm} has ${formatBytes(bavail * bsize)} of ${formatBytes(blocks * bsize)} free`
    const leftovers = findLeftovers(names)
    const patterns = leftovers.map((start) => `${shm}/${start}*`).join(' ')
    const clean = `Delete the files of processes that were killed: rm -r ${patterns}`
    const enlarge = `Delete files there, or enlarge it: mount -o remount,size=SIZE ${shm}`
    const hint = leftovers.length > 0 ? `${clean}. If that is not enough: ${enlarge}` : enlarge
    // A tmpfs without a limit reports no blocks.
    if (blocks > 0 && bavail * bsize < shmFreeBytesMin) {
      return failed(`${room}, which is too little for new connections to Corosync`, hint)
    }
    if (bavail < 0.2 * blocks) return warning(`${room}, which is less than 20 %`, hint)
    return leftovers.length > 0 ? warning(`${room}, but contains leftover qb-* files`, clean) : ok(room)
  } catch (error) {
    return failed(`${shm} cannot be read: ${(error as Error).message}`, 'Mount a tmpfs there')
  }
}

/**
 * Returns the beginnings of those names of libqb whose server has ended. The first number in a name is its
 * pid.
 */
function findLeftovers(names: readonly string[]): string[] {
  const found = names.flatMap((name) => {
    const [start, pid] = /^qb-(?:corosync-)?([1-9]\d{0,6})-/.exec(name) ?? []
    return start === undefined || isRunning(Number(pid)) ? [] : [start]
  })
  return [...new Set(found)]
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    // A process of another user rejects the signal.
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}

/** Each command waits for a sync. Above this median, the disk dominates the latency of the group. */
const slowSyncMs = 10

/** The measurement ends at the first of these limits. */
const measurement = { syncsMax: 100, durationMsMax: 2_000 }

/** The log grows by 4 MiB at a time. */
const diskFreeBytesMin = 8 * 2 ** 20

const tmpfsType = 0x01021994

/**
 * Linux's O_TMPFILE. Such a file has no name, so it neither disturbs a data directory nor outlives this
 * process.
 */
const namelessFile = 0o20000000 | constants.O_DIRECTORY

/**
 * @param storage absolute path of the storage. If it does not exist yet, the nearest folder above it is
 * measured
 */
export async function checkDisk(storage: string): Promise<Verdict> {
  let timer: NodeJS.Timeout | undefined
  const hung = new Promise<Verdict>((resolve) => {
    const message = `The disk of ${storage} has not responded in ${checkTimeoutMs / 1000} s`
    timer = setTimeout(
      resolve,
      checkTimeoutMs,
      failed(message, 'Check the disk, and see the log of the kernel'),
    )
  })
  try {
    return await Promise.race([findExisting(storage).then(measureDisk), hung])
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'EACCES' || code === 'EPERM') {
      return skipped(`This user cannot write to ${storage}`, 'Run this command as root')
    }
    if (code === 'ENOTSUP') {
      return skipped(`The file system of ${storage} has no nameless files to try it with`)
    }
    return failed(
      `Cannot write to ${storage}: ${message}`,
      'Check the path, the room on the disk, and the log of the kernel',
    )
  } finally {
    clearTimeout(timer)
  }
}

const findExisting = (path: string): Promise<string> =>
  statfs(path).then(
    () => path,
    (error) => (error.code === 'ENOENT' ? findExisting(dirname(path)) : Promise.reject(error)),
  )

async function measureDisk(folder: string): Promise<Verdict> {
  const { type, bavail, bsize } = await statfs(folder)
  // Root may still be able to write, into the blocks that are reserved for it.
  if (bavail * bsize < diskFreeBytesMin) {
    return failed(
      `The disk of ${folder} is full: ${formatBytes(bavail * bsize)} are free`,
      'Delete files there, or enlarge it',
    )
  }
  if (type === tmpfsType) {
    return warning(`${folder} is in RAM, so its data does not survive a reboot`, 'Put the storage on a disk')
  }
  const times = (await timeSyncs(folder)).sort((a, b) => a - b)
  const medianMs = times[times.length >> 1] ?? 0
  const slowestMs = times.at(-1) ?? 0
  const message = `A sync in ${folder} takes ${medianMs.toFixed(1)} ms (the slowest of ${times.length}: ${slowestMs.toFixed(1)} ms)`
  if (medianMs <= slowSyncMs) return ok(message)
  return warning(
    `${message}, which slows down every write`,
    'Put the storage on an SSD that nothing else keeps busy',
  )
}

/** Writes as the storage does: into a file that has its length already. Returns the times in milliseconds. */
async function timeSyncs(folder: string): Promise<number[]> {
  const page = Buffer.alloc(4096, 'quorate')
  await using file = await open(folder, namelessFile | constants.O_WRONLY | constants.O_DSYNC, 0o600)
  await file.writeFile(Buffer.alloc(measurement.syncsMax * page.length))
  const times: number[] = []
  const endMs = performance.now() + measurement.durationMsMax
  do {
    const startMs = performance.now()
    await file.write(page, 0, page.length, times.length * page.length)
    times.push(performance.now() - startMs)
  } while (times.length < measurement.syncsMax && performance.now() < endMs)
  return times
}
