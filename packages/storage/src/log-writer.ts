// Writes batches to segments. Node.js cannot reserve disk space, so a new segment is filled with zeros before
// it is used. A write then does not change the file's length, and syncs only its own pages. Old segments are
// reused, because they need no zeros.

import { closeSync, constants, existsSync, fstatSync, openSync, statSync } from 'node:fs'
import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type DiskSpace, syncFile } from './disk.ts'
import { DirectoryGone } from './errors.ts'
import { segmentName, spareName } from './format.ts'
import type { Recovered } from './recover.ts'
import { bytesOnDisk, toSectors } from './sectors.ts'

/**
 * Size of a segment, unless one batch needs more. Larger segments would not fit small disks. Smaller ones
 * would often be full before the next segment is prepared.
 */
export const segmentBytes: number = 4 * 1024 * 1024

interface OpenSegment {
  readonly number: number
  readonly file: FileHandle
  /** Size of the file. */
  bytes: number
  /** Size of the batches in it. */
  usedBytes: number
}

export class LogWriter {
  readonly #folder: string
  /**
   * Descriptor of the folder. While it is open, a folder that replaces this one cannot get the same inode
   * number.
   */
  readonly #folderDescriptor: number
  readonly #space: DiskSpace
  #lastBatch: number
  /** Numbers of the completed segments since the last archive, oldest first. */
  #older: number[]
  /** Number of a segment whose entries are all forgotten. Its file becomes the next segment. */
  #reusable: number | null = null
  /**
   * The segment in use; `null` until the first `startNextSegment`, since no segment is continued after a
   * restart.
   */
  #current: OpenSegment | null = null
  /**
   * The next segment, which is prepared in the background. `null` while the current segment is empty, because
   * recovery can skip one empty segment, but not two.
   */
  #next: Promise<OpenSegment> | null

  private constructor(folder: string, space: DiskSpace, recovered: Recovered, next: OpenSegment) {
    this.#folder = folder
    this.#folderDescriptor = openSync(folder, 'r')
    this.#space = space
    this.#lastBatch = recovered.lastBatch
    this.#older = [...recovered.segments]
    this.#next = Promise.resolve(next)
  }

  static async open(folder: string, space: DiskSpace, recovered: Recovered): Promise<LogWriter> {
    const next = await fill(folder, space, (recovered.segments.at(-1) as number) + 1)
    return new LogWriter(folder, space, recovered, next)
  }

  /**
   * Number of the segment in use. Before the first `startNextSegment`, number of the last segment with
   * batches.
   */
  get segment(): number {
    return this.#current?.number ?? (this.#older.at(-1) as number)
  }

  get lastBatch(): number {
    return this.#lastBatch
  }

  hasRoom(bytes: number): boolean {
    return this.#current !== null && this.#current.usedBytes + bytesOnDisk(bytes) <= this.#current.bytes
  }

  /** Continues with the next segment. Its first batch must start with a `head` (format.ts). */
  async startNextSegment(): Promise<void> {
    const number = this.segment + 1
    // If the next segment could not be prepared, try again: there may be room now.
    const next = (await this.#next?.catch(() => null)) ?? (await this.#prepare(number))
    if (this.#current !== null) {
      this.#older.push(this.#current.number)
      await this.#current.file.close()
    }
    this.#current = next
    this.#next = null
  }

  /**
   * Appends a batch. Resolves once it is on disk. Call it for one batch at a time, and not after an error.
   */
  async append(batch: Buffer): Promise<void> {
    const segment = this.#current as OpenSegment
    const bytes = toSectors(this.#lastBatch + 1, batch)
    const grownBytes = Math.max(0, segment.usedBytes + bytes.length - segment.bytes)
    this.#space.take(grownBytes)
    segment.bytes += grownBytes
    for (let at = 0; at < bytes.length; ) {
      at += (await segment.file.write(bytes, at, bytes.length - at, segment.usedBytes + at)).bytesWritten
    }
    this.#lastBatch += 1
    segment.usedBytes += bytes.length
  }

  /**
   * Prepares the next segment in the background. Call `checkPlace` first: if another storage has replaced
   * this directory, the new segment would overwrite a segment of that storage.
   */
  prepareNext(): void {
    if (this.#next !== null || this.#current === null) return
    this.#next = this.#prepare(this.#current.number + 1)
    // An error matters only if it persists until the segment is needed.
    this.#next.catch(() => {})
  }

  /**
   * Checks that the directory is still at its path. A restart would lose all writes to a directory that was
   * deleted, moved or replaced.
   *
   * Never call `stat` for the segment in use. After a `stat`, Linux also stores the file's modification time
   * with the next write, which then takes a quarter longer.
   *
   * @throws {DirectoryGone} the directory is no longer at its path
   */
  async checkPlace(): Promise<void> {
    const found = statSync(this.#folder, { throwIfNoEntry: false })
    const opened = fstatSync(this.#folderDescriptor)
    const isHere = found?.dev === opened.dev && found.ino === opened.ino
    if (!isHere || !existsSync(join(this.#folder, segmentName(this.segment)))) {
      throw new DirectoryGone('its directory was deleted, moved or replaced while the replica was running')
    }
  }

  /** Keeps all completed segments for ever: they belong to an archive. */
  keepOlder(): void {
    this.#older = []
  }

  /**
   * Deletes or reuses the segments before `first`. The oldest go first, so that no gap arises. Readers would
   * take a gap for the start of the log.
   */
  async release(first: number): Promise<void> {
    while ((this.#older[0] ?? first) < first) {
      const reusable = this.#reusable
      this.#reusable = this.#older.shift() as number
      if (reusable !== null) await this.#delete(reusable)
    }
  }

  async close(): Promise<void> {
    const next = await this.#next?.catch(() => null)
    await next?.file.close()
    await this.#current?.file.close()
    closeSync(this.#folderDescriptor)
  }

  async #delete(number: number): Promise<void> {
    const file = join(this.#folder, segmentName(number))
    const { size } = statSync(file)
    await rm(file)
    this.#space.free(size)
  }

  async #prepare(number: number): Promise<OpenSegment> {
    // An earlier attempt may have failed after its file got this name.
    if (existsSync(join(this.#folder, segmentName(number)))) await this.#delete(number)
    const reusable = this.#reusable
    this.#reusable = null
    if (reusable !== null) {
      const file = join(this.#folder, segmentName(reusable))
      if (statSync(file).size === segmentBytes) {
        await rename(file, join(this.#folder, segmentName(number)))
        return openSegment(this.#folder, number)
      }
      await this.#delete(reusable)
    }
    return fill(this.#folder, this.#space, number)
  }
}

/** Creates a segment. It gets its name once all of its zeros are on disk. */
async function fill(folder: string, space: DiskSpace, number: number): Promise<OpenSegment> {
  space.take(segmentBytes)
  const spare = join(folder, spareName)
  try {
    await writeZeros(spare)
    await rename(spare, join(folder, segmentName(number)))
  } catch (error) {
    await rm(spare, { force: true })
    space.free(segmentBytes)
    throw error
  }
  return openSegment(folder, number)
}

async function writeZeros(path: string): Promise<void> {
  await using file = await open(path, 'w', 0o600)
  await file.writeFile(Buffer.alloc(segmentBytes))
  await file.sync()
}

/** Syncs the name of a segment, and opens the segment for writing. */
async function openSegment(folder: string, number: number): Promise<OpenSegment> {
  await syncFile(folder)
  const file = await open(join(folder, segmentName(number)), constants.O_WRONLY | constants.O_DSYNC)
  return { number, file, bytes: segmentBytes, usedBytes: 0 }
}
