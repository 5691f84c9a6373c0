// Simulates the effect of a power loss on the files in a folder.
//
// `recordDisk` patches `node:fs`, and records every change and sync in the folder as a list of events. A test
// can cut that list at any point and pass it to `afterPowerLoss`, which replays it. Synced changes always
// survive. For unsynced changes a *survival rule* decides, and it does so for each sector of a write, which
// produces torn and reordered writes.
//
// A sync can also fail. As on Linux, its writes then stay readable, but no later sync stores them, so they
// count as unsynced for good. Changes of names are never lost in this way, because a journaling file system
// stops working if it cannot store them.

import fs, {
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import fsPromises, { type FileHandle } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

/** Folder for the simulated disks. It is in RAM if possible, where syncs take no time. */
export const temporary: string = existsSync('/dev/shm') ? '/dev/shm' : tmpdir()

const sectorBytes = 512
const sectorsPerPage = 8

/** Files have numbers, like inodes. `names` maps each name to the number of its file. */
export interface DiskContent {
  readonly files: ReadonlyMap<number, Buffer>
  readonly names: ReadonlyMap<string, number>
}

interface Write {
  readonly kind: 'write'
  readonly file: number

  /** Offset in the file. */
  readonly at: number

  readonly bytes: Buffer
}

interface Truncation {
  readonly kind: 'truncate'
  readonly file: number
  readonly length: number
}

/** The creation, renaming or deletion of a file. */
interface NameChange {
  readonly kind: 'name'
  readonly name: string

  /** The file that gets the name, or `null` if the name is deleted. */
  readonly file: number | null

  /** The file's previous name, if it is renamed. */
  readonly from: string | null
}

/** A change may reach the disk at any time after it is recorded. */
type Change = Write | Truncation | NameChange

export type DiskEvent =
  | Change
  /** These changes are on disk from now on. */
  | { readonly kind: 'synced'; readonly changes: readonly DiskEvent[] }
  /** A sync has failed, and these writes are in the page cache only. */
  | { readonly kind: 'failed'; readonly changes: readonly DiskEvent[] }
  /**
   * All writes up to this number are confirmed. They must survive a power loss, except for chunks of an
   * incomplete snapshot.
   */
  | { readonly kind: 'report'; readonly number: number }

/**
 * Returns whether an unsynced change, or one sector of a write, survives. Unsynced changes are numbered
 * from 1.
 */
export type SurvivalRule = (changeNumber: number, sector: number) => boolean

export const survivalRules: readonly SurvivalRule[] = [
  // Nothing, or everything.
  () => false,
  () => true,

  // Every other change.
  (changeNumber) => changeNumber % 2 === 0,
  (changeNumber) => changeNumber % 2 === 1,

  // Every other sector.
  (_, sector) => sector % 2 === 0,
  (_, sector) => sector % 2 === 1,

  // Every other page, or all but the last sector of each page.
  (_, sector) => Math.floor(sector / sectorsPerPage) % 2 === 0,
  (_, sector) => sector % sectorsPerPage < sectorsPerPage - 1,

  // Arbitrary patterns that differ from one change to the next.
  (changeNumber, sector) => Math.imul(sector + 1, changeNumber + 7) % 5 < 2,
  (changeNumber, sector) => Math.imul(sector + 3, changeNumber + 5) % 3 === 0,
]

export function readDisk(folder: string): DiskContent {
  const names = readdirSync(folder)
  return {
    files: new Map(names.map((name, number) => [number, readFileSync(join(folder, name))])),
    names: new Map(names.map((name, number) => [name, number])),
  }
}

export function writeDisk(folder: string, { files, names }: DiskContent): void {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  for (const [name, file] of names) writeFileSync(join(folder, name), files.get(file) as Buffer)
}

/** Returns what a power loss after these events leaves of a disk. `before` is the disk before the events. */
export function afterPowerLoss(
  before: DiskContent,
  events: readonly DiskEvent[],
  survives: SurvivalRule,
): DiskContent {
  const synced = collectChanges(events, 'synced')
  const files = new Map<number, Buffer>()
  for (const [file, bytes] of before.files) files.set(file, Buffer.from(bytes))
  const names = new Map(before.names)

  let changeNumber = 0
  for (const event of events) {
    if (event.kind === 'synced' || event.kind === 'failed' || event.kind === 'report') continue

    const isSynced = synced.has(event)
    if (!isSynced) changeNumber += 1
    const isOnDisk = isSynced ? alwaysSurvives : (sector: number): boolean => survives(changeNumber, sector)

    // Only a write can be torn. Other changes are atomic, and count as a single sector.
    if (event.kind !== 'write' && !isOnDisk(0)) continue

    switch (event.kind) {
      case 'write':
        files.set(event.file, applyWrite(files.get(event.file), event, isOnDisk))
        break
      case 'truncate':
        files.set(event.file, resize(files.get(event.file), event.length))
        break
      case 'name':
        applyNameChange(event, files, names)
    }
  }

  return { files, names }
}

function collectChanges(events: readonly DiskEvent[], outcome: 'synced' | 'failed'): Set<DiskEvent> {
  return new Set(events.flatMap((event) => (event.kind === outcome ? event.changes : [])))
}

function applyNameChange(
  { name, file, from }: NameChange,
  files: Map<number, Buffer>,
  names: Map<string, number>,
): void {
  if (from !== null) names.delete(from)
  if (file === null) {
    names.delete(name)
    return
  }

  names.set(name, file)

  // Even an empty file needs an entry. Otherwise, the next new file would get the same number.
  if (!files.has(file)) files.set(file, Buffer.alloc(0))
}

/** Returns the number of the last write that was confirmed, or 0 if there is none. */
export const lastReport = (events: readonly DiskEvent[]): number =>
  events.reduce((last, event) => (event.kind === 'report' ? Math.max(last, event.number) : last), 0)

const alwaysSurvives = (): boolean => true

function resize(bytes: Buffer | undefined, length: number): Buffer {
  const resizedBytes = Buffer.alloc(length)
  bytes?.copy(resizedBytes)
  return resizedBytes
}

/** Returns a file's contents with the surviving sectors of a write. May modify `before` in place. */
function applyWrite(
  before: Buffer | undefined,
  { at, bytes }: Write,
  isOnDisk: (sector: number) => boolean,
): Buffer {
  const writeEnd = at + bytes.length
  let content = before ?? Buffer.alloc(0)

  // Fast path: a synced write is copied in one piece.
  if (isOnDisk === alwaysSurvives) {
    if (writeEnd > content.length) content = resize(content, writeEnd)
    bytes.copy(content, at)
    return content
  }

  let from = at
  while (from < writeEnd) {
    const sector = Math.floor(from / sectorBytes)
    const to = Math.min(writeEnd, (sector + 1) * sectorBytes)

    if (isOnDisk(sector)) {
      // The file grows to the end of the whole write, which leaves zeros where new sectors are lost.
      if (to > content.length) content = resize(content, writeEnd)
      bytes.copy(content, from, from - at, to - at)
    }
    from = to
  }

  return content
}

export interface DiskFaults {
  /** Number of the sync that fails with EIO, counted from 1. A write with O_DSYNC counts as a sync. */
  readonly failingSync?: number
}

/**
 * Records what this process does to a folder's files during `run`, and which writes `run` confirms.
 *
 * @param before contents of the disk
 * @param past events since `before`, by processes that were killed without a power loss
 * @returns `past`, followed by the new events
 */
export async function recordDisk(
  folder: string,
  before: DiskContent,
  past: readonly DiskEvent[],
  run: (report: (number: number) => void) => Promise<void>,
  faults: DiskFaults = {},
): Promise<readonly DiskEvent[]> {
  const content = afterPowerLoss(before, past, alwaysSurvives)
  writeDisk(folder, content)

  const recorder = new Recorder(folder, content, past, faults)
  const restoreFs = patchFs(recorder)
  try {
    await run((number) => recorder.events.push({ kind: 'report', number }))
    return recorder.events
  } finally {
    restoreFs()
  }
}

/** Routes the storage backend's file system calls through `recorder`. Returns a function that undoes this. */
function patchFs(recorder: Recorder): () => void {
  const original = { ...fsPromises }
  const { rmSync: originalRmSync, truncateSync: originalTruncateSync } = fs

  Object.assign(fsPromises, {
    open: async (path: string, flags: string | number, mode?: number) =>
      recorder.open(path, flags, () => original.open(path, flags, mode)),
    rename: (from: string, to: string) => {
      recorder.rename(from, to)
      return original.rename(from, to)
    },
    rm: (path: string, options?: object) => {
      recorder.remove(path)
      return original.rm(path, options)
    },
  })

  Object.assign(fs, {
    rmSync: (path: string, options?: object) => {
      recorder.remove(path)
      originalRmSync(path, options)
    },
    truncateSync: (path: string, length: number) => {
      recorder.truncate(path, length)
      originalTruncateSync(path, length)
    },
  })

  // Without this, named imports would still refer to the original functions.
  syncBuiltinESMExports()

  return () => {
    Object.assign(fsPromises, original)
    Object.assign(fs, { rmSync: originalRmSync, truncateSync: originalTruncateSync })
    syncBuiltinESMExports()
  }
}

/** Turns file system calls in one folder into events. */
class Recorder {
  readonly events: DiskEvent[]
  readonly #folder: string
  readonly #fileNumbers: Map<string, number>
  readonly #faults: DiskFaults
  #nextFileNumber: number
  #syncCount = 0

  constructor(folder: string, { files, names }: DiskContent, past: readonly DiskEvent[], faults: DiskFaults) {
    this.#faults = faults
    this.events = [...past]
    this.#folder = folder
    this.#fileNumbers = new Map(names)
    this.#nextFileNumber = Math.max(...files.keys()) + 1
  }

  /** Opens a file or the folder itself, and instruments the handle. Other paths are opened unchanged. */
  async open(
    path: string,
    flags: string | number,
    openHandle: () => Promise<FileHandle>,
  ): Promise<FileHandle> {
    // Syncing a folder makes its names durable, whereas syncing a file covers only that file's contents.
    if (path === this.#folder) {
      const folderHandle = await openHandle()
      this.#recordSyncs(folderHandle, ({ kind }) => kind === 'name')
      return folderHandle
    }

    const name = this.#relativeName(path)
    if (name === undefined) return openHandle()
    if (flags === 'w') this.#createOrTruncate(name)

    const file = this.#fileNumbers.get(name) as number
    const handle = await openHandle()
    this.#recordSyncs(handle, (event) => changesContents(event, file))
    this.#recordWrites(handle, file, flags)
    return handle
  }

  rename(from: string, to: string): void {
    const oldName = this.#relativeName(from)
    const name = this.#relativeName(to)
    if (oldName === undefined || name === undefined) return

    const file = this.#fileNumbers.get(oldName) as number
    this.#fileNumbers.delete(oldName)
    this.#fileNumbers.set(name, file)
    this.events.push({ kind: 'name', name, file, from: oldName })
  }

  remove(path: string): void {
    const name = this.#relativeName(path)
    if (name === undefined || !this.#fileNumbers.delete(name)) return
    this.events.push({ kind: 'name', name, file: null, from: null })
  }

  truncate(path: string, length: number): void {
    const name = this.#relativeName(path) as string
    const file = this.#fileNumbers.get(name) as number
    this.events.push({ kind: 'truncate', file, length })
  }

  #relativeName(path: string): string | undefined {
    return dirname(path) === this.#folder ? path.slice(this.#folder.length + 1) : undefined
  }

  #createOrTruncate(name: string): void {
    const file = this.#fileNumbers.get(name)
    if (file !== undefined) {
      this.events.push({ kind: 'truncate', file, length: 0 })
      return
    }

    this.#fileNumbers.set(name, this.#nextFileNumber)
    this.events.push({ kind: 'name', name, file: this.#nextFileNumber, from: null })
    this.#nextFileNumber += 1
  }

  /** @param isFlushedBySync returns whether a sync of this handle makes an event durable */
  #recordSyncs(handle: FileHandle, isFlushedBySync: (event: DiskEvent) => boolean): void {
    for (const method of ['sync', 'datasync'] as const) {
      const sync = handle[method].bind(handle)

      handle[method] = async () => {
        // A sync guarantees nothing for changes that are made while it runs.
        const changes = this.events.filter(isFlushedBySync)
        await sync()
        this.#finishSync(changes)
      }
    }
  }

  /** Records the outcome of a sync that covers `changes`, and throws if it is the one that must fail. */
  #finishSync(changes: readonly DiskEvent[]): void {
    const synced = collectChanges(this.events, 'synced')
    const failed = collectChanges(this.events, 'failed')
    const dirty = changes.filter((change) => !synced.has(change) && !failed.has(change))

    this.#syncCount += 1
    if (this.#syncCount === this.#faults.failingSync) {
      this.events.push({ kind: 'failed', changes: dirty.filter(({ kind }) => kind === 'write') })
      throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' })
    }

    this.events.push({ kind: 'synced', changes: dirty })
  }

  #recordWrites(handle: FileHandle, file: number, flags: string | number): void {
    const syncsEachWrite = typeof flags === 'number' && (flags & constants.O_DSYNC) === constants.O_DSYNC
    const write = handle.write.bind(handle)
    const writeFile = handle.writeFile.bind(handle)

    Object.assign(handle, {
      writeFile: (bytes: Buffer) => {
        this.events.push({ kind: 'write', file, at: 0, bytes })
        return writeFile(bytes)
      },
      write: async (buffer: Buffer, offset: number, length: number, at: number) => {
        // Copy the bytes, because the caller may reuse its buffer.
        const bytes = Buffer.from(buffer.subarray(offset, offset + length))
        const event: Write = { kind: 'write', file, at, bytes }
        this.events.push(event)

        const result = await write(buffer, offset, length, at)
        if (syncsEachWrite) this.#finishSync([event])
        return result
      },
    })
  }
}

function changesContents(event: DiskEvent, file: number): boolean {
  return (event.kind === 'write' || event.kind === 'truncate') && event.file === file
}
