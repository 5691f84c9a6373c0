import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { CorosyncError } from './errors.ts'
import { Reconnector } from './reconnector.ts'

const gone = (): CorosyncError => new CorosyncError('CS_ERR_LIBRARY', 'cmap_dispatch')

/** Behaviour of `connect` and `resume` in one attempt to connect. By default, they succeed. */
interface ConnectionPlan {
  connect?: () => Promise<void>
  resume?: () => Promise<void>
}

function reconnectorWith(...attempts: ConnectionPlan[]) {
  const events: string[] = []
  const ends: ((error: Error) => void)[] = []
  let begun = 0
  const attempt = (): ConnectionPlan => attempts[Math.min(begun, attempts.length) - 1] ?? {}
  const reconnector = new Reconnector({
    async connect(ended) {
      begun++
      await attempt().connect?.()
      ends.push(ended)
      const name = begun
      events.push(`begun ${name}`)
      return { close: async () => void events.push(`closed ${name}`) }
    },
    resume: async () => attempt().resume?.(),
    down: (error) => void events.push(`down ${(error as CorosyncError).code ?? error.message}`),
    up: () => void events.push('up'),
  })

  return { reconnector, events, end: () => ends.at(-1)?.(gone()) }
}

test('a connection that ends is replaced by a new one', async () => {
  const { reconnector, events, end } = reconnectorWith({})

  await reconnector.open()
  end()
  is(reconnector.current, undefined)

  await waitUntil(() => events.includes('up'))
  equal(events, ['begun 1', 'down CS_ERR_LIBRARY', 'closed 1', 'begun 2', 'up'])
  is(reconnector.current === undefined, false)

  await reconnector.close()
})

test('if the first connection fails, `open` fails and does not try again', async () => {
  const failing = reconnectorWith({ connect: () => Promise.reject(gone()) })

  is(await failing.reconnector.open().catch(({ code }) => code), 'CS_ERR_LIBRARY')

  await sleep(200)
  equal(failing.events, [])
})

// The user of a channel learns during `resume` that it is a member again. It must also learn that this is
// over.
for (const how of ['ends', 'fails'] as const) {
  test(`a new connection that ${how} during \`resume\` is reported, even with the same error as before`, async () => {
    const resume = async (): Promise<void> => (how === 'ends' ? end() : Promise.reject(gone()))
    const { reconnector, events, end } = reconnectorWith({}, { resume }, {})

    await reconnector.open()
    end()
    await waitUntil(() => events.includes('up'))
    await reconnector.close()

    is(events.filter((event) => event === 'down CS_ERR_LIBRARY').length, 2)
  })
}

test('attempts go on after errors, and each kind of error is reported once', async () => {
  const refuse = (code: 'CS_ERR_LIBRARY' | 'CS_ERR_ACCESS') => ({
    connect: () => Promise.reject(new CorosyncError(code, 'cmap_initialize')),
  })
  const { reconnector, events, end } = reconnectorWith(
    {},
    refuse('CS_ERR_LIBRARY'),
    refuse('CS_ERR_ACCESS'),
    refuse('CS_ERR_ACCESS'),
    {},
  )

  await reconnector.open()
  end()
  await waitUntil(() => events.includes('up'))

  equal(events, ['begun 1', 'down CS_ERR_LIBRARY', 'closed 1', 'down CS_ERR_ACCESS', 'begun 5', 'up'])

  await reconnector.close()
})

test('a connection that ends or fails during `resume` is replaced once', async () => {
  let end: () => void = () => undefined
  const all = reconnectorWith(
    {},
    {
      resume: async () => {
        end()
        throw gone()
      },
    },
    {
      resume: async () => {
        throw new Error('another error')
      },
    },
    { resume: async () => end() },
    {},
  )

  end = all.end
  await all.reconnector.open()
  all.end()
  await waitUntil(() => all.events.includes('up'))

  equal(all.events, [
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

  await all.reconnector.close()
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
  const { reconnector, events, end } = reconnectorWith({}, { connect })

  await reconnector.open()
  end()
  await waitUntil(() => attempted)
  const closed = reconnector.close()
  proceed()
  await closed
  await sleep(300)

  equal(events, ['begun 1', 'down CS_ERR_LIBRARY', 'closed 1', 'begun 2', 'closed 2'])
})

test('close waits 2 seconds for an attempt that does not end', async () => {
  let attempted = false
  const connect = (): Promise<void> => {
    attempted = true
    return new Promise(() => undefined)
  }
  const { reconnector, end } = reconnectorWith({}, { connect })

  await reconnector.open()
  end()
  await waitUntil(() => attempted)
  const startMs = performance.now()
  await reconnector.close()

  ok(performance.now() - startMs > 1900)
})

test.run()
