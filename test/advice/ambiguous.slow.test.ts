// Follows the advice for `ambiguous` in docs/operations/incidents.md. "When a majority must wait" in
// docs/internals/safety.md explains this state.

import { setImmediate } from 'node:timers/promises'
import { defineService, openNode } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { defineRows, Hosts, quorate } from './hosts.test-support.ts'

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
  test(`force continues with the log that the operator names: node ${chosen}`, async () => {
    await using hosts = new Hosts()
    await splitLogs(hosts)

    await using first = await serve(hosts, 1)
    await using second = await serve(hosts, 2)
    const socket = hosts.unusedPath()
    await first.listenForOperator(socket)
    await waitUntil(() => first.replica.status.obstacle?.reason === 'ambiguous')

    await quorate('force', '--missing', '3', '--log-of', `${chosen}`, '--operator', socket)

    await first.replica.submit.add('later')
    for (const { replica } of [first, second]) {
      equal(await replica.read((state) => [...state.rows]), ['confirmed', `from ${chosen}`, 'later'])
    }
  })
}

test.run()
