import { setTimeout as sleep } from 'node:timers/promises'
import { equal, is, match, ok } from 'uvu/assert'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type HeldLock, lockHolder } from './hold-lock.ts'
import { type Context, nodesSuite } from './service.test-support.ts'

const test = nodesSuite('hold-lock')

/** Lifetime of sessions that are meant to expire. */
const ttlMs = 2_000
const never = new AbortController().signal

/** Holds a lock with a session that outlasts the test, even on a busy host. */
const hold = ({ nodes }: Context, nodeid: number, lock: string, signal = never): Promise<HeldLock> =>
  lockHolder(nodes.node(nodeid).replica, 300_000)(lock, `test on node ${nodeid}`, signal)

/** Holds a lock on node 1, with a session that needs renewals during the test. */
const holdBriefly = ({ nodes }: Context, lock: string): Promise<HeldLock> =>
  lockHolder(nodes.node(1).replica, 8_000)(lock, 'test on node 1', never)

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

test('a lock is renewed while it is held', async (context) => {
  const { signal, expiresAtNs, release } = await holdBriefly(context, 'b')
  const end = expiresAtNs()
  await waitUntil(() => process.hrtime.bigint() >= end)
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

for (const [what, isApplied] of [
  ['answered', true],
  ['applied', false],
] as const)
  test(`a node stops waiting for a lock if its session expires before its request is ${what}`, async ({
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
    const waiting = lockHolder(cutOff as never, ttlMs)('g', 'test', never)
    match((await waiting.catch((error) => error)).message, 'cut off')
  })

test('a node stops waiting for a lock if its session expires while the node is paused', async ({ nodes }) => {
  await nodes.acquire(await nodes.openSession(), 'j')
  const { replica } = nodes.node(1)
  const paused = {
    status: replica.status,
    submit: replica.submit,
    get state() {
      return replica.state
    },
    // Pauses the whole process for the lifetime of the session, just as the node begins to wait.
    subscribe() {
      const endMs = performance.now() + ttlMs
      while (performance.now() < endMs);
      return () => {}
    },
  }
  const waiting = lockHolder(paused as never, ttlMs)('j', 'test', never)
  match((await waiting.catch((error) => error)).message, 'cut off')
})

test('the jobs of a drained node still get their locks', async (context) => {
  await context.nodes.replica(1).drain()
  const { release } = await hold(context, 1, 'h')
  release()
  await context.nodes.replica(1).resume()
})

test('a node that is cut off loses its lock before another node gets it', async (context) => {
  const { network } = context.nodes
  const held = await holdBriefly(context, 'e')
  const next = hold(context, 2, 'e')
  network.partition([[1], [2, 3]])
  const { release } = await next
  ok(held.expiresAtNs() < process.hrtime.bigint())
  // All nodes share this process. If it is busy, the signal fires late.
  await waitUntil(() => held.signal.aborted)
  release()
  network.heal()
})

test('a lock survives failed renewals, and slow ones', async ({ nodes }) => {
  const { replica } = nodes.node(1)
  const { openSession, closeSession, acquire } = replica.submit
  const survives = async (lock: string, disturb: (count: number) => unknown, count = 0): Promise<boolean> => {
    const keepAlive = async (sessions: readonly string[]) => {
      await disturb(++count)
      return replica.submit.keepAlive(sessions)
    }
    const disturbed = {
      submit: { openSession, closeSession, acquire, keepAlive },
      status: replica.status,
      get state() {
        return replica.state
      },
      subscribe: () => () => {},
    }
    const { signal, release } = await lockHolder(disturbed as never, 15_000)(lock, 'test', never)
    await waitUntil(() => count >= 3 || signal.aborted)
    const isHeld = !signal.aborted
    release()
    return isHeld
  }
  // The holder may use its session for 10 s after it has sent a renewal.
  const failing = survives('k', (count) => count < 3 && Promise.reject(new Error('overloaded')))
  const slow = survives('l', (count) => count < 3 && sleep(3_200))
  equal(await Promise.all([failing, slow]), [true, true])
})

test.run()
