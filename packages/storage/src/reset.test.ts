// Resetting a data directory, and what an interrupted reset or recovery leaves behind.

import { existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { recover } from '@quorate/core'
import type { Stored } from '@quorate/core/ports'
import * as assert from 'uvu/assert'
import { restore } from './backup/restore.ts'
import { openStorage } from './open-storage.ts'
import { readStorage } from './read-storage.ts'
import { resetStorage } from './reset.ts'
import {
  type Content,
  comparable,
  contentOf,
  entries,
  folderSuite,
  owner,
  record,
  type TestFolder,
  written,
} from './storage.test-support.ts'

const test = folderSuite('resetStorage')

/** Creates a data directory with three entries, and returns its content. */
async function fill(path: string): Promise<Content> {
  const storage = await openStorage({ path })
  const group = { random: 5, origin: 5, startedMs: 0 }
  await written(storage, { owner, record: { ...record(2), group }, append: entries(3) })
  await storage.close()

  return (await contentOf(path)) as Content
}

async function read(path: string): Promise<Content | null> {
  await using reader = await readStorage(path)
  return await comparable(await reader.load())
}

const failureOf = (work: Promise<unknown>): Promise<string> =>
  work.then(String, ({ code, message }) => `${code}: ${message}`)

test('the directory opens empty, and the old data stays readable', async ({ folder: { path } }) => {
  const content = await fill(path)

  const oldData = (await resetStorage(path)) as string

  assert.is(dirname(oldData), path)
  assert.is(await contentOf(path), null)
  assert.equal(await read(oldData), content)
})

test('repeated resets keep every old state, and skip an empty directory', async ({ folder: { path } }) => {
  const oldPaths = new Set<string | null>()
  for (let count = 0; count < 3; count++) {
    await fill(path)
    oldPaths.add(await resetStorage(path))
  }

  assert.is(await resetStorage(path), null)
  assert.is(oldPaths.size, 3)
})

test('a damaged directory can be reset', async ({ folder: { path } }) => {
  await fill(path)
  rmSync(join(path, 'storage/format.json'))

  await resetStorage(path)

  assert.is(await contentOf(path), null)
})

test('a directory that is in use, missing or unrelated is left alone', async ({ folder: { path } }) => {
  assert.match(await failureOf(resetStorage(path)), /^BadOption: .* is not a directory/)
  assert.not.ok(existsSync(path))

  mkdirSync(join(path, 'storage'), { recursive: true })
  writeFileSync(join(path, 'cache'), '')
  assert.match(await failureOf(resetStorage(path)), /^BadOption: .* holds 'cache'/)
  assert.equal(readdirSync(path), ['cache', 'storage'])

  rmSync(path, { recursive: true })
  const storage = await openStorage({ path })
  assert.match(await failureOf(resetStorage(path)), /^BadOption: .* is open in this process/)
  await storage.close()
})

test('a backup can be restored beside the old data', async ({ folder: { path } }) => {
  await fill(path)
  const oldData = (await resetStorage(path)) as string

  await using reader = await readStorage(oldData)
  await restore((await reader.load()) as Stored, path, {})

  assert.is((await contentOf(path))?.entries.length, 3)
})

/**
 * Copies the directory whenever it has changed between two turns of the event loop while `work` runs. Each copy
 * is what a kill at that moment would leave.
 */
async function copyWhile(folder: TestFolder, work: Promise<unknown>): Promise<string[]> {
  let isDone = false
  const finished = work.finally(() => {
    isDone = true
  })

  const copies = new Map([[describeFiles(folder.path), folder.copy('first')]])
  while (!isDone) {
    await nextTurn()

    const files = describeFiles(folder.path)
    if (!copies.has(files)) copies.set(files, folder.copy(`copy-${copies.size}`))
  }

  await finished
  return [...copies.values()]
}

function describeFiles(path: string): string {
  const names = readdirSync(path, { recursive: true, encoding: 'utf8' }).filter(
    (name) => !name.startsWith('lock'),
  )
  return names.map((name) => [name, statSync(join(path, name), { throwIfNoEntry: false })?.mtimeMs]).join()
}

test('an interrupted reset leaves the data in exactly one place', async ({ folder }) => {
  const content = await fill(folder.path)
  const outcomes = new Set<string>()

  for (const path of await copyWhile(folder, resetStorage(folder.path))) {
    const oldPaths = readdirSync(path)
      .map((name) => join(path, name))
      .filter((candidate) => existsSync(join(candidate, 'storage')))
    const found = [await contentOf(path), ...(await Promise.all(oldPaths.map(read)))]

    assert.equal(found.filter(Boolean), [content])
    outcomes.add(found[0] === null ? 'moved' : 'unchanged')
  }

  assert.equal([...outcomes], ['unchanged', 'moved'])
})

test('an interrupted recovery leaves either the old record or the new one', async ({ folder }) => {
  const before = await fill(folder.path)

  const recovery = openStorage({ path: folder.path }).then((storage) => recover(storage))
  const copies = await copyWhile(folder, recovery)
  const after = (await contentOf(folder.path)) as Content

  assert.equal([after.record.commit, after.entries], [3, before.entries])
  for (const path of copies) {
    const content = await contentOf(path)
    assert.ok(isDeepStrictEqual(content, before) || isDeepStrictEqual(content, after), path)
  }
})

test.run()
