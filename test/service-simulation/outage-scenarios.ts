// Scenarios for outages that come without any notice: a Corosync daemon hangs, a connection is silently
// dropped, a host is suspended, or a gateway responds in place of a node. Nodes and clients must detect these
// on their own, without mistaking idleness for a failure.

import { strict as assert } from 'node:assert'
import { connect } from '@quorate/client'
import { createToken } from './board.ts'
import { Dashboard } from './dashboard.ts'
import { bothChannels, bothChannelsWith, once, type Scenarios, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'

/** Subscribes to the ledger's count, and waits for its first value. */
async function followCount(scene: Scene, urls = scene.options.urls) {
  const live = connect<Simulated>(urls, scene.options).part('ledger').live.count()
  await scene.act(() => live.subscribe(() => {}))
  await scene.cluster.until('the value is live', () => live.getSnapshot().isLive)
  return live
}

async function openDashboard(
  scene: Scene,
  valueCount: number,
  urls = scene.options.urls,
): Promise<Dashboard> {
  const dashboard = await scene.act(() => new Dashboard(scene.cluster, { ...scene.options, urls }))
  await scene.act(() => dashboard.subscribe(valueCount))
  return dashboard
}

export const outageScenarios: Scenarios = {
  'a node whose daemon hangs reports that it has no majority': scenario(
    [{ webSocket: false }, { failureDetectionMs: 8_000 }],
    async (scene) => {
      const { cluster } = scene
      const withFailover = await followCount(scene)
      const pinned = await followCount(scene, scene.firstUrlOnly)
      const { urls, token } = await scene.addIdentity('bob', 'client')

      const hangDetectionMs = Math.max(15_000, 3 * cluster.failureDetectionMs)
      const dueMs = performance.now() + hangDetectionMs + 2_000
      await cluster.pauseDaemon(1)
      await connect<Simulated>(urls, { token }).part('ledger').submit.add('a')
      await cluster.clock.advance(dueMs - performance.now())

      assert.deepEqual([withFailover.getSnapshot().value, pinned.getSnapshot().isLive], [1, false])
      assert.deepEqual([await cluster.isReady(1), await cluster.isReady(2)], [false, true])
      const status = await scene.act(() => scene.client.admin.query.status())
      assert.equal(status.quorum, false)

      await cluster.repair()
      await cluster.until('the node serves watches again', () => pinned.getSnapshot().value === 1, 3_000)
      assert.ok(await cluster.isReady(1))
    },
  ),

  'idleness, a pause and two stalls in a row cause no loss of majority and no writes': scenario(
    [{}, { failureDetectionMs: 23_400 }],
    async (scene) => {
      const { cluster } = scene
      const live = await followCount(scene)
      await cluster.clock.advance(5_000)
      const snapshot = live.getSnapshot()
      const { applied } = cluster.service(1).replica.status

      cluster.pause(3)
      await cluster.clock.advance(30_000)
      cluster.continue(3)
      assert.ok(await cluster.isReady(3))

      await cluster.stall(2 * cluster.failureDetectionMs)
      await cluster.clock.advance(1_000)

      assert.equal(live.getSnapshot(), snapshot)
      assert.equal(cluster.service(1).replica.status.applied, applied)
    },
  ),

  'nodes that have heard nothing are ready as soon as the ring resumes': scenario(
    once,
    async ({ cluster }) => {
      const stall = cluster.stall(40_000)
      await cluster.clock.advance(20_000)
      assert.equal(await cluster.isReady(1), false)

      await stall
      await cluster.clock.advance(1_100)
      assert.ok(await cluster.isReady(1))
    },
  ),

  'streams that time out one after the other share the next WebSocket': scenario(
    [{ way: 'balancer' }],
    async (scene) => {
      const { cluster } = scene
      const dashboard = await openDashboard(scene, 100)

      await cluster.powerOff(1)
      await cluster.clock.advance(20_000)

      // Each value needs two requests: one to open its stream, and one to resume it.
      assert.deepEqual([dashboard.isLive, dashboard.connections, dashboard.requests], [true, 1, 200])
    },
  ),

  'watches wait until their node has dropped the streams of a lost connection': scenario(
    [{ node: { limits: { streamsPerClientMax: 50 } } }],
    async (scene) => {
      const { cluster } = scene
      const dashboard = await openDashboard(scene, 30, scene.firstUrlOnly)

      // The node still counts the 30 lost streams, so their replacements do not all fit within its limit.
      cluster.loseConnections(scene.process)
      for (let seconds = 0; seconds < 80; seconds++) {
        await cluster.clock.advance(1_000)
        assert.deepEqual(dashboard.errorCodes, [])
        assert.ok(dashboard.connections <= 3, `${dashboard.connections} connections`)
      }

      assert.ok(dashboard.isLive)
      assert.ok(dashboard.requests < 400, `${dashboard.requests} requests`)
    },
  ),

  'values that sync reopens wait for a free stream without each opening a connection': scenario(
    [{ node: { limits: { streamsPerClientMax: 50 } } }],
    async (scene) => {
      const { cluster } = scene
      const client = connect<Simulated>(scene.firstUrlOnly, { token: createToken('a') })
      const { live, submit } = client.part('board')
      const values = Array.from({ length: 33 }, (_, rank) => live.has({ from: 'none', below: '', rank }))
      const unsubscribers = await scene.act(() => values.map((value) => value.subscribe(() => {})))
      await cluster.clock.advance(1_000)

      cluster.loseConnections(scene.process)
      await scene.act(() => submit.edit([]))
      void scene.attempt(() => client.sync())

      // Make room for one value at a time.
      for (const unsubscribe of unsubscribers.slice(0, 15)) {
        await cluster.clock.advance(2_000)
        const errorCodes = values.flatMap((value) => value.getSnapshot().error?.code ?? [])
        assert.deepEqual(errorCodes, [])
        await scene.act(unsubscribe)
      }

      const connectionCount = cluster.listConnections(scene.process).length
      assert.ok(connectionCount <= 4, `${connectionCount} connections`)
    },
  ),

  'the first command after the host wakes from sleep succeeds': scenario(bothChannels, async (scene) => {
    const { submit } = scene.client.part('ledger')
    await scene.act(() => submit.give())

    await scene.cluster.suspend(scene.process, 72_000)
    assert.deepEqual([await scene.attempt(() => submit.add('a')), scene.state.ledger.count], ['ok', 1])
  }),

  "a gateway's error never counts as a node's response, whatever its body": scenario(
    bothChannelsWith({ way: 'proxies' }),
    async (scene) => {
      const gateway = scene.cluster.proxies[0] ?? assert.fail()
      let expectedCount = 0

      for (const format of gateway.errorFormats) {
        for (const status of [200, 204, 400, 401, 404, 409, 429, 500, 503]) {
          gateway.fail(status, format)
          await using client = connect<Simulated>(scene.options.urls, scene.options)
          const result = await client.part('ledger').submit.add('a').catch(String)

          expectedCount += 1
          assert.equal(result, expectedCount, `After the status ${status}, the command returned ${result}`)
        }
      }
    },
  ),
}
