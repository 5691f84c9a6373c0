// Changes that corosync reports to a group when processes, nodes and networks fail or return. Each test shows
// one fact. docs/internals/corosync.md explains `confchg` and its reasons.
//
// If a node dies while a ring forms, some versions of Corosync still list its processes as members (ghosts).
// No test here can hit that moment, but view-merger.test.ts of core simulates ghosts.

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
let programs: CpgProgram[]

const program = (nodeid: number): CpgProgram => programs[nodeid - 1] as CpgProgram
const all = [1, 2, 3]

/**
 * Opens a quorum handle with the name of the CPG handle, so that one transcript contains the events of both.
 */
async function trackQuorum(nodeid: number, group: string): Promise<void> {
  await program(nodeid).call('openQuorum', group)
  await program(nodeid).call('track', group)
}

/** Returns how many events of `group` each node has reported so far. */
const counts = (group: string, nodeids: readonly number[]): number[] =>
  nodeids.map((nodeid) => transcript(program(nodeid), group).length)

/**
 * Returns the changes of membership. Corosync may form a ring again right away, which counts as one change.
 */
const changes = (lines: readonly string[]): string[] =>
  lines
    .filter((line) => /^(confchg|totem)/.test(line))
    .filter((line, at, kept) => line.startsWith('confchg') || line !== kept[at - 1])

/**
 * Waits until all programs have received all events of one ring of three nodes. Its quorum notification comes
 * last.
 */
const untilMerged = (): Promise<void> =>
  waitUntil(() => {
    const last = programs.flatMap((each) => [
      eventsOf(each, 'totem', 'g').at(-1),
      eventsOf(each, 'quorum', 'g').at(-1),
    ])
    const rings = new Set(last.map((event) => `${event?.ring.nodeid}.${event?.ring.seq}`))
    return rings.size === 1
  }, 'all programs know the same ring')

test('three nodes run a program each', async () => {
  cluster = await CorosyncCluster.start({ nodes: 3 })
  programs = await Promise.all(cluster.nodes.map(startCpg))
})

test('a process that joins is reported with JOIN, and only that process also gets a totem confchg', async () => {
  for (const nodeid of all) await joinGroup(program(nodeid), 'g')
  await Promise.all(all.map((nodeid) => waitForLines(program(nodeid), 'g', ['confchg 1 2 3 +3 JOIN'])))

  equal(transcript(program(1), 'g'), [
    'confchg 1 +1 JOIN',
    'totem 1 2 3',
    'confchg 1 2 +2 JOIN',
    'confchg 1 2 3 +3 JOIN',
  ])
  equal(transcript(program(3), 'g'), ['confchg 1 2 3 +3 JOIN', 'totem 1 2 3'])
})

test('in the list of all members, each reason is UNDEFINED', () => {
  for (const { members } of eventsOf(program(1), 'confchg', 'g')) {
    for (const { reason } of members) is(reason, 'UNDEFINED')
  }
})

test('a process that leaves is reported with LEAVE', async () => {
  await joinGroup(program(1), 'leave')
  await joinGroup(program(2), 'leave')
  await program(2).call('leave', 'leave')

  equal(await waitForLines(program(1), 'leave', ['confchg 1 -2 LEAVE'], 2), [
    'confchg 1 2 +2 JOIN',
    'confchg 1 -2 LEAVE',
  ])
})

test('a process that dies is reported with PROCDOWN', async () => {
  const [from] = counts('g', [1])
  const mortal = await startCpg(cluster.node(2))

  await joinGroup(mortal, 'g')
  await mortal.kill()
  const lines = await waitForLines(program(1), 'g', ['confchg 1 2 3 -2 PROCDOWN'], from)

  equal(lines, ['confchg 1 2 2 3 +2 JOIN', 'confchg 1 2 3 -2 PROCDOWN'])
  is(eventsOf(program(1), 'confchg', 'g').at(-1)?.left[0]?.pid, mortal.pid)
})

test('a disconnected node is reported by one NODEDOWN confchg for all its members, then a totem confchg', async () => {
  const second = await startCpg(cluster.node(3))

  await joinGroup(second, 'g')
  await waitForLines(program(1), 'g', ['confchg 1 2 3 3 +3 JOIN'])
  for (const nodeid of all) await trackQuorum(nodeid, 'g')
  await Promise.all(all.map((nodeid) => waitForLines(program(nodeid), 'g', ['quorum 1 2 3 yes'])))
  const from = counts('g', all)
  await cluster.partition([[1, 2], [3]])
  const majority = await waitForLines(program(1), 'g', ['quorum 1 2 yes', 'totem 1 2'], from[0])
  equal(changes(majority).slice(0, 2), ['confchg 1 2 -3 NODEDOWN -3 NODEDOWN', 'totem 1 2'])

  const alone = await waitForLines(program(3), 'g', ['quorum 3 no', 'totem 3'], from[2])
  equal(changes(alone), ['confchg 3 3 -1 NODEDOWN -2 NODEDOWN', 'totem 3'])

  await second.kill()
})

test('CPG works without quorum: an isolated node still delivers its own messages', async () => {
  await program(3).call('mcast', 'g', 'alone')
  await waitForLines(program(3), 'g', ['alone'])

  is(await program(3).call('getQuorum', 'g', 'quorate'), false)
})

test('a merge reports the members of the other side with NODEUP and the same pid as before', async () => {
  await waitForLines(program(3), 'g', ['confchg 3 -3 PROCDOWN'])
  const from = counts('g', all)
  await cluster.heal()
  await untilMerged()
  equal(changes(transcript(program(1), 'g', from[0])).slice(-2), ['confchg 1 2 3 +3 NODEUP', 'totem 1 2 3'])
  equal(changes(transcript(program(3), 'g', from[2])).at(-1), 'totem 1 2 3')

  const joined = eventsOf(program(3), 'confchg', 'g').at(-1)?.joined ?? []
  equal([...joined].map(({ pid }) => pid).sort(), [program(1).pid, program(2).pid].sort())
  ok(joined.every(({ reason }) => reason === 'NODEUP'))
  equal(eventsOf(program(1), 'confchg', 'g').at(-1)?.joined, [
    { nodeid: 3, pid: program(3).pid, reason: 'NODEUP' },
  ])
})

test('CPG and quorum events arrive on two descriptors in any order, and can be matched by their ring id', () => {
  for (const nodeid of all) {
    const rings = eventsOf(program(nodeid), 'totem', 'g').map(({ ring, nodeids }) => ({
      ring,
      nodes: [...nodeids].sort().join(),
    }))
    for (const type of ['quorum', 'nodelist'] as const) {
      for (const { ring, members } of eventsOf(program(nodeid), type, 'g')) {
        const match = rings.find((other) => other.ring.seq === ring.seq && other.ring.nodeid === ring.nodeid)
        equal(match?.nodes, [...members].sort().join(), `${type} of ring ${ring.nodeid}.${ring.seq}`)
      }
    }
  }
})

test('a nodelist notification says who came and left, and precedes the quorum notification of its ring', () => {
  const { events } = program(1)

  for (const quorum of eventsOf(program(1), 'quorum', 'g')) {
    const nodelist = eventsOf(program(1), 'nodelist', 'g').find(({ ring }) => ring.seq === quorum.ring.seq)
    if (nodelist !== undefined) ok(events.indexOf(nodelist) < events.indexOf(quorum))
  }

  const changesOfNodes = eventsOf(program(1), 'nodelist', 'g')
    .filter(({ joined, left }) => joined.length + left.length > 0)
    .map(({ joined, left }) => [[...joined], [...left]])
  equal(changesOfNodes.slice(-2), [
    [[], [3]],
    [[3], []],
  ])
})

test('a paused daemon is expelled, and returns as after a partition', async () => {
  const from = counts('g', all)

  await cluster.node(3).daemon.kill('SIGSTOP')
  await waitForLines(program(1), 'g', ['totem 1 2'], from[0])
  const meanwhile = transcript(program(3), 'g', from[2])
  await cluster.node(3).daemon.kill('SIGCONT')
  equal(meanwhile, [], 'its programs receive nothing meanwhile')

  await untilMerged()

  // Rings with the same members may come and go in between.
  const seen = changes(transcript(program(1), 'g', from[0]))
  equal(seen.slice(0, 2), ['confchg 1 2 -3 NODEDOWN', 'totem 1 2'])
  equal(seen.slice(-2), ['confchg 1 2 3 +3 NODEUP', 'totem 1 2 3'])

  const back = changes(transcript(program(3), 'g', from[2]))
  is(back.at(-1), 'totem 1 2 3')
  is(back[0], 'confchg 3 -1 NODEDOWN -2 NODEDOWN')
})

test('a normal shutdown of a daemon causes PROCDOWN for its programs, and then only a totem confchg', async () => {
  const from = counts('g', all)

  await cluster.node(2).daemon.stop()
  await waitForLines(program(1), 'g', ['totem 1 3', 'quorum 1 3 yes'], from[0])
  equal(changes(transcript(program(1), 'g', from[0])), ['confchg 1 3 -2 PROCDOWN', 'totem 1 3'])

  await waitForLines(program(2), 'g', ['down'], from[1])
  is(await program(2).call('get', 'g', 'open'), false)
})

test('a killed daemon causes the event `down` in its programs, and NODEDOWN on the other nodes', async () => {
  const from = counts('g', all)

  await cluster.node(3).daemon.kill('SIGKILL')
  await waitForLines(program(3), 'g', ['down'], from[2])

  equal(await waitForLines(program(1), 'g', ['totem 1', 'quorum 1 no'], from[0]).then(changes), [
    'confchg 1 -3 NODEDOWN',
    'totem 1',
  ])
})

test('a killed daemon leaves its shared memory in /dev/shm', async () => {
  await sleep(50)
  ok(readdirSync(cluster.node(3).path('/dev/shm')).some((name) => name.startsWith('qb-')))
})

test('a node that returns without members causes only a totem confchg, until its process joins', async () => {
  const from = counts('g', all)

  await cluster.node(3).daemon.start()
  await cluster.waitForRing([1, 3])
  await program(3).call('open', 'g2')
  await program(3).call('join', 'g2', 'g')
  await waitForLines(program(1), 'g', ['confchg 1 3 +3 JOIN'], from[0])

  const lines = changes(transcript(program(1), 'g', from[0]))
  equal(lines.slice(-2), ['totem 1 3', 'confchg 1 3 +3 JOIN'])
})

test('when a daemon dies, its programs lose the events that they have not read', async () => {
  const reader = await startCpg(cluster.node(1))

  await joinGroup(reader, 'unread', { autoDispatch: false })
  await joinGroup(program(1), 'unread')
  await program(1).call('mcast', 'unread', 'a')
  await waitForLines(program(1), 'unread', ['a'])
  await cluster.node(1).daemon.kill('SIGKILL')

  is((await failureOf(reader.call('dispatch', 'unread', 'ONE_NONBLOCKING'))).code, 'CS_ERR_LIBRARY')
  equal(transcript(reader, 'unread'), ['down'])
})

test.after(() => cluster?.close())

test.run()
