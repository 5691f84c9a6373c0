// Outages that nobody announces: hung daemons, lost connections, suspended hosts and gateways. They are part
// of the scenarios of scenarios.ts.

import { strict as assert } from 'node:assert'
import { connect } from '@quorate/client'
import { createToken } from './board.ts'
import { Dashboard } from './dashboard.ts'
import { bothChannels, once, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'

/** Subscribes to the ledger's count, and waits for its first value. */
async function followCount(scene: Scene, urls = scene.options.urls) {
  const live = connect<Simulated>(urls, scene.options).part('ledger').live.count()
  await scene.act(() => live.subscribe(() => {}))
  await scene.cluster.until('the value is live', () => live.getSnapshot().isLive)
  return live
}

async function openDashboard(scene: Scene, values: number, urls = scene.options.urls): Promise<Dashboard> {
  const dashboard = await scene.act(() => new Dashboard(scene.cluster, { ...scene.options, urls }))
  await scene.act(() => dashboard.subscribe(values))
  return dashboard
}

export const outageScenarios: Readonly<Record<string, () => Promise<void>>> = {
  'a node whose daemon hangs counts as without a majority': scenario(
    [{ webSocket: false }, { failureDetectionMs: 8_000 }],
    async (scene) => {
      const { cluster } = scene
      const moving = await followCount(scene)
      const staying = await followCount(scene, cluster.urls().slice(0, 1))
      const { urls, token } = await scene.addIdentity('bob', 'client')
      const dueMs = performance.now() + Math.max(15_000, 3 * cluster.failureDetectionMs) + 2_000
      await cluster.pauseDaemon(1)
      await connect<Simulated>(urls, { token }).part('ledger').submit.add('a')
      await cluster.clock.advance(dueMs - performance.now())
      assert.deepEqual([moving.getSnapshot().value, staying.getSnapshot().isLive], [1, false])
      assert.deepEqual([await cluster.isReady(1), await cluster.isReady(2)], [false, true])
      assert.equal((await scene.act(() => scene.client.admin.query.status())).quorum, false)
      await cluster.repair()
      await cluster.until('the node serves watches again', () => staying.getSnapshot().value === 1, 3_000)
      assert.ok(await cluster.isReady(1))
    },
  ),

  'idleness, a pause and two stalls in a row cost no node its majority, and write nothing': scenario(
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

  'nodes that have heard nothing are ready as soon as their ring continues': scenario(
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
      assert.deepEqual([dashboard.isLive, dashboard.open.connections, dashboard.requests], [true, 1, 200])
    },
  ),

  'watches wait until their node has dropped the streams of a lost connection': scenario(
    [{ node: { limits: { streamsPerClientMax: 50 } } }],
    async (scene) => {
      const { cluster } = scene
      const dashboard = await openDashboard(scene, 30, cluster.urls().slice(0, 1))
      cluster.loseConnections(scene.process)
      for (let seconds = 0; seconds < 80; seconds++) {
        await cluster.clock.advance(1_000)
        assert.deepEqual(dashboard.errors, [])
        assert.ok(dashboard.open.connections <= 3, `${dashboard.open.connections} connections`)
      }
      assert.ok(dashboard.isLive)
      assert.ok(dashboard.requests < 400, `${dashboard.requests} requests`)
    },
  ),

  'values that sync opens again wait for room, and do not each get a connection': scenario(
    [{ node: { limits: { streamsPerClientMax: 50 } } }],
    async (scene) => {
      const { cluster } = scene
      const client = connect<Simulated>(cluster.urls().slice(0, 1), { token: createToken('a') })
      const { live, submit } = client.part('board')
      const values = Array.from({ length: 33 }, (_, rank) => live.has({ from: 'none', below: '', rank }))
      const stops = await scene.act(() => values.map((value) => value.subscribe(() => {})))
      await cluster.clock.advance(1_000)
      cluster.loseConnections(scene.process)
      await scene.act(() => submit.edit([]))
      void scene.attempt(() => client.sync())
      // Room appears for one value at a time.
      for (const stop of stops.slice(0, 15)) {
        await cluster.clock.advance(2_000)
        assert.deepEqual(
          values.flatMap((value) => value.getSnapshot().error?.code ?? []),
          [],
        )
        await scene.act(stop)
      }
      const { length } = cluster.listConnections(scene.process)
      assert.ok(length <= 4, `${length} connections`)
    },
  ),

  'the first command after a sleep of the host succeeds': scenario(bothChannels, async (scene) => {
    const { submit } = scene.client.part('ledger')
    await scene.act(() => submit.give())
    await scene.cluster.suspend(scene.process, 72_000)
    assert.deepEqual([await scene.attempt(() => submit.add('a')), scene.state.ledger.count], ['ok', 1])
  }),

  "no body makes a gateway's error count as the response of a node": scenario(
    bothChannels.map((each) => ({ ...each, way: 'proxies' })),
    async (scene) => {
      const [gateway = assert.fail()] = scene.cluster.proxies
      let count = 0
      for (const format of gateway.errorFormats) {
        for (const status of [200, 204, 400, 401, 404, 409, 429, 500, 503]) {
          gateway.fail(status, format)
          await using client = connect<Simulated>(scene.options.urls, scene.options)
          const result = await client.part('ledger').submit.add('a').catch(String)
          assert.equal(result, ++count, `After the status ${status}, the command returned ${result}`)
        }
      }
    },
  ),
}
