// Scenarios for watches and live values, played on the board service.
//
// A watch is a stream of a query's results. A live value wraps a watch and keeps its latest result as a
// snapshot, whose `isLive` flag says whether the stream is still working.

import { strict as assert } from 'node:assert'
import { type Change, type ClientOptions, connect, type LiveSnapshot } from '@quorate/client'
import { createToken, toComparable, type WatchName } from './board.ts'
import { bothChannels, once, type Scenarios, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'
import { checkWakeUps } from './wake-ups.ts'

const input = { from: 'a/1', below: 'b/1', rank: 0 }

/** Writes a card that belongs to the organisation named by the first letter of its key. */
function put(scene: Scene, key: string, rank = 0): Promise<number> {
  const org = key.slice(0, 1)
  return scene.client.part('board').submit.edit([{ kind: 'put', key, org, rank, length: 1 }])
}

/** Returns the keys of a snapshot's rows, or its plain value. */
function summarize(snapshot: LiveSnapshot<unknown>): unknown {
  const value = toComparable(snapshot.value)
  return value instanceof Map ? [...value.keys()] : value
}

/** Subscribes to a live value in the client's process, and waits for its first result. */
async function subscribe(scene: Scene, name: WatchName, options: Partial<ClientOptions> = {}) {
  const user = connect<Simulated>(options.urls ?? scene.options.urls, {
    ...scene.options,
    token: createToken('a'),
    ...options,
  })
  const live = user.part('board').live[name](input)

  const snapshots: LiveSnapshot<unknown>[] = []
  const unsubscribe = await scene.act(() => live.subscribe(() => snapshots.push(live.getSnapshot())))
  await scene.act(() => user.sync())

  const rows = () => live.getSnapshot().value as ReadonlyMap<string, unknown>
  return { user, live, snapshots, unsubscribe, rows }
}

export const watchScenarios: Scenarios = {
  'each command wakes all the watches that it affects': scenario(once, ({ cluster }) =>
    checkWakeUps(cluster, 100),
  ),

  'a watch follows a refreshed token to another organisation': scenario(once, async (scene) => {
    await Promise.all([put(scene, 'a/1', 1), put(scene, 'b/1', 2)])
    const expiresAtMs = Date.now() + 2_000
    const token = () => (Date.now() < expiresAtMs ? createToken('a', expiresAtMs) : createToken('b'))

    const names = ['prefix', 'where', 'get'] as const
    const subscriptions = await Promise.all(names.map((name) => subscribe(scene, name, { token })))
    const read = () => subscriptions.map(({ live }) => summarize(live.getSnapshot()))
    assert.deepEqual(read(), [['a/1'], ['a/1'], 1])

    await scene.cluster.clock.advance(4_000)
    assert.deepEqual(read(), [['b/1'], ['b/1'], 2])
  }),

  'a reader that stalls mid-list until the history has moved on gets the current rows': scenario(
    [{ node: { history: { entriesMax: 8 } } }],
    async (scene) => {
      const { submit, watch } = scene.client.part('board')
      const keys = [...'abcdefgh']
      const stalledInChanges = watch.table(input)
      const stalledInListing = watch.table(input)

      // Large cards stall one stream in a list of changes, and the other in its initial listing.
      await stalledInChanges.next()
      await submit.edit(keys.map((key) => ({ kind: 'put', key, org: 'a', rank: 0, length: 100_000 })))
      await stalledInListing.start()
      await scene.cluster.clock.advance(1_000)

      // Push the positions of both streams out of the history.
      await submit.edit([{ kind: 'delete', key: 'a' }])
      for (let rank = 0; rank < 20; rank++) await put(scene, 'b', rank)

      for (const stream of [stalledInChanges, stalledInListing]) {
        const changes = (await stream.next()).value as readonly Change<{ rank: number }>[]
        const ranks = new Map(changes.map(({ key, after }) => [key, after?.rank]))
        assert.deepEqual(
          keys.map((key) => ranks.get(key)),
          [undefined, 19, 0, 0, 0, 0, 0, 0],
        )
      }
    },
  ),

  'after sync, a live value includes each confirmed command, and has stayed live': scenario(
    bothChannels,
    async (scene) => {
      const { user, live, snapshots } = await subscribe(scene, 'get')
      scene.loseResponses()
      await put(scene, 'b/1')
      await scene.act(() => user.sync())
      snapshots.length = 0

      for (const rank of [1, 2, 3]) {
        // This request reaches the node before the command, so it must not satisfy the second `sync`.
        const earlierSync = scene.act(() => user.sync())
        scene.delayResponses(500)
        await scene.cluster.clock.advance(50)

        await put(scene, 'a/1', rank)
        const seen = await scene.act(() => user.sync().then(() => live.getSnapshot().value))
        assert.equal(seen, rank)
        await earlierSync
      }

      assert.ok(snapshots.every(({ isLive }) => isLive))
    },
  ),

  'sync finishes while further calls keep coming, and fails if it cannot': scenario(once, async (scene) => {
    const { cluster } = scene
    const { user } = await subscribe(scene, 'table')

    let finished = 0
    for (let calls = 0; calls < 100; calls++) {
      void scene.act(() => user.sync()).then(() => finished++)
      await cluster.clock.advance(0.5)
    }
    assert.ok(finished > 50, `Only ${finished} calls have finished`)
    await scene.act(() => user.sync())

    for (const nodeid of cluster.nodes) cluster.kill(nodeid)
    assert.equal(await scene.attempt(() => user.sync()), 'unavailable (unknown)')
    await assert.rejects(
      scene.act(() => user.sync({ signal: AbortSignal.timeout(100) })),
      { name: 'TimeoutError' },
    )

    const outcome = scene.attempt(() => user.sync())
    await scene.act(() => user.close())
    assert.equal(await outcome, 'unavailable (unknown)')
  }),

  'a live value says when it is not live, and keeps its rows': scenario(bothChannels, async (scene) => {
    const { cluster } = scene
    await put(scene, 'a/1')
    const { live, rows, snapshots } = await subscribe(scene, 'prefix', { urls: scene.firstUrlOnly })
    const initialRows = rows()

    await cluster.clock.advance(20_000)
    assert.equal(snapshots.length, 1, 'An idle value has changed')

    const outages = [
      {
        outage: 'all nodes are down',
        cause: () => cluster.nodes.map((nodeid) => cluster.kill(nodeid)),
        detectionMs: 500,
      },
      { outage: 'its node has no majority', cause: () => cluster.isolate(1), detectionMs: 500 },
      { outage: 'its node is silent', cause: () => cluster.powerOff(1), detectionMs: 15_500 },
    ]

    for (const { outage, cause, detectionMs } of outages) {
      await cause()
      await cluster.until(`the value notices that ${outage}`, () => !live.getSnapshot().isLive, detectionMs)

      const snapshotCount: number = snapshots.length
      await cluster.clock.advance(3_000)
      assert.equal(snapshots.length, snapshotCount, `The value has changed while ${outage}`)

      await cluster.repair()
      // A simulated host never accepts a connection opened while it was off. The attempt takes `deadlineMs`.
      await cluster.until('the value is live again', () => live.getSnapshot().isLive, 35_000)
    }

    assert.ok(snapshots.every(({ value, error }) => value === initialRows && error === undefined))
  }),

  'a live value is not live while its sync gets no response': scenario(
    [{ webSocket: false }],
    async (scene) => {
      const { user, live } = await subscribe(scene, 'size', { silenceMs: 6_000 })

      // This leaves an idle connection, which the next request uses. The probes get through on another.
      await scene.act(() => user.admin.query.time())
      scene.loseResponses()

      const outcome = scene.attempt(() => user.sync())
      await scene.cluster.until('the value notices the silence', () => !live.getSnapshot().isLive, 6_500)
      assert.deepEqual([await outcome, live.getSnapshot().isLive], ['ok', true])
    },
  ),

  'rows are sorted, and keep their identity even if the watch starts over': scenario(
    [{ usesPreviousBuild: true }],
    async (scene) => {
      const { cluster } = scene
      for (const key of ['a/2', 'a/3']) await put(scene, key)
      const { user, rows } = await subscribe(scene, 'prefix')
      const before = rows()

      await put(scene, 'a/1')
      await scene.act(() => user.sync())
      assert.deepEqual(
        [[...before.keys()], [...rows().keys()]],
        [
          ['a/2', 'a/3'],
          ['a/1', 'a/2', 'a/3'],
        ],
      )

      // Upgrading the group while the client is away forces its watch to start over.
      scene.process.pause()
      await scene.client.part('board').submit.edit([{ kind: 'delete', key: 'a/3' }])
      scene.resetConnections()
      for (const nodeid of cluster.nodes) {
        await cluster.install(nodeid, scene.builds.service)
        await cluster.repair()
      }
      await cluster.until('the group has upgraded', () => cluster.service(1).replica.version === 2)

      scene.process.continue(cluster.random)
      await scene.act(() => user.sync())
      assert.deepEqual([...rows().keys()], ['a/1', 'a/2'])
      assert.equal(rows().get('a/2'), before.get('a/2'))
    },
  ),

  'equal live values share one stream, which closes after the last subscriber': scenario(
    [{ node: { limits: { streamsPerClientMax: 1 } } }],
    async (scene) => {
      const urls = scene.firstUrlOnly
      const { user, live, unsubscribe } = await subscribe(scene, 'size', { urls })

      // Inputs are equal regardless of the order of their properties.
      const { from, ...rest } = input
      assert.equal(user.part('board').live.size({ ...rest, from }), live)
      const snapshot = live.getSnapshot()

      // Unsubscribe and immediately resubscribe, as React does in StrictMode.
      const unsubscribeAgain = await scene.act(() => {
        unsubscribe()
        return live.subscribe(() => {})
      })
      await scene.cluster.clock.advance(1_000)
      assert.equal(live.getSnapshot(), snapshot)

      const other = user.part('board').live.size({ ...input, rank: 1 })
      await scene.act(() => other.subscribe(() => {}))
      await scene.cluster.until(
        'the second stream is rejected',
        () => other.getSnapshot().error !== undefined,
      )
      assert.equal(other.getSnapshot().error?.code, 'too-many-streams')

      await scene.act(unsubscribeAgain)
      await scene.cluster.until('the second value recovers', () => other.getSnapshot().isLive, 5_000)
      assert.deepEqual([other.getSnapshot().error, live.getSnapshot().value], [undefined, undefined])
    },
  ),

  'a live value drops its rows when its user loses access': scenario(once, async (scene) => {
    await put(scene, 'a/1')
    const { user, live, rows } = await subscribe(scene, 'prefix', {
      token: createToken('a', Date.now() + 2_000),
    })
    assert.equal(rows().size, 1)

    await scene.cluster.clock.advance(4_000)
    await scene.act(() => user.sync())

    const { value, isLive, error } = live.getSnapshot()
    assert.deepEqual([value, isLive, error?.code], [undefined, false, 'unauthorized'])
  }),
}
