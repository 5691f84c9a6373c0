// A lock request that fails is withdrawn in the background (C4.9).

import { strict as assert } from 'node:assert'
import { LockClient } from '@quorate/client'
import { bothChannels, once, type Scene, scenario } from './scene.ts'

const waitMs = 2_000
const deadlineMs = 10_000

/** A call gives up at the first failure after its deadline, which can be one backoff later (C3.6). */
const backoffMsMax = 1_100

const openClient = ({ options }: Scene) =>
  new LockClient({ ...options, urls: options.urls.slice(0, 1), deadlineMs })

/** Returns a session that survives the outages of these scenarios. */
const openSession = (scene: Scene) => scene.act(() => openClient(scene).openSession({ ttlMs: 300_000 }))

async function assertFailsWithin(scene: Scene, limitMs: number, call: () => Promise<unknown>): Promise<void> {
  const startMs = performance.now()
  await assert.rejects(scene.act(call))
  const tookMs = performance.now() - startMs
  assert.ok(tookMs <= limitMs, `The call took ${tookMs} ms`)
}

export const withdrawalScenarios: Readonly<Record<string, () => Promise<void>>> = {
  'without a majority, a withdrawal delays neither its own acquire nor the next': scenario(
    bothChannels,
    async (scene) => {
      const { cluster } = scene
      const session = await openSession(scene)
      await scene.act(() => session.acquire('a'))
      const failInTime = () =>
        Promise.all([
          assertFailsWithin(scene, 1_010, () => session.acquire('a', { signal: AbortSignal.timeout(1_000) })),
          assertFailsWithin(scene, waitMs + deadlineMs + backoffMsMax, () =>
            session.acquire('a', { waitMs }),
          ),
        ])

      const failing = failInTime()
      await cluster.until('the requests wait', () => scene.state.locks.waiting === 2)
      await Promise.all([failing, cluster.isolate(1)])
      await failInTime()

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
    const impatient = new AbortController()
    const { signal } = impatient
    const calls = Array.from({ length: 30 }, () => scene.act(() => session.acquire(['a', 'b'], { signal })))
    await cluster.until('the requests wait', () => scene.state.locks.waiting === calls.length)

    await cluster.isolate(1)
    await Promise.allSettled([...calls, scene.act(() => impatient.abort())])
    // The first abandoned request gets both locks, while the withdrawals back off.
    await held.release()
    await cluster.clock.advance(10_000)

    await cluster.repair()
    assert.ok(await scene.act(() => session.tryAcquire('b')))
  }),

  'a stall extends the wait for a withdrawal, as it extends any other call': scenario(once, async (scene) => {
    const { cluster, options } = scene
    const session = await scene.act(() => new LockClient(options).openSession({ ttlMs: 300_000 }))

    const stalling = cluster.stall(deadlineMs + 3_000)
    await assert.rejects(scene.act(() => session.acquire('a', { signal: AbortSignal.timeout(100) })))

    assert.equal(await scene.attempt(() => session.acquire('a', { waitMs: 0 })), 'ok')
    await stalling
  }),

  'replacing a lost session does not extend the deadline of an acquire': scenario(once, async (scene) => {
    const locks = openClient(scene)
    const held = await scene.act(() => locks.acquire('a'))
    await scene.cluster.isolate(1)

    await assertFailsWithin(scene, waitMs + deadlineMs + backoffMsMax, () => locks.acquire('b', { waitMs }))
    assert.ok(held.signal.aborted)
  }),
}
