// The promises of `LockClient.acquire`, which replaces its session.

import { strict as assert } from 'node:assert'
import { connect, LockClient } from '@quorate/client'
import { bothChannels, once, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'

/** As in an application with its own node, the client has only node 1. */
const openClient = ({ options }: Scene) => new LockClient({ ...options, urls: options.urls.slice(0, 1) })

export const ownSessionScenarios: Readonly<Record<string, () => Promise<void>>> = {
  'a lock client replaces its session after an outage, and a lost lock stays lost': scenario(
    bothChannels,
    async (scene) => {
      const { cluster } = scene
      const locks = openClient(scene)
      const [lost] = await scene.act(() => Promise.all([locks.acquire('a'), locks.campaign('b', 'me')]))
      assert.equal(scene.state.locks.sessions.size, 1)
      assert.equal(await scene.act(() => locks.tryAcquire('a')), null)
      assert.equal(await scene.attempt(() => locks.acquire('a', { waitMs: 100 })), 'timeout (unapplied)')
      const waiting = scene.act(() => locks.acquire('a'))
      await cluster.isolate(1)
      await cluster.clock.advance(180_000)
      await cluster.repair()
      const next = await waiting
      await scene.act(() => lost.release())
      assert.deepEqual([lost.signal.aborted, next.signal.aborted], [true, false])
      assert.equal(await scene.act(() => locks.validate('a', next.token)), true)
      assert.deepEqual((await scene.act(() => locks.get('b'))).holders, [])
    },
  ),

  'a lock client replaces a session whose end it has not noticed': scenario(once, async (scene) => {
    const locks = openClient(scene)
    const root = await scene.addIdentity('root', 'operator')
    await new LockClient(root).acquire('taken')
    // A session that has never held a lock does not watch for its end.
    assert.equal(await scene.act(() => locks.tryAcquire('taken')), null)
    for (const [session] of scene.state.locks.sessions) {
      await connect<Simulated>(root.urls, root).part('locks').submit.endSession({ session })
    }
    assert.ok(await scene.act(() => locks.tryAcquire('taken')))
  }),

  'a signal or a failure while a lock client opens its session affects no later call': scenario(
    once,
    async (scene) => {
      const locks = openClient(scene)
      await scene.cluster.isolate(1)
      assert.match(await scene.attempt(() => locks.acquire('a')), /^unavailable/)
      const impatient = new AbortController()
      const aborted = scene.act(() => locks.acquire('a', { signal: impatient.signal }).catch(String))
      const patient = scene.attempt(() => locks.acquire('a'))
      await scene.cluster.clock.advance(100)
      await scene.act(() => impatient.abort('enough'))
      assert.equal(await aborted, 'enough')
      await scene.cluster.repair()
      assert.equal(await patient, 'ok')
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
