// Damages the files of a storage, for example by flipping single bits. Reading the storage must then report
// the damage, or return the right contents.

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

const test = suite<{ folder: TestFolder }>('a damaged storage')

/** Writes an archive, a snapshot, and a log in two segments. The last batch has several sectors. */
async function writeSome(path: string): Promise<void> {
  const first = await openStorage({ path })
  await written(first, { owner, record: record(0), append: entries(3) })
  await written(first, { archive: true, owner, record: record(1) })
  const log = entries(60)
  await written(first, { append: log.slice(0, 20) })
  for (const place of [0, 1, 2]) {
    await written(first, { chunk: { offset: place * 900, bytes: new Uint8Array(900).fill(place) } })
  }

  await written(first, { snapshot: { index: 3, chain: (log[2] as (typeof log)[0]).chain } })
  await first.close()
  const second = await openStorage({ path })
  for (const each of log.slice(20)) await written(second, { record: record(2), append: [each] })
  await written(second, { append: [entry((log.at(-1) as (typeof log)[0]).chain, 1, 2000)] })
  await second.close()
}

/** Reads everything in a storage without changing it. */
async function contentOf(path: string): Promise<unknown> {
  await using reader = await readStorage(path)
  return await allOf(reader)
}

function flip(file: string, at: number): void {
  const descriptor = openSync(file, 'r+')
  const byte = Buffer.alloc(1)
  readSync(descriptor, byte, 0, 1, at)
  writeSync(descriptor, Buffer.of((byte[0] as number) ^ (1 << (at % 8))), 0, 1, at)
  closeSync(descriptor)
}

/** Returns whether reading the storage reports damage. If it does not, the content must be unchanged. */
async function isReported(path: string, whole: unknown, what: string): Promise<boolean> {
  const content = await contentOf(path).catch((error: unknown) => error)

  if (!(content instanceof Error)) {
    assert.equal(content, whole, what)
    return false
  }

  assert.instance(content, QuorateError, `${what}: ${content.stack}`)
  assert.is((content as QuorateError).code, 'Malformed', content.message)
  assert.match(content.message, path)

  return true
}

test.before.each(async (context) => {
  context.folder = testFolder()
  await writeSome(context.folder.path)
})

test.after.each(({ folder }) => folder.remove())

test('a flipped bit in any sector in use is reported as damage', async ({ folder: { path } }) => {
  const whole = await contentOf(path)
  const zeros = Buffer.alloc(sectorBytes)

  for (const name of readdirSync(join(path, 'storage')).filter((each) => each !== 'format.json')) {
    const file = join(path, 'storage', name)
    const bytes = readFileSync(file)

    for (let sector = 0; sector < bytes.length; sector += sectorBytes) {
      if (zeros.equals(bytes.subarray(sector, sector + sectorBytes))) continue
      const at = Math.min(bytes.length - 1, sector + (((sector / sectorBytes) * 37) % sectorBytes))
      flip(file, at)

      const what = `byte ${at} of ${name}`
      assert.ok(await isReported(path, whole, what), `the damage at ${what} is not reported`)

      flip(file, at)
    }
  }

  assert.equal(await contentOf(path), whole)
})

test('a flipped bit in an unused sector is reported as damage or has no effect', async ({
  folder: { path },
}) => {
  const whole = await contentOf(path)
  for (const name of readdirSync(join(path, 'storage')).filter((each) => each.endsWith('.log'))) {
    for (const at of [600_000, 4_000_000]) {
      const file = join(path, 'storage', name)
      if (readFileSync(file).length <= at) continue
      flip(file, at)
      await isReported(path, whole, `byte ${at} of ${name}`)
      flip(file, at)
    }
  }
})

test('zeros in the place of a confirmed batch are reported as damage if other batches follow', async ({
  folder: { path },
}) => {
  const name = join(path, 'storage/0000000004.log')
  const file = openSync(name, 'r+')

  writeSync(file, Buffer.alloc(sectorBytes), 0, sectorBytes, 10 * sectorBytes)
  closeSync(file)

  assert.ok(await isReported(path, null, 'zeros'))
})

test('a missing or truncated file is reported as damage', async ({ folder }) => {
  const whole = await contentOf(folder.path)
  const names = readdirSync(join(folder.path, 'storage')).filter((name) => name !== 'format.json')

  // Leave out the last segment, which was prepared but not used.
  for (const name of names.filter((each) => each !== '0000000005.log')) {
    for (const change of ['missing', 'cut']) {
      const path = folder.copy(`${name}-${change}`)
      const file = join(path, 'storage', name)

      if (change === 'missing') rmSync(file)
      else truncateSync(file, 100)

      const what = `${name}, ${change}`
      assert.ok(await isReported(path, whole, what), `the damage is not reported: ${what}`)
    }
  }
})

test.run()
