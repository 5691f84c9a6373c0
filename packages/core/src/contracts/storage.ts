import assert from 'node:assert/strict'
import { promisify } from 'node:util'
import { type Chain, type Entry, type Position, beginning as start } from '../model/entry.ts'
import type { Storage, StorageWrite, Stored, StoredSnapshot } from '../ports/storage.ts'
import { emptyRecord, entriesAfter, numberedRecord, sampleOwner } from './storage-samples.ts'
import type { ContractCase } from './transport.ts'

/** A disk on which one `Storage` after another is opened. */
export interface ContractDisk {
  open(): Promise<Storage>
  /** Simulates a crash of the process or a power failure. The open storage is not used afterwards. */
  crash(): Promise<void>
  /**
   * Returns the archived contents, oldest first, as `Storage.load` would. No storage is open during the call.
   */
  archives(): Promise<readonly Stored[]>
  /** Makes all later writes fail. Required if `abilities` includes `'fail'`. */
  readonly fail?: () => Promise<void>
  /** Frees everything. */
  close(): Promise<void>
}

/** The implementation to test. */
export interface StorageContractSubject {
  readonly abilities: readonly 'fail'[]
  /** Returns an empty disk. */
  disk(): Promise<ContractDisk>
}

type Scenes = Readonly<Record<string, (disk: ContractDisk) => Promise<void>>>

/**
 * Returns the tests of the guarantees in {@link Storage}, for any test framework. Each test uses its own
 * disk.
 *
 * ```ts
 * for (const { name, run } of storageContract(subject)) test(name, run)
 * ```
 */
export function storageContract(subject: StorageContractSubject): ContractCase[] {
  const scenes = { ...contents, ...durability, ...(subject.abilities.includes('fail') && failures) }
  return Object.entries(scenes).map(([name, play]) => ({
    name,
    run: async () => {
      const disk = await subject.disk()
      try {
        await play(disk)
      } finally {
        await disk.close()
      }
    },
  }))
}

const archive = { archive: true, owner: sampleOwner } as const

const written = (storage: Storage, write: StorageWrite): Promise<void> =>
  promisify(storage.write.bind(storage))(write)

/** Opens the storage, writes an owner and a record, then makes `writes` in order, and closes it. */
async function writeAll(disk: ContractDisk, ...writes: StorageWrite[]): Promise<void> {
  const storage = await disk.open()
  await Promise.all(
    [{ owner: sampleOwner, record: emptyRecord }, ...writes].map((write) => written(storage, write)),
  )
  await storage.close()
}

/** The content of a disk, with its snapshot as one list of bytes. */
interface Content extends Omit<Stored, 'snapshot'> {
  readonly snapshot: (Position & { readonly bytes: readonly number[] }) | null
}

async function contentOf({ snapshot, entries, ...stored }: Stored): Promise<Content> {
  return { ...stored, entries: entries.map(plain), snapshot: snapshot && (await whole(snapshot)) }
}

/** Copies an entry, because entries that decode their body on demand would not compare equal. */
const plain = ({ body, payload, chain }: Entry): Entry => ({ body, payload, chain })

async function whole({ index, chain, chunks }: StoredSnapshot): Promise<NonNullable<Content['snapshot']>> {
  const bytes: number[] = []
  for await (const chunk of chunks) bytes.push(...chunk)
  return { index, chain, bytes }
}

async function stored(disk: ContractDisk): Promise<Content | null> {
  const storage = await disk.open()
  const loaded = await storage.load()
  const content = loaded && (await contentOf(loaded))
  await storage.close()
  return content
}

async function assertLog(disk: ContractDisk, from: Position, entries: readonly Entry[]): Promise<void> {
  const content = await stored(disk)
  assert.deepEqual(content?.start, from)
  assert.deepEqual(content?.entries, entries)
}

const positionAt = (index: number): Position => ({ index, chain: (index * 1000) as Chain })

/** Returns the writes for the two chunks of a snapshot. */
const chunksOf = (index: number): StorageWrite[] => [
  { chunk: { offset: 0, bytes: Uint8Array.of(1, 2) } },
  { chunk: { offset: 2, bytes: Uint8Array.of(index) } },
]

/** Returns the snapshot that consists of `chunksOf(index)`. */
const snapshotAt = (index: number): Content['snapshot'] => ({ ...positionAt(index), bytes: [1, 2, index] })

const contents: Scenes = {
  async 'a new disk has no content'(disk) {
    assert.equal(await stored(disk), null)
  },

  async 'the owner is stored, and later writes do not change it'(disk) {
    await writeAll(disk, { record: numberedRecord(1) })
    assert.deepEqual((await stored(disk))?.owner, sampleOwner)
  },

  async 'the last of several records is returned'(disk) {
    await writeAll(disk, { record: numberedRecord(1) }, { record: numberedRecord(2) })
    assert.deepEqual((await stored(disk))?.record, numberedRecord(2))
  },

  async 'truncate deletes the end of the log, and append continues after the rest'(disk) {
    const [first] = entriesAfter(start, 4)
    const second = entriesAfter({ index: 1, chain: (first as Entry).chain }, 2, 7)
    await writeAll(disk, { append: entriesAfter(start, 4) }, { truncate: 1, append: second })
    await assertLog(disk, start, [first as Entry, ...second])
  },

  async 'a snapshot is stored beside the log, and replaces an older one'(disk) {
    const entries = entriesAfter(start, 3)
    const snapshots = [1, 2].flatMap((index) => [...chunksOf(index), { snapshot: positionAt(index) }])
    await writeAll(disk, { append: entries }, ...snapshots)
    await assertLog(disk, start, entries)
    assert.deepEqual((await stored(disk))?.snapshot, snapshotAt(2))
  },

  async 'an incomplete snapshot changes nothing, and the next snapshot takes its place'(disk) {
    await writeAll(disk, ...chunksOf(1), { snapshot: positionAt(1) }, ...chunksOf(7))
    assert.deepEqual((await stored(disk))?.snapshot, snapshotAt(1))
    await writeAll(disk, ...chunksOf(7), ...chunksOf(2), { snapshot: positionAt(2) })
    assert.deepEqual((await stored(disk))?.snapshot, snapshotAt(2))
  },

  async 'a snapshot of many chunks is returned complete'(disk) {
    const chunks = Array.from({ length: 40 }, (_, place) => ({
      chunk: { offset: place * 1000, bytes: new Uint8Array(1000).fill(place) },
    }))
    await writeAll(disk, ...chunks, { snapshot: positionAt(1) })
    const bytes = chunks.flatMap(({ chunk }) => [...chunk.bytes])
    assert.deepEqual((await stored(disk))?.snapshot, { ...positionAt(1), bytes })
  },

  async 'begin deletes all entries'(disk) {
    const position = positionAt(9)
    const entries = entriesAfter(position, 2)
    const begin = { begin: position, snapshot: position, append: entries }
    await writeAll(disk, { append: entriesAfter(start, 3) }, ...chunksOf(9), begin)
    await assertLog(disk, position, entries)
  },

  async 'a write with `archive` archives the old content, which `load` no longer returns'(disk) {
    const entries = entriesAfter(start, 3)
    const fresh = entriesAfter(start, 2, 7)
    const before = { record: numberedRecord(1), snapshot: positionAt(1), append: entries }
    const after = { ...archive, record: numberedRecord(2), append: fresh }
    await writeAll(disk, ...chunksOf(1), before, ...chunksOf(2), after, { snapshot: positionAt(2) })
    assert.deepEqual(await stored(disk), {
      owner: sampleOwner,
      record: numberedRecord(2),
      snapshot: snapshotAt(2),
      start,
      entries: fresh,
    })
    assert.deepEqual(await Promise.all((await disk.archives()).map(contentOf)), [
      { owner: sampleOwner, record: numberedRecord(1), snapshot: snapshotAt(1), start, entries },
    ])
  },

  async 'each write with `archive` adds an archive, unless the storage is empty'(disk) {
    const storage = await disk.open()
    for (const number of [1, 2, 3]) await written(storage, { ...archive, record: numberedRecord(number) })
    await storage.close()
    const archives = await disk.archives()
    assert.deepEqual(
      archives.map(({ record }) => record),
      [numberedRecord(1), numberedRecord(2)],
    )
  },

  async 'forget deletes at most the entries up to its index'(disk) {
    const entries = entriesAfter(start, 4)
    await writeAll(disk, { append: entries }, ...chunksOf(3), { snapshot: positionAt(3), forget: 2 })
    const content = (await stored(disk)) as Content
    assert.ok(content.start.index <= 2)
    assert.deepEqual(content.entries, entries.slice(content.start.index))
    const { chain } = entries[content.start.index - 1] ?? start
    assert.equal(content.start.chain, chain)
  },
}

const durability: Scenes = {
  async 'an incomplete snapshot is gone after a restart, and cannot be continued'(disk) {
    const [first, second] = chunksOf(1) as [StorageWrite, StorageWrite]
    await writeAll(disk, first)
    const storage = await disk.open()
    await assert.rejects(written(storage, second))
    await disk.crash()
  },

  async 'a finished write survives a crash'(disk) {
    const storage = await disk.open()
    const entries = entriesAfter(start, 5)
    await written(storage, { owner: sampleOwner, record: numberedRecord(1), append: entries })
    await disk.crash()
    assert.deepEqual((await stored(disk))?.record, numberedRecord(1))
    await assertLog(disk, start, entries)
  },

  async 'a crash can lose only the last writes, and never a part of a write'(disk) {
    const storage = await disk.open()
    const entries = entriesAfter(start, 40)
    const done: number[] = []
    for (const [place, entry] of entries.entries()) {
      const write = { owner: sampleOwner, record: numberedRecord(place + 1), append: [entry] }
      storage.write(write, () => done.push(place + 1))
      if (place === 20) await new Promise((resolve) => setTimeout(resolve, 5))
    }
    await disk.crash()
    const completed = done.length
    const content = await stored(disk)
    const count = content?.entries.length ?? 0
    assert.deepEqual(content?.entries ?? [], entries.slice(0, count))
    if (content !== null) assert.deepEqual(content.record, numberedRecord(count))
    assert.ok(count >= completed, `${completed} writes were complete, but only ${count} survived`)
  },

  async 'writes complete in order, on a later turn of the event loop'(disk) {
    const storage = await disk.open()
    const done: number[] = []
    for (const number of [1, 2, 3]) storage.write({ record: numberedRecord(number) }, () => done.push(number))
    assert.deepEqual(done, [])
    await written(storage, { record: numberedRecord(4) })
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

const failures: Scenes = {
  async 'a write that fails reports its error, and all later writes fail'(disk) {
    const storage = await disk.open()
    await written(storage, { owner: sampleOwner, record: numberedRecord(1) })
    await disk.fail?.()
    await assert.rejects(written(storage, { record: numberedRecord(2) }))
    await assert.rejects(written(storage, { record: numberedRecord(3) }))
    await disk.crash()
    assert.deepEqual((await stored(disk))?.record, numberedRecord(1))
  },
}
