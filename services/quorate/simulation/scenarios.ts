// The promises of the clients, each with the faults that once broke it. scenarios.slow.test.ts plays them,
// and seeded-faults.all.test.ts plays them with faulty code.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  connect,
  JobClient,
  type JobSpec,
  LockClient,
  type SessionOptions,
  StoreClient,
} from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { policies } from '@quorate/client/internal'
import { loginScenarios } from './login-scenarios.ts'
import { outageScenarios } from './outage-scenarios.ts'
import { ownSessionScenarios } from './own-session-scenarios.ts'
import { bothChannels, once, playScene, type Scene, type SceneOptions, scenario } from './scene.ts'
import type { Simulated } from './service.ts'
import { slownessScenarios } from './slowness-scenarios.ts'
import { watchScenarios } from './watch-scenarios.ts'
import { withdrawalScenarios } from './withdrawal-scenarios.ts'

const behind = (way: 'balancer' | 'proxies'): SceneOptions[] => bothChannels.map((each) => ({ ...each, way }))

/**
 * Starts a command whose response is lost, and waits until the group has applied it. Returns its later
 * outcome.
 */
async function loseResponse(scene: Scene, command: () => unknown): Promise<{ outcome: Promise<string> }> {
  const { replica } = scene.cluster.service(2)
  const before = replica.status.appliedCommands
  scene.loseResponses()
  const outcome = scene.attempt(command)
  await scene.cluster.until('the command is applied', () => replica.status.appliedCommands > before, 1_000)
  return { outcome }
}

/** Returns the ledger, after a first command has opened its connection. */
async function openLedger(scene: Scene) {
  const ledger = scene.client.part('ledger')
  await scene.act(() => ledger.submit.give())
  return ledger.submit
}

/** Starts one run whose handler works for a minute. Returns how each of its starts has ended so far. */
async function startRun(scene: Scene, spec: JobSpec = {}): Promise<string[]> {
  const ends: string[] = []
  const task = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
    const place = ends.push('running') - 1
    ends[place] = await sleep(60_000, 'completed', { signal }).catch(() => 'aborted')
  }
  void scene.act(() => new JobClient(scene.options).work({ task }))
  const jobs = new JobClient(await scene.addIdentity('scheduler', 'operator'))
  await jobs.put('task', { ...spec, handler: 'task' })
  await jobs.run('task')
  await scene.cluster.until('the handler starts', () => ends.length > 0, 10_000)
  return ends
}

const openSession = (scene: Scene) => scene.act(() => new LockClient(scene.options).openSession())

const holdLock = (scene: Scene) => scene.act(async () => (await openSession(scene)).acquire('db'))

/** Holds a lock, and follows a count. */
async function holdAndWatch(scene: Scene) {
  const seen = { count: -1 }
  const lock = await holdLock(scene)
  void scene.act(async () => {
    for await (const count of scene.client.part('ledger').watch.count()) seen.count = count
  })
  await scene.cluster.until('the watch starts', () => seen.count === 0)
  return { lock, seen }
}

/** Holds a lock while another client sends 1,000 cheap commands and then costly ones. */
async function holdThroughBurst(
  scene: Scene,
  sendCheap: (submit: Awaited<ReturnType<typeof openLedger>>) => Promise<unknown>,
  { count, costMs }: { readonly count: number; readonly costMs: number },
): Promise<void> {
  const { signal } = await holdLock(scene)
  const { urls, token } = await scene.addIdentity('bob', 'client')
  const { submit } = connect<Simulated>(urls, { token }).part('ledger')
  await submit.give()
  await sleep(3_000)
  await Promise.all(Array.from({ length: 1_000 }, () => sendCheap(submit)))
  await Promise.all(Array.from({ length: count }, () => submit.compute(costMs)))
  assert.equal(signal.aborted, false, 'The lock is lost')
}

export const scenarios: Readonly<Record<string, () => Promise<void>>> = {
  ...watchScenarios,
  ...slownessScenarios,
  ...loginScenarios,
  ...ownSessionScenarios,
  ...withdrawalScenarios,
  ...outageScenarios,

  'a command whose response is lost is applied once': scenario(bothChannels, async (scene) => {
    const submit = await openLedger(scene)
    const { outcome } = await loseResponse(scene, () => submit.add('a'))
    assert.deepEqual([await outcome, scene.state.ledger.count], ['ok', 1])
  }),

  'rejections stay unapplied if the group vouches for them, or no copy can have arrived': scenario(
    bothChannels,
    async (scene) => {
      const submit = await openLedger(scene)
      assert.equal(await scene.attempt(() => submit.add(7 as never)), 'bad-request (unapplied)')
      const { outcome } = await loseResponse(scene, () => submit.refuse())
      assert.equal(await outcome, 'refused (unapplied)')
    },
  ),

  'a value of a lock is in doubt if an operator releases the lock before the retry': scenario(
    bothChannels,
    async (scene) => {
      const lock = await holdLock(scene)
      const operator = new LockClient(await scene.addIdentity('root', 'operator'))
      // The lock's stream occupies a connection of HTTP, so this opens the next.
      await scene.act(() => lock.proclaim('here'))
      const { outcome } = await loseResponse(scene, () => lock.setValue('size', '10'))
      await operator.forceRelease('db')
      assert.equal(await outcome, 'not-holder (unknown)')
      assert.deepEqual((await operator.get('db')).values, { size: '10' })
    },
  ),

  'a command is in doubt if the rejection of another one ends the session, and so aborts it': scenario(
    [{ webSocket: false }],
    async (scene) => {
      const session = await openSession(scene)
      const lock = await scene.act(() => session.acquire('db'))
      const { urls, token } = await scene.addIdentity('root', 'operator')
      const operator = connect<Simulated>(urls, { token }).part('locks')
      await scene.act(() => lock.proclaim('here'))
      const { outcome } = await loseResponse(scene, () => lock.setValue('size', '10'))
      await operator.submit.endSession({ session: session.id })
      // Only new connections work, and the last of these gets one.
      await Promise.all(['a', 'b', 'c'].map((value) => scene.attempt(() => lock.proclaim(value))))
      assert.equal(session.signal.reason.outcome, 'unapplied')
      assert.equal(await outcome, 'session-ended (unknown)')
      assert.deepEqual((await operator.query.get({ lock: 'db' })).values, { size: '10' })
    },
  ),

  'a release that the client keeps trying is in doubt': scenario(once, async (scene) => {
    let token = 'ann'
    const locks = new LockClient({ ...scene.options, token: () => token })
    const { cluster } = scene
    const expiresAtMs = Date.now() + 1_000
    await cluster.callNode(1, ({ service }) =>
      service.identities.addToken('ann', 'short', { role: 'operator', expiresAtMs }),
    )
    token = 'short'
    const lock = await scene.act(async () => (await locks.openSession()).acquire('db'))
    await cluster.clock.advance(1_500)
    assert.equal(await scene.attempt(() => lock.release()), 'unauthorized (unknown)')
    token = 'ann'
    await cluster.clock.advance(1_000)
    assert.deepEqual((await scene.act(() => locks.get('db'))).holders, [])
  }),

  "an operation's own rejection does not vouch for an earlier copy": scenario(once, async (scene) => {
    const submit = await openLedger(scene)
    await scene.cluster.isolate(2)
    const { replica } = scene.cluster.service(1)
    scene.loseResponses()
    const outcome = scene.attempt(() => submit.addPolitely('a'))
    await scene.cluster.until(
      'the command is applied',
      () => scene.state.ledger.count === 1 && replica.status.primary,
    )
    assert.equal(await outcome, 'sorry (unknown)')
  }),

  "with the caller's own key, only the group can tell that no earlier call was applied": scenario(
    once,
    async (scene) => {
      const submit = await openLedger(scene)
      const own = { idempotencyKey: 'own' }
      const stranger = connect<Simulated>(scene.options.urls, { token: 'wrong' }).part('ledger').submit
      assert.equal(await scene.attempt(() => stranger.refuse(undefined, own)), 'unauthorized (unknown)')
      assert.equal(await scene.attempt(() => submit.refuse(undefined, own)), 'refused (unapplied)')
      assert.equal(await scene.attempt(() => submit.add('a', own)), 'key-reused (unknown)')
    },
  ),

  'a client whose clocks have both stood still reads the cluster time again': scenario(
    once,
    async (scene) => {
      const submit = await openLedger(scene)
      await scene.cluster.clock.advance(100_000)
      scene.process.leap(-100_000)
      scene.process.wallMs = () => scene.cluster.clock.wallMs() - 100_000
      assert.deepEqual([await scene.attempt(() => submit.add('a')), scene.state.ledger.count], ['ok', 1])
    },
  ),

  'a command that may have been applied never gets a new number': scenario(once, async (scene) => {
    const submit = await openLedger(scene)
    const { outcome } = await loseResponse(scene, () => submit.add('a'))
    // The host is suspended for longer than the group remembers the command.
    scene.process.pause()
    await scene.cluster.clock.advance(100_000)
    scene.process.leap(-100_000)
    scene.resetConnections()
    scene.process.continue(scene.cluster.random)
    assert.deepEqual([await outcome, scene.state.ledger.count], ['command-expired (unknown)', 1])
  }),

  'an operation cannot submit a second command': scenario(once, async (scene) => {
    const submit = await openLedger(scene)
    assert.equal(await scene.attempt(() => submit.addAndGive('a')), 'second-command (unknown)')
    assert.equal(scene.state.ledger.tickets, 1)
  }),

  'the roles of the running version count, also on a node with a newer build': scenario(
    [{ isPrevious: true }],
    async (scene) => {
      await scene.cluster.install(2, scene.builds.service)
      await scene.cluster.repair()
      const { urls, token } = await scene.addIdentity('bob', 'client')
      const { submit } = connect<Simulated>(urls, { token }).part('ledger')
      assert.equal(await scene.attempt(() => submit.open()), 'forbidden (unapplied)')
    },
  ),

  'a put waits out a stall of up to a minute': scenario(
    [23_400, 50_000].map((failureDetectionMs) => ({ failureDetectionMs })),
    async (scene) => {
      const store = new StoreClient(scene.options)
      await scene.act(() => store.put('a', '1'))
      void scene.cluster.stall()
      assert.equal(await scene.attempt(() => store.put('a', '2')), 'ok')
    },
  ),

  'a call waits out a slow handshake after a stall, whenever the stall ends': scenario(
    [20_000, 21_000, 22_000, 23_000].map((failureDetectionMs) => ({ failureDetectionMs })),
    async (scene) => {
      const { cluster } = scene
      const [dead, , live] = scene.options.urls
      const excluded = cluster.powerOff(1)
      const outcomes = [[live], [dead, live], scene.options.urls].flatMap((urls) => {
        const options = { ...scene.options, urls: urls as string[] }
        return [
          scene.attempt(() => new StoreClient(options).get('a')),
          scene.attempt(() => new StoreClient(options).put('a', '1')),
          scene.attempt(() => new LockClient(options).openSession()),
        ]
      })
      await excluded
      cluster.pause(2)
      await cluster.clock.advance(4_500)
      cluster.continue(2)
      assert.deepEqual(await Promise.all(outcomes), Array(9).fill('ok'))
    },
  ),

  'a call waits out a stall, while other calls take it from node to node': scenario(
    [{ failureDetectionMs: 20_000 }],
    async (scene) => {
      const nodes = new Nodes(scene.options.urls, scene.options)
      void scene.cluster.stall()
      // As the renewals of a session do.
      setInterval(() => nodes.leave(nodes.current, 'no response'), 1_500)
      const request = { method: 'POST', path: '/queries/admin/time', body: '', call: {} } as const
      assert.equal((await nodes.ask(request, {}, policies.wait())).status, 200)
    },
  ),

  'behind one address, a call waits out a stall, although the dead node causes errors of the balancer':
    scenario([{ way: 'balancer', failureDetectionMs: 23_400 }], async (scene) => {
      const store = new StoreClient(scene.options)
      await scene.act(() => store.put('a', '1'))
      void scene.cluster.stall()
      const outcome = scene.attempt(() => store.put('a', '2'))
      await scene.cluster.clock.advance(12_000)
      scene.cluster.balancer.fail(502)
      await scene.cluster.clock.advance(1_500)
      scene.cluster.balancer.failure = null
      assert.equal(await outcome, 'ok')
    }),

  'behind one address, calls, a watch and a lock leave a node that is cut off': scenario(
    behind('balancer'),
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
    behind('balancer').map((each) => ({ ...each, failureDetectionMs: 1_000 })),
    async (scene) => {
      const { cluster } = scene
      const { healthy } = cluster.balancer
      cluster.balancer.healthy = healthy.slice(2)
      const session = await scene.act(() => new LockClient(scene.options).openSession({ ttlMs: 15_000 }))
      cluster.pause(3)
      // Other clients take turns, too. So this one can get node 3 again and again, until its lease has almost
      // ended.
      for (let ms = 0; ms < 9_500; ms += 10) {
        cluster.balancer.healthy = healthy.slice(2)
        await cluster.clock.advance(10)
      }
      cluster.balancer.healthy = healthy.slice(0, 2)
      await cluster.clock.advance(2_000)
      assert.equal(session.signal.aborted, false, 'The session is lost')
    },
  ),

  'after a balancer has led a handshake to a dead node, the client soon has a WebSocket, without a warning':
    scenario([{ way: 'balancer' }], async (scene) => {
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
      cluster.balancer.healthy = healthy
      await putAll()
      await cluster.clock.advance(3_000)
      await putAll()
      await cluster.clock.advance(100)
      // Only open WebSockets still pass the balancer.
      cluster.balancer.failure = 404
      await putAll()
      assert.deepEqual(warnings, [])
    }),

  'behind round robin, a handler starts once, and survives resets': scenario(
    behind('balancer'),
    async (scene) => {
      const ends = await startRun(scene)
      for (let count = 0; count < 4; count++) {
        scene.resetConnections()
        await scene.cluster.clock.advance(16_000)
      }
      assert.deepEqual(ends, ['completed'])
    },
  ),

  "a proxy's own errors end no watch, lock or handler": scenario(
    [...behind('balancer'), { way: 'proxies' }],
    async (scene) => {
      const { cluster } = scene
      const { lock, seen } = await holdAndWatch(scene)
      const ends = await startRun(scene)
      for (const status of [404, 429, 500, 521]) {
        for (const proxy of [cluster.balancer, ...cluster.proxies]) proxy.fail(status)
        const outcome = scene.attempt(() => scene.client.part('ledger').submit.add('a'))
        await cluster.clock.advance(2_000)
        await cluster.repair()
        assert.equal(await outcome, 'ok')
        await cluster.clock.advance(15_000)
      }
      assert.deepEqual([seen.count, lock.signal.aborted, ends], [4, false, ['completed']])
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
      assert.ok(Math.abs(performance.now() - startMs - 10_500) < 1_000)
    },
  ),

  "after a proxy's 401, the client gets one new token, and then tries the other URLs": scenario(
    [{ way: 'proxies' }],
    async (scene) => {
      let tokens = 0
      const store = new StoreClient({ ...scene.options, token: () => `${++tokens && 'ann'}` })
      scene.cluster.proxies[0]?.fail(401)
      assert.deepEqual([await scene.attempt(() => store.put('a', '1')), tokens], ['ok', 2])
      for (const proxy of scene.cluster.proxies) proxy.fail(403)
      const startMs = performance.now()
      assert.equal(await scene.attempt(() => store.put('a', '2')), 'unexpected-response (unknown)')
      assert.ok(performance.now() - startMs < 1_000)
    },
  ),

  "a lock's lease counts from the request of its renewal, and not from the late response": scenario(
    once,
    async (scene) => {
      const { cluster } = scene
      const session = await scene.act(() =>
        new LockClient(scene.options).openSession({ ttlMs: 15_000, graceMs: 0 }),
      )
      const lock = await scene.act(() => session.acquire('db'))
      const other = await new LockClient(await scene.addIdentity('bob', 'client')).openSession()
      const granted = other.acquire('db')
      // The renewal after 5 s is the last that arrives, and its response takes 1.5 s.
      await cluster.clock.advance(4_500)
      for (const { peer } of cluster.listConnections(scene.process)) {
        if (peer) peer.arrivalMs = performance.now() + 2_000
      }
      await cluster.clock.advance(2_200)
      scene.process.pause()
      await granted
      assert.ok(lock.expiresAtNs() <= process.hrtime.bigint(), 'Two leases on the lock are valid together')
    },
  ),

  'the late response to an earlier id does not open a session with the lease of a later one': scenario(
    once,
    async (scene) => {
      const { cluster } = scene
      const locks = new LockClient({ ...scene.options, urls: scene.options.urls.slice(0, 1) })
      await scene.act(() => locks.get('db'))
      // The response arrives in the pause between two attempts.
      for (const { peer } of cluster.listConnections(scene.process)) {
        if (peer) peer.arrivalMs = performance.now() + 2_025
      }
      const session = await scene.act(() => locks.openSession({ ttlMs: 6_000, graceMs: 0 }))
      scene.process.pause()
      await cluster.until('the session expires', () => !scene.state.locks.sessions.has(session.id))
      assert.ok(session.safeUntilMs <= performance.now(), 'The lease lasts longer than the session')
    },
  ),

  'a lost session blames the pause of its process, or else the nodes that have failed': scenario(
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
      const next = await openSession(scene)
      await cluster.stall(30_000)
      assert.match(next.signal.reason.message, /its locks\. http:.*no response/)
    },
  ),

  'a handler survives a pause that is as long as the stall after a dead host': scenario(
    [2_500, 8_000, 23_400].map((failureDetectionMs) => ({ failureDetectionMs })),
    async (scene) => {
      const { cluster, process } = scene
      const ends = await startRun(scene)
      for (const beforeMs of [4_000, 7_000]) {
        await cluster.clock.advance(beforeMs)
        process.pause()
        await cluster.clock.advance(cluster.failureDetectionMs)
        process.continue(cluster.random)
      }
      await cluster.clock.advance(60_000)
      assert.deepEqual(ends, ['completed'])
    },
  ),

  'a job starts again only when its unreachable handler has stopped': async () => {
    const endings: readonly [JobSpec, (scene: Scene, jobs: JobClient) => unknown][] = [
      [{ timeout: '3s', retries: 1, retryAfter: '1s' }, () => {}],
      [{}, (_, jobs) => jobs.stop(1).then(() => jobs.run('task'))],
      [{}, async ({ cluster }, jobs) => cluster.closeService((await jobs.getRun(1))?.node as number)],
    ]
    for (const [spec, end] of endings) {
      await playScene({ failureDetectionMs: 8_000, way: 'proxies' }, async (scene) => {
        const { cluster } = scene
        const ends = await startRun(scene, { ...spec, overlap: 'queue' })
        const other = new JobClient(await scene.addIdentity('bob', 'operator'))
        const seen: (string | undefined)[] = []
        void other.work({ task: () => seen.push(ends[0]) })
        await cluster.clock.advance(2_000)
        for (const proxy of cluster.proxies) proxy.fail(502)
        await end(scene, other)
        await cluster.until('the second start', () => seen.length > 0)
        assert.deepEqual(seen, ['aborted'])
      })
    }
  },

  'a burst of costly commands ends no lease, and lets other clients go first': scenario(
    once,
    async (scene) => {
      const { lock } = await holdAndWatch(scene)
      const ends = await startRun(scene)
      const { urls, token } = await scene.addIdentity('bob', 'client')
      const { submit } = connect<Simulated>(urls, { token }).part('ledger')
      const burst = Promise.all(Array.from({ length: 500 }, () => submit.compute(25)))
      await sleep(1_000)
      const startMs = performance.now()
      await scene.act(() => new StoreClient({ urls, token: 'ann' }).put('a', '1'))
      assert.ok(performance.now() - startMs < 2_000, 'The put has waited for the burst')
      await burst
      assert.deepEqual([lock.signal.aborted, ends], [false, ['running']])
    },
  ),

  'many cheap commands make no room for costly ones of another name': scenario(once, (scene) =>
    holdThroughBurst(scene, ({ give }) => give(), { count: 130, costMs: 100 }),
  ),

  'a lock survives if a cheap command turns costly': scenario(once, (scene) =>
    holdThroughBurst(scene, ({ compute }) => compute(0), { count: 500, costMs: 25 }),
  ),

  "cheap commands get their share of the applying time, on a costly client's node and on others": scenario(
    once,
    async (scene) => {
      const { cluster } = scene
      const { token } = await scene.addIdentity('bob', 'client')
      const bursts = [1, 2].flatMap((nodeid) => {
        const { submit } = connect<Simulated>(cluster.urls('direct', nodeid), { token }).part('ledger')
        return Array.from({ length: 100 }, () => submit.compute(100))
      })
      await sleep(1_000)
      for (const nodeid of [1, 3]) {
        const store = new StoreClient({ urls: cluster.urls('direct', nodeid).slice(0, 1), token: 'ann' })
        const startMs = performance.now()
        await Promise.all(Array.from({ length: 100 }, (_, place) => store.put(`k/${place}`, '')))
        const tookMs = performance.now() - startMs
        assert.ok(tookMs < 5_000, `The puts through node ${nodeid} have taken ${tookMs} ms`)
      }
      await Promise.all(bursts)
    },
  ),

  'a command that waits behind costly ones is dropped if its client gives up': scenario(
    bothChannels,
    async (scene) => {
      const submit = await openLedger(scene)
      const burst = Promise.all(Array.from({ length: 15 }, () => scene.act(() => submit.compute(100))))
      await sleep(100)
      await assert.rejects(scene.act(() => submit.add('a', { signal: AbortSignal.timeout(200) })))
      await burst
      await sleep(1_000)
      assert.equal(scene.state.ledger.count, 0)
    },
  ),

  "after the crash or the shutdown of a run's node, the handler is aborted before the run starts again":
    scenario(once, async (scene) => {
      const { cluster } = scene
      const ends = await startRun(scene)
      const jobs = new JobClient(scene.options)
      for (const [attempt, end] of (['kill', 'closeService'] as const).entries()) {
        await cluster[end]((await jobs.getRun(1))?.node as number)
        await cluster.until('the next attempt', () => ends.length > attempt + 1)
        assert.deepEqual(ends.slice(attempt), ['aborted', 'running'])
        await cluster.repair()
      }
    }),

  'a late copy of an abandoned acquire never takes the lock': scenario(
    [{ webSocket: false }],
    async (scene) => {
      const session = await openSession(scene)
      // On a WebSocket, the cancellation would arrive with the copy.
      scene.delayRequests(30_000)
      await scene.act(async () => (await session.acquire('db')).release())
      await scene.cluster.clock.advance(30_000)
      assert.deepEqual((await new LockClient(await scene.addIdentity('bob', 'client')).get('db')).holders, [])
    },
  ),

  'if its first request arrives late, a session is opened once, and gets its whole lease': scenario(
    once,
    async (scene) => {
      const open = async (options: SessionOptions) => {
        const locks = new LockClient(scene.options)
        await scene.act(() => locks.get('db'))
        scene.delayRequests(3_000)
        return scene.act(() => locks.openSession(options))
      }
      await open({ ttlMs: 120_000, graceMs: 60_000 })
      await scene.cluster.clock.advance(5_000)
      assert.equal(scene.state.locks.sessions.size, 1)
      const { safeUntilMs } = await open({ ttlMs: 60_000, graceMs: 58_000 })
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
      const locks = new LockClient({ ...scene.options, urls: scene.options.urls.slice(0, 1) })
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
