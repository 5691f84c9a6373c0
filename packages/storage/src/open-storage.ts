// Opens a data directory for a replica. Everything is read and checked before anything is changed.

import { readdirSync, rmSync, statSync, truncateSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { inspect } from 'node:util'
import { QuorateError } from '@quorate/core'
import { checkDirectory, ensureStorage, lockFolder } from './directory.ts'
import { lockDirectory } from './directory-lock.ts'
import { DiskSpace, syncFile } from './disk.ts'
import { openFailed, unusable } from './errors.ts'
import { FileStorage } from './file-storage.ts'
import { numbersOf, receivingName, segmentName, snapshotName, spareName, storageFolder } from './format.ts'
import { LogWriter } from './log-writer.ts'
import { type Recovered, readCurrent, storedOf } from './recover.ts'
import { Snapshots } from './snapshots.ts'

/**
 * Opens the storage of one replica, and creates it if there is none. It is closed with the replica.
 *
 * ```ts
 * const storage = await openStorage({ path: '/var/lib/service/replica' })
 * const replica = await openReplica({ machine, group: 'service', transport: cpgTransport(), storage })
 * ```
 *
 * @throws {QuorateError} `BadOption`: an option or the directory cannot be used, or another process uses the
 * storage; `VersionTooNew`: its format is newer; `Malformed`: it is damaged; `StorageFailed`: it cannot be
 * created or read
 */
export async function openStorage(options: StorageOptions): Promise<FileStorage> {
  const { path, diskBytesMax } = completeOptions(options)
  await checkDirectory(path)
  return openLocked(path, diskBytesMax).catch((error: Error) => {
    throw openFailed(path, error)
  })
}

async function openLocked(path: string, diskBytesMax: number): Promise<FileStorage> {
  const lock = await lockDirectory(lockFolder(path), (found) =>
    unusable(path, found, 'give each replica its own directory, or stop the other process first'),
  )
  try {
    await ensureStorage(path)
    const folder = storageFolder(path)
    const recovered = await readCurrent(path)
    const stored = storedOf(path, recovered)
    // After a kill, or if the directory was just copied, some files may be in the page cache only. Sync them
    // before `tidy` deletes the files that they replace.
    for (const name of readdirSync(folder)) await syncFile(join(folder, name))
    for (const each of [folder, path]) await syncFile(each)
    tidy(folder, recovered)
    const space = new DiskSpace(diskBytesMax, bytesIn(folder))
    const names = readdirSync(folder)
    const snapshots = new Snapshots(folder, space, numbersOf(names, 'snapshot').at(-1) ?? 0)
    const log = await LogWriter.open(folder, space, recovered)
    return new FileStorage({ path, lock, log, snapshots, contents: recovered.contents }, stored)
  } catch (error) {
    await lock.release()
    throw error
  }
}

/** Deletes the files that a crash has left, and the unused end of the last segment. */
function tidy(folder: string, { contents, segments, usedBytes }: Recovered): void {
  const { archives, snapshot } = contents.head
  const first = segments[0] ?? 0
  const last = segments.at(-1) ?? 0
  const archived = archives.at(-1)?.segment ?? 0
  const kept = [...archives.map((archive) => archive.snapshot), snapshot?.id]
  const names = readdirSync(folder)
  const unused = [
    receivingName,
    spareName,
    ...numbersOf(names, 'snapshot')
      .filter((id) => !kept.includes(id))
      .map(snapshotName),
    // A segment after `last` has no complete batch. `LogWriter.open` creates it again, so the old file must
    // not count as used space.
    ...numbersOf(names, 'log')
      .filter((number) => number > last || (number > archived && number < first))
      .map(segmentName),
  ]
  for (const name of unused) rmSync(join(folder, name), { force: true })
  truncateSync(join(folder, segmentName(last)), usedBytes)
}

export const bytesIn = (folder: string): number =>
  readdirSync(folder).reduce((sum, name) => sum + statSync(join(folder, name)).size, 0)

export interface StorageOptions {
  /**
   * Absolute path of a directory for this one replica, on a local file system. It may be missing, empty, or
   * hold the storage that the replica had before.
   */
  readonly path: string
  /** Limit of the disk space in bytes. A write that would exceed it stops the replica. Default: no limit. */
  readonly diskBytesMax?: number | undefined
}

/** @throws {QuorateError} `BadOption`: an option is missing, unknown or invalid */
function completeOptions(options: StorageOptions): { path: string; diskBytesMax: number } {
  if (typeof options !== 'object' || options === null) bad('options are missing; give at least path')
  const { path, diskBytesMax = Infinity, ...others } = options
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) bad(`there is no option ${unknown}; the options are path and diskBytesMax`)
  if (typeof path !== 'string' || !isAbsolute(path)) {
    bad(`path must be an absolute path, such as '/var/lib/service/replica' (got ${inspect(path)})`)
  }
  if (typeof diskBytesMax !== 'number' || !(diskBytesMax >= diskBytesMin)) {
    bad(`diskBytesMax must be a number of bytes, at least ${diskBytesMin} (got ${inspect(diskBytesMax)})`)
  }
  return { path, diskBytesMax }
}

/** Room for two segments, a small snapshot, and the next snapshot that replaces it. */
const diskBytesMin = 16 * 1024 * 1024

function bad(message: string): never {
  throw new QuorateError('BadOption', `openStorage: ${message}`)
}
