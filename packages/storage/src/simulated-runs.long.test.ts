// Simulated runs of the protocol write to simulated disks. This test makes the same writes to real files
// and loses power at random moments. The storage must then contain what the simulated disk promises: all
// confirmed writes, and perhaps the first few unconfirmed ones, each as a whole. QUORATE_STORAGE_LOSSES=2000
// sets the number of losses.

import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { MemoryDisk } from '@quorate/core'
import type { StorageWrite } from '@quorate/core/ports'
import { type DiskLife, playProtocol } from '@quorate/testkit/internal/simulation'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { openStorage } from './open-storage.ts'
import {
  afterPowerLoss,
  lastReport,
  readDisk,
  recordDisk,
  type SurvivalRule,
  survivalRules,
  temporary,
  writeDisk,
} from './power-loss.test-support.ts'
import { readStorage } from './read-storage.ts'
import { allOf, owner, written } from './storage.test-support.ts'
import { randomOf } from './workload.test-support.ts'

const test = suite('a power loss in a simulated run')
const losses = Number(process.env['QUORATE_STORAGE_LOSSES'] ?? 100)
const lossesPerTest = 100
const seedsPerTest = 4
const steps = 1500

const listSeeds = (testIndex: number): number[] =>
  Array.from({ length: seedsPerTest }, (_, offset) => firstSeed + testIndex * seedsPerTest + offset)

/** Returns the disks of a run. Each disk is a list of lives, one for each process that used it. */
function simulateDisks(seed: number): (readonly DiskLife[])[] {
  const diskLives: DiskLife[][] = []
  playProtocol({ seed, steps, disks: true, operator: 'hasty', diskLives })

  return diskLives
    .map((lives, index) => (index % 2 === 0 ? archiveInsteadOfLosing(lives) : lives))
    .map((lives) => lives.map((life) => ({ ...life, writes: life.writes.map(withOwner) })))
}

/**
 * Simulated replicas hardly ever archive their state, because they never diverge. But the process that follows
 * a lost disk could just as well have started by archiving that disk's content.
 */
function archiveInsteadOfLosing(lives: readonly DiskLife[]): DiskLife[] {
  return lives.map((life, index) => {
    if (!lives[index - 1]?.isLost) return { ...life, isLost: false }

    const writes: StorageWrite[] = [{ archive: true }, ...life.writes]
    return { writes, done: life.done.map((count) => count + 1), kept: life.kept + 1, isLost: false }
  })
}

const withOwner = (write: StorageWrite): StorageWrite =>
  write.chunk === undefined ? { owner, ...write } : write

const simulateWrites = (seed: number): StorageWrite[] =>
  simulateDisks(seed).flatMap((lives) => lives.flatMap((life) => life.writes))

/** Not all runs archive a state, and their seeds change whenever the simulator does. */
function findArchivingSeed(): number {
  for (let seed = 1; seed <= 200; seed++) {
    if (simulateWrites(seed).some((write) => 'archive' in write)) return seed
  }
  throw new Error('None of 200 simulated runs archives a state')
}

const firstSeed = findArchivingSeed()

/** Makes the writes of one simulated process. Reports how many are confirmed. */
async function runLife(
  path: string,
  { writes, done, kept }: DiskLife,
  report: (done: number) => void,
): Promise<void> {
  const storage = await openStorage({ path })
  let from = 0
  let count = 0
  report(count)

  for (const to of new Set([...done, kept, writes.length])) {
    await Promise.all(
      writes.slice(from, to).map((write) => written(storage, write).then(() => report(++count))),
    )
    from = to
  }

  await storage.close()
}

/** Returns the contents of the disk before the first write of a life, and after each of its writes. */
async function computeExpected(lives: readonly DiskLife[], lifeIndex: number): Promise<unknown[]> {
  const disk = new MemoryDisk()
  const first = lives.findLastIndex(({ isLost }, index) => isLost && index < lifeIndex) + 1

  let expected: unknown[] = []
  for (const { writes, kept } of lives.slice(first, lifeIndex + 1)) {
    const storage = disk.open()
    const content = async (): Promise<unknown> =>
      allOf({ load: () => storage.load(), archives: async () => disk.archives })
    expected = [await content()]

    const isLast = lives[lifeIndex]?.writes === writes
    for (const write of isLast ? writes : writes.slice(0, kept)) {
      await written(storage, write)
      if (isLast) expected.push(await content())
    }

    await storage.close()
  }

  return expected
}

/** Checks that at least `done` writes survived, and that the storage accepts the next ones. */
async function verifyRecovery(
  path: string,
  expected: readonly unknown[],
  done: number,
  life: DiskLife,
): Promise<void> {
  const storage = await openStorage({ path })
  const found = await allOf(storage)

  const count = expected.findIndex((contents, index) => index >= done && isDeepStrictEqual(contents, found))
  assert.ok(count !== -1, `the contents match no state after ${done} or more writes`)

  const following = withoutLostChunks(life.writes.slice(count))
  await Promise.all(following.map((write) => written(storage, write)))
  await storage.close()

  await using reader = await readStorage(path)
  assert.ok(
    isDeepStrictEqual(await allOf(reader), expected[count + following.length]),
    `the writes after write ${count} are missing`,
  )
}

/** Leaves out the first write that needs snapshot chunks from before the restart, and all writes after it. */
function withoutLostChunks(writes: readonly StorageWrite[]): readonly StorageWrite[] {
  const first = writes.findIndex(({ chunk, snapshot }) => chunk !== undefined || snapshot !== undefined)
  return first === -1 || writes[first]?.chunk?.offset === 0 ? writes : writes.slice(0, first)
}

async function losePower(
  lives: readonly DiskLife[],
  random: (below: number) => number,
  count: number,
): Promise<void> {
  const path = mkdtempSync(join(temporary, 'quorate-simulated-loss-'))
  const folder = join(path, 'storage')
  const pickRule = (): SurvivalRule => survivalRules[random(survivalRules.length)] as SurvivalRule

  try {
    await (await openStorage({ path })).close()
    const empty = readDisk(folder)

    let before = empty
    for (const [lifeIndex, life] of lives.entries()) {
      const events = await recordDisk(folder, before, [], (report) => runLife(path, life, report))
      const expected = await computeExpected(lives, lifeIndex)

      for (let loss = 0; loss < count; loss++) {
        const eventsBeforeLoss = events.slice(0, random(events.length + 1))
        writeDisk(folder, afterPowerLoss(before, eventsBeforeLoss, pickRule()))
        await verifyRecovery(path, expected, lastReport(eventsBeforeLoss), life)
      }

      // As in the simulation, the next process finds the first `kept` writes, unless the disk was lost.
      const end = events.findIndex((event) => event.kind === 'report' && event.number === life.kept) + 1
      before = life.isLost ? empty : afterPowerLoss(before, events.slice(0, end), pickRule())
    }
  } finally {
    rmSync(path, { recursive: true })
  }
}

for (let testIndex = 0; testIndex < losses / lossesPerTest; testIndex++) {
  const seeds = listSeeds(testIndex)

  test(`confirmed writes of seeds ${seeds.join(', ')} survive power losses, and the storage accepts more`, async () => {
    const disks = seeds.flatMap(simulateDisks)
    const lives = disks.reduce((sum, disk) => sum + disk.length, 0)
    const random = randomOf(testIndex)
    for (const disk of disks) await losePower(disk, random, Math.ceil(lossesPerTest / lives))
  })
}

test('the writes of the first seeds use every field of StorageWrite', () => {
  const writes = listSeeds(0).flatMap(simulateWrites)
  const kinds = ['append', 'archive', 'begin', 'chunk', 'forget', 'owner', 'record', 'snapshot', 'truncate']

  assert.equal([...new Set(writes.flatMap((write) => Object.keys(write)))].sort(), kinds)
})

test.run()
