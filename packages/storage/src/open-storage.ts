// Opens a data directory for a replica: locks it, recovers its contents, and cleans up after any crash.
// Everything is read and verified before anything is changed, so a damaged directory is left as it was found.
// format.ts describes the files.

import { readdirSync, rmSync, truncateSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { inspect } from 'node:util'
import { QuorateError } from '@quorate/core'
import { ensureStorage, lockFolder, prepareDirectory } from './directory.ts'
import { lockDirectory } from './directory-lock.ts'
import { measureFolder, syncPath } from './disk.ts'
import { DiskSpace } from './disk-space.ts'
import { openFailedError, unusableDirectoryError } from './errors.ts'
import { FileStorage } from './file-storage.ts'
import {
  parseFileNumbers,
  receivingName,
  segmentName,
  snapshotName,
  spareName,
  storageFolder,
} from './format.ts'
import { LogWriter, rewriteLastBatch } from './log-writer.ts'
import { type Recovered, recover, toStored } from './recover.ts'
import { SnapshotWriter } from './snapshots.ts'

export interface StorageOptions {
  /**
   * Absolute path of a directory on a local file system that is dedicated to this replica. The directory may
   * be missing or empty, or hold the replica's data from an earlier run.
   */
  readonly path: string

  /** Maximum disk usage in bytes. A write that would exceed it stops the replica. Default: no limit. */
  readonly diskBytesMax?: number | undefined
}

/** Enough for two segments, a small snapshot, and the snapshot that replaces it. */
const diskBytesMin = 16 * 1024 * 1024

/**
 * Opens a replica's storage, creating it if necessary. Closing the replica also closes the storage.
 *
 * ```ts
 * const storage = await openStorage({ path: '/var/lib/service/replica' })
 * const replica = await openReplica({ machine, group: 'service', transport: cpgTransport(), storage })
 * ```
 *
 * @throws {QuorateError} with one of these codes:
 * - `BadOption` if an option is invalid, or the directory is unusable or in use by another process
 * - `VersionTooNew` if the storage has a newer format
 * - `UnknownFormat` if it is intact, but this build cannot read it
 * - `Malformed` if it is damaged
 * - `StorageFailed` if it cannot be created or read
 */
export async function openStorage(options: StorageOptions): Promise<FileStorage> {
  const { path, diskBytesMax } = parseOptions(options)
  await prepareDirectory(path)

  return lockAndOpen(path, diskBytesMax).catch((error: Error) => {
    throw openFailedError(path, error)
  })
}

async function lockAndOpen(path: string, diskBytesMax: number): Promise<FileStorage> {
  const lock = await lockDirectory(lockFolder(path), (problem) =>
    unusableDirectoryError(
      path,
      problem,
      'give each replica its own directory, or stop the other process first',
    ),
  )

  try {
    await ensureStorage(path)
    const recovered = await recover(path)
    const stored = toStored(path, recovered)

    // Make room first, because on a copy-on-write file system, even an overwrite needs free space.
    const folder = storageFolder(path)
    removeUnfinishedFiles(folder, recovered)

    // If the last process was killed, its last write failed, or the directory was just copied, some data may
    // exist only in the page cache. It must be durable before we build on it or delete the files it replaces.
    await rewriteLastBatch(folder, recovered)
    for (const name of readdirSync(folder)) await syncPath(join(folder, name))
    await syncPath(folder)
    await syncPath(path)
    removeObsoleteData(folder, recovered)

    const space = new DiskSpace(diskBytesMax, measureFolder(folder))
    const lastSnapshotId = parseFileNumbers(readdirSync(folder), 'snapshot').at(-1) ?? 0
    const snapshots = new SnapshotWriter(folder, space, lastSnapshotId)
    const log = await LogWriter.open(folder, space, recovered)

    return new FileStorage({ path, lock, log, snapshots, contents: recovered.contents }, stored)
  } catch (error) {
    await lock.release()
    throw error
  }
}

/** Deletes the files that were still being prepared when the last process stopped. */
function removeUnfinishedFiles(folder: string, { segments }: Recovered): void {
  // A later segment has no complete batch, and `LogWriter.open` recreates it.
  const emptySegment = segmentName((segments.at(-1) ?? 0) + 1)

  for (const name of [receivingName, spareName, emptySegment]) {
    rmSync(join(folder, name), { force: true })
  }
}

/** Deletes the files that the log does not refer to, and cuts the unused tail off the last segment. */
function removeObsoleteData(folder: string, recovered: Recovered): void {
  const names = readdirSync(folder)
  const unusedSnapshots = findUnusedSnapshots(names, recovered)
  const unusedSegments = findUnusedSegments(names, recovered)

  for (const name of [...unusedSnapshots, ...unusedSegments]) rmSync(join(folder, name))

  const lastSegment = recovered.segments.at(-1) ?? 0
  truncateSync(join(folder, segmentName(lastSegment)), recovered.lastSegmentBytes)
}

function findUnusedSnapshots(names: readonly string[], { contents }: Recovered): string[] {
  const { archives, snapshot } = contents.head
  const archivedIds = archives.map((archive) => archive.snapshot)

  return parseFileNumbers(names, 'snapshot')
    .filter((id) => id !== snapshot?.id && !archivedIds.includes(id))
    .map(snapshotName)
}

function findUnusedSegments(names: readonly string[], { contents, segments }: Recovered): string[] {
  const lastArchived = contents.head.archives.at(-1)?.segment ?? 0
  const firstInUse = segments[0] ?? 0

  return parseFileNumbers(names, 'log')
    .filter((segment) => segment > lastArchived && segment < firstInUse)
    .map(segmentName)
}

/** Validates the options and fills in the defaults. */
function parseOptions(options: StorageOptions): { path: string; diskBytesMax: number } {
  if (typeof options !== 'object' || options === null) {
    throw badOptionError('options are missing; give at least path')
  }

  const { path, diskBytesMax = Infinity, ...unknownOptions } = options
  const [unknownName] = Object.keys(unknownOptions)
  if (unknownName !== undefined) {
    throw badOptionError(`there is no option ${unknownName}; the options are path and diskBytesMax`)
  }

  if (typeof path !== 'string' || !isAbsolute(path)) {
    throw badOptionError(
      `path must be an absolute path, such as '/var/lib/service/replica' (got ${inspect(path)})`,
    )
  }

  const isValidLimit = typeof diskBytesMax === 'number' && diskBytesMax >= diskBytesMin
  if (!isValidLimit) {
    throw badOptionError(
      `diskBytesMax must be a number of bytes, at least ${diskBytesMin} (got ${inspect(diskBytesMax)})`,
    )
  }

  return { path, diskBytesMax }
}

function badOptionError(message: string): QuorateError {
  return new QuorateError('BadOption', `openStorage: ${message}`)
}
