import { once } from 'node:events'
import { constants, existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { emptyChain } from '@quorate/core/ports'
import * as assert from 'uvu/assert'
import { segmentBytes } from './log-writer.ts'
import { openStorage } from './open-storage.ts'
import { contentOf, entries, entry, folderSuite, owner, record, written } from './storage.test-support.ts'

const test = folderSuite('file storage')

const settle = async (writes: readonly Promise<void>[]): Promise<string[]> =>
  (await Promise.allSettled(writes)).map((outcome) =>
    outcome.status === 'fulfilled' ? 'done' : (outcome.reason as Error).message,
  )

test('an invalid write and all later writes fail, but earlier writes are confirmed', async ({
  folder: { path },
}) => {
  const storage = await openStorage({ path })
  const log = entries(3)
  const writes = [
    { owner, record: record(1), append: log },
    { record: record(2), truncate: 2 },
    { record: record(3), truncate: 3 },
    { record: record(4) },
  ]

  const outcomes = await settle(writes.map((write) => written(storage, write)))
  assert.equal(outcomes.slice(0, 2), ['done', 'done'])
  for (const rejection of outcomes.slice(2)) {
    assert.match(rejection, /truncate must be an index of the log, 0 to 2 .got 3/)
  }

  await storage.close()
  assert.equal(await contentOf(path), {
    owner,
    record: record(2),
    snapshot: null,
    start: { index: 0, chain: 0 },
    entries: log.slice(0, 2).map(({ payload, chain }) => ({ payload, chain })),
  })
})

test('chunks of an incomplete snapshot are gone after a restart', async ({ folder: { path } }) => {
  const first = await openStorage({ path })
  await written(first, { chunk: { offset: 0, bytes: new Uint8Array(10) } })
  await first.close()

  const second = await openStorage({ path })
  const outcomes = await settle([written(second, { chunk: { offset: 10, bytes: new Uint8Array(10) } })])

  assert.match(outcomes[0] as string, /chunk.offset must be 0, .* or 0 to start over .got 10/)

  await second.close()
})

test('a write can have thousands of entries', async ({ folder: { path } }) => {
  const storage = await openStorage({ path })
  const log = entries(5000)

  await written(storage, { owner, record: record(1), append: log, forget: 4000 })
  await storage.close()

  assert.equal((await contentOf(path))?.entries.length, 1000)
})

test('a callback that throws affects neither the other callbacks nor the storage', async ({
  folder: { path },
}) => {
  const storage = await openStorage({ path })
  const thrown = once(process, 'uncaughtException')

  storage.write({ owner, record: record(1) }, () => {
    throw new Error('a bug')
  })
  await written(storage, { record: record(2) })
  assert.match(String(await thrown), /a bug/)

  await written(storage, { record: record(3) })
  await storage.close()
  assert.is((await contentOf(path))?.record.commit, 3)
})

test('the segment in use is open with O_DSYNC, so a write that has returned is on disk', async ({
  folder: { path },
}) => {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1) })

  // `readdirSync` also lists its own descriptor, which is closed by now.
  const isSegment = (fd: string): boolean =>
    existsSync(`/proc/self/fd/${fd}`) &&
    readlinkSync(`/proc/self/fd/${fd}`) === `${path}/storage/0000000002.log`
  const flags = readdirSync('/proc/self/fd')
    .filter(isSegment)
    .map((fd) => /^flags:\s+(\d+)$/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8'))?.[1] ?? '')
  await storage.close()

  assert.equal(
    flags.map((octal) => Number.parseInt(octal, 8) & constants.O_DSYNC),
    [constants.O_DSYNC],
  )
})

test('the body of an entry can be read', async ({ folder: { path } }) => {
  const storage = await openStorage({ path })
  await written(storage, { owner, record: record(1), append: entries(1, 7) })
  await storage.close()

  const reopened = await openStorage({ path })

  assert.equal((await reopened.load())?.entries[0]?.body, { type: 'tick', timeMs: 7 })

  await reopened.close()
})

test('a write can be larger than a segment', async ({ folder: { path } }) => {
  const storage = await openStorage({ path })
  const large = entry(emptyChain, 1, 1.5 * segmentBytes)

  await written(storage, { owner, record: record(1), append: [large] })
  await written(storage, { append: [entry(large.chain, 2)] })
  await storage.close()

  // The second entry has no padding, and a plain tick takes 7 bytes.
  assert.equal(
    (await contentOf(path))?.entries.map(({ payload }) => payload.length),
    [1.5 * segmentBytes, 7],
  )
})

test('the space of replaced snapshots and forgotten entries is reused', async ({ folder: { path } }) => {
  const storage = await openStorage({ path, diskBytesMax: 24 * 2 ** 20 })
  await written(storage, { owner, record: record(1) })

  let last = entry(emptyChain, 1, 2 ** 18)
  for (let index = 1; index <= 200; index++) {
    await written(storage, { append: [last], forget: Math.max(0, index - 8) })
    if (index % 10 === 0) {
      await written(storage, { chunk: { offset: 0, bytes: new Uint8Array(2 ** 20) } })
      await written(storage, { snapshot: { index, chain: last.chain } })
    }
    last = entry(last.chain, index, 2 ** 18)
  }

  await storage.close()

  assert.is((await contentOf(path))?.entries.length, 8)
})

test('after `close`, writes are rejected and closing again is harmless', async ({ folder: { path } }) => {
  const storage = await openStorage({ path })

  await Promise.all([storage.close(), storage.close()])

  assert.throws(() => storage.write({}, () => {}), /closed/)
})

test.run()
