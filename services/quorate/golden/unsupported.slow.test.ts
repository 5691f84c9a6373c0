// Data that is intact, but that this build cannot read, must never be called damaged, because the advice for
// damage is to start over. `unsupported/` has such data, by the commit that wrote it.

import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { MemoryNetwork, openReplica, type QuorateError } from '@quorate/core'
import { checkUpgrade } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { encodeBackup, openBackup, openStorage, readStorage, restore } from '@quorate/storage'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, is, match, not, ok, unreachable } from 'uvu/assert'
import { service } from '../src/serve.ts'
import { group } from './group.ts'

/** Its lock sessions lack fields that the locks need. Everything else in it has a format that we can read. */
const olderSessions = fileURLToPath(new URL('unsupported/019923d6/backup', import.meta.url))

/** Its record has a format that we cannot read. */
const olderRecord = fileURLToPath(new URL('unsupported/ebcf0a8b0', import.meta.url))

const prerelease = fileURLToPath(new URL('aa7aafab0/backup', import.meta.url))

async function errorOf(work: Promise<unknown>): Promise<QuorateError> {
  return work.then(
    () => unreachable('The data was accepted') as never,
    (error) => error,
  )
}

function assertOtherBuild({ code, message }: QuorateError): void {
  is(code, 'UnknownFormat', message)
  match(message, /another build of Quorate wrote it.*Nothing in it was changed\. Keep it/)
  not.match(message, /damaged|empty/)
}

async function withBackup<T>(file: string, use: (stored: Stored) => Promise<T>): Promise<T> {
  const { stored, close } = await openBackup(file)
  return use(stored).finally(close)
}

async function readContents(path: string): Promise<Buffer> {
  await using reader = await readStorage(path)
  const blocks: Uint8Array[] = []
  for await (const block of encodeBackup((await reader.load()) as Stored)) blocks.push(block)
  return Buffer.concat(blocks)
}

test('a check of a backup with older lock sessions says that another build wrote it', async () => {
  assertOtherBuild(
    await errorOf(withBackup(olderSessions, (stored) => checkUpgrade(service.machine, stored))),
  )
})

test('a node does not start from such a backup, and leaves the data as it was', async () => {
  const path = join(temporaryFolder('golden'), '1')
  await withBackup(olderSessions, (stored) => restore(stored, path, {}))
  const before = await readContents(path)

  const transport = new MemoryNetwork({ nodes: [1, 2, 3] }).node(1)
  const storage = await openStorage({ path })
  assertOtherBuild(await errorOf(openReplica({ machine: service.machine, group, transport, storage })))

  equal(await readContents(path), before)
})

test('a data directory or a backup with an unknown record says that another build wrote it', async () => {
  const dataRoot = temporaryFolder('golden')
  execFileSync('tar', ['-xzf', join(olderRecord, 'storages.tar.gz'), '-C', dataRoot])
  const path = join(dataRoot, '1')
  const readFiles = () =>
    readdirSync(join(path, 'storage')).map((name) => readFileSync(join(path, 'storage', name)))
  const before = Buffer.concat(readFiles())

  assertOtherBuild(await errorOf(openStorage({ path })))
  assertOtherBuild(await errorOf(readContents(path)))
  assertOtherBuild(await errorOf(openBackup(join(olderRecord, 'backup'))))

  ok(Buffer.concat(readFiles()).equals(before))
})

test('a flipped byte in an unsupported backup, or in one of the prerelease, is still damage', async () => {
  for (const backup of [olderSessions, prerelease]) {
    const bytes = readFileSync(backup)
    bytes.writeUInt8(bytes.readUInt8(1000) ^ 1, 1000)
    const file = join(temporaryFolder('golden'), 'backup')
    writeFileSync(file, bytes)

    const { code, message } = await errorOf(openBackup(file))

    is(code, 'Malformed')
    match(message, 'its content has changed')
  }
})

test.run()
