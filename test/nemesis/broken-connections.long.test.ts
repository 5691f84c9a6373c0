// The faults depend on how the client opens its WebSockets. If that changes, they must not stop silently.

import { StoreClient } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { storeService } from '@quorate/store'
import { test } from 'uvu'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'
import { breakConnections, describeBreaks } from './broken-connections.ts'

test('connections break before, during and after a commit, and no put is applied twice', async () => {
  await using group = await DevGroup.open(storeService, { log: null, limits: { deadlineMs: hangLimitMs } })
  await using client = new StoreClient({ urls: [group.url(1)], deadlineMs: hangLimitMs })
  let puts = 0

  breakConnections()
  await waitUntil(async () => {
    // This condition would fail if a retried put were applied again.
    await client.put(`${++puts}`, '', { condition: 'absent' })
    // Continue until none of the three kinds of break has a count of 0.
    return !/\b0\b/.test(describeBreaks())
  }, describeBreaks)
})

test.run()
