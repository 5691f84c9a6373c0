// Changes that corosync reports to a group when processes, nodes and networks fail or return. Each test shows
// one fact. docs/internals/corosync.md explains `confchg` and its reasons.
//
// If a node dies while a ring forms, some versions of Corosync still list its processes as members (ghosts).
// No test here can hit that moment, but core's view-merger.test.ts simulates ghosts.

import { readdirSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import {
  type CpgProgram,
  eventsOf,
  failureOf,
  joinGroup,
  startCpg,
  transcript,
  waitForLines,
} from '../support/programs/cpg-client.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('membership')

let cluster: CorosyncCluster
let clients: CpgProgram[]

const client = (nodeid: number): CpgProgram => clients[nodeid - 1] as CpgProgram
const allNodes = [1, 2, 3]

/** Opens a quorum handle with the name of the CPG handle, so that one transcript has the events of both. */
async function trackQuorum(nodeid: number, group: string): Promise<void> {
  await client(nodeid).call('openQuorum', group)
  await client(nodeid).call('track', group)
}

/** Returns how many events of `group` each node has reported so far. */
const countEvents = (group: string, nodeids: readonly number[]): number[] =>
  nodeids.map((nodeid) => transcript(client(nodeid), group).length)

/** Returns the membership changes. Corosync may form a ring again right away, which counts as one change. */
const changes = (lines: readonly string[]): string[] =>
  lines
    .filter((line) => /^(confchg|totem)/.test(line))
    .filter((line, index, kept) => line.startsWith('confchg') || line !== kept[index - 1])

/**
 * Waits until all clients have received every event of the same three-node ring. The quorum notification
 * comes last.
 */
const waitForMerge = (): Promise<void> =>
  waitUntil(() => {
    const last = clients.flatMap((remote) => [
      eventsOf(remote, 'totem', 'g').at(-1),
      eventsOf(remote, 'quorum', 'g').at(-1),
    ])
    const rings = new Set(last.map((event) => `${event?.ring.nodeid}.${event?.ring.seq}`))
    return rings.size === 1
  }, 'all programs know the same ring')

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 3 })
  clients = await Promise.all(cluster.nodes.map(startCpg))
})

test('a process that joins is reported with JOIN, and only that process also gets a totem confchg', async () => {
  for (const nodeid of allNodes) await joinGroup(client(nodeid), 'g')
  await Promise.all(allNodes.map((nodeid) => waitForLines(client(nodeid), 'g', ['confchg 1 2 3 +3 JOIN'])))

  // A `confchg` line lists each member's node, and then the joins (+) and departures (-) with their reasons.
  // A `totem` line lists the nodes of the ring.
  equal(transcript(client(1), 'g'), [
    'confchg 1 +1 JOIN',
    'totem 1 2 3',
    'confchg 1 2 +2 JOIN',
    'confchg 1 2 3 +3 JOIN',
  ])
  equal(transcript(client(3), 'g'), ['confchg 1 2 3 +3 JOIN', 'totem 1 2 3'])
})

test('in the list of all members, each reason is UNDEFINED', () => {
  for (const { members } of eventsOf(client(1), 'confchg', 'g')) {
    for (const { reason } of members) is(reason, 'UNDEFINED')
  }
})

test('a process that leaves is reported with LEAVE', async () => {
  await joinGroup(client(1), 'leave')
  await joinGroup(client(2), 'leave')

  await client(2).call('leave', 'leave')

  // Skip the two events of node 1's own join.
  equal(await waitForLines(client(1), 'leave', ['confchg 1 -2 LEAVE'], 2), [
    'confchg 1 2 +2 JOIN',
    'confchg 1 -2 LEAVE',
  ])
})

test('a process that dies is reported with PROCDOWN', async () => {
  const [from] = countEvents('g', [1])
  const victim = await startCpg(cluster.node(2))

  await joinGroup(victim, 'g')
  await victim.kill()
  const lines = await waitForLines(client(1), 'g', ['confchg 1 2 3 -2 PROCDOWN'], from)

  equal(lines, ['confchg 1 2 2 3 +2 JOIN', 'confchg 1 2 3 -2 PROCDOWN'])
  is(eventsOf(client(1), 'confchg', 'g').at(-1)?.left[0]?.pid, victim.pid)
})

test('a disconnected node is reported by one NODEDOWN confchg for all its members, then a totem confchg', async () => {
  const second = await startCpg(cluster.node(3))
  await joinGroup(second, 'g')
  await waitForLines(client(1), 'g', ['confchg 1 2 3 3 +3 JOIN'])
  for (const nodeid of allNodes) await trackQuorum(nodeid, 'g')
  await Promise.all(allNodes.map((nodeid) => waitForLines(client(nodeid), 'g', ['quorum 1 2 3 yes'])))
  const from = countEvents('g', allNodes)

  await cluster.partition([[1, 2], [3]])
  const majority = await waitForLines(client(1), 'g', ['quorum 1 2 yes', 'totem 1 2'], from[0])
  equal(changes(majority).slice(0, 2), ['confchg 1 2 -3 NODEDOWN -3 NODEDOWN', 'totem 1 2'])

  const alone = await waitForLines(client(3), 'g', ['quorum 3 no', 'totem 3'], from[2])
  equal(changes(alone), ['confchg 3 3 -1 NODEDOWN -2 NODEDOWN', 'totem 3'])

  await second.kill()
})

test('CPG works without quorum: an isolated node still delivers its own messages', async () => {
  await client(3).call('mcast', 'g', 'alone')
  await waitForLines(client(3), 'g', ['alone'])

  is(await client(3).call('getQuorum', 'g', 'quorate'), false)
})

test('a merge reports the members of the other side with NODEUP and the same pid as before', async () => {
  await waitForLines(client(3), 'g', ['confchg 3 -3 PROCDOWN'])
  const from = countEvents('g', allNodes)

  await cluster.heal()
  await waitForMerge()
  equal(changes(transcript(client(1), 'g', from[0])).slice(-2), ['confchg 1 2 3 +3 NODEUP', 'totem 1 2 3'])
  equal(changes(transcript(client(3), 'g', from[2])).at(-1), 'totem 1 2 3')

  const joined = eventsOf(client(3), 'confchg', 'g').at(-1)?.joined ?? []
  equal([...joined].map(({ pid }) => pid).sort(), [client(1).pid, client(2).pid].sort())
  ok(joined.every(({ reason }) => reason === 'NODEUP'))
  equal(eventsOf(client(1), 'confchg', 'g').at(-1)?.joined, [
    { nodeid: 3, pid: client(3).pid, reason: 'NODEUP' },
  ])
})

test('CPG and quorum events arrive on two descriptors in any order, and can be matched by their ring id', () => {
  for (const nodeid of allNodes) {
    const rings = eventsOf(client(nodeid), 'totem', 'g').map(({ ring, nodeids }) => ({
      ring,
      nodes: [...nodeids].sort().join(),
    }))

    for (const type of ['quorum', 'nodelist'] as const) {
      for (const { ring, members } of eventsOf(client(nodeid), type, 'g')) {
        const sameRing = rings.find(
          (other) => other.ring.seq === ring.seq && other.ring.nodeid === ring.nodeid,
        )
        equal(sameRing?.nodes, [...members].sort().join(), `${type} of ring ${ring.nodeid}.${ring.seq}`)
      }
    }
  }
})

test("a nodelist notification lists the nodes that joined and left, and precedes its ring's quorum notification", () => {
  const { events } = client(1)

  for (const quorum of eventsOf(client(1), 'quorum', 'g')) {
    const nodelist = eventsOf(client(1), 'nodelist', 'g').find(({ ring }) => ring.seq === quorum.ring.seq)
    if (nodelist !== undefined) ok(events.indexOf(nodelist) < events.indexOf(quorum))
  }

  const nodeChanges = eventsOf(client(1), 'nodelist', 'g')
    .filter(({ joined, left }) => joined.length + left.length > 0)
    .map(({ joined, left }) => [[...joined], [...left]])
  // Node 3 left, and then joined again.
  equal(nodeChanges.slice(-2), [
    [[], [3]],
    [[3], []],
  ])
})

test('a paused daemon is expelled, and rejoins as it would after a partition', async () => {
  const from = countEvents('g', allNodes)

  await cluster.node(3).daemon.kill('SIGSTOP')
  await waitForLines(client(1), 'g', ['totem 1 2'], from[0])
  const meanwhile = transcript(client(3), 'g', from[2])
  await cluster.node(3).daemon.kill('SIGCONT')
  equal(meanwhile, [], 'its programs receive nothing meanwhile')

  await waitForMerge()

  // Rings with the same members may come and go in between.
  const onPeer = changes(transcript(client(1), 'g', from[0]))
  equal(onPeer.slice(0, 2), ['confchg 1 2 -3 NODEDOWN', 'totem 1 2'])
  equal(onPeer.slice(-2), ['confchg 1 2 3 +3 NODEUP', 'totem 1 2 3'])

  const onPausedNode = changes(transcript(client(3), 'g', from[2]))
  is(onPausedNode.at(-1), 'totem 1 2 3')
  is(onPausedNode[0], 'confchg 3 -1 NODEDOWN -2 NODEDOWN')
})

test('a clean daemon shutdown causes PROCDOWN for its clients, and then only a totem confchg', async () => {
  const from = countEvents('g', allNodes)

  await cluster.node(2).daemon.stop()
  await waitForLines(client(1), 'g', ['totem 1 3', 'quorum 1 3 yes'], from[0])
  equal(changes(transcript(client(1), 'g', from[0])), ['confchg 1 3 -2 PROCDOWN', 'totem 1 3'])

  await waitForLines(client(2), 'g', ['down'], from[1])
  is(await client(2).call('get', 'g', 'open'), false)
})

test('a killed daemon causes a `down` event in its clients, and NODEDOWN on the other nodes', async () => {
  const from = countEvents('g', allNodes)

  await cluster.node(3).daemon.kill('SIGKILL')
  await waitForLines(client(3), 'g', ['down'], from[2])

  equal(await waitForLines(client(1), 'g', ['totem 1', 'quorum 1 no'], from[0]).then(changes), [
    'confchg 1 -3 NODEDOWN',
    'totem 1',
  ])
})

test('a killed daemon leaves its shared memory in /dev/shm', async () => {
  await sleep(50)
  ok(readdirSync(cluster.node(3).path('/dev/shm')).some((name) => name.startsWith('qb-')))
})

test('a node that returns without members causes only a totem confchg, until its process joins', async () => {
  const from = countEvents('g', allNodes)

  await cluster.node(3).daemon.start()
  await cluster.waitForRing([1, 3])
  await client(3).call('open', 'g2')
  await client(3).call('join', 'g2', 'g')
  await waitForLines(client(1), 'g', ['confchg 1 3 +3 JOIN'], from[0])

  const lines = changes(transcript(client(1), 'g', from[0]))
  equal(lines.slice(-2), ['totem 1 3', 'confchg 1 3 +3 JOIN'])
})

test('when a daemon dies, its clients lose their unread events', async () => {
  const reader = await startCpg(cluster.node(1))
  await joinGroup(reader, 'unread', { autoDispatch: false })
  await joinGroup(client(1), 'unread')
  await client(1).call('mcast', 'unread', 'a')
  await waitForLines(client(1), 'unread', ['a'])

  await cluster.node(1).daemon.kill('SIGKILL')

  is((await failureOf(reader.call('dispatch', 'unread', 'ONE_NONBLOCKING'))).code, 'CS_ERR_LIBRARY')
  equal(transcript(reader, 'unread'), ['down'])
})

test.after(() => cluster?.close())

test.run()
