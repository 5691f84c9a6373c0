// Scenarios in which one client floods the group with costly commands. The ledger's `compute(ms)` takes that
// much CPU time on every replica, so a node that admitted a whole burst into the log would hold up lease
// renewals and all other clients.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, StoreClient } from '@quorate/client'
import { bothChannels, once, type Scenarios, type Scene, scenario } from './scene.ts'
import type { Simulated } from './service.ts'
import { holdAndWatch, holdLock, openLedger, startRun } from './steps.ts'

type LedgerCommands = Awaited<ReturnType<typeof openLedger>>

interface Burst {
  readonly count: number

  /** CPU time per command. */
  readonly costMs: number
}

const cheapCommandCount = 1_000

/** Checks that a lock survives while another client sends many cheap commands, followed by a costly burst. */
async function holdThroughBurst(
  scene: Scene,
  sendCheap: (submit: LedgerCommands) => Promise<unknown>,
  burst: Burst,
): Promise<void> {
  const { signal } = await holdLock(scene)

  const { urls, token } = await scene.addIdentity('bob', 'client')
  const { submit } = connect<Simulated>(urls, { token }).part('ledger')
  await submit.give()
  await sleep(3_000)

  await Promise.all(Array.from({ length: cheapCommandCount }, () => sendCheap(submit)))
  await Promise.all(Array.from({ length: burst.count }, () => submit.compute(burst.costMs)))

  assert.equal(signal.aborted, false, 'The lock is lost')
}

export const overloadScenarios: Scenarios = {
  'a burst of costly commands neither expires leases nor starves other clients': scenario(
    once,
    async (scene) => {
      const { lock } = await holdAndWatch(scene)
      const statuses = await startRun(scene)

      const { urls, token } = await scene.addIdentity('bob', 'client')
      const { submit } = connect<Simulated>(urls, { token }).part('ledger')
      const burst = Promise.all(Array.from({ length: 500 }, () => submit.compute(25)))
      await sleep(1_000)

      const startMs = performance.now()
      await scene.act(() => new StoreClient({ urls, token: 'ann' }).put('a', '1'))
      assert.ok(performance.now() - startMs < 2_000, 'The put has waited for the burst')

      await burst
      assert.deepEqual([lock.signal.aborted, statuses], [false, ['running']])
    },
  ),

  'many cheap commands do not make room for a different, costly command': scenario(once, (scene) =>
    holdThroughBurst(scene, ({ give }) => give(), { count: 130, costMs: 100 }),
  ),

  'a lock survives if a cheap command turns costly': scenario(once, (scene) =>
    holdThroughBurst(scene, ({ compute }) => compute(0), { count: 500, costMs: 25 }),
  ),

  'cheap commands get their share of CPU time, whichever node they use': scenario(once, async (scene) => {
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
      await Promise.all(Array.from({ length: 100 }, (_, index) => store.put(`k/${index}`, '')))

      const elapsedMs = performance.now() - startMs
      assert.ok(elapsedMs < 5_000, `The puts through node ${nodeid} have taken ${elapsedMs} ms`)
    }

    await Promise.all(bursts)
  }),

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
}
