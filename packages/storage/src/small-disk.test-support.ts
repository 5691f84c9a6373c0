// Child process in its own mount namespace: fills a data directory on a small file system, which later
// becomes read-only. Prints the outcome as JSON.

import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Storage } from '@quorate/core'
import type { Entry } from '@quorate/core/ports'
import { emptyChain } from '@quorate/core/ports'
import { openStorage } from './open-storage.ts'
import { entry, owner, record, written } from './storage.test-support.ts'

export interface FillResult {
  /** Number of log entries that were confirmed before the first error. */
  readonly done: number

  /** Errors of the writes that failed. */
  readonly errors: readonly string[]

  /** After space was freed: the stored commit, the number of entries, and whether a write succeeded. */
  readonly commit: number

  readonly entries: number
  readonly isWritten: boolean

  /** Error of `openStorage` on a full disk. */
  readonly noRoom: string

  /** Error of `openStorage` on a read-only disk. */
  readonly readOnly: string
}

const [folder, kind] = process.argv.slice(2) as [string, 'tmpfs' | 'ext4']
const run = (command: string, ...args: string[]): void => {
  execFileSync(command, args, { stdio: ['ignore', 'ignore', 'inherit'] })
}

const mountPoint = join(folder, 'small')
mkdirSync(mountPoint)
if (kind === 'tmpfs') {
  run('mount', '-t', 'tmpfs', '-o', 'size=24m', 'none', mountPoint)
} else {
  const image = join(folder, 'image')
  writeFileSync(image, Buffer.alloc(24 * 2 ** 20))
  run('mkfs.ext4', '-q', '-F', '-m', '0', image)
  run('mount', '-o', 'loop', image, mountPoint)
}

const path = join(mountPoint, 'replica')
// This file is deleted later, to free space.
writeFileSync(join(mountPoint, 'ballast'), Buffer.alloc(4 * 2 ** 20))
const storage = await openStorage({ path })
const filled = await fill(storage)
await storage.close()
const noRoom = await tryToOpen(join(mountPoint, 'second-replica'))

run('rm', join(mountPoint, 'ballast'))
const reopened = await openStorage({ path })
const stored = await reopened.load()
const isWritten = await written(reopened, { record: record(1_000_000) }).then(
  () => true,
  () => false,
)
await reopened.close()

// The old options name the owner as the host knows it, which a user namespace would reject.
run('mount', '--options-mode=ignore', '-o', 'remount,ro', mountPoint)
const readOnly = await tryToOpen(path)

const outcome: FillResult = {
  ...filled,
  commit: stored?.record.commit ?? -1,
  entries: stored?.entries.length ?? -1,
  isWritten,
  noRoom,
  readOnly,
}
process.stdout.write(JSON.stringify(outcome))

async function fill(storage: Storage): Promise<Pick<FillResult, 'done' | 'errors'>> {
  await written(storage, { owner, record: record(0) })

  const errors: string[] = []
  let last: Entry | undefined
  let done = 0
  while (errors.length === 0) {
    const append = entry(last?.chain ?? emptyChain, done)
    const commit = done + 1
    const chunk = { offset: done * 100_000, bytes: new Uint8Array(100_000).fill(done) }

    // Three writes at a time, to check that each of them gets the error.
    const writes = [{ chunk }, { record: record(commit), append: [append] }, {}]
    const outcomes = await Promise.allSettled(writes.map((write) => written(storage, write)))
    for (const outcome of outcomes) {
      if (outcome.status === 'rejected') errors.push((outcome.reason as Error).message)
    }

    if (errors.length === 0) done = commit
    last = append
  }

  for (const _ of [1, 2]) await written(storage, {}).catch((error: Error) => errors.push(error.message))
  return { done, errors }
}

/** Returns the error message, or `opened`. */
async function tryToOpen(directory: string): Promise<string> {
  try {
    await (await openStorage({ path: directory })).close()
    return 'opened'
  } catch (error) {
    return (error as Error).message
  }
}
