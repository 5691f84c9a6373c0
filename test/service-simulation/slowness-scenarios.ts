// Scenarios for a group whose disks or network links are slow but working. Such a group must keep serving its
// clients, however slowly (C2.7 of docs/internals/calls.md). Once the slowness is over, clients must fail
// over as quickly as they did before.

import { strict as assert } from 'node:assert'
import { createHash } from 'node:crypto'
import { connect, LockClient } from '@quorate/client'
import { bothChannels, once, playScene, type Scenarios, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'
import { commitDelayMs, openLedger, openSession, slowDownDisks } from './steps.ts'

function slowDownLinks({ cluster }: Scene): void {
  // A commit takes two trips around the ring.
  cluster.delayRing(commitDelayMs / 2)
}

/** Checks that one call of each kind succeeds within the client's default deadlines. */
async function checkCallsSucceed(scene: Scene): Promise<void> {
  const { admin, part } = scene.client
  const sha256 = createHash('sha256').update('bob').digest('hex')
  const calls: Record<string, () => Promise<unknown>> = {
    command: () => part('ledger').submit.add('a'),
    query: () => admin.query.identities(),
    token: () => admin.submit.createToken({ identity: 'bob', role: 'reader', sha256 }),
    setting: () => admin.submit.setSetting({ name: 'locks.auditMax', value: 123 }),
    drain: () => admin.submit.drain({ node: 3 }),
    lock: () => new LockClient(scene.options).acquire('free', { waitMs: 30_000 }),
  }

  for (const [name, call] of Object.entries(calls)) {
    assert.equal(await scene.attempt(call), 'ok', name)
  }
}

async function checkKeepsServing(scene: Scene, slowDown: (scene: Scene) => void): Promise<void> {
  const lock = await scene.act(() => new LockClient(scene.options).acquire('held'))

  slowDown(scene)
  await checkCallsSucceed(scene)

  await scene.cluster.clock.advance(30_000)
  assert.equal(lock.signal.aborted, false, 'The lock is lost')
}

async function checkFailOverAfterSlowCommit(
  scene: Scene,
  followedBy: 'a fast commit' | 'idleness',
): Promise<void> {
  const { submit } = connect<Simulated>(scene.options.urls, scene.options).part('ledger')
  const otherClient = connect<Simulated>(scene.cluster.urls('direct', 2), scene.options).part('ledger')
  await submit.add('a')

  slowDownDisks(scene)
  await otherClient.submit.add('a')
  await scene.cluster.clock.advance(10_000)
  scene.cluster.diskDelaysMs.clear()

  if (followedBy === 'a fast commit') {
    await otherClient.submit.add('a')
  } else {
    await scene.cluster.clock.advance(10_000)
  }

  await scene.cluster.pauseDaemon(1)
  const startMs = performance.now()
  await submit.add('a')

  const elapsedMs = performance.now() - startMs
  assert.ok(elapsedMs < 2_500, `The fail-over took ${elapsedMs} ms`)
}

export const slownessScenarios: Scenarios = {
  'with slow disks, calls succeed, and a lock stays held': scenario(bothChannels, (scene) =>
    checkKeepsServing(scene, slowDownDisks),
  ),

  'with slow links, calls succeed, and a lock stays held': scenario(bothChannels, (scene) =>
    checkKeepsServing(scene, slowDownLinks),
  ),

  'a lock survives if the disks become slow just before its renewal': async () => {
    for (const delayMs of [commitDelayMs, 3_000]) {
      await playScene({}, async (scene) => {
        const lock = await scene.act(() => new LockClient(scene.options).acquire('held'))

        slowDownDisks(scene, delayMs)
        await scene.cluster.clock.advance(30_000)

        assert.equal(lock.signal.aborted, false, `The lock is lost with disks of ${delayMs} ms`)
      })
    }
  },

  'a session survives if the disks become slow while it opens': scenario(bothChannels, async (scene) => {
    const { clock } = scene.cluster
    const ledger = await openLedger(scene)

    // The nodes learn of the slowness from this command, which is in time only for the second attempt to open.
    slowDownDisks(scene)
    const adding = scene.act(() => ledger.add('a'))
    await clock.advance(300)
    const opening = openSession(scene)
    await clock.advance(1_000)
    slowDownDisks(scene, 4_000)

    const [session] = await Promise.all([opening, adding])
    await clock.advance(30_000)

    assert.equal(session.signal.aborted, false, 'The session is lost')
  }),

  'a session that was slow to open is returned even if the group fails next': scenario(
    bothChannels,
    async (scene) => {
      const { cluster } = scene
      const locks = new LockClient(scene.options)
      await scene.act(async () => (await locks.openSession()).close())

      // This is over half of the session's safe time, but not enough for a second attempt.
      scene.delayResponses(1_800)
      const opening = scene.act(() => locks.openSession({ ttlMs: 4_000 }))
      await cluster.until('the session opens', () => scene.state.locks.sessions.size === 1)
      await Promise.all([cluster.powerOff(2), cluster.powerOff(3)])

      const { signal } = await opening
      assert.equal(signal.reason?.code, 'session-ended')
    },
  ),

  'a thousand concurrent acquires finish on slow disks': scenario(once, async (scene) => {
    // Open the client's session while the disks are still fast.
    const locks = new LockClient(scene.options)
    await scene.act(async () => {
      const lock = await locks.acquire('first')
      return lock.release()
    })
    slowDownDisks(scene)

    const names = Array.from({ length: 1_000 }, (_, index) => `${index}`)
    let grantCount = 0
    const countGrant = (): void => {
      grantCount += 1
    }
    void scene.act(() => Promise.all(names.map((name) => locks.acquire(name).then(countGrant))))

    await scene.cluster
      .until('all locks are granted', () => grantCount === names.length, 120_000)
      .catch(() => assert.fail(`Only ${grantCount} locks are granted`))
  }),

  'after a slow phase, a client leaves a node whose daemon hangs as fast as before': scenario(once, (scene) =>
    checkFailOverAfterSlowCommit(scene, 'a fast commit'),
  ),

  'one slow commit does not delay the fail-over of a group that has been idle since': scenario(
    once,
    (scene) => checkFailOverAfterSlowCommit(scene, 'idleness'),
  ),
}
