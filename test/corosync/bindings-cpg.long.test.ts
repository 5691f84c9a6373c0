// Every function of libcpg that the `Cpg` class uses, called on a real daemon. Tests compare events as lines
// of text, which `transcript` in cpg-client.ts describes.

import type { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { clusterTest, longTokenMs, sharedCluster } from '../support/cluster-test.ts'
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

const test = clusterTest('libcpg')

/** A join causes a confchg and a totem event, which the dispatch tests skip. */
const joinEventCount = 2

let cluster: CorosyncCluster
let one: CpgProgram
let two: CpgProgram

test.before(async () => {
  cluster = await sharedCluster(longTokenMs)
  one = await startCpg(cluster.node(1))
  two = await startCpg(cluster.node(2))
})

test('cpg_model_initialize: a join reports the membership change, and then the ring', async () => {
  await joinGroup(one, 'model')

  equal(transcript(one, 'model'), ['confchg 1 +1 JOIN', 'totem 1 2 3'])

  const self = { nodeid: 1, pid: one.pid }
  const [change] = eventsOf(one, 'confchg', 'model')
  equal(change?.group, 'model')
  equal(change?.members, [{ ...self, reason: 'UNDEFINED' }])
  equal(change?.joined, [{ ...self, reason: 'JOIN' }])
})

test('cpg_local_get, cpg_fd_get, cpg_max_atomic_msgsize_get and cpg_flow_control_state_get work', async () => {
  is(await two.call('open', 'two'), undefined)
  is(await two.call('get', 'two', 'nodeid'), 2)
  equal(await two.call('get', 'two', 'self'), { nodeid: 2, pid: two.pid })
  // Descriptors 0 to 2 are the standard streams.
  ok((await two.call<number>('get', 'two', 'fd')) > 2)
  // The largest message that libcpg does not split: 1 MiB minus 1 KiB.
  is(await two.call('get', 'two', 'atomicBytesMax'), 1_047_552)
  is(await two.call('get', 'two', 'flowControlState'), 'DISABLED')
})

test('cpg_context_set and cpg_context_get keep all 64 bits', async () => {
  is(await two.call('get', 'two', 'context'), 0n)

  await two.call('setContext', 'two', 0xfedc_ba98_7654_3210n)
  is(await two.call('get', 'two', 'context'), 0xfedc_ba98_7654_3210n)
})

test('cpg_mcast_joined sends messages of one, several and no buffers, and accepts each order guarantee', async () => {
  await joinGroup(two, 'model')

  // Each message has the name of its guarantee as its text. `mcast` returns whether it was accepted.
  const guarantees = ['FIFO', 'AGREED', 'SAFE', 'UNORDERED']
  for (const text of guarantees) is(await one.call('mcast', 'model', text, text), true)
  is(await one.call('mcastParts', 'model', ['so', 'me', '', ' parts']), true)
  is(await one.call('mcastParts', 'model', []), true)
  is(await one.call('mcast', 'model', ''), true)
  is(await one.call('mcast', 'model', 'last'), true)

  await waitForLines(two, 'model', ['last'])
  const delivered = eventsOf(two, 'deliver', 'model')
  equal(
    delivered.map(({ text }) => text),
    [...guarantees, 'some parts', '', '', 'last'],
  )
  equal(delivered[0]?.from, { nodeid: 1, pid: one.pid })
  equal(delivered[0]?.group, 'model')
})

test('cpg_membership_get returns the members of any group, and an empty list if there are none', async () => {
  for (const group of ['plain', 'other']) await joinGroup(one, group)
  const nodeids = async (group: string): Promise<number[]> =>
    (await two.call<{ nodeid: number }[]>('members', 'two', group)).map(({ nodeid }) => nodeid)

  equal((await nodeids('model')).sort(), [1, 2])
  equal(await nodeids('plain'), [1])
  equal(await nodeids('nobody is here'), [])
})

test('cpg_iteration_initialize, _next and _finalize list all groups, all members, or those of one group', async () => {
  const formatSorted = (list: unknown): string[] =>
    (list as { group: string; nodeid: number; pid: number }[])
      .map(({ group, nodeid, pid }) => `${group} ${nodeid} ${pid}`)
      .sort()
  const names = async (): Promise<string[]> => formatSorted(await two.call('groups', 'two', 'NAME_ONLY'))

  // NAME_ONLY leaves the node id and the pid at 0.
  equal(await names(), ['model 0 0', 'other 0 0', 'plain 0 0'])
  equal(formatSorted(await two.call('groupMembers', 'two', 'model')), [
    `model 1 ${one.pid}`,
    `model 2 ${two.pid}`,
  ])
  // 'model' has two members, and the other two groups have one each.
  is(formatSorted(await two.call('groups', 'two', 'ALL')).length, 4)

  for (let i = 0; i < 100; i++) await two.call('groups', 'two', 'ALL')
})

test('cpg_leave is reported to all members, including the one that leaves', async () => {
  await one.call('leave', 'model')
  for (const client of [one, two]) await waitForLines(client, 'model', ['confchg 2 -1 LEAVE'])
})

test('cpg_finalize: closing a handle leaves the group first and frees the descriptor', async () => {
  const fd = await one.call<number>('get', 'plain', 'fd')
  await joinGroup(two, 'plain')

  await one.call('close', 'plain')
  await waitForLines(two, 'plain', ['confchg 2 -1 LEAVE'])
  is(await one.call('get', 'plain', 'open'), false)
  is((await failureOf(one.call('descriptorFlags', fd))).code, 'ENOENT')

  // Closing again is harmless, but any other call fails.
  await one.call('close', 'plain')
  const error = await failureOf(one.call('members', 'plain', 'plain'))
  is(error.code, 'CLOSED')
})

test('CS_DISPATCH_ONE_NONBLOCKING handles one event, or reports that there is none', async () => {
  await joinGroup(one, 'step', { autoDispatch: false })
  const lines: string[][] = []

  // The events arrive when the daemon has ordered the join, which may be after `join` has returned.
  await waitUntil(async () => {
    if (await one.call('dispatch', 'step', 'ONE_NONBLOCKING')) lines.push(transcript(one, 'step'))
    return lines.length >= 2
  })

  equal(lines, [['confchg 1 +1 JOIN'], ['confchg 1 +1 JOIN', 'totem 1 2 3']])
  is(await one.call('dispatch', 'step', 'ONE_NONBLOCKING'), false)
})

test('CS_DISPATCH_ONE waits for one event', async () => {
  for (const text of ['a', 'b', 'c', 'd']) await one.call('mcast', 'step', text)
  await one.call('dispatch', 'step', 'ONE')

  equal(transcript(one, 'step', joinEventCount), ['a'])
})

test('CS_DISPATCH_ALL handles all pending events, and then returns', async () => {
  while (transcript(one, 'step', joinEventCount).length < 4) await one.call('dispatch', 'step', 'ALL')
  equal(transcript(one, 'step', joinEventCount), ['a', 'b', 'c', 'd'])

  await one.call('dispatch', 'step', 'ALL')
  equal(transcript(one, 'step', joinEventCount), ['a', 'b', 'c', 'd'])
})

test('CS_DISPATCH_BLOCKING returns when a handler closes the connection, and skips the events after that', async () => {
  await joinGroup(one, 'block', { autoDispatch: false })
  await one.call('closeOn', 'block', 'enough')
  for (const text of ['more', 'enough', 'too much']) await one.call('mcast', 'block', text)

  const outcome = await one.call('dispatch', 'block', 'BLOCKING').catch((error: Error) => error.message)

  equal(transcript(one, 'block', joinEventCount), ['more', 'enough'])
  is(outcome, true)
  is(await one.call('get', 'block', 'open'), false)
})

test('a dispatch from within a handler is rejected, because it would repeat the same event forever', async () => {
  await joinGroup(one, 'nested', { autoDispatch: false })
  await one.call('dispatchOn', 'nested', 'once')
  await one.call('mcast', 'nested', 'once')

  while (transcript(one, 'nested', joinEventCount).length < 2) await one.call('dispatch', 'nested', 'ALL')

  equal(transcript(one, 'nested', joinEventCount), ['once', 'CS_ERR_BAD_OPERATION'])
})

test('a handler cannot dispatch another connection, which keeps its events for later', async () => {
  for (const name of ['outer', 'inner']) await joinGroup(one, name, { autoDispatch: false })
  await one.call('dispatchOn', 'outer', 'once', 'inner')
  await one.call('mcast', 'inner', 'later')
  await one.call('mcast', 'outer', 'once')

  while (transcript(one, 'outer', joinEventCount).length < 2) await one.call('dispatch', 'outer', 'ALL')
  while (transcript(one, 'inner', joinEventCount).length < 1) await one.call('dispatch', 'inner', 'ALL')

  equal(transcript(one, 'outer', joinEventCount), ['once', 'CS_ERR_BAD_OPERATION'])
  equal(transcript(one, 'inner', joinEventCount), ['later'])
})

test('an error thrown by Cpg reaches the test with its name and message', async () => {
  const error = await failureOf(one.call('members', 'step', ''))
  is(error.name, 'QuorateError')

  await joinGroup(two, 'own')
  const second = await failureOf(two.call('join', 'own', 'other'))
  match(second.message, 'A handle can join once')
})

test.after(async () => {
  await Promise.all([one?.kill(), two?.kill()])
})

test.run()
