// If the disk rejects a write, Linux keeps the new bytes in the page cache and marks them clean. The next process
// can then read data that was never stored, and that no sync will store. These tests restart after such a failure,
// and check what a later reboot leaves.

import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { type Entry, emptyChain, type StorageWrite } from '@quorate/core/ports'
import { unlessSample } from '@quorate/test-support/sample'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { segmentBytes } from './log-writer.ts'
import { canMount, runInMountNamespace } from './mounts.test-support.ts'
import { openStorage } from './open-storage.ts'
import {
  afterPowerLoss,
  type DiskContent,
  type DiskEvent,
  type DiskFaults,
  lastReport,
  readDisk,
  recordDisk,
  type SurvivalRule,
  temporary,
  writeDisk,
} from './power-loss.test-support.ts'
import { readStorage } from './read-storage.ts'
import { allOf, entries, entry, owner, record, written } from './storage.test-support.ts'
import type { ThinDiskResult } from './thin-disk.test-support.ts'

const test = suite('a write that was never stored')

type Events = readonly DiskEvent[]
type Report = (commit: number) => void

/** The work of one process. It reports the `commit` of each confirmed write. */
type Life = (path: string, report: Report) => Promise<void>

const log = entries(2)
const position = { index: 2, chain: (log[1] as Entry).chain }
const chunk = { offset: 0, bytes: new Uint8Array(2000).fill(1) }

/** Between them, these writes make each kind of batch the last one. The `commit` of a record counts them. */
const writes: readonly StorageWrite[] = [
  // The first batch of a segment.
  { owner, record: record(1), append: log },
  { chunk },
  { record: record(2), snapshot: position },

  // A batch that shares its first page with confirmed batches.
  { record: record(3), append: [entry(position.chain, 3, 10_000)] },

  // A batch that starts a new segment, and makes its file grow.
  { record: record(4), truncate: 2, append: [entry(position.chain, 4, segmentBytes)] },

  // A batch that makes a snapshot and segments obsolete.
  { chunk },
  { record: record(5), snapshot: position, begin: position },

  { archive: true, owner, record: record(6), append: [entry(emptyChain, 6)] },
]

async function writeAll(path: string, report: Report): Promise<void> {
  const storage = await openStorage({ path })

  try {
    for (const write of writes) {
      await written(storage, write)
      if (write.record !== undefined) report(write.record.commit)
    }
  } finally {
    await storage.close()
  }
}

/** Reports what it loads as confirmed, because a replica acts on whatever it loads. */
async function restartAndWrite(path: string, report: Report): Promise<void> {
  const storage = await openStorage({ path })

  try {
    const commit = (await storage.load())?.record.commit ?? 0
    report(commit)

    await written(storage, { owner, record: record(commit + 1) })
    report(commit + 1)
  } finally {
    await storage.close()
  }
}

function ignoreEio(error: Error): void {
  if (!error.message.includes('(EIO)')) throw error
}

/** A data directory on a simulated disk. */
class Scene implements Disposable {
  readonly #path = mkdtempSync(join(temporary, 'quorate-storage-unstored-'))
  readonly #folder = join(this.#path, 'storage')
  #before: DiskContent = { files: new Map(), names: new Map() }

  static async create(): Promise<Scene> {
    const scene = new Scene()
    await (await openStorage({ path: scene.#path })).close()
    scene.#before = readDisk(scene.#folder)
    return scene
  }

  /** Runs a process after the `past` ones, and returns the events of all of them. */
  run(life: Life, past: Events, faults: DiskFaults = {}): Promise<Events> {
    const run = (report: Report): Promise<void> => life(this.#path, report).catch(ignoreEio)
    return recordDisk(this.#folder, this.#before, past, run, faults)
  }

  /** Runs `writeAll` once for each of its syncs, which fails in that run, and yields the events of each run. */
  async *failEachSync(): AsyncGenerator<Events> {
    for (let failingSync = 1; ; failingSync++) {
      const events = await this.run(writeAll, [], { failingSync })
      if (!events.some(({ kind }) => kind === 'failed')) return
      yield events
    }
  }

  /** Checks that after a power loss, all data can be read and the confirmed writes are there. */
  async checkPowerLoss(events: Events, survives: SurvivalRule = () => false): Promise<void> {
    writeDisk(this.#folder, afterPowerLoss(this.#before, events, survives))

    await using reader = await readStorage(this.#path)
    await allOf(reader)

    const commit = (await reader.load())?.record.commit ?? 0
    const confirmed = lastReport(events)
    assert.ok(commit >= confirmed, `write ${confirmed} was confirmed, but only ${commit} writes are on disk`)
  }

  [Symbol.dispose](): void {
    rmSync(this.#path, { recursive: true })
  }
}

/** Whether a sync has failed that had something to write, as opposed to that of a folder or a clean file. */
const hasLostWrites = (events: Events): boolean =>
  events.some((event) => event.kind === 'failed' && event.changes.length > 0)

test('whichever sync fails, the writes after a restart survive a power loss', async () => {
  using scene = await Scene.create()
  let failures = 0

  for await (const past of scene.failEachSync()) {
    const events = await scene.run(restartAndWrite, past)

    assert.ok(lastReport(events) > lastReport(past), 'the restarted process confirms a write')
    await scene.checkPowerLoss(events)
    failures += 1
  }

  assert.ok(failures > writes.length, `only ${failures} syncs were made to fail`)
})

unlessSample(test)('that also holds if the first restart fails or loses power halfway', async () => {
  using scene = await Scene.create()

  for await (const past of scene.failEachSync()) {
    if (!hasLostWrites(past)) continue

    const failedAgain = await scene.run(restartAndWrite, past, { failingSync: 1 })
    assert.ok(hasLostWrites(failedAgain.slice(past.length)))
    await scene.checkPowerLoss(failedAgain, (_, sector) => sector % 2 === 0)

    const events = await scene.run(restartAndWrite, failedAgain)
    await scene.checkPowerLoss(events)

    // Deleting a file is dangerous while its replacement is not on disk.
    const opened = events.findIndex(({ kind }, index) => kind === 'report' && index >= failedAgain.length)
    for (let index = past.length; index < opened; index++) {
      if (events[index]?.kind === 'name') await scene.checkPowerLoss(syncNames(events.slice(0, index + 1)))
    }
  }
})

function syncNames(events: Events): Events {
  return [...events, { kind: 'synced', changes: events.filter(({ kind }) => kind === 'name') }]
}

const onExt4 = 'on a real ext4, the writes after a rejected write and a restart survive a reboot'

if (canMount('ext4')) {
  test(onExt4, () => {
    const result = runInMountNamespace<ThinDiskResult>(new URL('thin-disk.test-support.ts', import.meta.url))

    assert.match(result.failure, /could not write/)
    assert.is(result.afterRestart, 2, 'the page cache still has the rejected write')
    assert.is(result.afterReboot, 3)
  })
} else {
  console.log(`"${onExt4}" is skipped. It needs root, mkfs.ext4 and loop devices.`)
  test.skip(onExt4)
}

test.run()
