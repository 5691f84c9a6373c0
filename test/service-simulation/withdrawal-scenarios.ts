// Scenarios for withdrawals (C4.9 of docs/internals/calls.md).
//
// When an acquire fails or is aborted, its request may still be queued in the group, so the session withdraws
// it in the background. That must never delay the failed call. The session's next request for the same lock
// does wait for the withdrawal, but only until its own deadline.

import { strict as assert } from 'node:assert'
import { LockClient, type LockSession } from '@quorate/client'
import { bothChannels, once, type Scenarios, type Scene, scenario } from './scene.ts'
import { holdLock } from './steps.ts'

const waitMs = 2_000
const deadlineMs = 10_000

/** A call gives up at the first failure after its deadline, which can be one backoff later (C3.6). */
const backoffMsMax = 1_100

/** An acquire that cannot reach the group must fail within this time. */
const acquireMsMax = waitMs + deadlineMs + backoffMsMax

/** Long enough for a session to survive the outages in these scenarios. */
const sessionTtlMs = 300_000

/** Opens a client that only knows node 1, so that isolating this node cuts it off from the majority. */
function openClient({ options, firstUrlOnly }: Scene): LockClient {
  return new LockClient({ ...options, urls: firstUrlOnly, deadlineMs })
}

function openSession(scene: Scene): Promise<LockSession> {
  return scene.act(() => openClient(scene).openSession({ ttlMs: sessionTtlMs }))
}

async function assertFailsWithin(scene: Scene, limitMs: number, call: () => Promise<unknown>): Promise<void> {
  const startMs = performance.now()
  await assert.rejects(scene.act(call))

  const elapsedMs = performance.now() - startMs
  assert.ok(elapsedMs <= limitMs, `The call took ${elapsedMs} ms`)
}

export const withdrawalScenarios: Scenarios = {
  'without a majority, a withdrawal delays neither its own acquire nor the next': scenario(
    bothChannels,
    async (scene) => {
      const { cluster } = scene
      const session = await openSession(scene)
      await scene.act(() => session.acquire('a'))

      const assertAcquiresFailInTime = () =>
        Promise.all([
          assertFailsWithin(scene, 1_010, () => session.acquire('a', { signal: AbortSignal.timeout(1_000) })),
          assertFailsWithin(scene, acquireMsMax, () => session.acquire('a', { waitMs })),
        ])

      const failing = assertAcquiresFailInTime()
      await cluster.until('the requests wait', () => scene.state.locks.waiting === 2)
      await Promise.all([failing, cluster.isolate(1)])

      // The withdrawals of the first two requests are now pending.
      await assertAcquiresFailInTime()

      await cluster.repair()
      await cluster.until('the requests are withdrawn', () => scene.state.locks.waiting === 0, 10_000)
      assert.equal(session.signal.aborted, false)
    },
  ),

  'the next request for a lock waits for all its withdrawals': scenario(bothChannels, async (scene) => {
    const { cluster } = scene
    const holder = new LockClient(await scene.addIdentity('bob', 'client'))
    const held = await holder.acquire('a')
    const session = await openSession(scene)

    const controller = new AbortController()
    const { signal } = controller
    const calls = Array.from({ length: 30 }, () => scene.act(() => session.acquire(['a', 'b'], { signal })))
    await cluster.until('the requests wait', () => scene.state.locks.waiting === calls.length)

    await cluster.isolate(1)
    await Promise.allSettled([...calls, scene.act(() => controller.abort())])

    // The first abandoned request gets both locks, while the withdrawals back off.
    await held.release()
    await cluster.clock.advance(10_000)

    await cluster.repair()
    assert.ok(await scene.act(() => session.tryAcquire('b')))
  }),

  'a stall extends the wait for a withdrawal, as it extends any other call': scenario(once, async (scene) => {
    const { cluster, options } = scene
    const session = await scene.act(() => new LockClient(options).openSession({ ttlMs: sessionTtlMs }))

    const stalling = cluster.stall(deadlineMs + 3_000)
    await assert.rejects(scene.act(() => session.acquire('a', { signal: AbortSignal.timeout(100) })))

    assert.equal(await scene.attempt(() => session.acquire('a', { waitMs: 0 })), 'ok')
    await stalling
  }),

  "a poll that starts after an acquire's deadline survives a proxy's error during a stall": scenario(
    [{ way: 'balancer', webSocket: false, failureDetectionMs: 23_400 }],
    async (scene) => {
      const { cluster, options } = scene
      const session = await scene.act(() => new LockClient(options).openSession({ ttlMs: sessionTtlMs }))
      await holdLock(scene)

      // The group cannot end the wait during the stall, so the client polls again after 15 s.
      const acquiring = scene.act(() => session.acquire('db', { waitMs })).catch(String)
      await cluster.clock.advance(500)
      const stalling = cluster.stall()
      await cluster.clock.advance(14_000)
      cluster.balancer.failure = 502
      await cluster.clock.advance(1_000)
      cluster.balancer.failure = null

      await stalling
      assert.match(`${await acquiring}`, /could not be acquired within/)
    },
  ),

  'replacing a lost session does not extend the deadline of an acquire': scenario(once, async (scene) => {
    const locks = openClient(scene)
    const held = await scene.act(() => locks.acquire('a'))
    await scene.cluster.isolate(1)

    await assertFailsWithin(scene, acquireMsMax, () => locks.acquire('b', { waitMs }))
    assert.ok(held.signal.aborted)
  }),
}
