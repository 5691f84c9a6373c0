// Follows the advice for `ambiguous` in docs/operate/incidents.md. "When a majority must wait" in
// docs/internals/safety.md explains this state. The last test covers survivors whose logs differ only in length.

import { cpSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { defineService, openNode } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { hangLimitMs, waitForValue, waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { checkRecovery, defineRows, Hosts, quorate } from './hosts.test-support.ts'

/** The rows that nodes 1 and 2 append. The operator may also choose the shorter log. */
const listOwnRows = (nodeid: number): string[] => (nodeid === 1 ? ['from 1'] : ['from 2', 'more'])

/** The network fails while nodes 1 and 2 append different rows at the same index. All nodes then stop. */
async function splitLogs(hosts: Hosts): Promise<void> {
  await hosts.start()
  await hosts.add('confirmed')

  for (const nodeid of [1, 2, 3]) hosts.network.withhold(nodeid)
  const writes = Promise.allSettled(
    [1, 2].flatMap((nodeid) => listOwnRows(nodeid).map((row) => hosts.replica(nodeid).submit.add(row))),
  )
  await setImmediate()

  hosts.network.drain()
  hosts.network.partition([[1], [2], [3]])
  for (const nodeid of [1, 2]) await hosts.waitForObstacle(nodeid, 'no-quorum')

  await hosts.stop()
  await writes
  hosts.network.heal()
}

async function serve(hosts: Hosts, nodeid: number, voters = [1, 2, 3]) {
  const node = await openNode(defineService({ machine: defineRows() }), {
    group: 'rows',
    voters,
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

    await hosts.assertRows(['confirmed', ...listOwnRows(chosen)])
  })
}

/**
 * Leaves nodes 1 and 2 as a power failure would, if only node 2 received the last write. Both know the same
 * commit index, which reaches the disk later than the entries.
 */
async function losePowerAfterWrite(hosts: Hosts): Promise<void> {
  const copyDirectory = (nodeid: number): string => {
    const copy = hosts.unusedPath()
    cpSync(join(hosts.directory(nodeid), 'storage'), join(copy, 'storage'), { recursive: true })
    return copy
  }

  // Without nodes 4 and 5, node 2 stores each write before it is confirmed.
  await hosts.start()
  await hosts.add('first')
  await hosts.stop([4, 5])

  // A change to the metadata makes the nodes store their commit index (R10.10).
  await hosts.replica(2).metadata.update('key', () => 'value')

  const behind = await waitUntil(async () => {
    const copy = copyDirectory(1)
    const { record } = JSON.parse(await quorate('inspect', copy, '--json'))
    return record.commit === hosts.replica(2).status.applied && copy
  })
  await hosts.replica(2).submit.add('confirmed')
  const ahead = copyDirectory(2)

  await hosts.stop()
  hosts.moveAway([1, 2])
  renameSync(behind, hosts.directory(1))
  renameSync(ahead, hosts.directory(2))
}

test('the check names the survivor that has stored a confirmed write, even if it has not applied it', async () => {
  const voters = [1, 2, 3, 4, 5]
  await using hosts = new Hosts(voters)
  await losePowerAfterWrite(hosts)

  {
    await using first = await serve(hosts, 1, voters)
    await using second = await serve(hosts, 2, voters)
    const sockets = [hosts.unusedPath(), hosts.unusedPath()] as const
    await first.listenForOperator(sockets[0])
    await second.listenForOperator(sockets[1])

    await waitForValue(() => checkRecovery(sockets[1]), /^allowed/)
    is(first.replica.status.applied, second.replica.status.applied)
    await waitForValue(() => checkRecovery(sockets[0]), /^allowed: node 2 has entries up to/)
  }

  await hosts.recover(2)
  await hosts.reset([1])
  await hosts.assertRows(['first', 'confirmed'])
})

test.run()
