// When a replica stores a snapshot (R9.7).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { defaultReplicaLimits, defaultReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import { Compaction } from './compaction.ts'

const test = suite('compaction')

const mebibyte = 2 ** 20

for (const [snapshotMib, logMib] of [
  [0, 2],
  [8, 2],
  [20, 5],
] as const) {
  test(`after a snapshot of ${snapshotMib} MiB, the next one is due once the log exceeds ${logMib} MiB`, () => {
    const compaction = new Compaction(1, snapshotMib * mebibyte, 1, 0)
    const isDue = () => compaction.isDue(defaultReplicaLimits, defaultReplicaTimeouts, 0, 1)

    compaction.recordApplied(logMib * mebibyte, 1)
    assert.not(isDue())

    compaction.recordApplied(1, 1)
    assert.ok(isDue())
  })
}

test.run()
