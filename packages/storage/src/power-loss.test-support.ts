// Simulates what a power loss leaves of the files in a folder. All changes that this process makes to them
// are recorded. Synced changes survive. Each unsynced change of a name or a sector may survive or be lost.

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

/** Files have numbers, like inodes. `names` maps each name to the number of its file. */
export interface DiskContent {
  readonly files: ReadonlyMap<number, Buffer>
  readonly names: ReadonlyMap<string, number>
}

/** A change to the files. It may be on disk from the moment when it is recorded. */
type Change =
  | { readonly kind: 'write'; readonly file: number; readonly at: number; readonly bytes: Buffer }
  | { readonly kind: 'truncate'; readonly file: number; readonly length: number }
  /**
   * `file` gets the name `name`, and loses the name `from`. If `file` is `null`, the name `name` is deleted.
   */
  | {
      readonly kind: 'name'
      readonly name: string
      readonly file: number | null
      readonly from: string | null
    }

export type DiskEvent =
  | Change
  /** These changes are on disk from now on. */
  | { readonly kind: 'synced'; readonly changes: readonly DiskEvent[] }
  /**
   * All writes up to this number are confirmed. They must survive a power loss, except for chunks of an
   * incomplete snapshot.
   */
  | { readonly kind: 'report'; readonly number: number }

/** Returns whether an unsynced change, or one sector of a write, survives. */
export type SurvivalRule = (changeNumber: number, sector: number) => boolean

export const survivalRules: readonly SurvivalRule[] = [
  () => false,
  () => true,
  (changeNumber) => changeNumber % 2 === 0,
  (changeNumber) => changeNumber % 2 === 1,
  (_, sector) => sector % 2 === 0,
  (_, sector) => sector % 2 === 1,
  (_, sector) => Math.floor(sector / 8) % 2 === 0,
  (_, sector) => sector % 8 < 7,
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
  const synced = new Set(events.flatMap((event) => (event.kind === 'synced' ? event.changes : [])))
  const files = new Map<number, Buffer>()
  for (const [file, bytes] of before.files) files.set(file, Buffer.from(bytes))
  const names = new Map(before.names)

  let changeNumber = 0
  for (const event of events) {
    if (event.kind === 'synced' || event.kind === 'report') continue

    const isSynced = synced.has(event)
    if (!isSynced) changeNumber += 1
    const isOnDisk = isSynced ? alwaysSurvives : (sector: number): boolean => survives(changeNumber, sector)
    if (event.kind === 'write') files.set(event.file, applyWrite(files.get(event.file), event, isOnDisk))
    else if (!isOnDisk(0)) continue
    else if (event.kind === 'truncate') files.set(event.file, resize(files.get(event.file), event.length))
    else applyNameChange(event, files, names)
  }

  return { files, names }
}

function applyNameChange(
  { name, file, from }: Extract<Change, { kind: 'name' }>,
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

export const lastReport = (events: readonly DiskEvent[]): number =>
  events.reduce((last, event) => (event.kind === 'report' ? Math.max(last, event.number) : last), 0)

const alwaysSurvives = (): boolean => true

function resize(bytes: Buffer | undefined, length: number): Buffer {
  const resizedBytes = Buffer.alloc(length)
  bytes?.copy(resizedBytes)
  return resizedBytes
}

function applyWrite(
  before: Buffer | undefined,
  { at, bytes }: { readonly at: number; readonly bytes: Buffer },
  isOnDisk: (sector: number) => boolean,
): Buffer {
  let content = before ?? Buffer.alloc(0)
  if (isOnDisk === alwaysSurvives) {
    if (at + bytes.length > content.length) content = resize(content, at + bytes.length)
    bytes.copy(content, at)
    return content
  }

  for (let from = at; from < at + bytes.length; ) {
    const to = Math.min(at + bytes.length, from - (from % sectorBytes) + sectorBytes)
    if (isOnDisk(Math.floor(from / sectorBytes))) {
      if (to > content.length) content = resize(content, Math.max(to, at + bytes.length))
      bytes.copy(content, from, from - at, to - at)
    }
    from = to
  }

  return content
}

/**
 * Records what this process does to the files of a folder during `run`, and which writes `run` reports as
 * confirmed.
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
): Promise<readonly DiskEvent[]> {
  const content = afterPowerLoss(before, past, alwaysSurvives)
  writeDisk(folder, content)
  const recorder = new Recorder(folder, content, past)

  const original = { ...fsPromises }
  const { rmSync: originalRmSync, truncateSync } = fs

  Object.assign(fsPromises, {
    open: async (path: string, flags: string | number, mode?: number) =>
      recorder.opened(path, flags, () => original.open(path, flags, mode)),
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
      truncateSync(path, length)
    },
  })

  syncBuiltinESMExports()

  try {
    await run((number) => recorder.events.push({ kind: 'report', number }))
    return recorder.events
  } finally {
    Object.assign(fsPromises, original)
    Object.assign(fs, { rmSync: originalRmSync, truncateSync })
    syncBuiltinESMExports()
  }
}

class Recorder {
  readonly events: DiskEvent[]
  readonly #folder: string
  readonly #files: Map<string, number>
  #count: number

  constructor(folder: string, { files, names }: DiskContent, past: readonly DiskEvent[]) {
    this.events = [...past]
    this.#folder = folder
    this.#files = new Map(names)
    this.#count = Math.max(...files.keys()) + 1
  }

  async opened(path: string, flags: string | number, open: () => Promise<FileHandle>): Promise<FileHandle> {
    if (path === this.#folder) return this.#watch(await open(), ({ kind }) => kind === 'name', false)

    const name = this.#relativeName(path)
    if (name === undefined) return open()
    if (flags === 'w') this.#create(name)

    const file = this.#files.get(name) as number
    const syncsWrites = typeof flags === 'number' && (flags & constants.O_DSYNC) === constants.O_DSYNC

    return this.#watch(
      await open(),
      (event) => 'file' in event && event.kind !== 'name' && event.file === file,
      syncsWrites,
      file,
    )
  }

  rename(from: string, to: string): void {
    const oldName = this.#relativeName(from)
    const name = this.#relativeName(to)
    if (oldName === undefined || name === undefined) return

    const file = this.#files.get(oldName) as number
    this.#files.delete(oldName)
    this.#files.set(name, file)
    this.events.push({ kind: 'name', name, file, from: oldName })
  }

  remove(path: string): void {
    const name = this.#relativeName(path)
    if (name === undefined || !this.#files.delete(name)) return
    this.events.push({ kind: 'name', name, file: null, from: null })
  }

  truncate(path: string, length: number): void {
    this.events.push({
      kind: 'truncate',
      file: this.#files.get(this.#relativeName(path) as string) as number,
      length,
    })
  }

  #relativeName(path: string): string | undefined {
    return dirname(path) === this.#folder ? path.slice(this.#folder.length + 1) : undefined
  }

  #create(name: string): void {
    const file = this.#files.get(name)
    if (file !== undefined) {
      this.events.push({ kind: 'truncate', file, length: 0 })
      return
    }

    this.#files.set(name, this.#count)
    this.events.push({ kind: 'name', name, file: this.#count, from: null })
    this.#count += 1
  }

  /** @param isFlushedBySync returns whether a sync of this file makes an event durable */
  #watch(
    handle: FileHandle,
    isFlushedBySync: (event: DiskEvent) => boolean,
    syncsWrites: boolean,
    file = -1,
  ): FileHandle {
    const [write, sync, datasync] = [handle.write, handle.sync, handle.datasync].map((method) =>
      (method as (...args: unknown[]) => Promise<unknown>).bind(handle),
    ) as [typeof handle.write, () => Promise<void>, () => Promise<void>]

    const syncing = (call: () => Promise<void>) => async () => {
      const changes = this.events.filter(isFlushedBySync)
      await call()
      this.events.push({ kind: 'synced', changes })
    }

    const writeFile = handle.writeFile.bind(handle)

    return Object.assign(handle, {
      writeFile: (bytes: Buffer) => {
        this.events.push({ kind: 'write', file, at: 0, bytes })
        return writeFile(bytes)
      },
      sync: syncing(sync),
      datasync: syncing(datasync),
      write: async (bytes: Buffer, offset: number, length: number, at: number) => {
        const event = {
          kind: 'write',
          file,
          at,
          bytes: Buffer.from(bytes.subarray(offset, offset + length)),
        } as const

        this.events.push(event)
        const result = await write(bytes, offset, length, at)
        if (syncsWrites) this.events.push({ kind: 'synced', changes: [event] })
        return result
      },
    })
  }
}
