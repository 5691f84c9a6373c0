// Directories, logs and processes for the storage tests.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Storage } from '@quorate/core'
import type { Chain, Entry, Position, StorageRecord, StorageWrite, Stored } from '@quorate/core/ports'
import { chainAfter, emptyChain } from '@quorate/core/ports'
import { suite, type Test } from 'uvu'
import type { FileStorage } from './file-storage.ts'
import { openStorage } from './open-storage.ts'

export const owner = { group: 'group', nodeid: 1, machine: 'machine' }

export interface TestFolder {
  /** Path for a data directory. Nothing exists there yet. */
  readonly path: string

  /** Copies the directory as it is now, and returns the path of the copy. */
  copy(name: string): string

  remove(): void
}

export function testFolder(): TestFolder {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-storage-'))
  const path = join(folder, 'replica')

  return {
    path,
    copy(name) {
      const to = join(folder, name)
      // Skip the lock, because Node.js cannot copy sockets.
      cpSync(path, to, { recursive: true, filter: (from) => basename(from) !== 'lock' })
      return to
    },
    remove: () => rmSync(folder, { recursive: true }),
  }
}

/** Returns a suite in which each test has its own folder. */
export function folderSuite(name: string): Test<{ folder: TestFolder }> {
  const test = suite<{ folder: TestFolder }>(name)

  test.before.each((context) => {
    context.folder = testFolder()
  })
  test.after.each(({ folder }) => folder.remove())

  return test
}

/** Returns a record that differs for each `commit`. */
export const record = (commit: number): StorageRecord => ({
  storeId: 7 as StorageRecord['storeId'],
  group: null,
  replacedAtMs: null,
  voters: { nodeids: [1, 2, 3], policy: 'majority' },
  promised: { number: commit, nodeid: 1, incarnation: 0 },
  epoch: { ballot: { number: commit, nodeid: 1, incarnation: 0 }, participants: [] },
  blank: false,
  certain: commit,
  commit,
  wallAheadMs: null,
  source: 7 as StorageRecord['source'],
  digest: null,
})

/** A TICK entry in MessagePack, up to its time: an array of two, the type 3, and the uint32 marker. */
const tickPrefix = [0x92, 3, 0xce]

export const tickBytes = tickPrefix.length + Uint32Array.BYTES_PER_ELEMENT

/**
 * Returns a TICK entry that follows the entry with the hash `chain`.
 *
 * @param bytes size of the payload, at least `tickBytes`. A longer payload is padded with zeros, and cannot
 * be decoded
 */
export function entry(chain: Chain, timeMs: number, bytes = tickBytes): Entry {
  const payload = new Uint8Array(bytes)
  payload.set(tickPrefix)
  new DataView(payload.buffer).setUint32(tickPrefix.length, timeMs)

  return { body: { type: 'tick', timeMs }, payload, chain: chainAfter(chain, payload) }
}

/** Returns the first `count` entries of a log. */
export function entries(count: number, firstTimeMs = 1): Entry[] {
  const log: Entry[] = []
  for (let i = 0; i < count; i++) log.push(entry(log.at(-1)?.chain ?? emptyChain, firstTimeMs + i))
  return log
}

/** Submits a write, and resolves when the storage backend confirms it. */
export const written = (storage: Storage, write: StorageWrite): Promise<void> =>
  promisify(storage.write.bind(storage))(write)

/** Returns what a data directory contains, including the bytes of its snapshot, but not its archives. */
export async function contentOf(path: string): Promise<Content | null> {
  const storage = await openStorage({ path })
  try {
    return await comparable(await storage.load())
  } finally {
    await storage.close()
  }
}

/** Contents of a data directory in a form that can be compared. */
export interface Content extends Omit<Stored, 'snapshot' | 'entries'> {
  readonly entries: readonly Omit<Entry, 'body'>[]
  readonly snapshot: (Position & { readonly chunks: readonly Buffer[] }) | null
}

/** Reads the chunks of the snapshot. Leaves out the bodies of entries, which follow from their payloads. */
export async function comparable(stored: Stored | null): Promise<Content | null> {
  if (stored === null) return null

  const chunks: Buffer[] = []
  for await (const chunk of stored.snapshot?.chunks ?? []) {
    chunks.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length))
  }

  return {
    ...stored,
    entries: stored.entries.map(({ payload, chain }) => ({ payload, chain })),
    snapshot: stored.snapshot && { ...stored.snapshot, chunks },
  }
}

/** Loads both the current contents and the archives, in a form that can be compared. */
export async function allOf(storage: Pick<FileStorage, 'load' | 'archives'>): Promise<unknown> {
  return {
    stored: await comparable(await storage.load()),
    archives: await comparableAll(await storage.archives()),
  }
}

export const comparableAll = (stored: readonly Stored[]): Promise<(Content | null)[]> =>
  Promise.all(stored.map(comparable))

/** Path of the script that `holdDirectory` runs. */
export const holder = fileURLToPath(new URL('holder.test-support.ts', import.meta.url))

/** Starts a process that keeps a data directory open until it is killed. */
export async function holdDirectory(path: string): Promise<ChildProcess> {
  const child = spawn(process.execPath, [...process.execArgv, holder, path], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })

  // The child prints a line once it holds the directory.
  await once(child.stdout as NonNullable<ChildProcess['stdout']>, 'data')
  return child
}
