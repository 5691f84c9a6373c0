// Scenarios for the outcome that a client reports for a command.
//
// Every retry sends another copy of the command, so the rejection of one copy does not prove that an earlier
// copy had no effect. A client may only report `unapplied` if no copy can have been applied. Otherwise the
// command is in doubt, and its outcome must be `unknown`.

import { strict as assert } from 'node:assert'
import { connect, LockClient } from '@quorate/client'
import { bothChannels, once, type Scenarios, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'
import { holdLock, openLedger, openSession } from './steps.ts'

/** Longer than a command stays valid, and longer than the group remembers it. */
const suspensionMs = 100_000

/** The ledger only accepts strings. */
const invalidId = 7 as never

/**
 * Submits a command whose response is lost, and waits until the group has applied it. The eventual outcome is
 * wrapped in an object, so that the caller can inject further faults before awaiting it.
 */
async function loseResponse(scene: Scene, command: () => unknown): Promise<{ outcome: Promise<string> }> {
  const { replica } = scene.cluster.service(2)
  const appliedBefore = replica.status.appliedCommands
  const isApplied = (): boolean => replica.status.appliedCommands > appliedBefore

  scene.loseResponses()
  const outcome = scene.attempt(command)
  await scene.cluster.until('the command is applied', isApplied, 1_000)

  return { outcome }
}

export const outcomeScenarios: Scenarios = {
  'a command whose response is lost is applied once': scenario(bothChannels, async (scene) => {
    const submit = await openLedger(scene)

    const { outcome } = await loseResponse(scene, () => submit.add('a'))
    assert.deepEqual([await outcome, scene.state.ledger.count], ['ok', 1])
  }),

  'a rejection is unapplied if the group says so, or if no copy can have arrived': scenario(
    bothChannels,
    async (scene) => {
      const submit = await openLedger(scene)
      assert.equal(await scene.attempt(() => submit.add(invalidId)), 'bad-request (unapplied)')

      const { outcome } = await loseResponse(scene, () => submit.refuse())
      assert.equal(await outcome, 'refused (unapplied)')
    },
  ),

  'setValue is in doubt if an operator releases the lock before the retry': scenario(
    bothChannels,
    async (scene) => {
      const lock = await holdLock(scene)
      const operator = new LockClient(await scene.addIdentity('root', 'operator'))

      // Over HTTP, the lock's stream occupies one connection. Open a second, on which to lose the response.
      await scene.act(() => lock.proclaim('here'))
      const { outcome } = await loseResponse(scene, () => lock.setValue('size', '10'))
      await operator.forceRelease('db')

      assert.equal(await outcome, 'not-holder (unknown)')
      const { values } = await operator.get('db')
      assert.deepEqual(values, { size: '10' })
    },
  ),

  'a command is in doubt if the rejection of another command ends its session': scenario(
    [{ webSocket: false }],
    async (scene) => {
      const session = await openSession(scene)
      const lock = await scene.act(() => session.acquire('db'))
      const { urls, token } = await scene.addIdentity('root', 'operator')
      const operator = connect<Simulated>(urls, { token }).part('locks')

      await scene.act(() => lock.proclaim('here'))
      const { outcome } = await loseResponse(scene, () => lock.setValue('size', '10'))
      await operator.submit.endSession({ session: session.id })

      // Only new connections work, and the last of these calls has to open one.
      await Promise.all(['a', 'b', 'c'].map((value) => scene.attempt(() => lock.proclaim(value))))
      assert.equal(session.signal.reason.outcome, 'unapplied')
      assert.equal(await outcome, 'session-ended (unknown)')

      const { values } = await operator.query.get({ lock: 'db' })
      assert.deepEqual(values, { size: '10' })
    },
  ),

  'a release that the client is still retrying is in doubt': scenario(once, async (scene) => {
    let token = 'ann'
    const locks = new LockClient({ ...scene.options, token: () => token })
    const { cluster } = scene
    const expiresAtMs = Date.now() + 1_000
    await cluster.callNode(1, ({ service }) =>
      service.identities.addToken('ann', 'short', { role: 'operator', expiresAtMs }),
    )

    // The token expires while the lock is held.
    token = 'short'
    const lock = await scene.act(async () => {
      const session = await locks.openSession()
      return session.acquire('db')
    })
    await cluster.clock.advance(1_500)
    assert.equal(await scene.attempt(() => lock.release()), 'unauthorized (unknown)')

    // With a valid token, the retry in the background succeeds.
    token = 'ann'
    await cluster.clock.advance(1_000)
    const { holders } = await scene.act(() => locks.get('db'))
    assert.deepEqual(holders, [])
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
      const withKey = { idempotencyKey: 'own' }
      const outsider = connect<Simulated>(scene.options.urls, { token: 'wrong' }).part('ledger').submit

      assert.equal(await scene.attempt(() => outsider.refuse(undefined, withKey)), 'unauthorized (unknown)')
      assert.equal(await scene.attempt(() => submit.refuse(undefined, withKey)), 'refused (unapplied)')
      assert.equal(await scene.attempt(() => submit.add('a', withKey)), 'key-reused (unknown)')
    },
  ),

  'a client rereads the cluster time after both of its clocks froze': scenario(once, async (scene) => {
    const submit = await openLedger(scene)

    // Time passes, but neither the client's monotonic clock nor its wall clock shows it.
    await scene.cluster.clock.advance(suspensionMs)
    scene.process.leap(-suspensionMs)
    scene.process.wallMs = () => scene.cluster.clock.wallMs() - suspensionMs

    assert.deepEqual([await scene.attempt(() => submit.add('a')), scene.state.ledger.count], ['ok', 1])
  }),

  'a command that may have been applied never gets a new number': scenario(once, async (scene) => {
    const submit = await openLedger(scene)
    const { outcome } = await loseResponse(scene, () => submit.add('a'))

    // Suspend the client's host until the group has forgotten the command.
    scene.process.pause()
    await scene.cluster.clock.advance(suspensionMs)
    scene.process.leap(-suspensionMs)
    scene.resetConnections()
    scene.process.continue(scene.cluster.random)

    assert.deepEqual([await outcome, scene.state.ledger.count], ['command-expired (unknown)', 1])
  }),

  'an operation cannot submit a second command': scenario(once, async (scene) => {
    const submit = await openLedger(scene)

    assert.equal(await scene.attempt(() => submit.addAndGive('a')), 'second-command (unknown)')
    assert.equal(scene.state.ledger.tickets, 1)
  }),

  'the roles of the running version apply even on a node with a newer build': scenario(
    [{ usesPreviousBuild: true }],
    async (scene) => {
      await scene.cluster.install(2, scene.builds.service)
      await scene.cluster.repair()

      const { urls, token } = await scene.addIdentity('bob', 'client')
      const { submit } = connect<Simulated>(urls, { token }).part('ledger')
      assert.equal(await scene.attempt(() => submit.open()), 'forbidden (unapplied)')
    },
  ),
}
