// Needs its own process: the system's clock keeps the suspends that it has seen.

import assert from 'node:assert/strict'
import { MemoryNetwork, openReplica } from '@quorate/core'
import { ShiftedClocks } from '@quorate/test-support/shifted-clocks'
import { test } from 'uvu'
import { machine } from './lock-service/machine.ts'
import { withLock } from './lock-service/with-lock.ts'

test('a holder that wakes from a suspend has lost the lock', async () => {
  using clocks = new ShiftedClocks()
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  await using replica = await openReplica({ machine, group: 'locks', transport })

  const work = withLock(replica, 'backup', async ({ signal }) => {
    clocks.suspend(3_600_000)
    assert.ok(signal.aborted)
  })

  await assert.rejects(work, /could not be renewed in time/)
})

test.run()
