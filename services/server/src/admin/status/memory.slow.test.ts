import { defineMachine, MemoryNetwork } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../../counter.test-support.ts'
import { DevGroup } from '../../node/dev-group.ts'
import { openNode } from '../../node/node.ts'
import { defineService } from '../../service/define-service.ts'

const machine = defineMachine({
  name: 'text',
  version: 1,
  initial: () => ({ text: '' }),
  inputs: { echo: z.int() },
  reducers: {
    echo: (_, length) => 'x'.repeat(length),
    add(state, length: number) {
      state.text += 'x'.repeat(length)
    },
  },
})

test('a problem is reported before commands are rejected, and raising the limit stops the rejections', async () => {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const bounds = { limits: { stateBytesMax: 100_000 } }
  const { replica, collectMetrics, close } = await openNode(defineService({ machine }), {
    group: 'text',
    transport,
    voters: [1],
    bounds,
    log: null,
  })

  const expectMetric = async (text: string): Promise<void> => {
    await waitUntil(async () => (await collectMetrics().metrics()).includes(text))
    match(await collectMetrics().metrics(), text)
  }

  try {
    // The warning starts at 70 % of the limit.
    await replica.submit.add(70_000)
    await expectMetric('quorate_state_bytes 70')
    await expectMetric('code="memory-nearly-full"')

    await replica.submit.add(30_000)
    await expectMetric('code="memory-full"')
    is(await replica.submit.add(1).catch(({ code }) => code), 'memory-full')

    const add = (key: string) => replica.with({ idempotency: { client: 'ann', key } }).submit.add(1)
    const readRejection = () =>
      add('first').then(
        () => 'none',
        ({ message }) => message,
      )

    match(await readRejection(), 'a retry needs a new one')

    replica.admin.tune({ limits: { stateBytesMax: 200_000 } })
    await add('second')

    // The key 'first' keeps its rejection, although there is room now.
    match(await readRejection(), 'a retry needs a new one')
    await expectMetric('quorate_state_limit_bytes 200000')
  } finally {
    await close()
  }
})

test('a full idempotency key quota is reported, and does not block an unrestricted operator', async () => {
  const names = () => ({ things: 'a' })
  const definition = defineService({
    machine,
    prefixKinds: ['things'],
    commands: { echo: { role: 'client', names } },
  })

  await using group = await DevGroup.open(definition, { log: null, limits: patientLimits, insecure: false })
  await group.createToken('ann', { role: 'client', token: 'ann' })
  await group.createToken('team', {
    role: 'operator',
    token: 'team',
    prefixes: { things: ['a'] },
    allowLongerNames: true,
  })
  await group.createToken('admin', { role: 'operator', token: 'admin' })

  const { app, replica, collectMetrics } = group.node(1)
  let keys = 0
  const echo = async (token: string, length = 1): Promise<number> => {
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      'idempotency-key': `${++keys}`,
    }
    return (await app.inject({ method: 'POST', url: '/commands/echo', headers, payload: `${length}` }))
      .statusCode
  }

  const untilReported = (code: string) =>
    waitUntil(async () => (await collectMetrics().metrics()).includes(code))

  // The keys may take a quarter of this limit, or 5 MB including their results. The warning starts at 90 %.
  replica.admin.tune({ limits: { stateBytesMax: 20e6 } })
  is(await echo('ann', 4_600_000), 200)
  await untilReported('idempotency-nearly-full')

  is(await echo('team', 400_000), 200)
  await untilReported('idempotency-full')

  equal([await echo('ann'), await echo('team'), await echo('admin')], [429, 429, 200])

  replica.admin.tune({ limits: { stateBytesMax: 50e6 } })
  await waitUntil(() => replica.status.memory.bytesMax === 50e6)
  is(await echo('ann'), 200)
})

test.run()
