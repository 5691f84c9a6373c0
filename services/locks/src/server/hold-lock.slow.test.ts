// Needs its own process: a real timer from an earlier test must not fire on virtual time.

import { waitUntil } from '@quorate/test-support/wait-until'
import { ServiceCluster } from '@quorate/testkit/internal/simulation'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import type { LockNode } from './define.ts'
import { type HeldLock, lockHolder } from './hold-lock.ts'
import { type Context, nodesSuite } from './service.test-support.ts'
import { lockService } from './service.ts'

const test = nodesSuite('hold-lock')
const virtual = suite('hold-lock on virtual time')

/** TTL of sessions that are meant to expire. */
const ttlMs = 2_000
const never = new AbortController().signal

/** Holds a lock with a session that outlives the test, even on a busy host. */
const hold = ({ nodes }: Context, nodeid: number, lock: string, signal = never): Promise<HeldLock> =>
  lockHolder(nodes.node(nodeid).replica, 300_000)(lock, `test on node ${nodeid}`, { signal })

/** Holds a lock with a session that needs renewals during the test. */
const holdBriefly = (replica: LockNode['replica'], lock: string): Promise<HeldLock> =>
  lockHolder(replica, 8_000)(lock, 'test')

/** Completes a fake replica, which ignores the options of its calls. */
const asReplica = (fake: object): LockNode['replica'] => Object.assign(fake, { with: () => fake }) as never

/** Adds a test that waits for TTLs. It has its own nodes, on virtual time. */
function testOnVirtualTime(
  name: string,
  body: (cluster: ServiceCluster<typeof lockService.machine>) => Promise<void>,
): void {
  virtual(name, () => ServiceCluster.run(lockService, {}, body))
}

test('a released lock goes to the next node, with a higher token', async (context) => {
  const first = await hold(context, 1, 'a')
  const second = hold(context, 2, 'a')

  await waitUntil(() => context.nodes.replica(1).state.waiting > 0)
  is(first.signal.aborted, false)

  first.release()
  const { token, release } = await second
  ok(token > first.token)
  is(first.signal.aborted, true)

  release()
})

testOnVirtualTime('a lock is renewed while it is held', async (cluster) => {
  const { signal, release } = await holdBriefly(cluster.service(1).replica, 'b')

  await cluster.clock.advance(20_000)

  is(signal.aborted, false)

  release()
})

test('a holder is notified if an operator takes its lock away', async (context) => {
  const { signal } = await hold(context, 1, 'c')

  await context.nodes.replica(2).submit.forceRelease({ lock: 'c', by: 'ann' })
  await waitUntil(() => signal.aborted)

  match(signal.reason.message, "'c' was taken away")
})

test('a request leaves the queue when its signal fires', async (context) => {
  const held = await hold(context, 1, 'd')
  const controller = new AbortController()
  const waiting = hold(context, 2, 'd', controller.signal).catch((error) => error)
  const { replica } = context.nodes.node(1)

  await waitUntil(() => replica.state.waiting > 0)
  controller.abort('stop')

  is(await waiting, 'stop')

  await waitUntil(() => replica.state.waiting === 0)
  held.release()
})

test('a node gets no lock if the signal fires while it opens its session', async (context) => {
  const controller = new AbortController()
  const opened = hold(context, 1, 'f', controller.signal)

  controller.abort('stop')

  is(await opened.catch((error) => error), 'stop')
})

for (const [phase, isApplied] of [
  ['acknowledged', true],
  ['applied', false],
] as const) {
  test(`a node stops waiting for a lock if its session expires before its request is ${phase}`, async ({
    nodes,
  }) => {
    const { replica } = nodes.node(1)
    const { openSession, closeSession, acquire } = replica.submit
    const submit = {
      openSession,
      closeSession,
      keepAlive: () => Promise.reject(new Error('no majority')),
      acquire: async (input: Parameters<typeof acquire>[0]) => {
        if (isApplied) await acquire(input)
        await waitUntil(() => !replica.state.sessions.has(input.session))
        if (!isApplied) await acquire(input)
      },
    }

    const cutOff = { submit, status: replica.status, state: replica.state, subscribe: () => () => {} }
    const waiting = lockHolder(asReplica(cutOff), ttlMs)('g', 'test')

    match((await waiting.catch((error) => error)).message, 'cut off')
  })
}

test('a node stops waiting for a lock if its session expires while the node is paused', async ({ nodes }) => {
  await nodes.acquire(await nodes.openSession(), 'j')

  const { replica } = nodes.node(1)
  const paused = {
    status: replica.status,
    submit: replica.submit,
    get state() {
      return replica.state
    },
    // Blocks the whole process for the session's TTL, just as the node starts to wait.
    subscribe() {
      const endMs = performance.now() + ttlMs
      while (performance.now() < endMs);
      return () => {}
    },
  }

  const waiting = lockHolder(asReplica(paused), ttlMs)('j', 'test')
  match((await waiting.catch((error) => error)).message, 'cut off')
})

test('jobs on a drained node still get their locks', async (context) => {
  await context.nodes.replica(1).admin.drain()

  const { release } = await hold(context, 1, 'h')
  release()

  await context.nodes.replica(1).admin.resume()
})

testOnVirtualTime('a node that is cut off loses its lock before another node gets it', async (cluster) => {
  const held = await holdBriefly(cluster.service(1).replica, 'e')
  const next = holdBriefly(cluster.service(2).replica, 'e')

  cluster.network.partition([[1], [2, 3]])
  await next

  ok(held.expiresAtNs() < process.hrtime.bigint())
  ok(held.signal.aborted)
})

testOnVirtualTime('a lock survives failed and slow renewals', async (cluster) => {
  const { replica } = cluster.service(1)
  const { openSession, closeSession, acquire } = replica.submit

  const survives = async (lock: string, disturb: (count: number) => unknown, count = 0): Promise<boolean> => {
    const keepAlive = async (sessions: readonly string[]) => {
      await disturb(++count)
      return replica.submit.keepAlive(sessions)
    }
    const disturbed = {
      submit: { openSession, closeSession, acquire, keepAlive },
      status: replica.status,
      subscribe: replica.subscribe.bind(replica),
    }

    const { signal, release } = await lockHolder(asReplica(disturbed), 15_000)(lock, 'test')
    await cluster.until('the third renewal', () => count >= 3 || signal.aborted)

    const isHeld = !signal.aborted
    release()
    return isHeld
  }

  // The holder may use its session for 10 s after it has sent a renewal.
  const failing = survives('k', (count) => count < 3 && Promise.reject(new Error('overloaded')))
  const slow = survives('l', (count) => count < 3 && cluster.clock.advance(3_200))

  equal(await Promise.all([failing, slow]), [true, true])
})

virtual.run()
test.run()
