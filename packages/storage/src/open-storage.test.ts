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
import { syncBuiltinESMExports } from 'node:module'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { QuorateError, type QuorateErrorCode } from '@quorate/core'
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

const test = folderSuite('opening a storage')

async function writeSome(path: string): Promise<void> {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1), append: entries(3) })
  await storage.close()
}

/** Returns a digest of names, modes and contents, except for the lock. */
function digest(path: string): string {
  const hash = createHash('sha256')

  for (const file of readdirSync(path, { recursive: true, encoding: 'utf8' }).sort()) {
    const whole = join(path, file)
    if (file.startsWith('lock')) continue
    const { mode, size } = statSync(whole)
    hash.update(`${relative(path, whole)} ${mode} ${statSync(whole).isFile() ? size : ''}\n`)
    if (statSync(whole).isFile()) hash.update(readFileSync(whole))
  }

  return hash.digest('hex')
}

async function failure(options: StorageOptions, code: QuorateErrorCode, ...words: RegExp[]): Promise<void> {
  const storage = openStorage(options)

  const error = await storage.catch((thrown: unknown) => thrown)

  assert.instance(error, QuorateError, 'openStorage must refuse these options.')
  assert.is((error as QuorateError).code, code)
  for (const each of words) assert.match((error as QuorateError).message, each)
}

/** Checks that `path` cannot be opened, and that nothing in it was changed. */
async function refused(path: string, code: QuorateErrorCode, ...words: RegExp[]): Promise<void> {
  const before = digest(path)
  await failure({ path }, code, ...words)
  assert.is(digest(path), before)
}

for (const [what, options, words] of [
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
  test(`${what} is refused`, () => failure(options as unknown as StorageOptions, 'BadOption', words))
}

test('only the owner can read a new directory', async ({ folder: { path } }) => {
  await writeSome(path)
  for (const name of ['', ...readdirSync(path, { recursive: true, encoding: 'utf8' })]) {
    assert.is(statSync(join(path, name)).mode & 0o077, 0, name)
  }
})

test('a new directory and all new directories above it are synced', async ({ folder: { path } }) => {
  const synced: unknown[] = []
  const { open } = fsPromises

  fsPromises.open = async (...all) => {
    const file = await open(...all)
    const sync = file.sync.bind(file)
    return Object.assign(file, { sync: () => sync().then(() => synced.push(all[0])) })
  }

  syncBuiltinESMExports()

  try {
    await writeSome(join(path, 'a/b'))
  } finally {
    fsPromises.open = open
    syncBuiltinESMExports()
  }

  for (const folder of [dirname(path), path, join(path, 'a'), join(path, 'a/b'), join(path, 'a/b/storage')]) {
    assert.ok(synced.includes(folder), folder)
  }
})

test('an empty directory is used', async ({ folder: { path } }) => {
  mkdirSync(path)
  await writeSome(path)

  assert.ok(await contentOf(path))
})

test('a directory can have a name that looks like a file name', async ({ folder: { path } }) => {
  await writeSome(`${path}.d`)
  assert.ok(await contentOf(`${path}.d`))
})

test('a storage whose creation was interrupted is created again', async ({ folder: { path } }) => {
  await writeSome(path)
  for (const missing of ['format.json', '0000000002.log']) {
    rmSync(join(path, 'storage.unfinished'), { recursive: true, force: true })
    cpSync(join(path, 'storage'), join(path, 'storage.unfinished'), { recursive: true })
    rmSync(join(path, 'storage'), { recursive: true })
    rmSync(join(path, 'storage.unfinished', missing))

    assert.is(await contentOf(path), null)
  }
})

test('the path of a file is refused, and the file is kept', async ({ folder: { path } }) => {
  writeFileSync(path, 'mine')
  await failure({ path }, 'BadOption', new RegExp(`${path} is not a directory`))

  assert.is(readFileSync(path, 'utf8'), 'mine')
})

test('a directory with other files is refused and not changed', async ({ folder: { path } }) => {
  mkdirSync(path)
  writeFileSync(join(path, 'data.db'), 'of another program')

  await refused(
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

test('a path below a file is refused', async ({ folder: { path } }) => {
  writeFileSync(path, 'mine')
  await failure({ path: join(path, 'below') }, 'BadOption', /cannot be created \(ENOTDIR/)
})

test('a path in /proc is refused instead of being tried for ever', async () => {
  await failure({ path: '/proc/none/replica' }, 'BadOption', /cannot be created \(ENOENT/)
})

test('a broken symbolic link is refused', async ({ folder: { path } }) => {
  symlinkSync(`${path}.missing`, path)
  await failure({ path }, 'BadOption', /cannot be created \(ENOENT/)
  await failure({ path: join(path, 'below') }, 'BadOption', /cannot be created \(ENOENT/)
})

test('a storage with a newer format needs a newer program', async ({ folder: { path } }) => {
  await writeSome(path)
  const format = join(path, 'storage/format.json')
  writeFileSync(format, readFileSync(format, 'utf8').replace(/"format":\d+/, '"format":7'))
  await refused(path, 'VersionTooNew', /format 7.*knows formats up to 1/, /newer @quorate\/storage/)
})

for (const text of ['', '{}', '{"what":"something else","format":1}']) {
  test(`a format.json with the content '${text}' counts as damage`, async ({ folder: { path } }) => {
    await writeSome(path)
    writeFileSync(join(path, 'storage/format.json'), text)
    await refused(path, 'Malformed', /does not name a format/)
  })
}

test('a storage that lost all segments is not taken for a new one', async ({ folder: { path } }) => {
  await writeSome(path)
  for (const name of readdirSync(join(path, 'storage'))) {
    if (name.endsWith('.log')) rmSync(join(path, 'storage', name))
  }
  await refused(path, 'Malformed', /has no segment/)
})

test('a second opening in the same process fails, and the first storage keeps working', async ({
  folder: { path },
}) => {
  const storage = await openStorage({ path })

  await written(storage, { owner, record: record(1) })
  await failure({ path }, 'BadOption', /is open in this process already/, /its own directory/)
  await written(storage, { record: record(2) })
  await storage.close()

  assert.is(((await contentOf(path)) as { record: { commit: number } }).record.commit, 2)
})

test('the error names the process that uses the directory, and a kill frees the directory', async ({
  folder: { path },
}) => {
  for (const _ of [1, 2]) {
    const child = await holdDirectory(path)
    await refused(path, 'BadOption', new RegExp(`is in use by process ${child.pid}`))
    const exit = once(child, 'exit')
    child.kill('SIGKILL')
    await exit
    await writeSome(path)
  }
})

test('only one of several simultaneous openings succeeds', async ({ folder: { path } }) => {
  await writeSome(path)
  const outcomes = await Promise.allSettled(Array.from({ length: 5 }, () => openStorage({ path })))
  const opened = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []))
  assert.is(opened.length, 1)

  await opened[0]?.close()
  assert.equal(readdirSync(join(path, 'lock')), [])
})

test('a process that is paused (SIGSTOP) keeps the directory', async ({ folder: { path } }) => {
  const child = await holdDirectory(path)
  child.kill('SIGSTOP')
  await refused(path, 'BadOption', new RegExp(`is in use by process ${child.pid}`))
  const exit = once(child, 'exit')
  child.kill('SIGKILL')
  await exit
})

test('the lock works even if the path is too long for a Unix socket', async ({ folder: { path } }) => {
  const long = join(path, 'x'.repeat(150))
  const storage = await openStorage({ path: long })
  await refused(long, 'BadOption', /is open in this process already/)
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

/** Opens the storage in a process of the user `nobody`, and returns what it prints. */
function openAsNobody(path: string): string {
  chmodSync(join(path, '..'), 0o755)
  const program = fileURLToPath(new URL('other-user.test-support.ts', import.meta.url))
  return spawnSync(process.execPath, [...process.execArgv, program, path], { encoding: 'utf8' }).stdout
}

rootTest('files of another user are not reported as damage', async ({ folder: { path } }) => {
  await writeSome(path)
  const own = ['', ...readdirSync(path, { recursive: true, encoding: 'utf8' })]

  for (const [name, words] of [
    ['storage/format.json', /^BadOption: .*may not read.*change the owner/],
    ['storage/0000000002.log', /^StorageFailed: .*EACCES/],
    ['lock', /^StorageFailed: .*EACCES/],
  ] as const) {
    for (const each of own) chownSync(join(path, each), 65_534, 65_534)
    chownSync(join(path, name), 0, 0)
    assert.match(openAsNobody(path), words, name)
  }
})

rootTest('a directory that this user may not write is refused', ({ folder: { path } }) => {
  mkdirSync(path)
  chownSync(path, 65_534, 65_534)
  chmodSync(path, 0o500)

  assert.match(openAsNobody(path), /^BadOption: .*cannot be read and written by user 65534 \(EACCES/)
})

test.run()
