// Messages that Corosync skips when the ring changes. The facts F1 to F10 are defined in
// docs/internals/corosync.md, which also lists their evidence.

import { CorosyncCluster } from '@quorate/testkit'
import { equal, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import {
  type CpgProgram,
  eventsOf,
  joinGroup,
  startCpg,
  transcript,
  waitForLines,
} from '../support/programs/cpg-client.ts'
import { loseAtNode3, startGapCluster } from '../support/unequal-gap.ts'

const test = clusterTest('gaps')

const group = 'gaps'

/** Starts a member on each of three nodes. Their transcripts start after the last join. */
async function startMembers(cluster: CorosyncCluster): Promise<[CpgProgram, CpgProgram, CpgProgram]> {
  const start = (nodeid: number) => startCpg(cluster.node(nodeid))
  const members = await Promise.all([start(1), start(2), start(3)])
  for (const member of members) await joinGroup(member, group)

  for (const member of members) {
    await waitForLines(member, group, ['confchg 1 2 3 +3 JOIN'])
    member.events.length = 0
  }

  return members
}

async function send(sender: CpgProgram, message: string): Promise<void> {
  ok(await sender.call('mcast', group, message), 'the daemon accepts the message')
}

test('after a gap, an isolated node delivers only its own messages, and its response follows the confchg', async () => {
  await using cluster = await startGapCluster()
  const [one, , three] = await startMembers(cluster)
  await three.call('respondOn', group, 'own', 'response')

  // Node 3 still receives the token and short messages.
  const mtuBytes = 400
  await cluster.setMtu(3, mtuBytes)
  await one.call('mcastLength', group, 2 * mtuBytes)
  await one.waitFor('the long message', (events) => events.length > 0)

  await send(one, 'foreign')
  await waitForLines(one, group, ['foreign'])
  await send(three, 'own')
  await waitForLines(one, group, ['own'])
  equal(transcript(three, group), [], 'a node skips nothing while its ring lasts')

  await cluster.partition([[1, 2], [3]])
  // Skip the first line, which is the long message.
  const majority = await waitForLines(one, group, ['totem 1 2'], 1)
  const minority = await waitForLines(three, group, ['totem 3', 'response'])

  equal(majority, ['foreign', 'own', 'confchg 1 2 -3 NODEDOWN', 'totem 1 2'])
  equal(minority, ['own', 'confchg 3 -1 NODEDOWN -2 NODEDOWN', 'totem 3', 'response'])
})

test('two nodes that stay together can have different gaps', async () => {
  await using cluster = await startGapCluster()
  const [one, two, three] = await startMembers(cluster)
  await three.call('respondOn', group, 'later', 'response')

  await loseAtNode3(cluster, {
    send: () => send(one, 'lost'),
    waitForDelivery: () => waitForLines(two, group, ['lost']),
  })
  await send(two, 'later')
  await waitForLines(two, group, ['later'])
  await cluster.node(1).daemon.kill('SIGKILL')

  const common = ['later', 'confchg 2 3 -1 NODEDOWN', 'totem 2 3', 'response']
  equal(await waitForLines(two, group, ['response']), ['lost', ...common])
  equal(await waitForLines(three, group, ['response']), common)
})

test('a gap can hide the confchg of a process', async () => {
  await using cluster = await startGapCluster()
  const [one, two, three] = await startMembers(cluster)

  await loseAtNode3(cluster, {
    send: () => one.call('leave', group),
    waitForDelivery: () => waitForLines(two, group, ['confchg 2 3 -1 LEAVE']),
  })
  await send(two, 'later')
  await waitForLines(two, group, ['later'])
  await cluster.node(1).daemon.kill('SIGKILL')

  equal(await waitForLines(two, group, ['totem 2 3']), ['confchg 2 3 -1 LEAVE', 'later', 'totem 2 3'])
  equal(await waitForLines(three, group, ['totem 2 3']), ['later', 'confchg 2 3 -1 NODEDOWN', 'totem 2 3'])
})

/** Returns the messages that a member delivered in its current ring. */
function listCurrentMessages(member: CpgProgram): string[] {
  const lines = transcript(member, group)
  const ringIndex = lines.findLastIndex((line) => line.startsWith('totem'))
  return lines.slice(ringIndex + 1).map((line) => line.trim())
}

test('after a merge, a member can miss the first messages of a sender, but no later ones', async () => {
  // With one small fragment per rotation, the merge almost always interrupts a message.
  await using cluster = await CorosyncCluster.start({
    nodes: 3,
    tokenMs: 3000,
    realtime: false,
    configure: (conf) => conf.set('totem.max_messages', 1).set('totem.netmtu', 1500),
  })
  const members = await startMembers(cluster)
  const [one, two, three] = members
  const messageBytes = 100_000

  const attemptsMax = 10
  for (let attempt = 1; attempt <= attemptsMax; attempt++) {
    await cluster.partition([[1, 2], [3]])
    await cluster.waitForRing([1, 2])
    await waitForLines(three, group, ['totem 3'])

    await one.call('stream', group, 'm', messageBytes)
    await cluster.heal()
    await waitForLines(three, group, ['totem 1 2 3'])
    await one.call('stopStream', group)
    await two.waitFor('the whole stream', () => {
      return eventsOf(two, 'deliver', group).length === eventsOf(one, 'sent', group).length
    })

    await send(one, 'next')
    await send(one, 'end')
    for (const member of members) await waitForLines(member, group, ['end'])

    const complete = listCurrentMessages(two)
    const received = listCurrentMessages(three)
    // Node 3 must have received a suffix of node 2's messages. A shorter suffix shows the fact.
    equal(received, complete.slice(-received.length))
    if (received.length < complete.length) return

    for (const member of members) member.events.length = 0
  }

  throw new Error(`Node 3 missed no message in ${attemptsMax} merges.`)
})

test.run()
