// Each test makes one kind of system call fail. If a write fails, every later write must fail with the same
// error. All confirmed writes must be there after a restart. small-disk.test.ts has disks that are really
// full.
// Needs its own process: it replaces node:fs functions permanently.

import fs from 'node:fs'
import fsPromises, { type FileHandle } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import type { StorageWrite } from '@quorate/core/ports'
import { replaceBuiltin } from '@quorate/test-support/replace-builtin'
import { waitUntil } from '@quorate/test-support/wait-until'
import * as assert from 'uvu/assert'
import { segmentBytes } from './log-writer.ts'
import { openStorage } from './open-storage.ts'
import { contentOf, entry, folderSuite, owner, record, written } from './storage.test-support.ts'

const test = folderSuite('an I/O error')

const calls = ['open', 'rename', 'rm', 'write', 'sync'] as const
type Call = (typeof calls)[number] | 'writeFile' | 'unlink'

/** Number of calls of each kind that still succeed. */
const successesLeft = new Map<Call, number>()
let failures = 0

async function failOrRun<Result>(call: Call, run: () => Promise<Result>): Promise<Result> {
  const count = successesLeft.get(call) ?? Infinity
  if (count === 0) {
    failures += 1
    throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' })
  }

  successesLeft.set(call, count - 1)
  return run()
}

const { open, rename, rm, unlink } = fsPromises
Object.assign(fsPromises, {
  open: (...args: Parameters<typeof open>) =>
    failOrRun('open', async () => injectFaults(await open(...args))),
  rename: (...args: Parameters<typeof rename>) => failOrRun('rename', () => rename(...args)),
  rm: (...args: Parameters<typeof rm>) => failOrRun('rm', () => rm(...args)),
  unlink: (path: string) => failOrRun('unlink', () => unlink(path)),
})
syncBuiltinESMExports()

function injectFaults(handle: FileHandle): FileHandle {
  for (const call of ['write', 'writeFile', 'sync'] as const) {
    const method = (handle[call] as (...args: unknown[]) => Promise<unknown>).bind(handle)
    Object.assign(handle, { [call]: (...args: unknown[]) => failOrRun(call, () => method(...args)) })
  }
  return handle
}

/** Yields writes that fill several segments and replace a snapshot again and again. */
function* writes(): Generator<StorageWrite> {
  for (let number = 1, { chain } = entry(0 as never, 0); number < 20; number++) {
    const append = [entry(chain, number, segmentBytes / 5)]
    yield { owner, record: record(number), begin: { index: number, chain }, append }
    yield { chunk: { offset: 0, bytes: new Uint8Array(1000) } }
    yield { snapshot: { index: number, chain } }
    chain = (append[0] as (typeof append)[0]).chain
  }
}

for (const call of calls) {
  test(`after ${call} fails, all later writes fail and confirmed writes are kept`, async ({
    folder: { path },
  }) => {
    for (const count of [0, 1, 4]) {
      const storage = await openStorage({ path })
      const before = (await storage.load())?.record.commit ?? 0

      successesLeft.set(call, count)
      let confirmed = before
      let failure: unknown
      for (const write of writes()) {
        const numbered = write.record ? { ...write, record: record(confirmed + 1) } : write
        failure = await written(storage, numbered).catch((error: unknown) => error)
        if (failure !== undefined) break
        if (write.record) confirmed += 1
      }

      assert.match(String(failure), /input\/output error \(EIO\)/)

      successesLeft.clear()
      const later = await written(storage, { record: record(1) }).catch((error: unknown) => error)
      assert.is(later, failure)

      await storage.close()
      const commit = (await contentOf(path))?.record.commit ?? 0
      // The write that failed may have reached the disk.
      assert.ok(
        commit === confirmed || commit === confirmed + 1,
        `${confirmed} writes were confirmed, and ${commit} are on disk`,
      )
    }
  })
}

test('a segment that could not be prepared in the background is prepared when it is needed', async ({
  folder: { path },
}) => {
  const storage = await openStorage({ path })

  successesLeft.set('writeFile', 0)
  await written(storage, { owner, record: record(1) })
  const before = failures
  await waitUntil(() => failures > before)

  successesLeft.clear()
  for (const write of writes()) await written(storage, write)
  await storage.close()
})

test('a segment counts only once towards diskBytesMax if it is prepared again after an error', async ({
  folder: { path },
}) => {
  // Only three full segments fit, because a new data directory already has some bytes.
  const storage = await openStorage({ path, diskBytesMax: 4 * segmentBytes })

  // The next segment can be created, but its folder cannot be opened to sync the new name.
  successesLeft.set('open', 1)
  await written(storage, { owner, record: record(1) })
  const before = failures
  await waitUntil(() => failures > before)

  successesLeft.clear()
  let { chain } = entry(0 as never, 0)
  await written(storage, { begin: { index: 1, chain } })
  for (let number = 1; number <= 10; number++) {
    const next = entry(chain, number, segmentBytes / 5)
    await written(storage, { append: [next] })
    chain = next.chain
  }

  await storage.close()
})

test('opening deletes unfinished files before it writes, because on a full btrfs even an overwrite needs room', async ({
  folder: { path },
}) => {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1) })
  await written(storage, { chunk: { offset: 0, bytes: new Uint8Array(1000) } })
  await storage.close()

  successesLeft.set('write', 0)
  const error = await openStorage({ path }).catch((thrown: unknown) => thrown)
  successesLeft.clear()

  assert.match(String(error), /cannot be opened: an input\/output error/)
  assert.equal(fs.readdirSync(`${path}/storage`).sort(), ['0000000002.log', 'format.json'])
})

test('the lock is released even if its socket cannot be deleted, as on a file system that became read-only', async ({
  folder: { path },
}) => {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1) })

  successesLeft.set('unlink', 0)
  await storage.close()
  successesLeft.clear()

  assert.is((await contentOf(path))?.record.commit, 1)
})

test('the lock is released if opening the storage fails', async ({ folder: { path } }) => {
  await (await openStorage({ path })).close()
  const { readdirSync } = fs
  const failingReaddir = (...args: Parameters<typeof readdirSync>) => {
    if (args[0] === `${path}/lock`) {
      throw Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' })
    }
    return readdirSync(...args)
  }

  {
    using _readdir = replaceBuiltin(fs, 'readdirSync', failingReaddir as typeof readdirSync)
    assert.match(String(await openStorage({ path }).catch((thrown: unknown) => thrown)), /EMFILE/)
  }

  await (await openStorage({ path })).close()
})

test.run()
