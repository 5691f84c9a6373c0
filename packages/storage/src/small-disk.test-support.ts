// A child process for small-disk.test.ts, which runs in its own mount namespace. It mounts a small file
// system, writes until it is full, frees some space, and finally remounts it read-only. It then prints a
// `FillResult` as JSON, which describes how the storage backend behaved at each step.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Storage } from '@quorate/core'
import type { Entry } from '@quorate/core/ports'
import { emptyChain } from '@quorate/core/ports'
import { exec } from './mounts.test-support.ts'
import { openStorage } from './open-storage.ts'
import { entry, owner, record, written } from './storage.test-support.ts'

export interface FillResult {
  /** Number of log entries that were confirmed before the first error. */
  readonly done: number

  /** Errors of the writes that failed. */
  readonly errors: readonly string[]

  /** The stored commit index after space was freed, or -1 if nothing was stored. */
  readonly commit: number

  /** Number of stored entries after space was freed, or -1 if nothing was stored. */
  readonly entries: number

  /** True if a write succeeded after space was freed. */
  readonly isWritten: boolean

  /** Error of `openStorage` on a full disk. */
  readonly noRoom: string

  /** Error of `openStorage` on a read-only disk. */
  readonly readOnly: string
}

type FileSystem = 'tmpfs' | 'ext4'

const mebibyte = 2 ** 20
const diskMib = 24
const ballastMib = 4
const chunkBytes = 100_000

const [folder, fileSystem] = process.argv.slice(2) as [string, FileSystem]
const mountPoint = join(folder, 'small')
const dataDirectory = join(mountPoint, 'replica')

/** A file that only takes up space, so that deleting it makes room again. */
const ballast = join(mountPoint, 'ballast')

process.stdout.write(JSON.stringify(await runScenario()))

async function runScenario(): Promise<FillResult> {
  mountSmallDisk()
  writeFileSync(ballast, Buffer.alloc(ballastMib * mebibyte))

  const storage = await openStorage({ path: dataDirectory })
  const filled = await fill(storage)
  await storage.close()
  const noRoom = await tryToOpen(join(mountPoint, 'second-replica'))

  exec('rm', ballast)
  const recovered = await reopenAndWrite()

  // Ignore the old mount options. They name the owner by its id on the host, which a user namespace rejects.
  exec('mount', '--options-mode=ignore', '-o', 'remount,ro', mountPoint)
  const readOnly = await tryToOpen(dataDirectory)

  return { ...filled, ...recovered, noRoom, readOnly }
}

function mountSmallDisk(): void {
  mkdirSync(mountPoint)

  if (fileSystem === 'tmpfs') {
    exec('mount', '-t', 'tmpfs', '-o', `size=${diskMib}m`, 'none', mountPoint)
  } else {
    const image = join(folder, 'image')
    writeFileSync(image, Buffer.alloc(diskMib * mebibyte))
    exec('mkfs.ext4', '-q', '-F', '-m', '0', image)
    exec('mount', '-o', 'loop', image, mountPoint)
  }
}

/** Writes snapshot chunks and log entries until the disk is full. */
async function fill(storage: Storage): Promise<Pick<FillResult, 'done' | 'errors'>> {
  await written(storage, { owner, record: record(0) })

  const errors: string[] = []
  let lastEntry: Entry | undefined
  let done = 0

  while (errors.length === 0) {
    const nextEntry = entry(lastEntry?.chain ?? emptyChain, done)
    const commit = done + 1
    const chunk = { offset: done * chunkBytes, bytes: new Uint8Array(chunkBytes).fill(done) }

    // Three writes at a time, to check that each of them gets the error.
    const writes = [{ chunk }, { record: record(commit), append: [nextEntry] }, {}]
    const outcomes = await Promise.allSettled(writes.map((write) => written(storage, write)))
    for (const outcome of outcomes) {
      if (outcome.status === 'rejected') errors.push((outcome.reason as Error).message)
    }

    if (errors.length === 0) done = commit
    lastEntry = nextEntry
  }

  // Once a write has failed, later writes must fail too, even if they need no space.
  for (let i = 0; i < 2; i++) {
    await written(storage, {}).catch((error: Error) => errors.push(error.message))
  }

  return { done, errors }
}

async function reopenAndWrite(): Promise<Pick<FillResult, 'commit' | 'entries' | 'isWritten'>> {
  const storage = await openStorage({ path: dataDirectory })
  const stored = await storage.load()
  const isWritten = await written(storage, { record: record(1_000_000) }).then(
    () => true,
    () => false,
  )
  await storage.close()

  return { commit: stored?.record.commit ?? -1, entries: stored?.entries.length ?? -1, isWritten }
}

/** Returns the error message, or `opened`. */
async function tryToOpen(directory: string): Promise<string> {
  try {
    const storage = await openStorage({ path: directory })
    await storage.close()
    return 'opened'
  } catch (error) {
    return (error as Error).message
  }
}
