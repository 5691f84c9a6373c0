// Scenarios for lock sessions whose requests or responses arrive late, or not at all.
//
// A session's lease is the period during which the client may rely on its locks. The lease must run out
// before the group expires the session, or two clients could hold the same lock. Within that limit, a session
// should survive slow and unresponsive nodes.

import { strict as assert } from 'node:assert'
import { LockClient, type SessionOptions } from '@quorate/client'
import { bothChannels, once, type Scenarios, scenario } from './scene.ts'
import { holdLock, openSession, slowDownDisks } from './steps.ts'

export const sessionScenarios: Scenarios = {
  "a lock's lease counts from the renewal request rather than the late response": scenario(
    once,
    async (scene) => {
      const { cluster } = scene
      const locks = new LockClient({ ...scene.options, responseTimeoutMs: 10_000 })
      const session = await scene.act(() => locks.openSession({ ttlMs: 30_000, graceMs: 0 }))
      const lock = await scene.act(() => session.acquire('db'))

      const rival = new LockClient(await scene.addIdentity('bob', 'client'))
      const rivalSession = await rival.openSession()
      const granted = rivalSession.acquire('db')

      // The renewal after 9 s is the last to arrive. Its response takes longer than both margins together,
      // which are 3 s in the client and 0.5 s in the group, but not so long that the client asks again.
      await cluster.clock.advance(8_500)
      scene.delayResponses(4_500)
      await cluster.clock.advance(4_700)
      scene.process.pause()

      await granted
      assert.ok(lock.expiresAtNs() <= process.hrtime.bigint(), 'Two leases on the lock are valid together')
    },
  ),

  'the late response to an earlier id does not open a session with the lease of a later one': scenario(
    once,
    async (scene) => {
      const { cluster } = scene
      const locks = new LockClient({ ...scene.options, urls: scene.firstUrlOnly })
      await scene.act(() => locks.get('db'))

      // The response arrives in the pause between two attempts.
      scene.delayResponses(2_025)
      const session = await scene.act(() => locks.openSession({ ttlMs: 6_000, graceMs: 0 }))

      scene.process.pause()
      await cluster.until('the session expires', () => !scene.state.locks.sessions.has(session.id))
      assert.ok(session.safeUntilMs <= performance.now(), 'The lease lasts longer than the session')
    },
  ),

  'a holder that wakes from a suspend knows that a rival has its lock': scenario(once, async (scene) => {
    const session = await scene.act(() => new LockClient(scene.options).openSession({ ttlMs: 15_000 }))
    const lock = await scene.act(() => session.acquire('db'))

    const rival = new LockClient(await scene.addIdentity('bob', 'client'))
    const granted = (await rival.openSession()).acquire('db')
    await scene.cluster.suspend(scene.process, 20_000)
    await granted

    assert.ok(await scene.act(async () => lock.signal.aborted), 'Two holders rely on the lock together')
  }),

  'a lost session blames a pause of its process, or otherwise the failed nodes': scenario(
    bothChannels,
    async (scene) => {
      const { cluster, process } = scene
      const session = await openSession(scene)
      await cluster.powerOff(1)
      await cluster.clock.advance(30_000)

      process.pause()
      await cluster.clock.advance(30_000)
      process.continue(cluster.random)

      await cluster.until('the session ends', () => session.signal.aborted)
      assert.match(
        session.signal.reason.message,
        /its locks\. This process was probably paused or overloaded/,
      )

      const nextSession = await openSession(scene)
      await cluster.stall(30_000)
      assert.match(nextSession.signal.reason.message, /its locks\. http:.*no response/)
    },
  ),

  'a session that a slow group has lost does not blame its process alone': scenario(
    bothChannels,
    async (scene) => {
      const locks = new LockClient({ ...scene.options, urls: scene.firstUrlOnly })
      const session = await scene.act(() => locks.openSession({ ttlMs: 3_000, graceMs: 0 }))

      slowDownDisks(scene)
      await scene.cluster.until('the session ends', () => session.signal.aborted)
      assert.match(session.signal.reason.message, /its locks\. No request has failed, so the nodes/)
    },
  ),

  'a late copy of an abandoned acquire never takes the lock': scenario(
    [{ webSocket: false }],
    async (scene) => {
      const session = await openSession(scene)

      // This needs HTTP, because on a WebSocket the cancellation would arrive together with the late copy.
      scene.delayRequests(30_000)
      await scene.act(async () => {
        const lock = await session.acquire('db')
        return lock.release()
      })
      await scene.cluster.clock.advance(30_000)

      const observer = new LockClient(await scene.addIdentity('bob', 'client'))
      const { holders } = await observer.get('db')
      assert.deepEqual(holders, [])
    },
  ),

  'if its first request arrives late, a session is opened once, and gets its whole lease': scenario(
    once,
    async (scene) => {
      const openWithDelay = async (options: SessionOptions) => {
        const locks = new LockClient(scene.options)
        await scene.act(() => locks.get('db'))
        scene.delayRequests(3_000)
        return scene.act(() => locks.openSession(options))
      }

      await openWithDelay({ ttlMs: 120_000, graceMs: 60_000 })
      await scene.cluster.clock.advance(5_000)
      assert.equal(scene.state.locks.sessions.size, 1)

      const { safeUntilMs } = await openWithDelay({ ttlMs: 60_000, graceMs: 52_000 })
      assert.ok(safeUntilMs > performance.now() + 1_900, `${safeUntilMs - performance.now()} ms are left`)
    },
  ),

  'if its node hangs, a holder learns from another that an operator has taken its lock': scenario(
    once,
    async (scene) => {
      const { signal } = await holdLock(scene)
      const operator = new LockClient(await scene.addIdentity('root', 'operator'))

      scene.loseResponses()
      await operator.forceRelease('db')

      await scene.cluster.until('the signal fires', () => signal.aborted, 10_000)
      assert.equal(signal.reason.code, 'released-by-operator')
    },
  ),

  'a session survives if its only node responds later than `responseTimeoutMs`': scenario(
    once,
    async (scene) => {
      const locks = new LockClient({ ...scene.options, urls: scene.firstUrlOnly })
      const session = await scene.act(() => locks.openSession())

      for (let count = 0; count < 20; count++) {
        scene.delayRequests(3_000)
        await scene.cluster.clock.advance(3_000)
      }

      assert.equal(session.signal.aborted, false)
    },
  ),

  'neither an aborted acquire nor an aborted close waits for nodes that hang': scenario(
    once,
    async (scene) => {
      const { cluster } = scene
      const locks = new LockClient({ ...scene.options, deadlineMs: 0 })
      const session = await scene.act(() => locks.openSession({ ttlMs: 60_000 }))
      await scene.act(() => session.acquire('db'))

      const signal = AbortSignal.timeout(1_000)
      const waiting = scene.act(() => session.acquire('db', { signal }))
      await cluster.until('the request waits', () => scene.state.locks.waiting === 1)

      for (const nodeid of cluster.nodes) cluster.pause(nodeid)
      await assert.rejects(waiting, (error) => error === signal.reason)

      await cluster.repair()
      await cluster.until('the request is withdrawn', () => scene.state.locks.waiting === 0, 10_000)
      assert.equal(session.signal.aborted, false)

      for (const nodeid of cluster.nodes) cluster.pause(nodeid)
      const startMs = performance.now()
      await scene.act(() => locks.close({ signal: AbortSignal.abort() }))
      assert.ok(session.signal.aborted && performance.now() - startMs < 100)
    },
  ),
}
