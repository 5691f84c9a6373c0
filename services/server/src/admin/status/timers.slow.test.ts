import { defineMachine, MemoryNetwork } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { openNode } from '../../node/node.ts'
import { defineService } from '../../service/define-service.ts'

const machine = defineMachine({
  name: 'reminders',
  version: 1,
  initial: () => ({ sent: 0 }),
  limits: { effectsMax: 5 },
  effects: { send: { done: (state) => void state.sent++ } },
  timers: {
    send: (_state, _, ctx) => void ctx.start(ctx.id(), 'send'),
    // Reschedules itself in the past, so that it is always late.
    lag: (_state, _, ctx) => ctx.schedule('lag', { afterMs: -5_000 }, 'lag'),
  },
  reducers: {
    remind: (_state, _, ctx) => ctx.schedule(ctx.id(), { afterMs: 0 }, 'send'),
    lag: (_state, _, ctx) => ctx.schedule('lag', { afterMs: 0 }, 'lag'),
    cancel: (_state, _, ctx) => ctx.cancel('lag'),
  },
})

test('late and postponed timers are problems until the hints are followed', async () => {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const options = { group: 'reminders', transport, voters: [1], log: null }
  const { replica, collectMetrics, close } = await openNode(defineService({ machine, setup() {} }), options)
  const untilReported = (expected: string) =>
    waitUntil(async () => {
      const codes = (await collectMetrics().metrics()).match(/timers-\w+(?=".* 1$)/gm) ?? []
      return codes.sort().join(' ') === expected
    })

  try {
    const { submit } = replica.with({ caller: { name: 'user:ann', role: 'client' } })

    // No node performs the effects yet, so they fill the users' share of `effectsMax`, and the last two
    // timers are postponed.
    for (let count = 0; count < 6; count++) await submit.remind()
    await untilReported('timers-postponed')
    equal(replica.status.timers, { lateMs: 0, postponed: 2 })

    await submit.lag()
    await untilReported('timers-late timers-postponed')

    await submit.cancel()
    replica.perform({ send() {} })
    await waitUntil(() => replica.state.sent === 6)
    await untilReported('')
  } finally {
    await close()
  }
})

test.run()
