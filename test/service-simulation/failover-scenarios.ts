// Scenarios for reaching a working node, either directly or through proxies and load balancers.
//
// When a host dies, the whole group stalls until Corosync has excluded it, which takes `failureDetectionMs`.
// Clients must wait out such a stall. They must also leave a node that cannot serve them, even if all nodes
// share one address, and must not mistake a proxy's error for a node's response.

import { strict as assert } from 'node:assert'
import { JobClient, LockClient, StoreClient } from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { policies } from '@quorate/client/internal'
import { bothChannelsWith, type Scenarios, scenario } from './scene.ts'
import { holdAndWatch, startRun } from './steps.ts'

const behindBalancer = bothChannelsWith({ way: 'balancer' })

export const failoverScenarios: Scenarios = {
  'a put waits out a stall of up to a minute': scenario(
    [23_400, 50_000].map((failureDetectionMs) => ({ failureDetectionMs })),
    async (scene) => {
      const store = new StoreClient(scene.options)
      await scene.act(() => store.put('a', '1'))

      void scene.cluster.stall()
      assert.equal(await scene.attempt(() => store.put('a', '2')), 'ok')
    },
  ),

  'a call with a token that no node knows waits out a stall, and is then denied': scenario(
    bothChannelsWith({ failureDetectionMs: 23_400 }),
    async (scene) => {
      const store = new StoreClient({ ...scene.options, token: 'revoked' })
      void scene.cluster.stall()

      const outcomes = [scene.attempt(() => store.get('a')), scene.attempt(() => store.put('a', '1'))]
      assert.deepEqual(await Promise.all(outcomes), Array(2).fill('unauthorized (unapplied)'))
    },
  ),

  'a call waits out a slow handshake after a stall, whenever the stall ends': scenario(
    [20_000, 21_000, 22_000, 23_000].map((failureDetectionMs) => ({ failureDetectionMs })),
    async (scene) => {
      const { cluster } = scene
      const [deadUrl, , liveUrl] = scene.options.urls
      const urlLists = [[liveUrl], [deadUrl, liveUrl], scene.options.urls]

      const excluded = cluster.powerOff(1)
      const outcomes = urlLists.flatMap((urls) => {
        const options = { ...scene.options, urls: urls as string[] }
        return [
          scene.attempt(() => new StoreClient(options).get('a')),
          scene.attempt(() => new StoreClient(options).put('a', '1')),
          scene.attempt(() => new LockClient(options).openSession()),
        ]
      })

      // Once the dead host is excluded, delay the handshake between the remaining nodes.
      await excluded
      cluster.pause(2)
      await cluster.clock.advance(4_500)
      cluster.continue(2)

      assert.deepEqual(await Promise.all(outcomes), Array(9).fill('ok'))
    },
  ),

  'a call waits out a stall while other calls move the client from node to node': scenario(
    [{ failureDetectionMs: 20_000 }],
    async (scene) => {
      const nodes = new Nodes(scene.options.urls, scene.options)
      void scene.cluster.stall()

      // Keep switching nodes, as a session's renewals would.
      setInterval(() => nodes.leave(nodes.current, 'no response'), 1_500)

      const request = { method: 'POST', path: '/queries/admin/time', body: '', call: {} } as const
      const response = await nodes.ask(request, {}, policies.wait())
      assert.equal(response.status, 200)
    },
  ),

  'behind one address, a call waits out a stall despite errors from the balancer': scenario(
    [{ way: 'balancer', failureDetectionMs: 23_400 }],
    async (scene) => {
      const store = new StoreClient(scene.options)
      await scene.act(() => store.put('a', '1'))

      void scene.cluster.stall()
      const outcome = scene.attempt(() => store.put('a', '2'))
      await scene.cluster.clock.advance(12_000)

      scene.cluster.balancer.fail(502)
      await scene.cluster.clock.advance(1_500)
      scene.cluster.balancer.failure = null

      assert.equal(await outcome, 'ok')
    },
  ),

  'behind one address, calls, a watch and a lock leave a node that is cut off': scenario(
    behindBalancer,
    async (scene) => {
      const { cluster } = scene
      const { lock, seen } = await holdAndWatch(scene)

      for (const nodeid of cluster.nodes) {
        await cluster.isolate(nodeid)
        await cluster.clock.advance(20_000)

        assert.equal(await scene.attempt(() => scene.client.part('ledger').submit.add('a')), 'ok')
        await cluster.until('the watch continues', () => seen.count === nodeid, 5_000)
        assert.equal(lock.signal.aborted, false, 'The lock is lost')

        await cluster.repair()
        await cluster.clock.advance(5_000)
      }
    },
  ),

  'behind a balancer that does not notice a hanging node, a session survives': scenario(
    bothChannelsWith({ way: 'balancer', failureDetectionMs: 1_000 }),
    async (scene) => {
      const { cluster } = scene
      const workingPorts = cluster.balancer.healthy.slice(0, 2)
      const hangingPorts = cluster.balancer.healthy.slice(2)

      cluster.balancer.healthy = hangingPorts
      const session = await scene.act(() => new LockClient(scene.options).openSession({ ttlMs: 15_000 }))
      cluster.pause(3)

      // Other clients also advance the round robin, so this one can be sent to node 3 again and again until
      // its lease has almost expired.
      for (let ms = 0; ms < 9_500; ms += 10) {
        cluster.balancer.healthy = hangingPorts
        await cluster.clock.advance(10)
      }

      cluster.balancer.healthy = workingPorts
      await cluster.clock.advance(2_000)
      assert.equal(session.signal.aborted, false, 'The session is lost')
    },
  ),

  'a client quietly retries a WebSocket handshake that a balancer sent to a dead node': scenario(
    [{ way: 'balancer' }],
    async (scene) => {
      const { cluster } = scene
      const warnings: string[] = []
      const { healthy } = cluster.balancer
      await cluster.closeService(3)
      await cluster.clock.advance(10_000)

      const stores = healthy.map(
        () => new StoreClient({ ...scene.options, warn: (line) => warnings.push(line) }),
      )
      const putAll = async (): Promise<void> => {
        for (const store of stores) assert.equal(await scene.attempt(() => store.put('a', '')), 'ok')
      }

      // Put the dead node back into rotation. With one client per node, a handshake is sent to it.
      cluster.balancer.healthy = healthy
      await putAll()
      await cluster.clock.advance(3_000)
      await putAll()
      await cluster.clock.advance(100)

      // From here on, only WebSockets that are already open get through the balancer.
      cluster.balancer.failure = 404
      await putAll()
      assert.deepEqual(warnings, [])
    },
  ),

  'behind round robin, a handler starts once, and survives resets': scenario(
    behindBalancer,
    async (scene) => {
      const statuses = await startRun(scene)

      for (let count = 0; count < 4; count++) {
        scene.resetConnections()
        await scene.cluster.clock.advance(16_000)
      }

      assert.deepEqual(statuses, ['completed'])
    },
  ),

  "a proxy's own errors do not interrupt a watch, a lock or a handler": scenario(
    [...behindBalancer, { way: 'proxies' }],
    async (scene) => {
      const { cluster } = scene
      const { lock, seen } = await holdAndWatch(scene)
      const statuses = await startRun(scene)

      for (const status of [404, 429, 500, 521]) {
        for (const proxy of [cluster.balancer, ...cluster.proxies]) proxy.fail(status)
        const outcome = scene.attempt(() => scene.client.part('ledger').submit.add('a'))
        await cluster.clock.advance(2_000)

        await cluster.repair()
        assert.equal(await outcome, 'ok')
        await cluster.clock.advance(15_000)
      }

      assert.deepEqual([seen.count, lock.signal.aborted, statuses], [4, false, ['completed']])
    },
  ),

  'a URL that has never responded as a node fails after the deadline, even for a worker': scenario(
    [{ way: 'balancer' }],
    async (scene) => {
      scene.cluster.balancer.fail(404)
      const startMs = performance.now()
      const work = scene.act(() =>
        new JobClient(scene.options).work({ task() {} }, { signal: AbortSignal.timeout(60_000) }),
      )

      await assert.rejects(work, {
        code: 'unexpected-response',
        message: /status 404\. Is this the address of a node\?/,
      })
      const elapsedMs = performance.now() - startMs
      assert.ok(Math.abs(elapsedMs - 10_500) < 1_000)
    },
  ),

  "after a proxy's 401, the client gets one new token, and then tries the other URLs": scenario(
    [{ way: 'proxies' }],
    async (scene) => {
      let tokenCount = 0
      const token = (): string => {
        tokenCount += 1
        return 'ann'
      }
      const store = new StoreClient({ ...scene.options, token })

      scene.cluster.proxies[0]?.fail(401)
      assert.deepEqual([await scene.attempt(() => store.put('a', '1')), tokenCount], ['ok', 2])

      for (const proxy of scene.cluster.proxies) proxy.fail(403)
      const startMs = performance.now()
      assert.equal(await scene.attempt(() => store.put('a', '2')), 'unexpected-response (unknown)')
      assert.ok(performance.now() - startMs < 1_000)
    },
  ),
}
