import { connect } from '@quorate/client'
import { defineMachine } from '@quorate/core'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../../counter.test-support.ts'
import { DevGroup, defineService, operationsOf } from '../../index.ts'

const machine = defineMachine({
  name: 'clock',
  version: 1,
  initial: () => ({}),
  rejections: ['early'],
  inputs: { enter: z.void() },
  reducers: {
    enter(_state, _, ctx) {
      throw ctx.rejection('early')
    },
  },
})

const isLate = (): boolean => Date.now() > 9e15
const define = operationsOf<typeof machine>()
const common = { role: 'reader', input: z.void(), result: z.boolean() } as const

const service = defineService({
  machine,
  commands: { enter: { role: 'client', retry: { on: 'early', when: isLate } } },
  queries: {
    once: isLate,
    select: define.query({ ...common, waits: true, run: (_, call) => call.until(isLate, Boolean) }),
    isDone: define.query({ ...common, waits: true, run: (_, call) => call.until(() => true, isLate) }),
  },
  watches: {
    short: isLate,
    followed: define.watch({ ...common, open: (_, call) => call.follow(isLate) }),
    feed: define.watch({ ...common, open: () => (_, since) => (since === null ? [isLate()] : []) }),
  },
})

test('a function that only reruns on state changes fails if it reads the clock', async () => {
  await using group = await DevGroup.open(service, { log: null, showsBugs: true, limits: patientLimits })
  await using client = connect<typeof service>(group.url(1), { responseTimeoutMs: 60_000 })
  const hold = { holdMs: 20_000 }

  const calls: (() => Promise<unknown>)[] = [
    () => client.watch.short().next(),
    () => client.watch.followed().next(),
    () => client.query.select(undefined, hold),
    () => client.query.isDone(undefined, hold),
    () => client.submit.enter(undefined, hold),
  ]

  for (const call of calls) {
    match(await call().then(String, ({ code, message }) => `${code} ${message}`), /^query-failed .*Date\.now/)
  }

  // A plain query and a hand-written feed may read the clock.
  is(await client.query.once(), false)
  is((await client.watch.feed().next()).value, false)
})

test.run()
