// Corosync's delivery guarantees, and their limits. "A member delivers a message" means that
// it receives the message from Corosync. Each test shows one fact.
//
// facts-gaps.long.test.ts covers the messages that are lost when the ring changes.

import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import {
  type CpgEvent,
  type CpgProgram,
  eventsOf,
  joinGroup,
  startCpg,
  transcript,
  waitForLines,
} from '../support/programs/cpg-client.ts'

const test = clusterTest('delivery')

let cluster: CorosyncCluster
let clients: CpgProgram[]

const client = (nodeid: number): CpgProgram => clients[nodeid - 1] as CpgProgram
const allNodes = [1, 2, 3]
const tokenMs = 1000

const deliveredMessages = (nodeid: number, group: string): string[] =>
  eventsOf(client(nodeid), 'deliver', group).map(({ text }) => text)

async function joinAll(group: string): Promise<void> {
  for (const nodeid of allNodes) await joinGroup(client(nodeid), group)
  await waitForLines(client(1), group, ['confchg 1 2 3 +3 JOIN'])
}

const findEventIndex = (nodeid: number, matches: (event: CpgEvent) => boolean, from = 0): number =>
  client(nodeid).events.findIndex((event, i) => i >= from && matches(event))

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 3, tokenMs })
  clients = await Promise.all(cluster.nodes.map(startCpg))
})

test('all members deliver the messages of all senders in the same order', async () => {
  await joinAll('order')
  // Each node sends 1,000 messages. The last argument is their length in bytes.
  await Promise.all(allNodes.map((nodeid) => client(nodeid).call('flood', 'order', 1000, 10 + nodeid)))
  for (const nodeid of allNodes) {
    await client(nodeid).waitFor('all messages', () => deliveredMessages(nodeid, 'order').length === 3000)
  }

  const order = (nodeid: number): string[] =>
    eventsOf(client(nodeid), 'deliver', 'order').map(({ from, text }) => `${from.nodeid} ${text.trim()}`)
  equal(order(2), order(1))
  equal(order(3), order(1))
})

test('a message that was accepted in one view can be ordered in a later one', async () => {
  await joinAll('later')
  const from = client(1).events.length

  await client(1).call('stream', 'later', 'm')
  await cluster.node(3).daemon.kill('SIGKILL')
  await waitForLines(client(1), 'later', ['totem 1 2'])
  await client(1).call('stopStream', 'later')

  const ringIndex = findEventIndex(1, (event) => event.type === 'totem' && event.name === 'later', from)
  const sentBefore = client(1).events.slice(from, ringIndex)
  const accepted = sentBefore.flatMap((event) => (event.type === 'sent' ? [event.text] : []))
  const last = accepted.at(-1) ?? ''
  await Promise.all([1, 2].map((nodeid) => waitForLines(client(nodeid), 'later', [last])))

  const deliveryIndex = findEventIndex(1, (event) => event.type === 'deliver' && event.text === last)
  ok(
    deliveryIndex > ringIndex,
    `${last} was delivered as event ${deliveryIndex}, the ring came as event ${ringIndex}`,
  )

  const one = deliveredMessages(1, 'later')
  const two = deliveredMessages(2, 'later')
  // Either node may be ahead, so compare only their common prefix.
  equal(one.slice(0, two.length), two.slice(0, one.length))
})

test('a disconnected node still delivers its own messages, which no peer ever receives', async () => {
  await cluster.node(3).daemon.start()
  await cluster.waitForRing(allNodes)
  clients[2] = await startCpg(cluster.node(3))
  await joinAll('split')

  await cluster.partition([[1, 2], [3]])
  await waitForLines(client(3), 'split', ['totem 3'])
  await client(3).call('mcast', 'split', 'of the minority')
  await client(1).call('mcast', 'split', 'of the majority')
  await waitForLines(client(3), 'split', ['of the minority'])
  await waitForLines(client(2), 'split', ['of the majority'])

  await cluster.heal()
  await Promise.all(allNodes.map((nodeid) => client(nodeid).waitFor('the merge', () => hasMerged(nodeid))))
  await client(1).call('mcast', 'split', 'after the merge')
  await Promise.all(allNodes.map((nodeid) => waitForLines(client(nodeid), 'split', ['after the merge'])))

  equal(deliveredMessages(1, 'split'), ['of the majority', 'after the merge'])
  equal(deliveredMessages(3, 'split'), ['of the minority', 'after the merge'])
})

/** Returns whether the last ring that the node reported contains all three nodes. */
function hasMerged(nodeid: number): boolean {
  return eventsOf(client(nodeid), 'totem', 'split').at(-1)?.nodeids.length === 3
}

/** Number of messages sent to a daemon while it is paused. Its socket has room for about seventy. */
const messagesWhilePaused = 60

/** Sets how long node 3's daemon waits for the token before it leaves its ring. */
async function setTokenMs(timeoutMs: number): Promise<void> {
  await cluster.node(3).exec('corosync-cmapctl', ['-s', 'totem.token', 'u32', `${timeoutMs}`])
}

/**
 * Pauses and resumes node 3's daemon while messages of `group` are in flight. Returns the messages
 * that node 3 delivered before it reported a new ring, and those that its peers received.
 */
async function pauseAndContinue(group: string): Promise<{ early: string[]; atPeers: string[] }> {
  await joinAll(group)
  await client(3).call('openQuorum', group)
  await client(3).call('track', group)
  await waitForLines(client(3), group, ['quorum 1 2 3 yes'])
  const from = transcript(client(3), group).length

  await cluster.node(3).daemon.kill('SIGSTOP')
  await client(3).call('flood', group, messagesWhilePaused, 10)
  await waitForLines(client(1), group, ['totem 1 2'])

  await cluster.node(3).daemon.kill('SIGCONT')
  await client(3).waitFor(
    'its own messages',
    () => deliveredMessages(3, group).length === messagesWhilePaused,
  )
  const lines = await waitForLines(client(3), group, ['totem 1 2 3'], from)
  await client(3).call('mcast', group, 'end')
  await Promise.all([1, 2].map((nodeid) => waitForLines(client(nodeid), group, ['end'])))

  const early = lines.slice(
    0,
    lines.findIndex((line) => /^(confchg|quorum|nodelist|totem)/.test(line)),
  )
  return { early, atPeers: [...deliveredMessages(1, group), ...deliveredMessages(2, group)] }
}

test('after a pause, a daemon can deliver messages that its peers lack, and only then report a new ring', async () => {
  // With the usual timeout of 1 s, the token would normally be overdue when the daemon resumes, and the
  // daemon would leave its ring immediately.
  await setTokenMs(20_000)

  // Chance decides whether the daemon first handles its clients' messages or those of the other nodes. The
  // first or second attempt usually succeeds, but a busy host may need more.
  const attemptsMax = 30

  for (let attempt = 1; attempt <= attemptsMax; attempt++) {
    const { early, atPeers } = await pauseAndContinue(`paused ${attempt}`)
    equal(
      atPeers.filter((text) => early.includes(text)),
      [],
    )
    if (early.length > 0) return setTokenMs(tokenMs)
  }

  throw new Error(`In ${attemptsMax} attempts, node 3 delivered no message before it reported a new ring.`)
})

test('CPG_TYPE_SAFE guarantees no more than AGREED: a disconnected node delivers such messages, too', async () => {
  await joinAll('safe')
  await cluster.partition([[1, 2], [3]])

  is(await client(3).call('mcast', 'safe', 'not safe', 'SAFE'), true)

  await waitForLines(client(3), 'safe', ['not safe'])
})

test.after(() => cluster?.close())

test.run()
