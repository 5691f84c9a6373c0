// When a replica stores a snapshot (R9.7).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { ChunkEncoder } from '../../machine/data/chunk-encoder.ts'
import { beginning, type CommandsBody } from '../../model/entry.ts'
import { defaultReplicaLimits, defaultReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import { Compaction, measureEntry } from './compaction.ts'

const test = suite('compaction')

const mebibyte = 2 ** 20
const snapshotIndex = 1
const machineVersion = 1
const nowMs = 0

/** Applies commands of one size until a snapshot is due, and returns the size of the log at that point. */
function findDueLogMib(snapshotMib: number, commandBytes: number): number {
  const compaction = new Compaction(snapshotIndex, snapshotMib * mebibyte, machineVersion, nowMs)

  while (!compaction.isDue(defaultReplicaLimits, defaultReplicaTimeouts, nowMs, machineVersion)) {
    compaction.recordApplied({ bytes: commandBytes, commands: 1 }, machineVersion)
  }

  // The last command has exceeded the limit.
  return (compaction.logBytes - commandBytes) / mebibyte
}

for (const { snapshotMib, commandBytes, logMib, limit } of [
  { snapshotMib: 0, commandBytes: 128, logMib: 2, limit: 'logBytesMax' },
  { snapshotMib: 1, commandBytes: 16_384, logMib: 2, limit: 'logBytesMax' },
  { snapshotMib: 8, commandBytes: 128, logMib: 2, limit: 'logBytesMax' },
  { snapshotMib: 20, commandBytes: 128, logMib: 5, limit: 'a quarter of the snapshot' },
  { snapshotMib: 20, commandBytes: 512, logMib: 5, limit: 'a quarter of the snapshot' },
  { snapshotMib: 20, commandBytes: 1024, logMib: 10, limit: 'the number of commands' },
  { snapshotMib: 20, commandBytes: 2048, logMib: 20, limit: 'the size of the snapshot' },
  { snapshotMib: 20, commandBytes: 16_384, logMib: 20, limit: 'the size of the snapshot' },
]) {
  test(`after a snapshot of ${snapshotMib} MiB, ${limit} limits a log of ${commandBytes}-byte commands`, () => {
    assert.is(findDueLogMib(snapshotMib, commandBytes), logMib)
  })
}

test('commands that a snapshot covers no longer count toward the next one', () => {
  const snapshotBytes = 20 * mebibyte
  const compaction = new Compaction(snapshotIndex, snapshotBytes, machineVersion, nowMs)
  compaction.recordApplied({ bytes: 6 * mebibyte, commands: 100_000 }, machineVersion)

  const encoder = { next: () => ({ bytes: new Uint8Array(snapshotBytes), isLast: true }) }
  compaction.start(beginning, encoder as unknown as ChunkEncoder, nowMs, machineVersion)
  compaction.encodeNextChunk(defaultReplicaLimits)
  compaction.recordApplied({ bytes: 6 * mebibyte, commands: 100 }, machineVersion)
  compaction.finish()

  assert.not(compaction.isDue(defaultReplicaLimits, defaultReplicaTimeouts, nowMs, machineVersion))
})

test('an entry counts as all of its commands, and a tick counts as one', () => {
  const payload = new Uint8Array(100)
  const batch = { type: 'commands', count: 7 } as CommandsBody

  assert.equal(measureEntry({ body: batch, payload }), { bytes: 100, commands: 7 })
  assert.equal(measureEntry({ body: { type: 'tick', timeMs: 0 }, payload }), { bytes: 100, commands: 1 })
})

test.run()
