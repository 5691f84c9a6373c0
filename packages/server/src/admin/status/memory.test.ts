import { defineMachine, MemoryNetwork } from '@quorate/core'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { openNode } from '../../node/node.ts'
import { defineService } from '../../service/define-service.ts'

const machine = defineMachine({
  name: 'text',
  version: 1,
  initial: () => ({ text: '' }),
  reducers: {
    add(state, length: number) {
      state.text += 'x'.repeat(length)
    },
  },
})

test('a problem precedes the rejections, and a higher limit ends them', async () => {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const bounds = { limits: { stateBytesMax: 100_000 } }
  const { replica, service, close } = await openNode(defineService({ machine }), {
    group: 'text',
    transport,
    voters: [1],
    bounds,
    log: null,
  })
  const expectMetric = async (text: string): Promise<void> => {
    await waitUntil(async () => (await service.metrics.metrics()).includes(text))
    match(await service.metrics.metrics(), text)
  }
  try {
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
    replica.tune({ limits: { stateBytesMax: 200_000 } })
    await add('second')
    match(await readRejection(), 'a retry needs a new one')
    await expectMetric('quorate_state_limit_bytes 200000')
  } finally {
    await close()
  }
})

test.run()
