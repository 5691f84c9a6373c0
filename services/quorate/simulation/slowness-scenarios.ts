// A group whose disks or links are slow, but work, serves slowly (C2.7 of docs/internals/calls.md).

import { strict as assert } from 'node:assert'
import { createHash } from 'node:crypto'
import { connect, LockClient } from '@quorate/client'
import { bothChannels, once, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'

function slowDisks({ cluster }: Scene, ms = 2_200): void {
  for (const nodeid of cluster.nodes) cluster.diskDelaysMs.set(nodeid, ms)
}

/** A commit takes two trips around the ring. */
const slowLinks = ({ cluster }: Scene): void => cluster.delayRing(1_100)

/** Makes one call of each kind, each of which must succeed with the client's default deadlines. */
async function callAll(scene: Scene): Promise<void> {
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
  for (const [name, call] of Object.entries(calls)) assert.equal(await scene.attempt(call), 'ok', name)
}

async function checkFailOverAfterSlowCommit(
  scene: Scene,
  followedBy: 'a fast commit' | 'idleness',
): Promise<void> {
  const { submit } = connect<Simulated>(scene.options.urls, scene.options).part('ledger')
  const others = connect<Simulated>(scene.cluster.urls('direct', 2), scene.options).part('ledger')
  await submit.add('a')

  slowDisks(scene)
  await others.submit.add('a')
  await scene.cluster.clock.advance(10_000)
  scene.cluster.diskDelaysMs.clear()

  if (followedBy === 'a fast commit') await others.submit.add('a')
  else await scene.cluster.clock.advance(10_000)

  await scene.cluster.pauseDaemon(1)
  const startMs = performance.now()
  await submit.add('a')
  assert.ok(performance.now() - startMs < 2_500, `The fail-over took ${performance.now() - startMs} ms`)
}

export const slownessScenarios: Readonly<Record<string, () => Promise<void>>> = {
  ...Object.fromEntries(
    Object.entries({ disks: slowDisks, links: slowLinks }).map(([name, slowDown]) => [
      `with slow ${name}, calls succeed, and a lock stays held`,
      scenario(bothChannels, async (scene) => {
        const lock = await scene.act(() => new LockClient(scene.options).acquire('held'))
        slowDown(scene)
        await callAll(scene)
        await scene.cluster.clock.advance(30_000)
        assert.equal(lock.signal.aborted, false, 'The lock is lost')
      }),
    ]),
  ),

  'a lock survives if the disks become slow just before its renewal': async () => {
    for (const ms of [2_200, 3_000]) {
      await scenario(once, async (scene) => {
        const lock = await scene.act(() => new LockClient(scene.options).acquire('held'))
        slowDisks(scene, ms)
        await scene.cluster.clock.advance(30_000)
        assert.equal(lock.signal.aborted, false, `The lock is lost with disks of ${ms} ms`)
      })()
    }
  },

  'a thousand concurrent acquires finish on slow disks': scenario(once, async (scene) => {
    const locks = new LockClient(scene.options)
    await scene.act(async () => (await locks.acquire('first')).release())
    slowDisks(scene)
    let grantCount = 0
    void scene.act(() =>
      Promise.all(Array.from({ length: 1_000 }, (_, n) => locks.acquire(`${n}`).then(() => grantCount++))),
    )
    await scene.cluster
      .until('all locks are granted', () => grantCount === 1_000, 120_000)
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
