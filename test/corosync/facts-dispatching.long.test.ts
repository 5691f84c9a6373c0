// Events that a client receives from corosync while handlers throw, and processes hang or die. Each test
// shows one fact.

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
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('dispatching')

/** Token timeout of both daemons. It is so long that a daemon can be paused without leaving the ring. */
const tokenMs = 10_000

let cluster: CorosyncCluster
let one: CpgProgram
let two: CpgProgram

const deliveredMessages = (client: CpgProgram, name: string): string[] =>
  eventsOf(client, 'deliver', name).map(({ text }) => text)

/** Pauses the daemon of node 2 during `work`, and resumes it even if `work` fails. */
async function whilePaused(work: () => Promise<void>): Promise<void> {
  await cluster.waitForRing([1, 2])
  await cluster.node(2).daemon.kill('SIGSTOP')

  try {
    await work()
  } finally {
    await cluster.node(2).daemon.kill('SIGCONT')
  }
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 2, tokenMs })
  ;[one, two] = (await Promise.all(cluster.nodes.map(startCpg))) as [CpgProgram, CpgProgram]
})

for (const waitOn of ['loop', 'thread'] as const) {
  test(`membership changes and messages arrive with the option waitOn: '${waitOn}'`, async () => {
    const group = `on the ${waitOn}`
    await joinGroup(one, group, { waitOn })
    await joinGroup(two, group, { waitOn })

    await one.call('flood', group, 500, 10)
    await two.waitFor('all messages', () => deliveredMessages(two, group).length === 500)

    await two.call('close', group)
    await waitForLines(one, group, ['confchg 1 -2 LEAVE'])
    await one.call('close', group)
  })
}

test('dispatching a closed handle fails with CLOSED, although the library would return CS_OK', async () => {
  await joinGroup(one, 'freed')
  await one.call('close', 'freed')

  for (const flag of ['ALL', 'ONE_NONBLOCKING']) {
    is((await failureOf(one.call('dispatch', 'freed', flag))).code, 'CLOSED')
  }
})

test('an error in a handler is an uncaught exception, and no message is lost or changed by it', async () => {
  await one.call('reportUncaught')
  await joinGroup(one, 'throw')
  for (const text of ['b', 'd']) await one.call('throwOn', 'throw', text)

  for (const text of ['a', 'b', 'c', 'd', 'e']) await one.call('mcast', 'throw', text)
  await waitForLines(one, 'throw', ['e'])
  equal(deliveredMessages(one, 'throw'), ['a', 'b', 'c', 'd', 'e'])

  const uncaught = (): string[] =>
    one.events.flatMap((event) => (event.type === 'uncaught' ? [event.message] : []))
  await one.waitFor('both exceptions', () => uncaught().length >= 2)
  equal(uncaught(), ['thrown on b', 'thrown on d'])
})

test('an error in a handler does not affect the later callbacks of the same native call', async () => {
  await joinGroup(one, 'all', { autoDispatch: false })
  await one.call('throwOn', 'all', 'a')

  for (const text of ['a', 'b', 'c']) await one.call('mcast', 'all', text)
  while (deliveredMessages(one, 'all').length < 3) await one.call('dispatch', 'all', 'ALL')

  equal(deliveredMessages(one, 'all'), ['a', 'b', 'c'])
})

test('a handler can close its connection, after which nothing arrives', async () => {
  await joinGroup(one, 'close')
  await joinGroup(two, 'close')
  await one.call('closeOn', 'close', 'enough')

  // The second message must already be waiting when the first one is handled.
  await one.kill('SIGSTOP')
  for (const text of ['enough', 'too much']) await two.call('mcast', 'close', text)
  await waitForLines(two, 'close', ['too much'])
  await one.kill('SIGCONT')
  await waitUntil(async () => !(await one.call('get', 'close', 'open')))

  equal(deliveredMessages(one, 'close'), ['enough'])
})

test('a delivered message is a copy that later messages do not change', async () => {
  await joinGroup(one, 'kept')
  await one.call('keep', 'kept')

  await one.call('flood', 'kept', 2000, 1000)
  await one.waitFor('all messages', () => deliveredMessages(one, 'kept').length === 2000)

  is(await one.call('keptIntact', 'kept'), 2000)
})

test('a hung process receives everything later, and does not delay the other clients on its node', async () => {
  const busy = await startCpg(cluster.node(1))
  await joinGroup(busy, 'busy')
  await joinGroup(one, 'busy')

  await busy.kill('SIGSTOP')
  await one.call('mcast', 'busy', 'meanwhile')
  await waitForLines(one, 'busy', ['meanwhile'])

  equal(deliveredMessages(busy, 'busy'), [])

  await busy.kill('SIGCONT')
  await waitForLines(busy, 'busy', ['meanwhile'])
  await busy.kill()
})

test('a process that does not dispatch makes the queue of its daemon grow, but delays nobody', async () => {
  const lazy = await startCpg(cluster.node(2))
  await joinGroup(lazy, 'lazy', { autoDispatch: false })
  await joinGroup(one, 'lazy')

  // Send 300 messages of 100 kB.
  await one.call('flood', 'lazy', 300, 100_000)
  await one.waitFor('its own messages', () => deliveredMessages(one, 'lazy').length === 300)

  const { stdout } = await cluster.node(2).exec('corosync-cmapctl', ['-m', 'stats'])
  // Extracts each client's pid and queue length from the daemon's statistics.
  const queued = [...stdout.matchAll(/^stats\.ipcs\.service2\.(\d+)\.\S+\.queued \(u32\) = (\d+)$/gm)]
  const lazyQueueSizes = queued
    .filter(([, pid]) => Number(pid) === lazy.pid)
    .map(([, , count]) => Number(count))
  ok((lazyQueueSizes[0] ?? 0) > 50, `queued: ${lazyQueueSizes}`)

  while (await lazy.call('dispatch', 'lazy', 'ONE_NONBLOCKING'));
  await lazy.kill()
})

test('calls to a paused daemon hang, and return when it resumes', async () => {
  await joinGroup(two, 'hang')
  let members: Promise<unknown[]> = Promise.resolve([])
  let responded = false

  await whilePaused(async () => {
    members = two.call<unknown[]>('members', 'hang', 'hang').finally(() => {
      responded = true
    })
    await sleep(400)
    is(responded, false)
  })

  is((await members).length, 1)
})

test('a multicast to a paused daemon is still accepted', async () => {
  await whilePaused(async () => {
    is(await two.call('mcast', 'hang', 'accepted'), true)
  })
  await waitForLines(two, 'hang', ['accepted'])
})

test('mcast returns false if a paused daemon has no room for a request, where libqb would loop forever', async () => {
  await whilePaused(async () => {
    // Tries 2,000 messages of 10 bytes, without retrying.
    const response = two.call<number>('mcastAtOnce', 'hang', 2000, 10)
    const accepted = await Promise.race([response, sleep(hangLimitMs, undefined, { ref: false })])

    ok(accepted !== undefined, 'the sender hangs')
    ok(accepted > 0 && accepted < 2000, `${accepted} were accepted`)
  })
})

test('closing a handle of a paused daemon takes a while but succeeds, and the process can then exit', async () => {
  const leaver = await startCpg(cluster.node(2))
  await joinGroup(leaver, 'leaver')

  await whilePaused(async () => {
    const startMs = performance.now()
    await leaver.call('close', 'leaver')
    const tookMs = performance.now() - startMs
    ok(tookMs > 500, `close took ${tookMs} ms`)
    is(await leaver.call('get', 'leaver', 'open'), false)

    leaver.child.disconnect()
    await waitUntil(() => leaver.child.exitCode !== null)
    is(leaver.child.exitCode, 0, 'the process does not end')
  })
})

test('a process that was busy when its daemon died is notified afterwards', async () => {
  await cluster.waitForRing([1, 2])
  const from = transcript(one, 'throw').length

  const occupied = one.call('occupy', 1500)
  await cluster.node(1).daemon.kill('SIGKILL')
  await occupied
  await waitForLines(one, 'throw', ['down'], from)

  is((await failureOf(one.call('mcast', 'throw', 'late'))).code, 'CLOSED')
})

test.after(() => cluster?.close())

test.run()
