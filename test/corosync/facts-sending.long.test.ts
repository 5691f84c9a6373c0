// Corosync's rules for handles and messages, and the cases in which the `Cpg` class behaves differently.
// Each test shows one fact.

import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import {
  type CpgProgram,
  eventsOf,
  failureOf,
  joinGroup,
  startCpg,
  waitForLines,
} from '../support/programs/cpg-client.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('handles and sending')

/** The timeout is so long that a daemon can be paused without leaving the ring. */
const tokenMs = 20_000

let cluster: CorosyncCluster
let one: CpgProgram
let two: CpgProgram

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 2, tokenMs })
  ;[one, two] = (await Promise.all(cluster.nodes.map(startCpg))) as [CpgProgram, CpgProgram]
})

test('group names have 1 to 127 bytes without NUL, and the longest ones work like any other', async () => {
  await one.call('open', 'names')

  // 'ü' takes two bytes in UTF-8.
  for (const group of ['', 'x'.repeat(128), 'ü'.repeat(64), 'a\0b']) {
    is((await failureOf(one.call('join', 'names', group))).name, 'QuorateError')
  }

  const longest = 'ü'.repeat(63)
  await one.call('join', 'names', longest)
  await waitForLines(one, 'names', ['totem 1 2'])
  is(eventsOf(one, 'confchg', 'names')[0]?.group, longest)
})

test('a handle that has left cannot join again, because libcpg would loop forever', async () => {
  await joinGroup(one, 'burnt')
  await one.call('leave', 'burnt')
  const error = await failureOf(one.call('join', 'burnt', 'burnt'))

  is(error.code, 'CS_ERR_BAD_OPERATION')
  match(error.message, 'open another')
})

test('a second join on the same handle is rejected, even while the first is in flight', async () => {
  await one.call('open', 'twice')
  const [first, second] = await Promise.allSettled([
    one.call('join', 'twice', 'twice'),
    one.call('join', 'twice', 'twice'),
  ])

  is(first?.status, 'fulfilled')
  is((second as PromiseRejectedResult).reason.code, 'CS_ERR_BAD_OPERATION')
})

test('a second handle of a process cannot join the same group: CS_ERR_EXIST', async () => {
  await one.call('open', 'twin')
  const error = await failureOf(one.call('join', 'twin', 'twice'))

  is(error.code, 'CS_ERR_EXIST')
})

test('a handle whose join was rejected can join another group', async () => {
  await one.call('join', 'twin', 'twin')
  await waitForLines(one, 'twin', ['confchg 1 +1 JOIN'])
})

test('a join is retried while the daemon still handles an earlier leave of the same process', async () => {
  for (let i = 0; i < 5; i++) {
    const name = `turn ${i}`
    await one.call('open', name)
    await one.call('join', name, 'revolving')
    await waitForLines(one, name, ['confchg 1 +1 JOIN'])
    await one.call('leave', name)
    await one.call('close', name)
  }
})

test('calls on a handle are rejected while its join is in flight, because it allows one thread at a time', async () => {
  await one.call('open', 'threads')
  const error = await failureOf(one.call('callDuringJoin', 'threads', 'threads', 'members'))

  is(error.code, 'CS_ERR_TRY_AGAIN')
  match(error.message, 'Another thread')

  await waitForLines(one, 'threads', ['totem 1 2'])
})

test('a child process does not inherit the connection', async () => {
  const fd = await one.call<number>('get', 'threads', 'fd')
  const closeOnExecFlag = 0o2000000
  ok(((await one.call<number>('descriptorFlags', fd)) & closeOnExecFlag) !== 0, 'close on exec')

  const { own, inherited } = await one.call<{ own: string[]; inherited: string[] }>('sockets')
  ok(own.length > 0)
  equal(inherited, [])
})

test('a multicast without a membership is rejected, although corosync would drop it and return OK', async () => {
  await one.call('open', 'outside')
  const before = await failureOf(one.call('mcast', 'outside', 'lost'))
  is(before.code, 'CS_ERR_NOT_EXIST')
  match(before.message, 'Join a group first')

  const during = await failureOf(one.call('callDuringJoin', 'outside', 'outside', 'mcast'))
  match(during.message, 'Join a group first')

  // The handle 'burnt' left its group in an earlier test.
  const after = await failureOf(one.call('mcast', 'burnt', 'lost'))
  is(after.code, 'CS_ERR_NOT_EXIST')
  match(after.message, 'has left its group')
})

test('the largest unfragmented message has 1,047,552 bytes, and a larger one is rejected', async () => {
  await joinGroup(one, 'large')
  await joinGroup(two, 'large')

  await one.call('mcastLength', 'large', 1_047_552)
  await two.waitFor('the message', () => eventsOf(two, 'deliver', 'large').length > 0)
  is(eventsOf(two, 'deliver', 'large')[0]?.length, 1_047_552)

  const error = await failureOf(one.call('mcastLength', 'large', 1_047_553))
  is(error.name, 'RangeError')
  match(error.message, /1047553.*1047552/)
})

test('the size of a message is the sum of its buffers', async () => {
  const half = 'x'.repeat(600_000)
  is((await failureOf(one.call('mcastParts', 'large', [half, half]))).name, 'RangeError')
})

test("a message can have at most 63 buffers, because more would overflow libcpg's stack", async () => {
  const parts = Array.from({ length: 63 }, (_, i) => String(i % 10))

  is(await one.call('mcastParts', 'large', parts), true)
  await waitForLines(two, 'large', [parts.join('')])

  const error = await failureOf(one.call('mcastParts', 'large', [...parts, '!']))
  is(error.name, 'RangeError')
})

test('flow control rejects multicasts, but `flowControlState` still reports DISABLED', async () => {
  await joinGroup(one, 'flow')
  // Tries 3,000 messages of 100 kB, without retrying.
  const accepted = await one.call<number>('mcastAtOnce', 'flow', 3000, 100_000)

  ok(accepted > 0 && accepted < 3000, `${accepted} were accepted`)
  is(await one.call('get', 'flow', 'flowControlState'), 'DISABLED')

  await one.waitFor('all accepted messages', () => eventsOf(one, 'deliver', 'flow').length === accepted)
})

test('rejected messages can be resent without loss, duplication or reordering', async () => {
  await joinGroup(one, 'flood')
  await joinGroup(two, 'flood')
  const count = 100
  const expected = Array.from({ length: count }, (_, i) => i)

  // The queue of a paused daemon fills up.
  await cluster.node(1).daemon.kill('SIGSTOP')
  const flooded = one.call('flood', 'flood', count, 100_000)
  await waitUntil(async () => (await one.call<number>('refusals', 'flood')) > 0)
  await cluster.node(1).daemon.kill('SIGCONT')
  await flooded

  for (const client of [one, two]) {
    await client.waitFor('all messages', () => eventsOf(client, 'deliver', 'flood').length >= count)
    equal(
      eventsOf(client, 'deliver', 'flood').map(({ text }) => Number(text)),
      expected,
    )
  }
})

test.after(() => cluster?.close())

test.run()
