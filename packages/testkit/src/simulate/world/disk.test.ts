// Tests what happens to writes when a disk is slow or full, or when its process dies.

import type { StorageRecord } from '@quorate/core/ports'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Disk, type DiskLife } from './disk.ts'
import { Environment } from './environment.ts'
import { denseFaults, drawTraits } from './fault-plan.ts'

/** Returns a disk with `count` submitted writes, and their outcomes. Write N stores `commit: N`. */
function createDisk(
  count: number,
  seed = 1,
  diskLives?: DiskLife[][],
): { disk: Disk; environment: Environment; outcomes: string[] } {
  const environment = new Environment(drawTraits(denseFaults, 1), 0)
  environment.random.restart(seed)
  const disk = new Disk(environment, diskLives)
  disk.open()

  const outcomes: string[] = []
  for (let number = 1; number <= count; number++) {
    const done = (error?: Error) => outcomes.push(error === undefined ? `${number}` : `${number} failed`)
    disk.write({ record: { commit: number } as StorageRecord }, done)
  }

  return { disk, environment, outcomes }
}

function runCallbacks(written: ReturnType<Disk['complete']>): void {
  for (const { done, error } of written) done(error)
}

test('writes complete in order, and the next process finds them', () => {
  const { disk, outcomes } = createDisk(3)

  runCallbacks(disk.complete(2))

  assert.equal(outcomes, ['1', '2'])
  assert.is(disk.open()?.record.commit, 2)
})

test('after a crash, the disk has all completed writes, and sometimes also pending ones', () => {
  const found = new Set<number | undefined>()

  for (let seed = 0; seed < 50; seed++) {
    const { disk } = createDisk(3, seed)

    runCallbacks(disk.complete(1))
    disk.crash()
    found.add(disk.open()?.record.commit)

    assert.ok(disk.isIdle)
  }

  assert.equal([...found].sort(), [1, 2, 3])
})

test('a slow disk completes no write until the delay is over', () => {
  const { disk, environment } = createDisk(1)

  disk.slowUntilUs = 10
  assert.equal(disk.complete(1), [])

  environment.nowUs = 10
  assert.is(disk.complete(1).length, 1)
})

test('after a failed write, all later ones fail, even if there is room again', () => {
  const { disk, outcomes } = createDisk(3)

  runCallbacks(disk.complete(1))
  disk.isFull = true
  runCallbacks(disk.complete(1))
  disk.repair()
  runCallbacks(disk.complete(1))

  assert.equal(outcomes, ['1', '2 failed', '3 failed'])
  assert.ok((disk.open()?.record.commit ?? 0) < 3)
})

test('a lost disk is empty, and the next process can write again after a failed write', () => {
  const { disk, outcomes } = createDisk(1)

  disk.isFull = true
  runCallbacks(disk.complete(1))

  disk.repair()
  disk.open()
  disk.write({ record: { commit: 9 } as StorageRecord }, () => outcomes.push('9'))
  runCallbacks(disk.complete(1))
  assert.equal(outcomes, ['1 failed', '9'])

  disk.wipe()
  assert.is(disk.open(), null)
})

test('a write is not affected if the caller changes its array afterwards', () => {
  const { disk } = createDisk(1)
  const append = [{ chain: 1 }] as never[]

  disk.write({ append }, () => {})
  append.length = 0
  disk.complete(2)

  assert.is(disk.open()?.entries.length, 1)
})

test('DiskLife records all writes, how many completed, how many survived, and whether the disk was lost', () => {
  for (let seed = 0; seed < 20; seed++) {
    const diskLives: DiskLife[][] = []
    const { disk } = createDisk(5, seed, diskLives)

    disk.complete(2)
    disk.complete(1)
    disk.crash()
    const stored = disk.open()
    disk.wipe()

    const [first, second] = diskLives[0] ?? []
    assert.equal(
      first?.writes.map(({ record }) => record?.commit),
      [1, 2, 3, 4, 5],
    )

    // `done` has the total number of completed writes after each call of `complete`.
    assert.equal(first?.done, [2, 3])
    assert.is(first?.kept, stored?.record.commit)
    assert.equal({ ...second }, { writes: [], done: [], kept: 0, isLost: true })
  }
})

test('a write that fails but reaches the disk counts as surviving, and not as completed', () => {
  const kept = new Set<number | undefined>()

  for (let seed = 0; seed < 20; seed++) {
    const diskLives: DiskLife[][] = []
    const { disk } = createDisk(2, seed, diskLives)

    disk.isFull = true
    disk.complete(2)
    disk.crash()

    assert.equal(diskLives[0]?.[0]?.done, [])

    kept.add(diskLives[0]?.[0]?.kept)
  }

  assert.equal([...kept].sort(), [0, 1])
})

test.run()
