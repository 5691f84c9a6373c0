// When a replica stores a snapshot (R9.7). No test measures time: entries state how long they took.

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import type { ChunkEncoder } from '../../machine/data/chunk-encoder.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { beginning } from '../../model/entry.ts'
import { defaultReplicaLimits, defaultReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import { systemClock } from '../open/clock.ts'
import { openReplica } from '../open/open-replica.ts'
import { Compaction } from './compaction.ts'

const test = suite('compaction')

const megabyte = 1_000_000
const snapshotIndex = 1
const machineVersion = 1

function createCompaction(snapshotMb: number): Compaction {
  return new Compaction(snapshotIndex, snapshotMb * megabyte, machineVersion, 0)
}

function isDue(compaction: Compaction, nowMs = 0, logBytesMax = 2 * megabyte): boolean {
  const limits = { ...defaultReplicaLimits, logBytesMax }
  return compaction.isDue(limits, defaultReplicaTimeouts, nowMs, machineVersion)
}

/** Starts a snapshot at time 0, and encodes all of it. */
function startSnapshot(compaction: Compaction, snapshotMb: number): void {
  const encoder = { next: () => ({ bytes: new Uint8Array(snapshotMb * megabyte), isLast: true }) }
  compaction.start(beginning, encoder as unknown as ChunkEncoder, 0, machineVersion)
  compaction.encodeNextChunk(defaultReplicaLimits)
}

for (const { snapshotMb, logMbMax, bytes, applyMs, entries, limit } of [
  { snapshotMb: 0, logMbMax: 2, bytes: 1000, applyMs: 0, entries: 2000, limit: 'logBytesMax' },
  { snapshotMb: 1, logMbMax: 2, bytes: 10_000, applyMs: 1, entries: 200, limit: 'logBytesMax' },
  { snapshotMb: 20, logMbMax: 2, bytes: 100_000, applyMs: 1, entries: 200, limit: "the snapshot's size" },
  { snapshotMb: 0, logMbMax: 2, bytes: 100, applyMs: 4, entries: 125, limit: 'half a second' },
  { snapshotMb: 100, logMbMax: 2, bytes: 100, applyMs: 4, entries: 1000, limit: "the snapshot's cost" },
  { snapshotMb: 0, logMbMax: 100, bytes: 100, applyMs: 4, entries: 1000, limit: 'a raised logBytesMax' },
]) {
  test(`after a snapshot of ${snapshotMb} MB, ${limit} limits entries of ${bytes} bytes and ${applyMs} ms`, () => {
    const compaction = createCompaction(snapshotMb)

    compaction.recordApplied({ bytes: entries * bytes, applyMs: entries * applyMs }, machineVersion)
    assert.not(isDue(compaction, 0, logMbMax * megabyte))

    compaction.recordApplied({ bytes, applyMs }, machineVersion)
    assert.ok(isDue(compaction, 0, logMbMax * megabyte))
  })
}

test('an entry during which the process was paused for an hour causes only one snapshot', () => {
  const compaction = createCompaction(20)
  compaction.recordApplied({ bytes: 100, applyMs: 3_600_000 }, machineVersion)
  assert.ok(isDue(compaction))

  startSnapshot(compaction, 20)
  compaction.recordApplied({ bytes: 100, applyMs: 1 }, machineVersion)
  compaction.finish(0)

  assert.not(isDue(compaction))
})

test('slow entries keep the disk busy with snapshots for at most half of the time', () => {
  const compaction = createCompaction(20)

  startSnapshot(compaction, 20)
  compaction.recordApplied({ bytes: 100, applyMs: 9000 }, machineVersion)
  compaction.finish(10_000)

  assert.not(isDue(compaction, 19_999))
  assert.ok(isDue(compaction, 20_000))
})

test('a large log causes a snapshot even while the disk rests', () => {
  const compaction = createCompaction(20)

  startSnapshot(compaction, 20)
  compaction.recordApplied({ bytes: 21 * megabyte, applyMs: 0 }, machineVersion)
  compaction.finish(10_000)

  assert.ok(isDue(compaction, 10_000))
})

/** A group of one replica, whose every command takes 4 ms on a fake stopwatch. */
class SlowGroup {
  reducerCalls = 0
  readonly #disk = new MemoryDisk()

  open(logBytesMax = defaultReplicaLimits.logBytesMax) {
    const add = (state: { count: number }): void => {
      this.reducerCalls += 1
      state.count += 1
    }

    return openReplica({
      machine: defineMachine({ name: 'slow', version: 1, initial: () => ({ count: 0 }), reducers: { add } }),
      group: 'slow',
      transport: new MemoryNetwork({ nodes: [1] }).node(1),
      voters: [1],
      clock: { ...systemClock, stopwatchMs: () => this.reducerCalls * 4 },
      storage: this.#disk.open(),
      limits: { logBytesMax },
    })
  }

  /** Starts the replica, submits commands one at a time, and returns how many commands the start replayed. */
  async run(commands: number, logBytesMax?: number): Promise<number> {
    const callsBefore = this.reducerCalls
    await using replica = await this.open(logBytesMax)
    const replayed = this.reducerCalls - callsBefore

    for (let command = 0; command < commands; command++) await replica.submit.add()
    return replayed
  }
}

test('a restart replays few of many small commands that are slow to apply', async () => {
  const group = new SlowGroup()
  await group.run(1100)

  const replayed = await group.run(0)

  assert.ok(replayed < 150, `${replayed} commands were replayed`)
})

test('a slow replay counts toward the next snapshot', async () => {
  const group = new SlowGroup()
  await group.run(200, 2 ** 40)

  const replayed = [await group.run(10), await group.run(0)]

  assert.equal(replayed, [200, 10])
})

test.run()
