// libquorum and libvotequorum on two real daemons with `two_node` and `wait_for_all`. The cluster becomes
// quorate when both nodes have met, and stays quorate if one of them fails.

import type { VoteQuorumInfo } from '@quorate/cpg-transport'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import {
  type CpgProgram,
  eventsOf,
  failureOf,
  startCpg,
  transcript,
  waitForLines,
} from '../support/programs/cpg-client.ts'
import { Remote } from '../support/remote.ts'

const test = clusterTest('libquorum and libvotequorum')

let cluster: CorosyncCluster
let client: CpgProgram
let votes: Remote<never>

const info = (nodeid?: number): Promise<VoteQuorumInfo> => votes.call('info', nodeid)
const enabledFlags = ({ flags }: VoteQuorumInfo): string[] =>
  Object.entries(flags)
    .filter(([, set]) => set)
    .map(([flag]) => flag)

test.before(async () => {
  cluster = await CorosyncCluster.start({
    nodes: 2,
    daemons: [1],
    quorum: { twoNode: true, waitForAll: true },
  })

  client = await startCpg(cluster.node(1))
  votes = await Remote.start(cluster.node(1), 'votequorum')
  await client.call('openQuorum', 'q')
  await votes.call('open')
})

test('the first of two nodes is not quorate if the cluster waits for all', async () => {
  is(await client.call('getQuorum', 'q', 'quorate'), false)
})

test('quorum_model_initialize reports that a provider is configured', async () => {
  is(await client.call('getQuorum', 'q', 'type'), 'set')
  // Descriptors 0 to 2 are the standard streams.
  ok((await client.call<number>('getQuorum', 'q', 'fd')) > 2)
})

test('quorum_context_set and quorum_context_get keep all 64 bits', async () => {
  is(await client.call('getQuorum', 'q', 'context'), 0n)

  await client.call('setQuorumContext', 'q', 0xfedc_ba98_7654_3210n)
  is(await client.call('getQuorum', 'q', 'context'), 0xfedc_ba98_7654_3210n)
})

test('votequorum_getinfo reports one vote of two while the node waits for the other', async () => {
  const alone = await info()

  equal(
    [alone.nodeid, alone.state, alone.votes, alone.expectedVotes, alone.highestExpected, alone.totalVotes],
    [1, 'MEMBER', 1, 2, 2, 1],
  )
  // With `two_node`, one vote is a quorum. Only `wait_for_all` holds this node back.
  is(alone.quorum, 1)
  equal(enabledFlags(alone), ['twoNode', 'waitForAll'])
  equal([alone.qdeviceName, alone.qdeviceVotes], ['', 0])
})

test('a handle reports nothing before quorum_trackstart', async () => {
  equal(transcript(client, 'q'), [])
})

test('quorum_trackstart immediately reports the current state and its ring', async () => {
  await client.call('track', 'q')
  // A `quorum` line lists the members, and then whether they are quorate.
  await waitForLines(client, 'q', ['quorum 1 no', 'nodelist'])

  equal(eventsOf(client, 'quorum', 'q')[0]?.ring.nodeid, 1)
  equal(eventsOf(client, 'nodelist', 'q')[0]?.members, [1])
})

test('both nodes together are quorate', async () => {
  await cluster.node(2).daemon.start()
  await waitForLines(client, 'q', ['quorum 1 2 yes'])
  is(await client.call('getQuorum', 'q', 'quorate'), true)
  equal(eventsOf(client, 'nodelist', 'q').at(-1)?.joined, [2])

  const both = await info()
  equal([both.totalVotes, both.quorum], [2, 1])
  equal(enabledFlags(both), ['twoNode', 'quorate', 'waitForAll'])
})

test('votequorum_getinfo returns the data of another node, and fails for one that was never seen', async () => {
  const other = await info(2)
  equal([other.nodeid, other.state, other.votes], [2, 'MEMBER', 1])
  is((await failureOf(info(9))).code, 'CS_ERR_NOT_EXIST')
})

test('quorum_trackstop succeeds on a tracking connection', async () => {
  await client.call('openQuorum', 'silent')
  await client.call('track', 'silent', ['CURRENT', 'CHANGES'])
  await waitForLines(client, 'silent', ['quorum 1 2 yes'])

  // The next test changes the membership, and checks that this connection is not notified.
  await client.call('untrack', 'silent')
})

test('if the daemon of node 2 is killed, node 1 stays quorate and reports node 2 as dead', async () => {
  const from = transcript(client, 'q').length
  const silentLinesBefore = transcript(client, 'silent')

  await cluster.node(2).daemon.kill('SIGKILL')
  await waitForLines(client, 'q', ['quorum 1 yes'], from)

  equal(eventsOf(client, 'nodelist', 'q').at(-1)?.left, [2])
  is((await info(2)).state, 'DEAD')
  is((await info()).totalVotes, 1)
  equal(transcript(client, 'silent'), silentLinesBefore)
})

test('quorum_dispatch can be called manually, for one event or for all', async () => {
  await client.call('openQuorum', 'manual', { autoDispatch: false })
  is(await client.call('dispatchQuorum', 'manual', 'ONE_NONBLOCKING'), false)

  await client.call('track', 'manual', ['CURRENT'])
  is(await client.call('dispatchQuorum', 'manual', 'ONE'), true)
  is(transcript(client, 'manual').length, 1)
  is(await client.call('dispatchQuorum', 'manual', 'ALL'), true)
  equal(transcript(client, 'manual').sort(), ['nodelist', 'quorum 1 yes'])
})

test('after quorum_finalize and votequorum_finalize, every call fails', async () => {
  await client.call('closeQuorum', 'q')
  await client.call('closeQuorum', 'q')
  is(await client.call('getQuorum', 'q', 'open'), false)
  is((await failureOf(client.call('getQuorum', 'q', 'quorate'))).code, 'CLOSED')

  await votes.call('close')
  await votes.call('close')
  is((await failureOf(info())).code, 'CLOSED')
})

test('if the daemon dies, a quorum handle reports down and a votequorum handle fails', async () => {
  await votes.call('open')
  await cluster.node(1).daemon.kill('SIGKILL')
  await waitForLines(client, 'silent', ['down'])

  is(await client.call('getQuorum', 'silent', 'open'), false)
  is((await failureOf(info())).code, 'CS_ERR_LIBRARY')

  await votes.call('close')
})

test('without a quorum provider, every node is quorate and votequorum cannot be opened', async () => {
  cluster.node(1).configure((conf) => conf.delete('quorum.provider'))
  await cluster.node(1).daemon.start()
  await client.call('openQuorum', 'free')

  is(await client.call('getQuorum', 'free', 'type'), 'free')
  is(await client.call('getQuorum', 'free', 'quorate'), true)
  is((await failureOf(votes.call('open'))).code, 'CS_ERR_LIBRARY')
})

test.after(() => cluster?.close())

test.run()
