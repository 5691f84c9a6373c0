// When a replica stores a snapshot (R9.7).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { defaultReplicaLimits, defaultReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import { Compaction } from './compaction.ts'

const test = suite('compaction')

const mebibyte = 2 ** 20
const snapshotIndex = 1
const machineVersion = 1
const nowMs = 0

// The log may grow to a quarter of the last snapshot or to `logBytesMax` (2 MiB), whichever is larger.
for (const [snapshotMib, logMib] of [
  [0, 2],
  [8, 2],
  [20, 5],
] as const) {
  test(`after a snapshot of ${snapshotMib} MiB, the next one is due once the log exceeds ${logMib} MiB`, () => {
    const compaction = new Compaction(snapshotIndex, snapshotMib * mebibyte, machineVersion, nowMs)
    const isDue = () => compaction.isDue(defaultReplicaLimits, defaultReplicaTimeouts, nowMs, machineVersion)

    compaction.recordApplied(logMib * mebibyte, machineVersion)
    assert.not(isDue())

    compaction.recordApplied(1, machineVersion)
    assert.ok(isDue())
  })
}

test.run()
