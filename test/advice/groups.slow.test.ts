// Follows the advice for replicas that have the same group name, but different histories.

import { cpSync, renameSync } from 'node:fs'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { match } from 'uvu/assert'
import { Hosts } from './hosts.test-support.ts'

const nodeids = [1, 2, 3]

/** Rows that make the group's log longer than that of node 1, so that the round chooses it (R6.2). */
const padding = Array.from({ length: 10 }, (_, index) => `${index}`)

/** Waits until a replica stops, and returns its error message. */
async function waitForStop(hosts: Hosts): Promise<string> {
  const error = await waitUntil(() =>
    nodeids.map((nodeid) => hosts.replica(nodeid).status.ended).find(Boolean),
  )
  return error.message
}

test('nodes that each listed only themselves join the chosen node, and become voters', async () => {
  await using hosts = new Hosts()
  hosts.network.partition([[1], [2], [3]])
  for (const nodeid of nodeids) {
    await hosts.start([nodeid], { voters: [nodeid] })
    await hosts.add(`from ${nodeid}`, [nodeid])
  }

  hosts.network.heal()
  await waitUntil(() => hosts.replica(2).status.conflict !== null)

  await hosts.reset([1, 3])
  await hosts.add('joined')
  await hosts.replica(2).admin.changeVoters({ add: [1, 3] })

  await hosts.stop([2])
  await hosts.assertRows(['from 2', 'joined'])
})

test('after a restore on two hosts, one of them is reset and joins the other', async () => {
  await using hosts = new Hosts()
  await hosts.start()
  await hosts.add('a')
  await hosts.stop()

  const file = await hosts.backUp(hosts.directory(1))
  hosts.moveAway()
  for (const nodeid of [1, 2]) await hosts.restore(file, nodeid)
  await hosts.start()
  await hosts.waitForObstacle(1, 'strangers')

  await hosts.stop([1])
  await hosts.backUp(hosts.directory(1))
  await hosts.reset([1])

  await hosts.assertRows(['a'])
})

test('empty voters between two groups continue with the group that the operator keeps', async () => {
  await using hosts = new Hosts([...nodeids, 4, 5], { voters: nodeids })
  for (const learner of [4, 5]) {
    await hosts.start(nodeids)
    await hosts.start([learner], { role: 'learner' })
    await hosts.add(`with ${learner}`)
    await hosts.stop()
    hosts.moveAway(nodeids)
  }

  await hosts.start([4, 5], { role: 'learner' })
  await hosts.start(nodeids)
  await hosts.waitForObstacle(1, 'groups')

  await hosts.reset([5], { role: 'learner' })

  // No voter has the data of the remaining group, so the status now advises a recovery.
  await hosts.waitForObstacle(1, 'bootstrap')
  const listed = { voters: [...nodeids, 4] }
  await hosts.stop()
  await hosts.start(nodeids, listed)
  await hosts.start([5], { ...listed, role: 'learner' })
  await hosts.recover(4, listed)

  await hosts.assertRows(['with 4'])
})

/** Node 1 returns with its old directory after all voters started a new group. */
async function meetOtherGroup(hosts: Hosts): Promise<void> {
  await hosts.start()
  await hosts.add('old')
  await hosts.stop()
  const [oldDirectory = ''] = hosts.moveAway()

  await hosts.start()
  await hosts.add('new')
  await hosts.stop([1])
  hosts.moveAway([1])
  renameSync(oldDirectory, hosts.directory(1))

  await hosts.start([1])
  match(await waitForStop(hosts), 'another group of the same name')
}

/** Node 1 returns after nodes 2 and 3 continued from old copies of their directories. */
async function meetOtherLog(hosts: Hosts): Promise<void> {
  await hosts.start()
  await Promise.all(nodeids.map((nodeid) => hosts.replica(nodeid).ready()))
  await hosts.stop()

  const copies = [2, 3].map((nodeid) => ({ directory: hosts.directory(nodeid), copy: hosts.unusedPath() }))
  for (const { directory, copy } of copies) cpSync(directory, copy, { recursive: true })

  await hosts.start()
  await hosts.add('old')
  await hosts.stop()
  hosts.moveAway([2, 3])
  for (const { directory, copy } of copies) renameSync(copy, directory)

  await hosts.start([2, 3])
  await hosts.add('new')
  for (const row of padding) await hosts.add(row)
  await hosts.start([1])
  match(await waitForStop(hosts), 'differ from those of the group')
}

const conflicts = [
  { reason: 'other-group', provoke: meetOtherGroup, groupRows: ['new'] },
  { reason: 'mismatch', provoke: meetOtherLog, groupRows: ['new', ...padding] },
]

for (const { reason, provoke, groupRows } of conflicts) {
  test(`${reason}: the stopped replica is reset to keep the data of the group`, async () => {
    await using hosts = new Hosts()
    await provoke(hosts)

    await hosts.reset([1])

    await hosts.assertRows(groupRows)
  })

  test(`${reason}: a restore keeps the data of the stopped replica`, async () => {
    await using hosts = new Hosts()
    await provoke(hosts)

    await hosts.stop()
    const file = await hosts.backUp(hosts.directory(1))
    hosts.moveAway()
    await hosts.restore(file)
    await hosts.start()

    await hosts.assertRows(['old'])
  })
}

test.run()
