// Code that lacks a `throw` or an `await` must never report a rejected call as a success.

import { connect } from '@quorate/client'
import { defineMachine, Rejection } from '@quorate/core'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { DevGroup, defineService, operationsOf, RequestError } from '../index.ts'

const machine = defineMachine({
  name: 'forgetful',
  version: 1,
  initial: () => ({}),
  inputs: { unthrown: z.void(), returned: z.void() },
  reducers: {
    unthrown: (_state, _, ctx) => void ctx.rejection('no'),
    returned: () => new Rejection('no'),
    rejected() {
      throw new Rejection('no')
    },
  },
})

const define = operationsOf<typeof machine>()
const shape = { role: 'client', input: z.void(), result: z.unknown() } as const

const service = defineService({
  machine,
  commands: {
    unthrown: 'client',
    returned: 'client',
    unawaited: define.command({ ...shape, run: (_, call) => void call.submit.rejected() }),
    unawaitedAndSlow: define.command({
      ...shape,
      async run(_, call) {
        void call.submit.rejected()
        for (const _ of [1, 2]) await call.node.submit.rejected().catch(() => {})
      },
    }),
    unawaitedAndFailing: define.command({
      ...shape,
      run(_, call) {
        void call.submit.rejected()
        throw new Rejection('other')
      },
    }),
    caught: define.command({ ...shape, run: (_, call) => call.submit.rejected().catch(() => {}) }),
    returnedByOperation: define.command({ ...shape, run: () => new RequestError(403, 'forbidden', 'No') }),
  },
  queries: { returnedByQuery: () => new Rejection('no') },
})

test('a call fails if its code forgets to throw or to await a rejection', async () => {
  await using group = await DevGroup.open(service, { log: null, limits: patientLimits })
  await using client = connect<typeof service>(group.url(1), { responseTimeoutMs: 60_000 })

  const codeOf = (call: Promise<unknown>) =>
    call.then(
      () => 'success',
      ({ code }) => code,
    )

  equal(
    {
      unthrown: await codeOf(client.submit.unthrown()),
      returned: await codeOf(client.submit.returned()),
      returnedByOperation: await codeOf(client.submit.returnedByOperation()),
      returnedByQuery: await codeOf(client.query.returnedByQuery()),
      unawaitedAndFailing: await codeOf(client.submit.unawaitedAndFailing()),
      unawaitedAndSlow: await codeOf(client.submit.unawaitedAndSlow()),
      caught: await codeOf(client.submit.caught()),
      unawaited: await codeOf(client.submit.unawaited()),
    },
    {
      unthrown: 'no',
      returned: 'reducer-failed',
      returnedByOperation: 'bad-result',
      returnedByQuery: 'bad-result',
      unawaitedAndFailing: 'other',
      unawaitedAndSlow: 'no',
      caught: 'success',
      unawaited: 'no',
    },
  )
})

test.run()
