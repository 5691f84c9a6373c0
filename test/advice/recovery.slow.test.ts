// Follows the procedures that use `quorate recover`, with the whole service. The procedures for `ambiguous`
// and for a changed reducer are in ambiguous.slow.test.ts and machines.slow.test.ts.

import { renameSync, rmSync } from 'node:fs'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { quorate } from './hosts.test-support.ts'
import { Services } from './services.test-support.ts'

/** Checks that `quorate log` finds a word in a directory. It prints the store's values as hex. */
async function assertLogged(directory: string, word: string): Promise<void> {
  match(await quorate('log', directory), new RegExp(`${word}|${Buffer.from(word).toString('hex')}`))
}

test('after the loss of a majority, the best survivor is recovered, and the other one is reset', async () => {
  await using services = await Services.open([1, 2, 3, 4, 5])
  await services.switchOff([1])
  await services.append(2, 'second')
  await services.node(2).replica.barrier()
  await services.switchOff([3, 4, 5])
  await services.start([1])

  await services.expectCheck(1, /^rejected: .*Node 2 has more data/)
  await services.recover(2)
  await services.waitForObstacle(1, 'replaced')
  await services.expectCheck(1, /^rejected: .*quorate reset/)
  await services.reset(1)
  await services.assertWorks('first second')

  // New hosts replace the lost ones.
  for (const nodeid of [3, 4, 5]) rmSync(services.directory(nodeid), { recursive: true })
  await services.start([3, 4, 5])
  await services.waitUntilHealthy()
  await services.switchOff([2])
  await services.assertWorks('first second PROBE')
})

test('if most disks are empty, the node with data is recovered, and nothing else is needed', async () => {
  await using services = await Services.open([1, 2, 3])
  await services.switchOff([3])
  await services.append(1, 'lost')
  await services.switchOff([1, 2])
  for (const nodeid of [1, 2]) rmSync(services.directory(nodeid), { recursive: true })
  await services.start([1, 2, 3])

  await services.waitForObstacle(3, 'lost-data')
  await services.expectCheck(1, /^rejected: .*does not have the group's data/)
  await services.recover(3)

  // Node 3 never saw the last revision and fencing token, and must still exceed them.
  await services.waitUntilHealthy()
  await services.assertWorks('first')
})

test('old hosts that return are reset, and do not disturb the recovered group before that', async () => {
  await using services = await Services.open([1, 2, 3])
  await services.switchOff([2, 3])
  await services.recover(1)
  await services.append(1, 'second')

  await services.start([2, 3])
  for (const nodeid of [2, 3]) await services.waitForObstacle(nodeid, 'replaced')
  await services.assertWorks('first second', [1])
  equal(services.status(1).voters.nodeids, [1])

  for (const nodeid of [2, 3]) await services.reset(nodeid)
  await services.waitUntilHealthy()
  await services.switchOff([1])
  await services.assertWorks('first second PROBE')
})

test('a node without a vote that returns with the old data does not block three intact voters', async () => {
  await using services = await Services.open([1, 2, 3, 4], { voters: [1, 2, 3] })
  await services.start([4])
  await services.waitUntilHealthy()

  // Node 4 has the longest log of the old group.
  await services.switchOff([1])
  await services.append(4, 'lost')
  await services.switchOff([2, 3, 4])
  await services.start([1])
  await services.recover(1)
  for (const nodeid of [2, 3]) await services.reset(nodeid)
  await services.waitUntilHealthy()
  await services.append(2, 'confirmed')

  await services.start([4])
  await services.waitForObstacle(4, 'replaced')
  await services.assertWorks('first confirmed', [1, 2, 3])

  // The voters must also get through a round of their own beside it.
  await services.stop([1, 2, 3])
  await services.start([1, 2, 3])
  await services.assertWorks('first confirmed PROBE', [1, 2, 3])
  for (const nodeid of [1, 2, 3, 4]) await services.expectCheck(nodeid, /^rejected/)

  await assertLogged(await services.reset(4), 'lost')
  await services.assertWorks('first confirmed PROBE PROBE')
})

/** Node 1 is recovered, and dies. Nodes 2 and 3 never hear of that, and continue the old group. */
async function abandonRecoveredHost(services: Services): Promise<void> {
  await services.switchOff([2, 3])
  await services.recover(1)
  await services.switchOff([1])

  await services.start([2, 3])
  await services.append(2, 'second')
}

test('a recovered host that was abandoned is reset before it returns', async () => {
  await using services = await Services.open([1, 2, 3])
  await abandonRecoveredHost(services)

  await services.reset(1)

  await services.waitUntilHealthy()
  await services.assertWorks('first second')
})

test('if the wrong side serves, the right side is recovered without checks, and all others are reset', async () => {
  await using services = await Services.open([1, 2, 3])
  await abandonRecoveredHost(services)
  await services.start([1])
  for (const nodeid of [2, 3]) await services.waitForObstacle(nodeid, 'replaced')
  await services.append(1, 'wrong')

  await services.expectCheck(2, /^rejected/)
  await services.recoverUnchecked(2)
  await services.waitForObstacle(1, 'replaced')
  await assertLogged(await services.reset(1), 'wrong')
  await services.reset(3)

  await services.waitUntilHealthy()
  await services.assertWorks('first second')
})

test('one of two hosts is recovered once Corosync has a quorum, and the other is reset when it returns', async () => {
  // The third host runs no service, and stands for whatever gives Corosync its quorum back.
  await using services = await Services.open([1, 2, 3], { policy: 'votequorum', voters: [1, 2] })
  await services.switchOff([1, 2, 3])
  await services.start([1])
  await services.expectCheck(1, /^rejected: .*Corosync has no quorum/)

  services.network.restartNode(3)
  await services.recover(1)
  await services.assertWorks('first')

  await services.start([2])
  await services.waitForObstacle(2, 'replaced')
  await services.append(1, 'second')
  await services.reset(2)
  await services.waitUntilHealthy()

  // Node 2 has kept its vote, so it can continue alone.
  await services.stop([1])
  await services.assertWorks('first PROBE second')
})

test('with votequorum, a recovery changes the voters', async () => {
  await using services = await Services.open([1, 2, 3], { policy: 'votequorum', voters: [1, 2] })
  services.nodeList = [1, 2, 3]
  await services.expectCheck(1, /^rejected: .*First stop the service on node 2/, [1, 2, 3])
  await services.expectCheck(1, /^bad-request: .*must be a voter/, [2, 3])

  await services.stop([2])
  await services.append(1, 'second')
  await services.expectCheck(1, /^rejected: .*The group works/)
  await services.recover(1, [1, 2, 3])
  await services.reset(2)
  await services.start([3])

  await services.waitUntilHealthy()
  is(services.status(3).voters.policy, 'votequorum')
  await services.stop([1])
  await services.assertWorks('first second')
})

test('two hosts without their volumes wait, and mounting the volumes recovers everything', async () => {
  await using services = await Services.open([1, 2, 3])
  const volume = (nodeid: number): string => `${services.directory(nodeid)}.volume`
  await services.switchOff([3])
  await services.append(1, 'second')
  await services.switchOff([1, 2])
  for (const nodeid of [1, 2]) renameSync(services.directory(nodeid), volume(nodeid))

  await services.start([1, 2, 3])
  await services.waitForObstacle(3, 'lost-data')

  await services.stop([1, 2])
  for (const nodeid of [1, 2]) {
    rmSync(services.directory(nodeid), { recursive: true })
    renameSync(volume(nodeid), services.directory(nodeid))
  }
  await services.start([1, 2])

  await services.waitUntilHealthy()
  await services.assertWorks('first second')
})

test.run()
