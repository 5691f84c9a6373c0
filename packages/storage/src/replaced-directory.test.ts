// Deletes, moves or replaces a directory while a replica uses it. The next write must fail, since it would be
// lost at a restart.

import { cpSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { QuorateError, type Storage } from '@quorate/core'
import * as assert from 'uvu/assert'
import { openStorage } from './open-storage.ts'
import { contentOf, entries, folderSuite, owner, record, written } from './storage.test-support.ts'

const test = folderSuite('a directory that is replaced under a replica')

/** Deletes a folder. Tries again if the storage creates a segment in it meanwhile. */
function remove(path: string): void {
  while (existsSync(path)) {
    try {
      rmSync(path, { recursive: true })
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error
    }
  }
}

/** Checks that no write is confirmed. */
async function assertWritesFail(storage: Storage): Promise<void> {
  for (const write of [{ record: record(2) }, { chunk: { offset: 0, bytes: new Uint8Array(3) } }, {}]) {
    const error = await written(storage, write).catch((thrown: unknown) => thrown)

    assert.instance(error, QuorateError)
    assert.is((error as QuorateError).code, 'StorageFailed')
    assert.match((error as QuorateError).message, /deleted, moved or replaced/)
  }
}

for (const [description, replace] of [
  ['deleted', (path: string) => remove(path)],
  [
    'deleted and replaced by an empty one',
    (path: string) => {
      remove(path)
      mkdirSync(path)
    },
  ],
  [
    // The copy could get the inode number of the deleted folder if the storage did not keep that folder open.
    'deleted and replaced by a copy',
    (path: string) => {
      const storage = join(path, 'storage')
      cpSync(storage, `${path}-copy`, { recursive: true })
      remove(storage)
      cpSync(`${path}-copy`, storage, { recursive: true })
    },
  ],
  ['moved', (path: string) => renameSync(path, `${path}-moved`)],
  [
    'moved and replaced by a copy',
    (path: string) => {
      renameSync(path, `${path}-moved`)
      cpSync(`${path}-moved`, path, { recursive: true, filter: (name) => !name.endsWith('/lock') })
    },
  ],
] as const) {
  test(`no write is confirmed after the directory was ${description}`, async ({ folder: { path } }) => {
    const storage = await openStorage({ path })
    await written(storage, { owner, record: record(1), append: entries(2) })

    replace(path)
    await assertWritesFail(storage)
    await storage.close()
  })
}

test('a directory that was moved and moved back has all confirmed writes', async ({ folder: { path } }) => {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1), append: entries(2) })

  renameSync(path, `${path}-moved`)
  await assertWritesFail(storage)
  await storage.close()
  renameSync(`${path}-moved`, path)

  assert.is((await contentOf(path))?.entries.length, 2)
})

test('another replica may use a new directory at the same path', async ({ folder: { path } }) => {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1) })

  remove(path)
  const other = await openStorage({ path })
  await written(other, { owner, record: record(5) })

  await assertWritesFail(storage)
  await storage.close()
  await written(other, { record: record(6) })
  await other.close()

  assert.is((await contentOf(path))?.record.commit, 6)
})

test('a replica does not overwrite another data directory that was moved to its path', async ({
  folder: { path },
}) => {
  const other = `${path}-other`

  // Each open starts a new segment. Without a check, the open storage's next segment would overwrite one
  // of these.
  for (const entry of entries(4)) {
    const storage = await openStorage({ path: other })
    await written(storage, { owner, record: record(7), append: [entry] })
    await storage.close()
  }

  const storage = await openStorage({ path })
  renameSync(path, `${path}-moved`)
  renameSync(other, path)
  await assertWritesFail(storage)
  await storage.close()

  assert.is((await contentOf(path))?.entries.length, 4)
})

test.run()
