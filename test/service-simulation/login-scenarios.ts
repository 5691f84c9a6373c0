// Scenarios for the end of a login. On the client, a login ends when `setToken` replaces it. On a node, it
// ends when the token expires or the directory bans the user. Either way, nothing of the old login may leak.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type LiveSnapshot, type TokenSource } from '@quorate/client'
import { costlyQueryMs, createToken } from './mail.ts'
import { bothChannels, bothChannelsWith, once, type Scenarios, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'

/** Sends letters through the operator's client, which is independent of the login under test. */
async function deliver(scene: Scene, ...keys: string[]): Promise<void> {
  for (const key of keys) await scene.client.part('mail').submit.send(key)
}

/** Connects as a user, subscribes to their letters, and waits for the first result. */
async function logIn(scene: Scene, token: TokenSource) {
  const client = connect<Simulated>(scene.options.urls, { ...scene.options, token })
  const mail = client.part('mail')
  const live = mail.live.letters()

  const snapshots: LiveSnapshot<unknown>[] = []
  await scene.act(() => live.subscribe(() => snapshots.push(live.getSnapshot())))
  await scene.act(() => client.sync())

  /** Returns the keys of the visible letters, or the error code if the live value has failed. */
  const read = (): string | string[] => {
    const { value, error } = live.getSnapshot()
    if (error !== undefined) return error.code
    return value === undefined ? [] : [...value.keys()]
  }

  return { client, mail, live, snapshots, read }
}

type Mail = Awaited<ReturnType<typeof logIn>>['mail']

/** One call of each kind that can fail. The type forces a new kind of call to be added here. */
const callsByKind: Record<Exclude<keyof Mail, 'live' | 'isRejection'>, (mail: Mail) => Promise<unknown>> = {
  submit: (mail) => mail.submit.send('ann/unsent'),
  query: (mail) => mail.query.keys(0),
  list: (mail) => mail.list.keys(0).next(),
  watch: (mail) => mail.watch.letters().next(),
  events: (mail) => mail.events().next(),
}

/** Lets a query wait for letters for longer than its scenario lasts. */
const longWait = { holdMs: 50_000 }

export const loginScenarios: Scenarios = {
  'after setToken, nothing of the previous user can be read': scenario(bothChannels, async (scene) => {
    await deliver(scene, 'ann/1', 'ann/2', 'bob/1')
    const { client, mail, live, read } = await logIn(scene, createToken('ann'))
    const me = mail.live.me()
    await scene.act(() => me.subscribe(() => {}))

    const watch = mail.watch.letters()
    const list = mail.list.keys(0)
    // Leave data buffered in the client: the watch's initial rows, and the second item of the page.
    await scene.act(() => Promise.all([watch.start(), list.next()]))
    const unstarted = [mail.watch.letters(), mail.list.keys(0), mail.events()]
    const wait = scene.attempt(() => mail.query.keys(9, longWait))
    await scene.cluster.clock.advance(1_000)

    // `setToken` must clear every live value synchronously, before it notifies any subscriber.
    const names: unknown[] = []
    live.subscribe(() => names.push(me.getSnapshot().value))
    const sync = scene.attempt(() => {
      const synced = client.sync()
      client.setToken(createToken('bob'))
      assert.deepEqual([read(), live.getSnapshot().isLive, names], [[], false, [undefined]])
      return synced
    })

    assert.deepEqual([await sync, await wait], ['login-ended (unknown)', 'login-ended (unknown)'])
    for (const stream of [watch, list, ...unstarted]) {
      assert.equal(await scene.attempt(() => stream.next()), 'login-ended (unapplied)')
    }

    await scene.act(() => client.sync())
    assert.deepEqual([read(), me.getSnapshot().value], [['bob/1'], 'user:bob'])
    assert.equal(mail.live.letters(), live)
  }),

  'a command is never repeated under the next login, and keeps its outcome': scenario(
    bothChannels,
    async (scene) => {
      const { client, mail } = await logIn(scene, createToken('ann'))
      const { send } = mail.submit
      await scene.act(() => send('1'))

      scene.loseResponses()
      const applied = scene.attempt(() => send('2'))
      await scene.cluster.until('the command is applied', () => scene.state.mail.letters.has('2'))

      const unsent = scene.attempt(() => Promise.all([send('3'), client.setToken(createToken('bob'))]))
      assert.deepEqual([await applied, await unsent], ['login-ended (unknown)', 'login-ended (unapplied)'])

      await scene.act(() => send('4'))
      await scene.cluster.clock.advance(10_000)
      assert.deepEqual(Object.fromEntries(scene.state.mail.letters), {
        1: ['user:ann'],
        2: ['user:ann'],
        4: ['user:bob'],
      })
    },
  ),

  'the late token of an earlier login is never used': scenario(once, async (scene) => {
    await deliver(scene, 'ann/1', 'bob/1')
    const { client, mail, read } = await logIn(scene, createToken('ann'))

    for (const lateToken of [createToken('ann'), null]) {
      await scene.act(() => client.setToken(() => sleep(1_000, lateToken)))
      const outcomes = Object.values(callsByKind).map((call) => scene.attempt(() => call(mail)))
      await scene.cluster.clock.advance(500)

      await scene.act(() => client.setToken(createToken('bob')))
      for (const outcome of outcomes) assert.equal(await outcome, 'login-ended (unapplied)')

      await scene.cluster.clock.advance(1_000)
      await scene.act(() => client.sync())
      assert.deepEqual([read(), scene.state.mail.letters.size], [['bob/1'], 2])
    }
  }),

  'a client that is signed out fails immediately, and keeps no connection': scenario(
    bothChannels,
    async (scene) => {
      const { cluster } = scene
      await deliver(scene, 'ann/1')
      const { client, mail, read } = await logIn(scene, createToken('ann'))
      const waysToSignOut = [
        () => client.setToken(null),
        () => client.setToken(async () => null),
        () => assert.throws(() => client.setToken('not a token'), TypeError),
      ]

      for (const signOut of waysToSignOut) {
        await scene.act(signOut)
        const startMs = performance.now()
        for (const call of Object.values(callsByKind)) {
          assert.equal(await scene.attempt(() => call(mail)), 'unauthorized (unapplied)')
        }
        assert.ok(performance.now() - startMs < 10)

        await cluster.clock.advance(2_000)
        assert.deepEqual([read(), cluster.listConnections(scene.process).length], ['unauthorized', 0])

        await scene.act(() => client.setToken(createToken('ann')))
        await scene.act(() => client.sync())
        assert.deepEqual(read(), ['ann/1'])
      }

      await scene.act(() => client.close())
      await scene.act(() => client.setToken(createToken('ann')))
      assert.equal(await scene.attempt(() => callsByKind.query(mail)), 'unavailable (unapplied)')
    },
  ),

  'a ban closes the streams and waits of its user within 11 s': scenario(bothChannels, async (scene) => {
    const ann = await logIn(scene, createToken('ann'))
    const bob = await logIn(scene, createToken('bob'))
    const watch = ann.mail.watch.letters()
    await scene.act(() => watch.next())
    const outcomes = [
      scene.attempt(() => watch.next()),
      scene.attempt(() => ann.mail.query.keys(1, longWait)),
    ]
    await scene.cluster.clock.advance(100)

    scene.builds.directory.orgs.set('ann', null)
    await scene.cluster.clock.advance(11_000)
    await deliver(scene, 'ann/1', 'bob/1')

    for (const outcome of outcomes) assert.match(await outcome, /^unauthorized/)
    await scene.cluster.clock.advance(1_000)
    assert.deepEqual([ann.read(), bob.read(), bob.snapshots.length], ['unauthorized', ['bob/1'], 2])
  }),

  'a user cannot delay a ban with a backlog of costly calls': scenario(once, async (scene) => {
    const { directory } = scene.builds
    const options = { ...scene.options, token: createToken('ann'), responseTimeoutMs: 60_000 }
    const mail = connect<Simulated>(options.urls, options).part('mail')

    const calls = scene.act(() => Promise.allSettled(Array.from({ length: 160 }, () => mail.query.costly())))
    await scene.cluster.clock.advance(1_000)
    directory.orgs.set('ann', null)

    const results = await calls
    const served = results.filter(({ status }) => status === 'fulfilled').length
    assert.ok(served > 0 && served * costlyQueryMs < 15_000, `${served} calls were served`)
  }),

  'a ban also closes a stream that is not read': scenario(
    bothChannelsWith({ node: { limits: { streamsPerClientMax: 1 } } }),
    async (scene) => {
      const { orgs } = scene.builds.directory
      const options = { ...scene.options, token: createToken('ann') }
      const { watch } = connect<Simulated>(scene.firstUrlOnly, options).part('mail')

      // JSON needs six bytes for each of these characters, so the letters fill all buffers.
      await Promise.all(
        Array.from({ length: 150 }, (_, id) => deliver(scene, `ann/${id}`.padEnd(1_000, '\x01'))),
      )
      await scene.act(() => watch.letters().start())
      assert.match(await scene.attempt(() => watch.me().start()), /^too-many-streams/)

      orgs.set('ann', null)
      await scene.cluster.clock.advance(12_000)

      // The user may have only one stream, so a new one proves that the unread stream was closed.
      orgs.delete('ann')
      await scene.act(() => watch.me().start())
    },
  ),

  'changed claims restart streams and waits': scenario(bothChannels, async (scene) => {
    await deliver(scene, 'ann/1', 'acme/1', 'acme/2')
    const { mail, read } = await logIn(scene, createToken('ann'))
    const wait = scene.act(() => mail.query.keys(2, longWait))
    await scene.cluster.clock.advance(100)

    scene.builds.directory.orgs.set('ann', 'acme')
    await scene.cluster.clock.advance(12_000)

    assert.deepEqual(read(), ['acme/1', 'acme/2'])
    assert.deepEqual((await wait).items, read())
  }),

  'a node authenticates each token every 10 s, and only while it has open calls': scenario(
    bothChannels,
    async (scene) => {
      const { directory } = scene.builds
      const token = createToken('ann')
      const users = []
      for (let count = 0; count < 3; count++) {
        users.push(await logIn(scene, token))
        await scene.cluster.clock.advance(2_000)
      }

      directory.requests = 0
      await scene.cluster.clock.advance(30_000)
      for (const { client } of users) await scene.act(() => client.close())
      await scene.cluster.clock.advance(15_000)

      assert.equal(directory.requests, 3)
    },
  ),

  'if authenticate throws or hangs, a stream continues until its token expires': scenario(
    once,
    async (scene) => {
      const { read } = await logIn(scene, createToken('ann', 30_000))
      scene.builds.directory.requests = 0

      for (const state of ['hanging', 'failing'] as const) {
        scene.builds.directory.state = state
        await scene.cluster.clock.advance(12_000)
        await deliver(scene, `ann/${state}`)
      }

      await scene.cluster.clock.advance(1_000)
      assert.deepEqual([read(), scene.builds.directory.requests], [['ann/failing', 'ann/hanging'], 2])

      await scene.cluster.clock.advance(6_000)
      assert.equal(read(), 'authenticate-failed')
    },
  ),

  'a live value stays live while its token is refreshed': scenario(bothChannels, async (scene) => {
    const { mail, snapshots, read } = await logIn(scene, () =>
      sleep(3_000).then(() => createToken('ann', 2_000)),
    )

    // Over HTTP, an interrupted wait looks like a node failure, so only the WebSocket variant has one.
    const wait = scene.options.webSocket ? scene.attempt(() => mail.query.keys(1, longWait)) : 'ok'
    await scene.cluster.clock.advance(15_000)
    assert.equal(snapshots.length, 1)

    await deliver(scene, 'ann/1')
    await scene.cluster.clock.advance(4_000)
    assert.deepEqual([read(), snapshots.length, await wait], [['ann/1'], 2, 'ok'])
  }),

  'a live value is not live if the refresh of its token fails or hangs': scenario(once, async (scene) => {
    const failures = [
      { refresh: () => Promise.reject(new Error('down')), detectionMs: 2_000 },
      { refresh: () => new Promise<never>(() => {}), detectionMs: 17_000 },
    ]

    for (const { refresh, detectionMs } of failures) {
      let tokenCount = 0
      const { live } = await logIn(scene, () => {
        tokenCount += 1
        return tokenCount === 1 ? createToken('ann', 1_000) : refresh()
      })

      await scene.cluster.until('the value is not live', () => !live.getSnapshot().isLive, detectionMs)
    }
  }),
}
