// Appends batches of writes to the log, and manages its segment files (format.ts).
//
// A segment is prepared in the background, then becomes the current segment, and is sealed when the next one
// takes over. It is released once none of its entries is needed any more.
//
// Segments are preallocated, so that a write does not change the file's length and has to sync only its own
// pages. Node.js has no call for reserving disk space, so we fill a new segment with zeros. Where possible,
// we save that work by reusing the file of a released segment.

import { closeSync, constants, existsSync, fstatSync, openSync, statSync } from 'node:fs'
import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { openAndHold, privateFileMode, syncPath, writeAt } from './disk.ts'
import type { DiskSpace } from './disk-space.ts'
import { DirectoryGoneError } from './errors.ts'
import { segmentName, spareName } from './format.ts'
import type { Recovered } from './recover.ts'
import { bytesOnDisk, encodeSectors } from './sectors.ts'

/**
 * Size of a segment, unless a single batch needs more. Larger segments would not fit on small disks, and
 * smaller ones would often fill up before the next segment is ready.
 */
export const segmentBytes: number = 4 * 1024 * 1024

/** The content of a new segment. It is never modified, so the kernel does not back it with memory. */
const emptySegment = Buffer.alloc(segmentBytes)

interface OpenSegment {
  readonly number: number
  readonly file: FileHandle
  fileBytes: number
  usedBytes: number
}

export class LogWriter {
  readonly #folder: string
  readonly #space: DiskSpace
  #lastBatch: number

  /** Held open so that a folder that replaces ours cannot get the same inode number. */
  readonly #folderDescriptor: number

  /** Numbers of the sealed segments since the last archive, oldest first. */
  #sealed: number[]

  /** Number of the released segment whose file is kept for reuse. */
  #reusable: number | null = null

  /** `null` until the first `startNextSegment`, because we never append to a segment from an earlier run. */
  #current: OpenSegment | null = null

  /**
   * The segment that is being prepared in the background. It stays `null` while the current segment is empty,
   * because recovery can skip one empty segment but not two.
   */
  #next: Promise<OpenSegment> | null

  private constructor(folder: string, space: DiskSpace, recovered: Recovered) {
    this.#folder = folder
    this.#folderDescriptor = openSync(folder, 'r')
    this.#space = space
    this.#lastBatch = recovered.lastBatch
    this.#sealed = [...recovered.segments]
    this.#next = createSegment(folder, space, this.segment + 1)
  }

  static async open(folder: string, space: DiskSpace, recovered: Recovered): Promise<LogWriter> {
    const writer = new LogWriter(folder, space, recovered)

    try {
      await writer.#next
      return writer
    } catch (error) {
      await writer.close()
      throw error
    }
  }

  /** Number of the current segment or, before the first `startNextSegment`, of the last recovered one. */
  get segment(): number {
    return this.#current?.number ?? (this.#sealed.at(-1) as number)
  }

  get lastBatch(): number {
    return this.#lastBatch
  }

  /** Returns whether a batch of this length fits into the current segment. */
  hasRoom(batchLength: number): boolean {
    if (this.#current === null) return false
    return this.#current.usedBytes + bytesOnDisk(batchLength) <= this.#current.fileBytes
  }

  /** Seals the current segment and switches to the next, whose first batch must start with a `head`. */
  async startNextSegment(): Promise<void> {
    const number = this.segment + 1

    // If the background preparation failed, try again, because the disk may have room by now.
    const prepared = await this.#next?.catch(() => null)
    if (!prepared) this.#next = this.#prepareSegment(number)
    const next = (await this.#next) as OpenSegment

    if (this.#current !== null) {
      this.#sealed.push(this.#current.number)
      await this.#current.file.close()
    }

    this.#current = next
    this.#next = null
  }

  /** Appends a batch, and resolves once it is durable. Calls must not overlap, or follow a failed call. */
  async append(batch: readonly Uint8Array[]): Promise<void> {
    const segment = this.#current as OpenSegment
    const sectors = encodeSectors(this.#lastBatch + 1, batch)

    const growthBytes = Math.max(0, segment.usedBytes + sectors.length - segment.fileBytes)
    this.#space.reserve(growthBytes)
    segment.fileBytes += growthBytes

    // The file was opened with O_DSYNC, so no separate sync is needed.
    await writeAt(segment.file, segment.usedBytes, sectors)

    this.#lastBatch += 1
    segment.usedBytes += sectors.length
  }

  /**
   * Starts preparing the next segment in the background. Call `checkDirectory` first: if another data
   * directory has taken the place of ours, the new file would overwrite one of its segments.
   */
  prepareNextSegment(): void {
    if (this.#next !== null || this.#current === null) return

    // A failure can be ignored here, because `startNextSegment` retries when it needs the segment.
    this.#next = this.#prepareSegment(this.#current.number + 1)
    this.#next.catch(() => {})
  }

  /**
   * Checks that the directory is still at its path. Writes to a directory that was deleted, moved or replaced
   * would be lost at the next restart.
   *
   * @throws {DirectoryGoneError} if the directory is no longer at its path
   */
  async checkDirectory(): Promise<void> {
    const actual = statSync(this.#folder, { throwIfNoEntry: false })
    const expected = fstatSync(this.#folderDescriptor)
    const isSameFolder = actual?.dev === expected.dev && actual.ino === expected.ino

    // Never `stat` the current segment. Linux would then store the file's modification time along with the
    // next write, which makes that write take 25% longer.
    if (!isSameFolder || !existsSync(this.#segmentPath(this.segment))) {
      throw new DirectoryGoneError(
        'its directory was deleted, moved or replaced while the replica was running',
      )
    }
  }

  /** Ensures that the segments sealed so far are never released, because they now belong to an archive. */
  retainSealedSegments(): void {
    this.#sealed = []
  }

  /**
   * Releases the segments before `oldestNeeded`, keeping the last of them for reuse. They are deleted oldest
   * first, because recovery would mistake a gap for the start of the log.
   */
  async releaseSegmentsBefore(oldestNeeded: number): Promise<void> {
    while (this.#sealed[0] !== undefined && this.#sealed[0] < oldestNeeded) {
      const surplus = this.#reusable
      this.#reusable = this.#sealed.shift() as number
      if (surplus !== null) await this.#deleteSegment(surplus)
    }
  }

  async close(): Promise<void> {
    const next = await this.#next?.catch(() => null)

    await using files = new AsyncDisposableStack()
    files.adopt(this.#folderDescriptor, closeSync)
    files.use(this.#current?.file)
    files.use(next?.file)
  }

  async #prepareSegment(number: number): Promise<OpenSegment> {
    // An earlier attempt may have failed after it had already renamed its file.
    const path = this.#segmentPath(number)
    if (existsSync(path)) await this.#deleteSegment(number)

    const reusable = this.#reusable
    this.#reusable = null

    if (reusable !== null) {
      const reusablePath = this.#segmentPath(reusable)
      if (statSync(reusablePath).size === segmentBytes) {
        await rename(reusablePath, path)
        return openSegment(this.#folder, number)
      }

      // The file has the wrong size, for example because it grew to hold a large batch.
      await this.#deleteSegment(reusable)
    }

    return createSegment(this.#folder, this.#space, number)
  }

  async #deleteSegment(number: number): Promise<void> {
    const path = this.#segmentPath(number)
    const { size } = statSync(path)

    await rm(path)
    this.#space.release(size)
  }

  #segmentPath(number: number): string {
    return join(this.#folder, segmentName(number))
  }
}

/**
 * Writes the last recovered batch again, and resolves once it is durable.
 *
 * If the disk rejected that batch, Linux still serves it from the page cache but considers those pages clean,
 * so that no sync would store it. Earlier batches cannot be in this state, because nothing is appended after a
 * failed write, or before this function has succeeded. If the batch was on disk after all, each sector gets
 * the bytes that it already has, so neither a torn write nor another failure can do harm.
 */
export async function rewriteLastBatch(folder: string, recovered: Recovered): Promise<void> {
  const { segments, lastBatch, lastBatchContent, lastSegmentBytes } = recovered
  const sectors = encodeSectors(lastBatch, [lastBatchContent])

  await using file = await openForSyncedWrites(folder, segments.at(-1) as number)
  await writeAt(file, lastSegmentBytes - sectors.length, sectors)
}

/** Creates a zero-filled segment. The file gets its final name only once all the zeros are on disk. */
async function createSegment(folder: string, space: DiskSpace, number: number): Promise<OpenSegment> {
  space.reserve(segmentBytes)

  const sparePath = join(folder, spareName)
  try {
    await writeZeros(sparePath)
    await rename(sparePath, join(folder, segmentName(number)))
  } catch (error) {
    await rm(sparePath, { force: true })
    space.release(segmentBytes)
    throw error
  }

  return openSegment(folder, number)
}

async function writeZeros(path: string): Promise<void> {
  await using file = await open(path, 'w', privateFileMode)
  await file.writeFile(emptySegment)
  await file.sync()
}

/** Makes a segment's new name durable, and opens the segment for writing. */
async function openSegment(folder: string, number: number): Promise<OpenSegment> {
  await syncPath(folder)

  const file = await openForSyncedWrites(folder, number)
  return { number, file, fileBytes: segmentBytes, usedBytes: 0 }
}

function openForSyncedWrites(folder: string, segment: number): Promise<FileHandle> {
  return openAndHold(join(folder, segmentName(segment)), constants.O_WRONLY | constants.O_DSYNC)
}
