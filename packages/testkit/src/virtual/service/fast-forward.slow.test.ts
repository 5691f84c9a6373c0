// Needs its own process: a real timer from an earlier test must not fire on virtual time.

import { setTimeout as sleep } from 'node:timers/promises'
import { defineMachine } from '@quorate/core'
import { defineService } from '@quorate/server'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { z } from 'zod'
import { fastForward } from './fast-forward.ts'
import { ServiceCluster } from './service-cluster.ts'

const machine = defineMachine({
  name: 'report',
  version: 1,
  initial: () => ({ isExpired: false }),
  inputs: { start: z.void() },
  effects: { write: { done(_state, _key: string) {} } },
  timers: {
    expire(state) {
      state.isExpired = true
    },
  },
  reducers: {
    start(_state, _input, ctx) {
      ctx.start('report', 'write', 'report')
      ctx.schedule('expiry', { afterMs: 86_400_000 }, 'expire')
    },
  },
})

for (const failureDetectionMs of [2_500, 8_000]) {
  test(`no leap aborts an effect that was taken over from a crashed node (stall: ${failureDetectionMs} ms)`, async () => {
    const finishedAttempts: number[] = []
    const service = defineService({
      machine,
      commands: { start: 'client' },
      perform: {
        async write(_key, { signal, attempt }) {
          await sleep(25_000, null, { signal })
          finishedAttempts.push(attempt)
        },
      },
    })

    await ServiceCluster.run(service, { failureDetectionMs }, async (cluster) => {
      await cluster.callNode(1, ({ replica }) => replica.submit.start())
      const [effect] = cluster.service(1).replica.admin.effects()
      ok(effect?.nodeid)
      cluster.kill(effect.nodeid)
      await cluster.repair()

      ok(await fastForward(cluster))

      equal(finishedAttempts, [2])
      ok(cluster.service(1).replica.state.isExpired)
    })
  })
}

test.run()
