// Checks the two file systems that a node depends on: /dev/shm, through which Corosync talks to its clients,
// and the disk that holds the data directory.

import { constants, type StatsFs } from 'node:fs'
import { open, readdir, statfs } from 'node:fs/promises'
import { dirname } from 'node:path'
import { formatDuration } from '@quorate/client/base'
import { formatBytes } from '@quorate/client/internal'
import { checkTimeoutMs, failed, ok, runAsRootHint, skipped, type Verdict, warning } from './findings.ts'

const mebibyte = 1024 * 1024
const shmPath = '/dev/shm'

/** Corosync needs 8 MiB for itself, and about 3 MiB for each of the service's several connections. */
const shmFreeBytesMin = 32 * mebibyte

const shmFreeFractionMin = 0.2

/** The log grows by 4 MiB at a time. */
const diskFreeBytesMin = 8 * mebibyte

/** Every write waits for a sync, so above this median the disk dominates the group's latency. */
const slowSyncMs = 10

/** The measurement stops as soon as it reaches either limit. */
const measurement = { syncsMax: 100, durationMsMax: 2_000 }

const pageBytes = 4096

/** TMPFS_MAGIC in statfs(2). */
const tmpfsType = 0x01021994

/** Linux's O_TMPFILE. A file without a name neither disturbs the data directory nor outlives this process. */
const tmpfileFlag = 0o20000000 | constants.O_DIRECTORY

interface ShmUsers {
  /** True if this host's node works, and therefore has its connections to Corosync. */
  readonly isNodeReady: boolean
}

export async function checkSharedMemory(users: ShmUsers): Promise<Verdict> {
  try {
    const [stats, names] = await Promise.all([statfs(shmPath), readdir(shmPath)])
    return checkShmUsage(stats, findLeftovers(names), users)
  } catch (error) {
    return failed(`${shmPath} cannot be read: ${(error as Error).message}`, 'Mount a tmpfs there')
  }
}

export function checkShmUsage(
  { bavail, blocks, bsize }: Pick<StatsFs, 'bavail' | 'blocks' | 'bsize'>,
  leftovers: readonly string[],
  { isNodeReady }: ShmUsers,
): Verdict {
  const freeBytes = bavail * bsize
  const usage = `${shmPath} has ${formatBytes(freeBytes)} of ${formatBytes(blocks * bsize)} free`

  // A tmpfs without a size limit reports zero blocks.
  if (blocks > 0 && freeBytes < shmFreeBytesMin) {
    const report = isNodeReady ? warning : failed
    return report(
      `${usage}, which is too little for new connections to Corosync`,
      adviseFreeingSpace(leftovers),
    )
  }
  if (bavail < shmFreeFractionMin * blocks) {
    return warning(
      `${usage}, which is less than ${100 * shmFreeFractionMin} %`,
      adviseFreeingSpace(leftovers),
    )
  }
  if (leftovers.length > 0) {
    return warning(`${usage}, but contains leftover qb-* files`, adviseCleanup(leftovers))
  }
  return ok(usage)
}

function adviseCleanup(leftovers: readonly string[]): string {
  return `Delete the files of processes that were killed: rm -r ${leftovers.join(' ')}`
}

function adviseFreeingSpace(leftovers: readonly string[]): string {
  const advice = `Delete files there, or enlarge it: mount -o remount,size=SIZE ${shmPath}`
  if (leftovers.length === 0) return advice

  return `${adviseCleanup(leftovers)}. If that is not enough: ${advice}`
}

/** Returns shell patterns for files that libqb, Corosync's IPC library, left behind when a server died. */
function findLeftovers(names: readonly string[]): string[] {
  const patterns = new Set<string>()

  for (const name of names) {
    const [prefix, serverPid] = /^qb-(?:corosync-)?([1-9]\d{0,6})-/.exec(name) ?? []
    if (prefix !== undefined && !isRunning(Number(serverPid))) patterns.add(`${shmPath}/${prefix}*`)
  }
  return [...patterns]
}

function isRunning(pid: number): boolean {
  try {
    // Signal 0 only tests whether the process exists.
    return process.kill(pid, 0)
  } catch (error) {
    // The call also fails for another user's process, but with a different code.
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}

/**
 * Checks the disk's free space and sync latency.
 *
 * @param dataDirectory an absolute path. If it does not exist yet, its nearest existing ancestor is measured
 */
export async function checkDisk(dataDirectory: string): Promise<Verdict> {
  const hung = failed(
    `The disk of ${dataDirectory} has not responded in ${formatDuration(checkTimeoutMs)}`,
    'Check the disk, and see the kernel log',
  )

  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<Verdict>((resolve) => {
    timer = setTimeout(() => resolve(hung), checkTimeoutMs)
  })

  try {
    return await Promise.race([findNearestExisting(dataDirectory).then(measureDisk), timeout])
  } catch (error) {
    return explainDiskError(dataDirectory, error as NodeJS.ErrnoException)
  } finally {
    clearTimeout(timer)
  }
}

function explainDiskError(directory: string, { code, message }: NodeJS.ErrnoException): Verdict {
  if (code === 'EACCES' || code === 'EPERM') {
    return skipped(`This user cannot write to ${directory}`, runAsRootHint)
  }
  if (code === 'ENOTSUP') {
    return skipped(`The file system of ${directory} does not support O_TMPFILE, which this check needs`)
  }
  return failed(
    `Cannot write to ${directory}: ${message}`,
    'Check the path, the free disk space, and the kernel log',
  )
}

async function findNearestExisting(path: string): Promise<string> {
  try {
    await statfs(path)
    return path
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    return findNearestExisting(dirname(path))
  }
}

async function measureDisk(directory: string): Promise<Verdict> {
  const { type, bavail, bsize } = await statfs(directory)
  const freeBytes = bavail * bsize

  // The test writes might not reveal a full disk, because root can still use its reserved blocks.
  if (freeBytes < diskFreeBytesMin) {
    return failed(
      `The disk of ${directory} is full: ${formatBytes(freeBytes)} are free`,
      'Delete files there, or enlarge it',
    )
  }
  if (type === tmpfsType) {
    return warning(
      `${directory} is in RAM, so its data does not survive a reboot`,
      'Put the storage on a disk',
    )
  }

  const durationsMs = await timeSyncs(directory)
  durationsMs.sort((a, b) => a - b)
  const medianMs = durationsMs[Math.floor(durationsMs.length / 2)] ?? 0
  const slowestMs = durationsMs.at(-1) ?? 0

  const message =
    `A sync in ${directory} takes ${medianMs.toFixed(1)} ms ` +
    `(the slowest of ${durationsMs.length}: ${slowestMs.toFixed(1)} ms)`
  if (medianMs <= slowSyncMs) return ok(message)
  return warning(
    `${message}, which slows down every write`,
    'Put the storage on an SSD that nothing else keeps busy',
  )
}

/** Times synchronous writes. Like the storage backend, it writes to a preallocated file. */
async function timeSyncs(directory: string): Promise<number[]> {
  const page = Buffer.alloc(pageBytes, 'quorate')
  await using file = await open(directory, tmpfileFlag | constants.O_WRONLY | constants.O_DSYNC, 0o600)
  await file.writeFile(Buffer.alloc(measurement.syncsMax * pageBytes))

  const durationsMs: number[] = []
  const deadlineMs = performance.now() + measurement.durationMsMax
  do {
    const position = durationsMs.length * pageBytes
    const startMs = performance.now()
    await file.write(page, 0, pageBytes, position)
    durationsMs.push(performance.now() - startMs)
  } while (durationsMs.length < measurement.syncsMax && performance.now() < deadlineMs)

  return durationsMs
}
