// Simulates power losses at random moments, even while the storage is opened after an earlier loss. All
// confirmed writes survive. The first few unconfirmed writes may survive, too, each as a whole.
// QUORATE_STORAGE_LOSSES=2000 sets the number of losses.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { Entry } from '@quorate/core/ports'
import { isSample, unlessSample } from '@quorate/test-support/sample'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { openStorage } from './open-storage.ts'
import {
  afterPowerLoss,
  type DiskContent,
  type DiskEvent,
  lastReport,
  readDisk,
  recordDisk,
  type SurvivalRule,
  survivalRules,
  temporary,
  writeDisk,
} from './power-loss.test-support.ts'
import { allOf, entries, owner, record, written } from './storage.test-support.ts'
import { lastWithRecord, randomOf, Twin, Workload } from './workload.test-support.ts'

const test = suite('a power loss')

// A life is one run of a process. Its changes to the disk are recorded, so that the test can simulate power
// losses at several moments of the same life. The next life continues after the last of these losses.
const lossesPerLife = isSample ? 3 : 10
const livesPerDirectory = process.env['QUORATE_TEST_ALL'] === '1' ? 10 : 2
const losses = Number(process.env['QUORATE_STORAGE_LOSSES'] ?? lossesPerLife * livesPerDirectory)
const writesPerLife = 60

/** Continues the workload after earlier lives, with `inFlight` writes at a time. Reports confirmed writes. */
async function runLife(
  path: string,
  seed: number,
  inFlight: number,
  report: (confirmed: number) => void,
): Promise<void> {
  const storage = await openStorage({ path })
  const earlierWrites = (await storage.load())?.record.commit ?? 0

  const workload = new Workload(seed)
  let count = 0
  for (; count < earlierWrites; count++) workload.next()

  const writeNext = async (): Promise<void> => {
    while (count < earlierWrites + writesPerLife) {
      const number = ++count
      await written(storage, workload.next())
      report(number)
    }
  }

  await Promise.all(Array.from({ length: inFlight }, writeNext))
  await storage.close()
}

/** Returns the number of events up to and including the first write at or after `start`. */
const afterWrite = (events: readonly DiskEvent[], start: number): number =>
  events.findIndex(({ kind }, index) => kind === 'write' && index >= start) + 1 || events.length

/** Checks the storage after a loss, and that it accepts writes. Returns the number of its last write. */
async function reopenAndVerify(path: string, expected: readonly unknown[], label: string): Promise<number> {
  const storage = await openStorage({ path })
  const commit = (await storage.load())?.record.commit ?? 0

  assert.ok(
    isDeepStrictEqual(await allOf(storage), expected[commit]),
    `${label}: the contents differ from those after write ${commit}`,
  )

  if (commit > 0) await written(storage, { record: record(commit) })
  await storage.close()
  return commit
}

unlessSample(test)(
  'after a kill, openStorage deletes an old snapshot only once its replacement is on disk',
  async () => {
    const path = mkdtempSync(join(temporary, 'quorate-storage-loss-'))
    const folder = join(path, 'storage')
    const log = entries(4)
    const snapshot = { index: 2, chain: (log[1] as Entry).chain }
    const chunk = { offset: 0, bytes: new Uint8Array(100) }

    try {
      const first = await openStorage({ path })
      for (const write of [{ owner, record: record(1), append: log }, { chunk }, { snapshot }]) {
        await written(first, write)
      }
      await first.close()

      const before = readDisk(folder)
      const allEvents = await recordDisk(folder, before, [], async (report) => {
        const storage = await openStorage({ path })
        await written(storage, { chunk })
        report(1)
        await written(storage, { snapshot, record: record(2), forget: 4 })
        await storage.close()
      })

      // The process is killed while it writes the last batch, which is therefore in the page cache only.
      const reported = allEvents.findIndex(({ kind }) => kind === 'report')
      const past = allEvents.slice(0, afterWrite(allEvents, reported))
      const events = await recordDisk(folder, before, past, async () => (await openStorage({ path })).close())

      for (let length = past.length; length <= events.length; length++) {
        // The first four rules keep or lose each change as a whole.
        for (const rule of survivalRules.slice(0, 4)) {
          writeDisk(folder, afterPowerLoss(before, events.slice(0, length), rule))
          const storage = await openStorage({ path })
          assert.ok((await storage.load())?.snapshot)
          await storage.close()
        }
      }
    } finally {
      rmSync(path, { recursive: true })
    }
  },
)

test('the simulated disk does not confuse an empty file with a file that is created after a kill', async () => {
  const folder = mkdtempSync(join(temporary, 'quorate-storage-loss-'))
  const create = (name: string, text: string) => async (): Promise<void> => {
    await using file = await open(join(folder, name), 'w')
    if (text !== '') await file.writeFile(Buffer.from(text))
  }

  try {
    const before = { files: new Map([[0, Buffer.from('old')]]), names: new Map([['old', 0]]) }
    const past = await recordDisk(folder, before, [], create('empty', ''))
    const events = await recordDisk(folder, before, past, create('new', 'text'))

    writeDisk(
      folder,
      afterPowerLoss(before, events, () => true),
    )

    assert.is(readFileSync(join(folder, 'empty'), 'utf8'), '')
    assert.is(readFileSync(join(folder, 'new'), 'utf8'), 'text')
  } finally {
    rmSync(folder, { recursive: true })
  }
})

/** Returns the number of events before a loss. Half of the losses come while the storage is being opened. */
function drawLossMoment(random: (limit: number) => number, pastCount: number, eventCount: number): number {
  const countMax = random(2) === 0 ? 40 : eventCount
  return pastCount + random(Math.min(countMax, eventCount - pastCount) + 1)
}

for (let firstLoss = 0; firstLoss < losses; firstLoss += lossesPerLife * livesPerDirectory) {
  const seed = 500 + firstLoss

  test(`confirmed writes survive power losses, with seed ${seed}`, async () => {
    const path = mkdtempSync(join(temporary, 'quorate-storage-loss-'))
    const folder = join(path, 'storage')
    const random = randomOf(seed)
    const twin = new Twin(seed)

    /** Contents before the first write, and after each write. */
    const expected: unknown[] = []

    try {
      await (await openStorage({ path })).close()

      // `before` is the disk after the last power loss. `past` has the events since then, some of which may
      // be in the page cache only.
      let before: DiskContent = readDisk(folder)
      let past: readonly DiskEvent[] = []
      let earlierWrites = 0

      for (let life = 0; life < livesPerDirectory; life++) {
        const inFlight = 1 + random(20)
        const events = await recordDisk(folder, before, past, (report) =>
          runLife(path, seed, inFlight, report),
        )

        while (expected.length <= earlierWrites + writesPerLife) {
          expected.push(await twin.after(expected.length))
        }

        for (let loss = 1; loss <= lossesPerLife; loss++) {
          // Every second life ends with a kill of the process instead of a power loss.
          const isKill = loss === lossesPerLife && life % 2 === 1
          const length = drawLossMoment(random, past.length, events.length)
          const eventsBeforeLoss = events.slice(0, isKill ? afterWrite(events, length) : length)
          const survivingDisk = afterPowerLoss(
            before,
            eventsBeforeLoss,
            isKill ? () => true : (survivalRules[random(survivalRules.length)] as SurvivalRule),
          )

          writeDisk(folder, survivingDisk)
          const label = `life ${life}, loss ${loss}, at event ${eventsBeforeLoss.length}`
          const commit = await reopenAndVerify(path, expected, label)

          const confirmed = lastWithRecord(seed, lastReport(eventsBeforeLoss))
          assert.ok(
            commit >= confirmed,
            `${label}: write ${confirmed} was confirmed, but only ${commit} writes are on disk`,
          )

          if (isKill) {
            past = eventsBeforeLoss
            earlierWrites = commit
          } else if (loss === lossesPerLife) {
            before = survivingDisk
            past = []
            earlierWrites = commit
          }
        }
      }
    } finally {
      rmSync(path, { recursive: true })
    }
  })
}

test.run()
