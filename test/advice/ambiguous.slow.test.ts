// Follows the advice for `ambiguous` in docs/operations/incidents.md. "When a majority must wait" in
// docs/internals/safety.md explains this state.

import { setImmediate } from 'node:timers/promises'
import { defineService, openNode } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { hangLimitMs, waitForValue, waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { checkRecovery, defineRows, Hosts } from './hosts.test-support.ts'

/** The network fails while nodes 1 and 2 append different rows at the same index. All nodes then stop. */
async function splitLogs(hosts: Hosts): Promise<void> {
  await hosts.start()
  await hosts.add('confirmed')

  for (const nodeid of [1, 2, 3]) hosts.network.withhold(nodeid)
  const writes = Promise.allSettled(
    [1, 2].map((nodeid) => hosts.replica(nodeid).submit.add(`from ${nodeid}`)),
  )
  await setImmediate()

  hosts.network.drain()
  hosts.network.partition([[1], [2], [3]])
  for (const nodeid of [1, 2]) await hosts.waitForObstacle(nodeid, 'no-quorum')

  await hosts.stop()
  await writes
  hosts.network.heal()
}

async function serve(hosts: Hosts, nodeid: number) {
  const node = await openNode(defineService({ machine: defineRows() }), {
    group: 'rows',
    voters: [1, 2, 3],
    transport: hosts.network.node(nodeid),
    storage: await openStorage({ path: hosts.directory(nodeid) }),
    limits: { deadlineMs: hangLimitMs },
    log: null,
  })
  return { ...node, [Symbol.asyncDispose]: node.close }
}

for (const chosen of [1, 2]) {
  test(`the group is recovered from the log that the operator chooses: node ${chosen}`, async () => {
    await using hosts = new Hosts()
    await splitLogs(hosts)

    {
      await using first = await serve(hosts, 1)
      await using second = await serve(hosts, 2)
      const node = chosen === 1 ? first : second
      const socket = hosts.unusedPath()
      await node.listenForOperator(socket)

      await waitUntil(() => node.replica.status.obstacle?.reason === 'ambiguous')
      await waitForValue(() => checkRecovery(socket), /^allowed/)
    }

    const other = chosen === 1 ? 2 : 1
    await hosts.start([other])
    await hosts.recover(chosen)
    await hosts.waitForObstacle(other, 'replaced')
    await hosts.reset([other])

    await hosts.assertRows(['confirmed', `from ${chosen}`])
  })
}

test.run()
