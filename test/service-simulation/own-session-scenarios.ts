// Scenarios for the session that a `LockClient` manages for its caller. `acquire` opens this session on
// demand and replaces it when it is lost, but the locks of a lost session never come back.

import { strict as assert } from 'node:assert'
import { connect, LockClient } from '@quorate/client'
import { bothChannels, once, type Scenarios, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'

/** Opens a client that only knows node 1, like an application that runs its own node. */
function openClient({ options, firstUrlOnly }: Scene): LockClient {
  return new LockClient({ ...options, urls: firstUrlOnly })
}

export const ownSessionScenarios: Scenarios = {
  'a lock client replaces its session after an outage, and a lost lock stays lost': scenario(
    bothChannels,
    async (scene) => {
      const { cluster } = scene
      const locks = openClient(scene)

      // Concurrent calls share one session, in which a held lock cannot be acquired again.
      const [lostLock] = await scene.act(() => Promise.all([locks.acquire('a'), locks.campaign('b', 'me')]))
      assert.equal(scene.state.locks.sessions.size, 1)
      assert.equal(await scene.act(() => locks.tryAcquire('a')), null)
      assert.equal(await scene.attempt(() => locks.acquire('a', { waitMs: 100 })), 'timeout (unapplied)')

      // The session expires during the outage, and the waiting call continues in a new one.
      const waiting = scene.act(() => locks.acquire('a'))
      await cluster.isolate(1)
      await cluster.clock.advance(180_000)
      await cluster.repair()
      const newLock = await waiting

      // Releasing the lost lock must not affect the new grant.
      await scene.act(() => lostLock.release())
      assert.deepEqual([lostLock.signal.aborted, newLock.signal.aborted], [true, false])
      assert.equal(await scene.act(() => locks.validate('a', newLock.token)), true)

      const election = await scene.act(() => locks.get('b'))
      assert.deepEqual(election.holders, [])
    },
  ),

  'a lock client replaces a session that ended unnoticed': scenario(once, async (scene) => {
    const locks = openClient(scene)
    const root = await scene.addIdentity('root', 'operator')
    await new LockClient(root).acquire('taken')

    // This opens a session that never holds a lock, so the client does not watch it and misses its end.
    assert.equal(await scene.act(() => locks.tryAcquire('taken')), null)
    for (const [session] of scene.state.locks.sessions) {
      await connect<Simulated>(root.urls, root).part('locks').submit.endSession({ session })
    }

    assert.ok(await scene.act(() => locks.tryAcquire('taken')))
  }),

  'an abort or a failure while a lock client opens its session does not affect other calls': scenario(
    once,
    async (scene) => {
      const locks = openClient(scene)
      await scene.cluster.isolate(1)
      assert.match(await scene.attempt(() => locks.acquire('a')), /^unavailable/)

      const controller = new AbortController()
      const aborted = scene.act(() => locks.acquire('a', { signal: controller.signal }).catch(String))
      const unaffected = scene.attempt(() => locks.acquire('a'))
      await scene.cluster.clock.advance(100)

      await scene.act(() => controller.abort('enough'))
      assert.equal(await aborted, 'enough')

      await scene.cluster.repair()
      assert.equal(await unaffected, 'ok')
    },
  ),

  'a closed lock client releases its locks, and opens no new session': scenario(once, async (scene) => {
    const locks = openClient(scene)
    await scene.act(() => locks.acquire('a'))
    const waiting = scene.attempt(() => locks.acquire('a', { waitMs: 60_000 }))
    await scene.cluster.clock.advance(100)

    await scene.act(() => locks.close())
    assert.match(await waiting, /^session-ended/)
    assert.match(await scene.attempt(() => locks.acquire('b')), /^unavailable/)

    await scene.cluster.clock.advance(100)
    assert.equal(scene.state.locks.sessions.size, 0)
  }),
}
