// Damages the files in a data directory, for example by flipping single bits. Reading the directory must then
// either report the damage or return the correct contents.

import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  truncateSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { QuorateError } from '@quorate/core'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { openStorage } from './open-storage.ts'
import { readStorage } from './read-storage.ts'
import { sectorBytes } from './sectors.ts'
import {
  allOf,
  entries,
  entry,
  owner,
  record,
  type TestFolder,
  testFolder,
  written,
} from './storage.test-support.ts'

const test = suite<{ folder: TestFolder }>('a damaged data directory')

/** Writes an archive, a snapshot, and a log in two segments. The last batch has several sectors. */
async function populate(path: string): Promise<void> {
  const first = await openStorage({ path })
  await written(first, { owner, record: record(0), append: entries(3) })
  await written(first, { archive: true, owner, record: record(1) })

  const log = entries(60)
  await written(first, { append: log.slice(0, 20) })
  for (const index of [0, 1, 2]) {
    await written(first, { chunk: { offset: index * 900, bytes: new Uint8Array(900).fill(index) } })
  }
  await written(first, { snapshot: { index: 3, chain: (log[2] as (typeof log)[0]).chain } })
  await first.close()

  const second = await openStorage({ path })
  for (const logEntry of log.slice(20)) await written(second, { record: record(2), append: [logEntry] })
  await written(second, { append: [entry((log.at(-1) as (typeof log)[0]).chain, 1, 2000)] })
  await second.close()
}

/** Reads everything in a data directory without changing it. */
async function readContents(path: string): Promise<unknown> {
  await using reader = await readStorage(path)
  return await allOf(reader)
}

function flipBit(file: string, offset: number): void {
  const descriptor = openSync(file, 'r+')
  const byte = Buffer.alloc(1)
  readSync(descriptor, byte, 0, 1, offset)
  writeSync(descriptor, Buffer.of((byte[0] as number) ^ (1 << (offset % 8))), 0, 1, offset)
  closeSync(descriptor)
}

/** Returns whether reading the storage reports damage. If it does not, the content must be unchanged. */
async function isReported(path: string, expected: unknown, label: string): Promise<boolean> {
  const content = await readContents(path).catch((error: unknown) => error)

  if (!(content instanceof Error)) {
    assert.equal(content, expected, label)
    return false
  }

  assert.instance(content, QuorateError, `${label}: ${content.stack}`)
  assert.is((content as QuorateError).code, 'Malformed', content.message)
  assert.match(content.message, path)

  return true
}

test.before.each(async (context) => {
  context.folder = testFolder()
  await populate(context.folder.path)
})

test.after.each(({ folder }) => folder.remove())

test('a flipped bit in any sector in use is reported as damage', async ({ folder: { path } }) => {
  const expected = await readContents(path)
  const zeros = Buffer.alloc(sectorBytes)

  for (const name of readdirSync(join(path, 'storage')).filter((fileName) => fileName !== 'format.json')) {
    const file = join(path, 'storage', name)
    const bytes = readFileSync(file)

    for (let sector = 0; sector < bytes.length; sector += sectorBytes) {
      if (zeros.equals(bytes.subarray(sector, sector + sectorBytes))) continue

      // A stride of 37 bytes puts the flip at a different position in successive sectors.
      const offset = Math.min(bytes.length - 1, sector + (((sector / sectorBytes) * 37) % sectorBytes))
      flipBit(file, offset)

      const label = `byte ${offset} of ${name}`
      assert.ok(await isReported(path, expected, label), `the damage at ${label} is not reported`)

      flipBit(file, offset)
    }
  }

  assert.equal(await readContents(path), expected)
})

test('a flipped bit in an unused sector is reported as damage or has no effect', async ({
  folder: { path },
}) => {
  const expected = await readContents(path)
  for (const name of readdirSync(join(path, 'storage')).filter((fileName) => fileName.endsWith('.log'))) {
    for (const offset of [600_000, 4_000_000]) {
      const file = join(path, 'storage', name)
      if (readFileSync(file).length <= offset) continue

      flipBit(file, offset)
      await isReported(path, expected, `byte ${offset} of ${name}`)
      flipBit(file, offset)
    }
  }
})

test('a confirmed batch that was zeroed is reported as damage if other batches follow', async ({
  folder: { path },
}) => {
  const name = join(path, 'storage/0000000004.log')
  const file = openSync(name, 'r+')

  writeSync(file, Buffer.alloc(sectorBytes), 0, sectorBytes, 10 * sectorBytes)
  closeSync(file)

  assert.ok(await isReported(path, null, 'zeros'))
})

test('a missing or truncated file is reported as damage', async ({ folder }) => {
  const expected = await readContents(folder.path)
  const names = readdirSync(join(folder.path, 'storage')).filter((name) => name !== 'format.json')

  // Leave out the last segment, which was prepared but not used.
  for (const name of names.filter((fileName) => fileName !== '0000000005.log')) {
    for (const change of ['missing', 'cut']) {
      const path = folder.copy(`${name}-${change}`)
      const file = join(path, 'storage', name)

      if (change === 'missing') rmSync(file)
      else truncateSync(file, 100)

      const label = `${name}, ${change}`
      assert.ok(await isReported(path, expected, label), `the damage is not reported: ${label}`)
    }
  }
})

test.run()
