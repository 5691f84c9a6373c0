import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { CorosyncError } from './errors.ts'
import { Reconnector } from './reconnector.ts'

const daemonGone = (): CorosyncError => new CorosyncError('CS_ERR_LIBRARY', 'cmap_dispatch')

/** Behaviour of `connect` and `resume` in one attempt to connect. By default, they succeed. */
interface ConnectionPlan {
  connect?: () => Promise<void>
  resume?: () => Promise<void>
}

function createReconnector(...plans: ConnectionPlan[]) {
  const events: string[] = []
  const endCallbacks: ((error: Error) => void)[] = []
  let attemptCount = 0
  const currentPlan = (): ConnectionPlan => plans[Math.min(attemptCount, plans.length) - 1] ?? {}

  const reconnector = new Reconnector({
    async connect(ended) {
      attemptCount++
      await currentPlan().connect?.()
      endCallbacks.push(ended)
      const id = attemptCount
      events.push(`begun ${id}`)
      return { close: async () => void events.push(`closed ${id}`) }
    },
    resume: async () => currentPlan().resume?.(),
    down: (error) => void events.push(`down ${(error as CorosyncError).code ?? error.message}`),
    up: () => void events.push('up'),
  })

  return { reconnector, events, disconnect: () => endCallbacks.at(-1)?.(daemonGone()) }
}

test('a lost connection is replaced by a new one', async () => {
  const { reconnector, events, disconnect } = createReconnector({})

  await reconnector.open()
  disconnect()
  is(reconnector.current, undefined)

  await waitUntil(() => events.includes('up'))
  equal(events, ['begun 1', 'down CS_ERR_LIBRARY', 'closed 1', 'begun 2', 'up'])
  is(reconnector.current === undefined, false)

  await reconnector.close()
})

test('if the first connection fails, `open` fails and does not try again', async () => {
  const failing = createReconnector({ connect: () => Promise.reject(daemonGone()) })

  is(await failing.reconnector.open().catch(({ code }) => code), 'CS_ERR_LIBRARY')

  // A retry would come after 100 ms.
  await sleep(200)
  equal(failing.events, [])
})

// During `resume`, a channel tells its user that it has rejoined, so the user must also be told if that
// connection is lost.
for (const outcome of ['ends', 'fails'] as const) {
  test(`a new connection that ${outcome} during \`resume\` is reported, even with the same error as before`, async () => {
    const resume = async (): Promise<void> =>
      outcome === 'ends' ? disconnect() : Promise.reject(daemonGone())
    const { reconnector, events, disconnect } = createReconnector({}, { resume }, {})

    await reconnector.open()
    disconnect()
    await waitUntil(() => events.includes('up'))
    await reconnector.close()

    is(events.filter((event) => event === 'down CS_ERR_LIBRARY').length, 2)
  })
}

test('reconnecting continues after errors, and each kind of error is reported once', async () => {
  const failWith = (code: 'CS_ERR_LIBRARY' | 'CS_ERR_ACCESS') => ({
    connect: () => Promise.reject(new CorosyncError(code, 'cmap_initialize')),
  })
  const { reconnector, events, disconnect } = createReconnector(
    {},
    failWith('CS_ERR_LIBRARY'),
    failWith('CS_ERR_ACCESS'),
    failWith('CS_ERR_ACCESS'),
    {},
  )

  await reconnector.open()
  disconnect()
  await waitUntil(() => events.includes('up'))

  equal(events, ['begun 1', 'down CS_ERR_LIBRARY', 'closed 1', 'down CS_ERR_ACCESS', 'begun 5', 'up'])

  await reconnector.close()
})

test('a connection that ends or fails during `resume` is replaced once', async () => {
  let disconnect: () => void = () => undefined
  const fixture = createReconnector(
    {},
    {
      resume: async () => {
        disconnect()
        throw daemonGone()
      },
    },
    {
      resume: async () => {
        throw new Error('another error')
      },
    },
    { resume: async () => disconnect() },
    {},
  )

  disconnect = fixture.disconnect
  await fixture.reconnector.open()
  fixture.disconnect()
  await waitUntil(() => fixture.events.includes('up'))

  equal(fixture.events, [
    'begun 1',
    'down CS_ERR_LIBRARY',
    'closed 1',
    'begun 2',
    'down CS_ERR_LIBRARY',
    'closed 2',
    'begun 3',
    'closed 3',
    'down another error',
    'begun 4',
    'down CS_ERR_LIBRARY',
    'closed 4',
    'begun 5',
    'up',
  ])

  await fixture.reconnector.close()
})

test('close waits for an attempt in flight, and closes its connection', async () => {
  let proceed: () => void = () => undefined
  const held = new Promise<void>((resolve) => {
    proceed = resolve
  })
  let attempted = false
  const connect = (): Promise<void> => {
    attempted = true
    return held
  }
  const { reconnector, events, disconnect } = createReconnector({}, { connect })

  await reconnector.open()
  disconnect()
  await waitUntil(() => attempted)

  const closed = reconnector.close()
  proceed()
  await closed
  await sleep(300)

  equal(events, ['begun 1', 'down CS_ERR_LIBRARY', 'closed 1', 'begun 2', 'closed 2'])
})

test('close waits 2 seconds for an attempt that hangs', async () => {
  let attempted = false
  const connect = (): Promise<void> => {
    attempted = true
    return new Promise(() => undefined)
  }
  const { reconnector, disconnect } = createReconnector({}, { connect })

  await reconnector.open()
  disconnect()
  await waitUntil(() => attempted)

  const startMs = performance.now()
  await reconnector.close()

  ok(performance.now() - startMs > 1900)
})

test.run()
