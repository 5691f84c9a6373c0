// The owner of a data directory must not be able to trick root into touching other files.

import fs, {
  chownSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { Server } from 'node:net'
import { join } from 'node:path'
import { mock } from 'node:test'
import type { QuorateError } from '@quorate/core'
import type { Stored } from '@quorate/core/ports'
import { replaceBuiltin } from '@quorate/test-support/replace-builtin'
import { equal, is, match } from 'uvu/assert'
import { restore } from './backup/restore.ts'
import { openStorage } from './open-storage.ts'
import { readStorage } from './read-storage.ts'
import { folderSuite } from './storage.test-support.ts'

const test = folderSuite('symbolic links')

test.after.each(() => mock.restoreAll())

/**
 * Creates a data directory, and returns an unrelated folder with one file, named like a stale lock socket.
 */
async function prepare(path: string): Promise<string> {
  await (await openStorage({ path })).close()

  const elsewhere = `${path}.elsewhere`
  mkdirSync(elsewhere)
  writeFileSync(join(elsewhere, '1.2'), '', { mode: 0o600 })
  return elsewhere
}

const outcome = (opening: Promise<{ close(): Promise<void> }>): Promise<string> =>
  opening.then(
    (opened) => opened.close().then(() => 'opened'),
    ({ code, message }: QuorateError) => `${code}: ${message}`,
  )

for (const name of ['lock', 'lock/3.4', 'storage', 'storage/format.json', 'storage/receiving']) {
  test(`a data directory in which ${name} is a symlink can be neither opened nor read`, async ({
    folder: { path },
  }) => {
    const elsewhere = await prepare(path)

    rmSync(join(path, name), { recursive: true, force: true })
    symlinkSync(elsewhere, join(path, name))

    const rejection = new RegExp(`^BadOption: .* holds the symbolic link '${name}'`)
    match(await outcome(readStorage(path)), rejection)
    match(await outcome(openStorage({ path })), rejection)
    equal(readdirSync(elsewhere), ['1.2'])
  })
}

test('the directory itself may be a link', async ({ folder: { path } }) => {
  await prepare(path)
  symlinkSync(path, `${path}.link`)

  is(await outcome(readStorage(`${path}.link`)), 'opened')
  is(await outcome(openStorage({ path: `${path}.link` })), 'opened')
})

test('a link that replaces the lock folder after the check is not followed', async ({ folder: { path } }) => {
  const elsewhere = await prepare(path)

  using _mkdir = replaceBuiltin(fs, 'mkdirSync', (lock): undefined => {
    renameSync(lock, `${path}.lock`)
    symlinkSync(elsewhere, lock)
  })

  match(await outcome(readStorage(path)), /^StorageFailed/)
  equal(readdirSync(elsewhere), ['1.2'])
})

test('a link that replaces the lock socket does not make its target writable', async ({
  folder: { path },
}) => {
  const file = join(await prepare(path), '1.2')
  const { listen } = Server.prototype

  mock.method(Server.prototype, 'listen', function (this: Server, options: { path: string }, done: never) {
    listen.call(this, options, done)
    renameSync(options.path, `${options.path}.moved`)
    symlinkSync(file, options.path)
  })

  match(await outcome(readStorage(path)), /^StorageFailed/)
  is(statSync(file).mode & 0o777, 0o600)
})

const isRoot = process.getuid?.() === 0
if (!isRoot) console.log('The tests that run as another user are skipped. They need root.')
const rootTest = isRoot ? test : test.skip
const nobody = 65_534

rootTest("root cannot restore into another user's folder", async ({ folder: { path } }) => {
  mkdirSync(path)
  chownSync(path, nobody, nobody)

  for (const target of [path, join(path, 'a/b')]) {
    const error = await restore({} as Stored, target, {}).catch((error: Error) => error)
    match(`${error}`, `${path} belongs to user 65534`)
  }

  equal(readdirSync(path), [])
})

test.run()
