// The test suite for implementations of the storage port. Most scenarios write to a fresh disk, close or
// crash the storage, and then reopen it to check what it loads.

import assert from 'node:assert/strict'
import { promisify } from 'node:util'
import { type Chain, type Entry, type Position, beginning as start } from '../model/entry.ts'
import type { Storage, StorageWrite, Stored, StoredSnapshot } from '../ports/storage.ts'
import { emptyRecord, entriesAfter, numberedRecord, sampleOwner } from './storage-samples.ts'
import type { ContractCase } from './transport.ts'

/** A disk under test. It can be opened repeatedly, but has only one open `Storage` at a time. */
export interface ContractDisk {
  open(): Promise<Storage>

  /** Simulates a crash of the process or a power failure. The open storage is not used afterwards. */
  crash(): Promise<void>

  /** Returns the archived contents, oldest first, as `Storage.load` would. No storage is open meanwhile. */
  archives(): Promise<readonly Stored[]>

  /** Makes all later writes fail. Required if `abilities` includes `'fail'`. */
  readonly fail?: () => Promise<void>

  /** Releases all resources. */
  close(): Promise<void>
}

/** The implementation to test. */
export interface StorageContractSubject {
  /** Include `'fail'` if the disks can simulate write errors. */
  readonly abilities: readonly 'fail'[]

  /** Returns an empty disk. */
  disk(): Promise<ContractDisk>
}

type Scenario = (disk: ContractDisk) => Promise<void>

/** Scenarios by their test name. */
type Scenarios = Readonly<Record<string, Scenario>>

/**
 * Returns tests for the guarantees of {@link Storage}, for any test framework. Each test uses its own disk.
 *
 * ```ts
 * for (const { name, run } of storageContract(subject)) test(name, run)
 * ```
 */
export function storageContract(subject: StorageContractSubject): ContractCase[] {
  const suites = [contentScenarios, durabilityScenarios]
  if (subject.abilities.includes('fail')) suites.push(failureScenarios)

  return suites
    .flatMap((suite) => Object.entries(suite))
    .map(([name, scenario]) => ({ name, run: () => runScenario(subject, scenario) }))
}

async function runScenario(subject: StorageContractSubject, scenario: Scenario): Promise<void> {
  const disk = await subject.disk()
  try {
    await scenario(disk)
  } finally {
    await disk.close()
  }
}

const archiveWrite: StorageWrite = { archive: true, owner: sampleOwner }

function writeAndWait(storage: Storage, write: StorageWrite): Promise<void> {
  const writeAsync = promisify(storage.write.bind(storage))
  return writeAsync(write)
}

/** Opens the storage, writes an owner and a record followed by `writes`, and closes it again. */
async function writeAll(disk: ContractDisk, ...writes: StorageWrite[]): Promise<void> {
  const allWrites = [{ owner: sampleOwner, record: emptyRecord }, ...writes]

  const storage = await disk.open()
  await Promise.all(allWrites.map((write) => writeAndWait(storage, write)))
  await storage.close()
}

/** The content of a disk as plain data, which `deepEqual` can compare. */
interface Content extends Omit<Stored, 'snapshot'> {
  readonly snapshot: SnapshotContent | null
}

interface SnapshotContent extends Position {
  readonly bytes: readonly number[]
}

async function readContent(stored: Stored): Promise<Content> {
  // Copy the entries, because those that decode their body on demand would not compare equal.
  const entries = stored.entries.map(({ body, payload, chain }) => ({ body, payload, chain }))
  const snapshot = stored.snapshot && (await readSnapshot(stored.snapshot))
  return { ...stored, entries, snapshot }
}

async function readSnapshot({ index, chain, chunks }: StoredSnapshot): Promise<SnapshotContent> {
  const bytes: number[] = []
  for await (const chunk of chunks) bytes.push(...chunk)
  return { index, chain, bytes }
}

/** Reopens the disk, and returns what a restarted replica would find. */
async function readBack(disk: ContractDisk): Promise<Content | null> {
  const storage = await disk.open()
  const loaded = await storage.load()
  const content = loaded && (await readContent(loaded))
  await storage.close()
  return content
}

async function assertLog(disk: ContractDisk, from: Position, entries: readonly Entry[]): Promise<void> {
  const content = await readBack(disk)
  assert.deepEqual(content?.start, from)
  assert.deepEqual(content?.entries, entries)
}

/** Makes `entriesAfter` produce entries that differ from the default ones. */
const otherSalt = 7

/** Returns a position with a made-up chain. */
const positionAt = (index: number): Position => ({ index, chain: (index * 1000) as Chain })

/** Returns the writes for the two chunks of a snapshot. */
const chunkWrites = (index: number): StorageWrite[] => [
  { chunk: { offset: 0, bytes: Uint8Array.of(1, 2) } },
  { chunk: { offset: 2, bytes: Uint8Array.of(index) } },
]

/** Returns the snapshot that consists of `chunkWrites(index)`. */
const snapshotAt = (index: number): SnapshotContent => ({ ...positionAt(index), bytes: [1, 2, index] })

const contentScenarios: Scenarios = {
  async 'a new disk has no content'(disk) {
    assert.equal(await readBack(disk), null)
  },

  async 'the owner is stored, and later writes do not change it'(disk) {
    await writeAll(disk, { record: numberedRecord(1) })
    assert.deepEqual((await readBack(disk))?.owner, sampleOwner)
  },

  async 'the last of several records is returned'(disk) {
    await writeAll(disk, { record: numberedRecord(1) }, { record: numberedRecord(2) })
    assert.deepEqual((await readBack(disk))?.record, numberedRecord(2))
  },

  async 'truncate deletes the end of the log, and append continues after the rest'(disk) {
    const original = entriesAfter(start, 4)
    const kept = original[0] as Entry
    const replacements = entriesAfter({ index: 1, chain: kept.chain }, 2, otherSalt)

    await writeAll(disk, { append: original }, { truncate: 1, append: replacements })
    await assertLog(disk, start, [kept, ...replacements])
  },

  async 'a snapshot is stored beside the log, and replaces an older one'(disk) {
    const entries = entriesAfter(start, 3)
    const snapshots = [1, 2].flatMap((index) => [...chunkWrites(index), { snapshot: positionAt(index) }])
    await writeAll(disk, { append: entries }, ...snapshots)

    await assertLog(disk, start, entries)
    assert.deepEqual((await readBack(disk))?.snapshot, snapshotAt(2))
  },

  async 'an incomplete snapshot changes nothing, and the next snapshot takes its index'(disk) {
    await writeAll(disk, ...chunkWrites(1), { snapshot: positionAt(1) }, ...chunkWrites(7))
    assert.deepEqual((await readBack(disk))?.snapshot, snapshotAt(1))

    await writeAll(disk, ...chunkWrites(7), ...chunkWrites(2), { snapshot: positionAt(2) })
    assert.deepEqual((await readBack(disk))?.snapshot, snapshotAt(2))
  },

  async 'a snapshot of many chunks is returned complete'(disk) {
    const chunks = Array.from({ length: 40 }, (_, index) => ({
      chunk: { offset: index * 1000, bytes: new Uint8Array(1000).fill(index) },
    }))
    await writeAll(disk, ...chunks, { snapshot: positionAt(1) })

    const bytes = chunks.flatMap(({ chunk }) => [...chunk.bytes])
    assert.deepEqual((await readBack(disk))?.snapshot, { ...positionAt(1), bytes })
  },

  async 'begin deletes all entries'(disk) {
    const position = positionAt(9)
    const entries = entriesAfter(position, 2)
    const begin = { begin: position, snapshot: position, append: entries }

    await writeAll(disk, { append: entriesAfter(start, 3) }, ...chunkWrites(9), begin)
    await assertLog(disk, position, entries)
  },

  async 'a write with `archive` archives the old content, which `load` no longer returns'(disk) {
    const entries = entriesAfter(start, 3)
    const newEntries = entriesAfter(start, 2, otherSalt)
    const before = { record: numberedRecord(1), snapshot: positionAt(1), append: entries }
    const after = { ...archiveWrite, record: numberedRecord(2), append: newEntries }
    await writeAll(disk, ...chunkWrites(1), before, ...chunkWrites(2), after, { snapshot: positionAt(2) })

    assert.deepEqual(await readBack(disk), {
      owner: sampleOwner,
      record: numberedRecord(2),
      snapshot: snapshotAt(2),
      start,
      entries: newEntries,
    })
    assert.deepEqual(await Promise.all((await disk.archives()).map(readContent)), [
      { owner: sampleOwner, record: numberedRecord(1), snapshot: snapshotAt(1), start, entries },
    ])
  },

  async 'each write with `archive` adds an archive, unless the storage is empty'(disk) {
    const storage = await disk.open()
    for (const number of [1, 2, 3]) {
      await writeAndWait(storage, { ...archiveWrite, record: numberedRecord(number) })
    }
    await storage.close()

    const archives = await disk.archives()
    assert.deepEqual(
      archives.map(({ record }) => record),
      [numberedRecord(1), numberedRecord(2)],
    )
  },

  async 'forget deletes at most the entries up to its index'(disk) {
    const entries = entriesAfter(start, 4)
    await writeAll(disk, { append: entries }, ...chunkWrites(3), { snapshot: positionAt(3), forget: 2 })

    // A backend is free to keep some or all of the entries that it may forget.
    const content = (await readBack(disk)) as Content
    assert.ok(content.start.index <= 2)
    assert.deepEqual(content.entries, entries.slice(content.start.index))

    const { chain } = entries[content.start.index - 1] ?? start
    assert.equal(content.start.chain, chain)
  },
}

const durabilityScenarios: Scenarios = {
  async 'an incomplete snapshot is gone after a restart, and cannot be continued'(disk) {
    const [first, second] = chunkWrites(1) as [StorageWrite, StorageWrite]
    await writeAll(disk, first)

    const storage = await disk.open()
    await assert.rejects(writeAndWait(storage, second))
    await disk.crash()
  },

  async 'a finished write survives a crash'(disk) {
    const storage = await disk.open()
    const entries = entriesAfter(start, 5)
    await writeAndWait(storage, { owner: sampleOwner, record: numberedRecord(1), append: entries })
    await disk.crash()

    assert.deepEqual((await readBack(disk))?.record, numberedRecord(1))
    await assertLog(disk, start, entries)
  },

  async 'a crash can lose only the last writes, and never a part of a write'(disk) {
    const storage = await disk.open()
    const entries = entriesAfter(start, 40)
    const done: number[] = []

    for (const [index, entry] of entries.entries()) {
      const write = { owner: sampleOwner, record: numberedRecord(index + 1), append: [entry] }
      storage.write(write, () => done.push(index + 1))

      // Pause halfway, so that the crash is likely to find some writes complete and others pending.
      if (index === 20) await new Promise((resolve) => setTimeout(resolve, 5))
    }
    await disk.crash()

    const completed = done.length
    const content = await readBack(disk)
    const survivors = content?.entries.length ?? 0

    assert.deepEqual(content?.entries ?? [], entries.slice(0, survivors))
    if (content !== null) assert.deepEqual(content.record, numberedRecord(survivors))
    assert.ok(survivors >= completed, `${completed} writes were complete, but only ${survivors} survived`)
  },

  async 'writes complete in order, on a later turn of the event loop'(disk) {
    const storage = await disk.open()
    const done: number[] = []
    for (const number of [1, 2, 3]) storage.write({ record: numberedRecord(number) }, () => done.push(number))
    assert.deepEqual(done, [])

    await writeAndWait(storage, { record: numberedRecord(4) })
    assert.deepEqual(done, [1, 2, 3])
    await storage.close()
  },

  async 'close waits for writes in flight'(disk) {
    const storage = await disk.open()
    let done = false
    storage.write({ record: numberedRecord(1) }, () => {
      done = true
    })

    await storage.close()
    assert.equal(done, true)
  },
}

const failureScenarios: Scenarios = {
  async 'a write that fails reports its error, and all later writes fail'(disk) {
    const storage = await disk.open()
    await writeAndWait(storage, { owner: sampleOwner, record: numberedRecord(1) })

    await disk.fail?.()
    await assert.rejects(writeAndWait(storage, { record: numberedRecord(2) }))
    await assert.rejects(writeAndWait(storage, { record: numberedRecord(3) }))

    await disk.crash()
    assert.deepEqual((await readBack(disk))?.record, numberedRecord(1))
  },
}
