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
const defaults = { role: 'client', input: z.void(), result: z.unknown() } as const

const service = defineService({
  machine,
  commands: {
    unthrown: 'client',
    returned: 'client',
    unawaited: define.command({ ...defaults, run: (_, call) => void call.submit.rejected() }),
    unawaitedAndSlow: define.command({
      ...defaults,
      async run(_, call) {
        void call.submit.rejected()
        for (const _ of [1, 2]) await call.node.submit.rejected().catch(() => {})
      },
    }),
    unawaitedAndFailing: define.command({
      ...defaults,
      run(_, call) {
        void call.submit.rejected()
        throw new Rejection('other')
      },
    }),
    caught: define.command({ ...defaults, run: (_, call) => call.submit.rejected().catch(() => {}) }),
    returnedByOperation: define.command({ ...defaults, run: () => new RequestError(403, 'forbidden', 'No') }),
  },
  queries: { returnedByQuery: () => new Rejection('no') },
})

test('a call fails if its code forgets to throw or to await a rejection', async () => {
  await using group = await DevGroup.open(service, { log: null, limits: patientLimits })
  await using client = connect<typeof service>(group.url(1), { responseTimeoutMs: 60_000 })

  const awaitCode = (call: Promise<unknown>) =>
    call.then(
      () => 'success',
      ({ code }) => code,
    )

  equal(
    {
      unthrown: await awaitCode(client.submit.unthrown()),
      returned: await awaitCode(client.submit.returned()),
      returnedByOperation: await awaitCode(client.submit.returnedByOperation()),
      returnedByQuery: await awaitCode(client.query.returnedByQuery()),
      unawaitedAndFailing: await awaitCode(client.submit.unawaitedAndFailing()),
      unawaitedAndSlow: await awaitCode(client.submit.unawaitedAndSlow()),
      caught: await awaitCode(client.submit.caught()),
      unawaited: await awaitCode(client.submit.unawaited()),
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
