// Reading never changes or creates a data directory. While it is being read, no other process can use it.

import { execFileSync, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { QuorateError, type QuorateErrorCode } from '@quorate/core'
import * as assert from 'uvu/assert'
import { openStorage } from './open-storage.ts'
import { readStorage } from './read-storage.ts'
import {
  comparable,
  comparableAll,
  contentOf,
  entries,
  folderSuite,
  holdDirectory,
  owner,
  record,
  written,
} from './storage.test-support.ts'

const test = folderSuite('reading a data directory')

/** Writes to a data directory, archives the content, and writes again. */
async function writeAndArchive(path: string): Promise<void> {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1), append: entries(3) })
  await written(storage, { archive: true, owner, record: record(2) })

  await written(storage, { chunk: { offset: 0, bytes: Uint8Array.of(1, 2, 3) } })
  const append = entries(5, 100)
  const { chain } = append[3] as (typeof append)[0]
  await written(storage, { append, record: record(5) })
  await written(storage, { record: record(5), snapshot: { index: 4, chain }, forget: 2 })
  await storage.close()
}

/** Returns everything that must not change: names, sizes, contents and times. */
function captureFiles(path: string): unknown {
  const files = readdirSync(join(path, 'storage'))
  return files.map((name) => {
    const file = join(path, 'storage', name)
    const { mtimeMs, size } = statSync(file)
    return [name, size, mtimeMs, readFileSync(file)]
  })
}

async function assertRejected(path: string, code: QuorateErrorCode, ...patterns: RegExp[]): Promise<void> {
  const error = await readStorage(path).catch((thrown: unknown) => thrown)

  assert.instance(error, QuorateError, 'readStorage must reject this path.')
  assert.is((error as QuorateError).code, code)
  for (const pattern of patterns) assert.match((error as QuorateError).message, pattern)
}

test('a reader returns what the storage contains, with its archives, and changes nothing', async ({
  folder: { path },
}) => {
  await writeAndArchive(path)
  const before = captureFiles(path)

  const reader = await readStorage(path)
  const contents = await comparable(await reader.load())
  const [archive, another] = await comparableAll(await reader.archives())
  assert.ok(reader.diskBytes > 2 ** 22)

  await reader.close()
  assert.equal(captureFiles(path), before)
  assert.equal(contents, await contentOf(path))
  // There is exactly one archive, with the first three entries.
  assert.equal([archive?.entries.length, another], [3, undefined])
})

test('reading does not create a data directory', async ({ folder: { path } }) => {
  await assertRejected(path, 'BadOption', /does not exist; give the directory/)
  assert.not(existsSync(path))

  mkdirSync(path)
  await assertRejected(path, 'BadOption', /holds no storage/)
  assert.equal(readdirSync(path), [])

  writeFileSync(join(path, 'file'), '')
  await assertRejected(join(path, 'file'), 'BadOption', /is not a directory/)
})

test('a reader reports damage and newer formats as openStorage does', async ({ folder: { path } }) => {
  await writeAndArchive(path)
  const format = join(path, 'storage/format.json')
  const text = readFileSync(format, 'utf8')

  writeFileSync(format, text.replace(/"format":\d+/, '"format":7'))
  await assertRejected(path, 'VersionTooNew', /format 7/)

  writeFileSync(format, text)
  const lastSegment = join(path, 'storage/0000000003.log')
  const bytes = readFileSync(lastSegment)
  bytes.fill(0xff, 0, 4096)
  writeFileSync(lastSegment, bytes)
  await assertRejected(path, 'Malformed', /is damaged/)
})

test('the error names the replica that uses the directory, and says what to do', async ({
  folder: { path },
}) => {
  const child = await holdDirectory(path)
  const exit = once(child, 'exit')

  try {
    await assertRejected(
      path,
      'BadOption',
      new RegExp(`is in use by process ${child.pid}; stop that replica`),
    )
  } finally {
    child.kill('SIGKILL')
    await exit
  }

  await (await readStorage(path)).close()
})

test('a replica cannot open a data directory that is being read', async ({ folder: { path } }) => {
  await writeAndArchive(path)
  const reader = await readStorage(path)
  const error = await openStorage({ path }).catch((thrown: unknown) => thrown)

  assert.match(String(error), /is open in this process already/)

  await reader.close()
  await (await openStorage({ path })).close()
})

test('a reader can be closed twice', async ({ folder: { path } }) => {
  await writeAndArchive(path)
  const reader = await readStorage(path)
  await reader.close()

  const file = openSync(path, 'r')
  await reader.close()

  // `file` reuses the reader's descriptor number. `closeSync` throws if the second `close` closed it.
  closeSync(file)
})

const script = fileURLToPath(new URL('read-only-disk.test-support.ts', import.meta.url))

const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0
if (!canMount) console.log('The test of a read-only file system is skipped. It needs root to mount one.')
const withMounts = canMount ? test : test.skip

withMounts('a data directory on a read-only file system can be read', async ({ folder }) => {
  const args = ['--mount', process.execPath, ...process.execArgv, script, join(folder.path, '..')]
  const { before, after } = JSON.parse(execFileSync('unshare', args, { encoding: 'utf8' }))
  assert.is(before, after)
  assert.match(after, 'machine')
})

test.run()
