// Opens new and existing directories. If a directory cannot be opened, the error says why and what to do, and
// nothing in the directory is changed.

import { spawn, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import fsPromises from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { QuorateError, type QuorateErrorCode } from '@quorate/core'
import { replaceBuiltin } from '@quorate/test-support/replace-builtin'
import * as assert from 'uvu/assert'
import { openStorage, type StorageOptions } from './open-storage.ts'
import {
  contentOf,
  entries,
  folderSuite,
  holdDirectory,
  holder,
  owner,
  record,
  written,
} from './storage.test-support.ts'

const test = folderSuite('opening a data directory')

async function populate(path: string): Promise<void> {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1), append: entries(3) })
  await storage.close()
}

/** Returns a digest of names, modes and contents, except for the lock. */
function digest(path: string): string {
  const hash = createHash('sha256')

  for (const file of readdirSync(path, { recursive: true, encoding: 'utf8' }).sort()) {
    const fullPath = join(path, file)
    if (file.startsWith('lock')) continue
    const { mode, size } = statSync(fullPath)
    hash.update(`${relative(path, fullPath)} ${mode} ${statSync(fullPath).isFile() ? size : ''}\n`)
    if (statSync(fullPath).isFile()) hash.update(readFileSync(fullPath))
  }

  return hash.digest('hex')
}

async function assertOpenFails(
  options: StorageOptions,
  code: QuorateErrorCode,
  ...patterns: RegExp[]
): Promise<void> {
  const error = await openStorage(options).then(
    (storage) => storage.close(),
    (thrown: unknown) => thrown,
  )

  assert.instance(error, QuorateError, 'openStorage must reject these options.')
  assert.is((error as QuorateError).code, code)
  for (const pattern of patterns) assert.match((error as QuorateError).message, pattern)
}

/** Checks that `path` cannot be opened, and that nothing in it was changed. */
async function assertRejectedUnchanged(
  path: string,
  code: QuorateErrorCode,
  ...patterns: RegExp[]
): Promise<void> {
  const before = digest(path)
  await assertOpenFails({ path }, code, ...patterns)
  assert.is(digest(path), before)
}

for (const [description, options, pattern] of [
  ['a call without options', undefined, /options are missing/],
  ['a call without a path', {}, /path must be an absolute path/],
  ['a relative path', { path: 'replica' }, /absolute.*'replica'/],
  ['an unknown option', { path: '/x', sync: false }, /no option sync; the options are path and diskBytesMax/],
  [
    'too small a diskBytesMax',
    { path: '/x', diskBytesMax: 10 },
    /diskBytesMax must be .* at least 16777216 .got 10/,
  ],
] as const) {
  test(`${description} is rejected`, () =>
    assertOpenFails(options as unknown as StorageOptions, 'BadOption', pattern))
}

test('only the owner can read a new directory', async ({ folder: { path } }) => {
  await populate(path)
  for (const name of ['', ...readdirSync(path, { recursive: true, encoding: 'utf8' })]) {
    assert.is(statSync(join(path, name)).mode & 0o077, 0, name)
  }
})

test('a new directory and all new directories above it are synced', async ({ folder: { path } }) => {
  const synced: unknown[] = []
  const { open } = fsPromises

  using _open = replaceBuiltin(fsPromises, 'open', async (...args) => {
    const file = await open(...args)
    const sync = file.sync.bind(file)
    return Object.assign(file, { sync: () => sync().then(() => synced.push(args[0])) })
  })

  await populate(join(path, 'a/b'))

  for (const folder of [dirname(path), path, join(path, 'a'), join(path, 'a/b'), join(path, 'a/b/storage')]) {
    assert.ok(synced.includes(folder), folder)
  }
})

test('an empty directory is used', async ({ folder: { path } }) => {
  mkdirSync(path)
  await populate(path)

  assert.ok(await contentOf(path))
})

test('a directory can have a name that looks like a file name', async ({ folder: { path } }) => {
  await populate(`${path}.d`)
  assert.ok(await contentOf(`${path}.d`))
})

test('a data directory whose creation was interrupted is created again', async ({ folder: { path } }) => {
  await populate(path)
  for (const missing of ['format.json', '0000000002.log']) {
    rmSync(join(path, 'storage.unfinished'), { recursive: true, force: true })
    cpSync(join(path, 'storage'), join(path, 'storage.unfinished'), { recursive: true })
    rmSync(join(path, 'storage'), { recursive: true })
    rmSync(join(path, 'storage.unfinished', missing))

    assert.is(await contentOf(path), null)
  }
})

test('a path to a regular file is rejected, and the file is kept', async ({ folder: { path } }) => {
  writeFileSync(path, 'mine')
  await assertOpenFails({ path }, 'BadOption', new RegExp(`${path} is not a directory`))

  assert.is(readFileSync(path, 'utf8'), 'mine')
})

test('a directory with other files is rejected and not changed', async ({ folder: { path } }) => {
  mkdirSync(path)
  writeFileSync(join(path, 'data.db'), 'of another program')

  await assertRejectedUnchanged(
    path,
    'BadOption',
    /holds 'data.db', which is not part of a data directory/,
    /give a directory that is empty/,
  )

  assert.equal(readdirSync(path), ['data.db'])
})

test('a new directory may have lost+found, and an unknown file beside data causes only a warning', async ({
  folder: { path },
}) => {
  mkdirSync(join(path, 'lost+found'), { recursive: true })
  await (await openStorage({ path })).close()
  writeFileSync(join(path, 'notes'), '')

  const warned = once(process, 'warning')
  await (await openStorage({ path })).close()

  assert.match((await warned)[0].message, "holds 'notes'")
})

test('a path below a file is rejected', async ({ folder: { path } }) => {
  writeFileSync(path, 'mine')
  await assertOpenFails({ path: join(path, 'below') }, 'BadOption', /cannot be created \(ENOTDIR/)
})

test('a path in /proc is rejected instead of being retried forever', async () => {
  await assertOpenFails({ path: '/proc/none/replica' }, 'BadOption', /cannot be created \(ENOENT/)
})

test('a broken symbolic link is rejected', async ({ folder: { path } }) => {
  symlinkSync(`${path}.missing`, path)
  await assertOpenFails({ path }, 'BadOption', /cannot be created \(ENOENT/)
  await assertOpenFails({ path: join(path, 'below') }, 'BadOption', /cannot be created \(ENOENT/)
})

test('a data directory with a newer format requires a newer build', async ({ folder: { path } }) => {
  await populate(path)
  const format = join(path, 'storage/format.json')
  writeFileSync(format, readFileSync(format, 'utf8').replace(/"format":\d+/, '"format":7'))

  await assertRejectedUnchanged(
    path,
    'VersionTooNew',
    /format 7.*knows formats up to 1/,
    /newer @quorate\/storage/,
  )
})

for (const text of ['', '{}', '{"what":"something else","format":1}']) {
  test(`a format.json with the content '${text}' counts as damage`, async ({ folder: { path } }) => {
    await populate(path)
    writeFileSync(join(path, 'storage/format.json'), text)

    await assertRejectedUnchanged(path, 'Malformed', /does not name a format/)
  })
}

test('a data directory that lost all its segments is not mistaken for a new one', async ({
  folder: { path },
}) => {
  await populate(path)
  for (const name of readdirSync(join(path, 'storage'))) {
    if (name.endsWith('.log')) rmSync(join(path, 'storage', name))
  }

  await assertRejectedUnchanged(path, 'Malformed', /has no segment/)
})

test('opening a directory twice in one process fails, and the first instance keeps working', async ({
  folder: { path },
}) => {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1) })

  await assertOpenFails({ path }, 'BadOption', /is open in this process already/, /its own directory/)
  await written(storage, { record: record(2) })
  await storage.close()

  assert.is(((await contentOf(path)) as { record: { commit: number } }).record.commit, 2)
})

test('the error names the process that uses the directory, and a kill frees the directory', async ({
  folder: { path },
}) => {
  for (const _ of [1, 2]) {
    const child = await holdDirectory(path)
    await assertRejectedUnchanged(path, 'BadOption', new RegExp(`is in use by process ${child.pid}`))

    const exit = once(child, 'exit')
    child.kill('SIGKILL')
    await exit
    await populate(path)
  }
})

test('only one of several concurrent `openStorage` calls succeeds', async ({ folder: { path } }) => {
  await populate(path)

  const outcomes = await Promise.allSettled(Array.from({ length: 5 }, () => openStorage({ path })))
  const opened = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []))
  assert.is(opened.length, 1)

  await opened[0]?.close()
  assert.equal(readdirSync(join(path, 'lock')), [])
})

test('a process that is paused (SIGSTOP) keeps the directory', async ({ folder: { path } }) => {
  const child = await holdDirectory(path)
  child.kill('SIGSTOP')

  await assertRejectedUnchanged(path, 'BadOption', new RegExp(`is in use by process ${child.pid}`))

  const exit = once(child, 'exit')
  child.kill('SIGKILL')
  await exit
})

test('the lock works even if the path is too long for a Unix socket', async ({ folder: { path } }) => {
  const longPath = join(path, 'x'.repeat(150))
  const storage = await openStorage({ path: longPath })
  await assertRejectedUnchanged(longPath, 'BadOption', /is open in this process already/)
  await storage.close()
})

const asRoot = process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']
const unshare = [...asRoot, '--net', '--pid', '--fork', '--mount-proc', '--kill-child', process.execPath]
const canUnshare = spawnSync('unshare', [...unshare, '-e', '0'], { stdio: 'ignore' }).status === 0

if (!canUnshare) console.log('The test with two containers is skipped. This system forbids namespaces.')
const containerTest = canUnshare ? test : test.skip

containerTest(
  'a process in another container and network cannot open the directory, even if it has the same pid',
  async ({ folder: { path } }) => {
    const inContainer = [...unshare, ...process.execArgv, holder, path]
    const first = spawn('unshare', inContainer, { stdio: ['ignore', 'pipe', 'inherit'] })

    // `close` also waits for the child of `unshare`, which writes to the same output.
    const closed = once(first, 'close')
    await once(first.stdout, 'data')
    const { stderr } = spawnSync('unshare', inContainer, { encoding: 'utf8' })
    first.kill('SIGKILL')
    await closed

    assert.match(
      stderr,
      /is open in this process already, or in a process with the same number in another container/,
    )
    assert.is(await contentOf(path), null)
  },
)

const isRoot = process.getuid?.() === 0
if (!isRoot) console.log('The tests that run as another user are skipped. They need root.')
const rootTest = isRoot ? test : test.skip
const nobody = 65_534

/** Opens the storage in a process of the user `nobody`, and returns what it prints. */
function openAsNobody(path: string): string {
  chmodSync(join(path, '..'), 0o755)
  const script = fileURLToPath(new URL('other-user.test-support.ts', import.meta.url))
  return spawnSync(process.execPath, [...process.execArgv, script, path], { encoding: 'utf8' }).stdout
}

rootTest("another user's files are not reported as damage", async ({ folder: { path } }) => {
  await populate(path)
  const files = ['', ...readdirSync(path, { recursive: true, encoding: 'utf8' })]

  for (const [name, pattern] of [
    ['storage/format.json', /^BadOption: .*may not read.*change the owner/],
    ['storage/0000000002.log', /^StorageFailed: .*EACCES/],
    ['lock', /^StorageFailed: .*EACCES/],
  ] as const) {
    for (const file of files) chownSync(join(path, file), nobody, nobody)
    // Only this one belongs to root.
    chownSync(join(path, name), 0, 0)
    assert.match(openAsNobody(path), pattern, name)
  }
})

rootTest('a directory that this user cannot write to is rejected', ({ folder: { path } }) => {
  mkdirSync(path)
  chownSync(path, nobody, nobody)
  chmodSync(path, 0o500)

  assert.match(openAsNobody(path), /^BadOption: .*cannot be read and written by user 65534 \(EACCES/)
})

test.run()
