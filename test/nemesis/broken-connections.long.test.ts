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
    await client.put(`${++puts}`, '', { condition: 'absent' })
    return !/\b0\b/.test(describeBreaks())
  }, describeBreaks)
})

test.run()
