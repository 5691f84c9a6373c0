// Scenarios for tokens that end while a call is running. Short-lived tokens expire all the time, so an expiry
// must not cost the client a command that the node has already accepted (C1.9 of docs/internals/calls.md).
// A revocation must still stop it.

import { strict as assert } from 'node:assert'
import { connect, LockClient } from '@quorate/client'
import { createToken } from './mail.ts'
import { bothChannels, type Scenarios, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'
import { holdLock, slowDownDisks } from './steps.ts'

/** Adds a token to the identity `eve`. */
async function addToken({ cluster }: Scene, token: string, expiresAtMs: number | null): Promise<void> {
  await cluster.callNode(2, ({ service }) =>
    service.identities.addToken('eve', token, { role: 'client', expiresAtMs }),
  )
}

const connectWith = ({ options }: Scene, token: string) =>
  connect<Simulated>(options.urls, { ...options, token })

/**
 * Sends commands that take 20 s to apply, with a token that expires after `ttlMs`.
 *
 * @returns a promise for the time from now until the last of them succeeds
 */
async function queueCommands(scene: Scene, ttlMs: number): Promise<{ lastSuccessMs: Promise<number> }> {
  await addToken(scene, 'stolen', Date.now() + ttlMs)
  const { submit } = connectWith(scene, 'stolen').part('ledger')

  const startMs = performance.now()
  const successesMs = Array.from({ length: 100 }, async () => {
    const outcome = await scene.attempt(() => submit.compute(200))
    return outcome === 'ok' ? performance.now() - startMs : 0
  })
  await scene.cluster.clock.advance(500)

  return { lastSuccessMs: Promise.all(successesMs).then((times) => Math.max(...times)) }
}

export const expiryScenarios: Scenarios = {
  'a session survives the expiry of its token during a slow renewal': scenario(
    bothChannels,
    async (scene) => {
      const expiresAtMs = Date.now() + 6_000
      await addToken(scene, 'first', expiresAtMs)
      await addToken(scene, 'second', null)

      const token = () => (Date.now() < expiresAtMs ? 'first' : 'second')
      const session = await scene.act(() => new LockClient({ ...scene.options, token }).openSession())

      // The lease has time for one renewal of this length, but not for a second attempt.
      slowDownDisks(scene, 3_800)
      await scene.cluster.clock.advance(15_000)
      assert.ifError(session.signal.reason)
    },
  ),

  'a running command gets its response although its token expires': scenario(bothChannels, async (scene) => {
    await addToken(scene, 'brief', Date.now() + 500)
    slowDownDisks(scene, 1_500)

    const outcomes = ['brief', createToken('ann', 500)].map((token) =>
      scene.attempt(() => connectWith(scene, token).part('mail').submit.send('ann/1')),
    )
    assert.deepEqual(await Promise.all(outcomes), ['ok', 'ok'])
  }),

  'a running command gets its response although the group drops its expired token': scenario(
    bothChannels,
    async (scene) => {
      await addToken(scene, 'brief', Date.now() + 1_000)
      const { submit } = connectWith(scene, 'brief').part('mail')
      await scene.act(() => submit.send('ann/1'))

      // The node submits only a few commands at a time, so the next token overtakes the others.
      slowDownDisks(scene, 800)
      const outcomes = Array.from({ length: 100 }, () => scene.attempt(() => submit.send('ann/1')))
      await scene.cluster.clock.advance(1_100)
      await addToken(scene, 'next', null)

      assert.deepEqual(new Set(await Promise.all(outcomes)), new Set(['ok']))
    },
  ),

  'a command that waits is interrupted when its token expires': scenario(bothChannels, async (scene) => {
    const lock = await holdLock(scene)
    await addToken(scene, 'brief', Date.now() + 2_000)

    const locks = new LockClient({ ...scene.options, token: 'brief' })
    const outcome = scene.attempt(() => locks.acquire('db'))
    await scene.cluster.clock.advance(3_000)
    await scene.act(() => lock.release())

    assert.match(await outcome, /^unauthorized/)
  }),

  'revoking a token stops its queued commands': scenario(bothChannels, async (scene) => {
    const { lastSuccessMs } = await queueCommands(scene, 60_000)
    await scene.client.admin.submit.revoke({ identity: 'eve' })

    const ms = await lastSuccessMs
    assert.ok(ms < 3_000, `A command has succeeded after ${ms} ms`)
  }),

  'the queued commands of an expired token stop after 10 s': scenario(bothChannels, async (scene) => {
    const { lastSuccessMs } = await queueCommands(scene, 1_000)

    const ms = await lastSuccessMs
    assert.ok(ms > 10_000 && ms < 13_000, `The last command has succeeded after ${ms} ms`)
  }),
}
