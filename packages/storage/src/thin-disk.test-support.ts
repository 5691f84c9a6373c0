// A child process for unstored-writes.test.ts, which runs in its own mount namespace. It puts ext4 on a thinly
// provisioned disk, which is a sparse image in a small pool. While the pool is full, the disk rejects writes to
// new blocks, although the file system has room. The script prints a `ThinDiskResult` as JSON.

import { existsSync, mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { emptyChain } from '@quorate/core/ports'
import { waitUntil } from '@quorate/test-support/wait-until'
import { segmentName, storageFolder } from './format.ts'
import { exec } from './mounts.test-support.ts'
import { openStorage } from './open-storage.ts'
import { contentOf, entry, owner, record, written } from './storage.test-support.ts'

/** Write 1 is confirmed, write 2 is rejected, and write 3 is confirmed after a restart. */
export interface ThinDiskResult {
  /** The error of write 2. */
  readonly failure: string

  /** The number of the last write that the storage loads. */
  readonly afterRestart: number | undefined

  /** Likewise, or the error if the storage does not open. */
  readonly afterReboot: number | string | undefined
}

const [folder] = process.argv.slice(2) as [string]
const pool = join(folder, 'pool')
const image = join(pool, 'image')
const ballast = join(pool, 'ballast')
const mountPoint = join(folder, 'disk')
const path = join(mountPoint, 'replica')
const journal = { offset: '8M', mebibytes: 4 }

createDisk()
mountDisk()
const failure = await failWrite()
const afterRestart = await restartAndWrite()

// Unmounting drops the page cache, as a reboot does.
exec('umount', mountPoint)
mountDisk()
const afterReboot = await contentOf(path).then((content) => content?.record.commit, String)

process.stdout.write(JSON.stringify({ failure, afterRestart, afterReboot } satisfies ThinDiskResult))

function createDisk(): void {
  mkdirSync(pool)
  mkdirSync(mountPoint)
  exec('mount', '-t', 'tmpfs', '-o', 'size=48m', 'none', pool)
  exec('truncate', '--size=40M', image)

  const journalOptions = ['-J', `size=${journal.mebibytes},location=${journal.offset}`]
  const eagerOptions = ['-E', 'lazy_itable_init=0,lazy_journal_init=0']
  exec('mkfs.ext4', '-q', '-F', '-b', '4096', ...journalOptions, ...eagerOptions, image)
}

function mountDisk(): void {
  exec('mount', '-o', 'loop', image, mountPoint)
}

async function failWrite(): Promise<string> {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1) })

  // The next segment is prepared in the background, and must not be what fails.
  await waitUntil(() => existsSync(join(storageFolder(path), segmentName(3))))
  fillPool()

  const append = [entry(emptyChain, 1, 20_000)]
  const outcome = await written(storage, { record: record(2), append }).then(() => 'confirmed', String)

  rmSync(ballast)
  await storage.close()
  return outcome
}

/** Returns all blocks of zeros to the pool, such as the unused part of a segment, and then uses the pool up. */
function fillPool(): void {
  exec('sync', '--file-system', mountPoint)
  exec('fallocate', '--dig-holes', image)

  // The journal can commit at any time, and if that failed too, the file system would become read-only.
  exec('fallocate', '--offset', journal.offset, '--length', `${journal.mebibytes}M`, image)

  const { bavail, bsize } = statfsSync(pool)
  writeFileSync(ballast, Buffer.alloc(bavail * bsize))
}

async function restartAndWrite(): Promise<number | undefined> {
  const storage = await openStorage({ path })
  const stored = await storage.load()
  await written(storage, { record: record(3) })
  await storage.close()

  return stored?.record.commit
}
