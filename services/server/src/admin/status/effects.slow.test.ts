// Tests the metrics of effects.

import { defineMachine } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { DevGroup } from '../../node/dev-group.ts'
import { combineServices } from '../../service/combine-services.ts'
import { defineService } from '../../service/define-service.ts'

const machine = defineMachine({
  name: 'mail',
  version: 1,
  initial: () => ({ ended: 0 }),
  effects: {
    send: {
      retry: { attempts: 2, backoffMs: 1 },
      whenDraining: 'move',
      labels: (key: string) => (key === 'abroad' ? ['airmail'] : []),
      done: (state, _key: string) => void state.ended++,
    },
    print: { done() {} },
  },
  reducers: {
    send: (_state, key: string, ctx) => ctx.start(key, 'send', key),
    stop: (_state, key: string, ctx) => ctx.stop(key),
  },
})

const mail = defineService({ machine, setup: ({ replica }) => void replica.whileLeading(() => {}) })
const service = combineServices({ name: 'office', version: 1, parts: { mail } })

type Group = DevGroup<typeof service.machine>

/** Returns a node's current samples that match the pattern. */
async function scrape(group: Group, nodeid: number, pattern: RegExp): Promise<string[]> {
  const { app, replica } = group.node(nodeid)
  await replica.ready()
  await replica.barrier()

  const lines = (await app.inject('/metrics')).body.split('\n')
  return lines.filter((line) => !line.startsWith('#') && pattern.test(line))
}

test('every node counts the open effects, and those that have failed for good, by name', async () => {
  await using group = await DevGroup.open(service, { log: null })
  const replica = group.node(1).replica.part('mail')
  const samples = (open: number, failed: number) => [
    `quorate_effects_open{name="mail/send"} ${open}`,
    'quorate_effects_open{name="mail/print"} 0',
    `quorate_effects_failed_total{name="mail/send"} ${failed}`,
    'quorate_effects_failed_total{name="mail/print"} 0',
  ]

  for (const key of ['good', 'flaky', 'bad', 'stopped', 'abroad']) await replica.submit.send(key)
  equal(await scrape(group, 2, /^quorate_effects/), samples(5, 0))

  await replica.submit.stop('stopped')
  replica.perform({
    send(key, { attempt }) {
      if (key === 'bad' || (key === 'flaky' && attempt === 1)) throw new Error('No such address')
    },
  })
  await waitUntil(() => replica.state.ended === 4)
  for (const nodeid of [1, 2, 3]) equal(await scrape(group, nodeid, /^quorate_effects/), samples(1, 1))

  // If a restart counted the old failure again, Prometheus would take it for a new one.
  await group.crash(3)
  await group.restart(3)
  equal(await scrape(group, 3, /^quorate_effects/), samples(1, 0))
})

test.run()
