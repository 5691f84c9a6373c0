import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { readAhead } from './read-ahead.ts'

test('a slow caller receives the last item of each key, and then the error of the source', async () => {
  async function* source(): AsyncGenerator<{ key: string; index: number }> {
    yield* ['a', 'b', 'a', 'c', 'a'].map((key, index) => ({ key, index }))
    throw 'broken'
  }

  const received: unknown[] = []
  const read = async (): Promise<void> => {
    for await (const item of readAhead(source, new AbortController().signal)) {
      received.push(`${item.key}${item.index}`)
      await turn()
    }
  }

  is(await read().catch((reason) => reason), 'broken')

  // While the caller was busy with a0, a4 replaced a2 and took over its place in the queue.
  equal(received, ['a0', 'b1', 'a4', 'c3'])
})

test('the source is paused while the buffer is full', async () => {
  let count = 0

  async function* source(): AsyncGenerator<{ key: string }> {
    for (; count < 30_000; count++) {
      if (count % 1_000 === 0) await turn()
      yield { key: `${count}` }
    }
  }

  const items = readAhead(source, new AbortController().signal)
  is((await items.next()).value?.key, '0')

  for (let turns = 0; turns < 100; turns++) await turn()

  // The caller has read one item, and the buffer holds 10,000.
  ok(count <= 10_001, `${count}`)

  let received = 1
  for await (const _ of items) received += 1
  is(received, 30_000)
})

test('an unread item is replaced even while the buffer is full', async () => {
  async function* source(): AsyncGenerator<{ key: string }> {
    for (let count = 0; count < 20_000; count++) yield { key: `${count % 10_000}` }
  }

  const received: unknown[] = []
  for await (const item of readAhead(source, new AbortController().signal)) {
    if (received.length === 0) await turn()
    received.push(item)
  }

  // The caller gets the first item immediately, and then one item for each of the 10,000 keys.
  is(received.length, 10_001)
})

test('the source is closed if the caller stops reading while the buffer is full', async () => {
  let isClosed = false

  async function* source(): AsyncGenerator<{ key: string }> {
    try {
      for (let count = 0; count < 30_000; count++) yield { key: `${count}` }
    } finally {
      isClosed = true
    }
  }

  const items = readAhead(source, new AbortController().signal)
  await items.next()
  await turn()
  is(isClosed, false)

  await items.return()
  await turn()
  is(isClosed, true)
})

test('the source is aborted when the caller stops reading or the signal fires', async () => {
  const abortReasons: unknown[] = []

  async function* source(signal: AbortSignal): AsyncGenerator<{ key: string }> {
    signal.addEventListener('abort', () => abortReasons.push(signal.reason))
    yield* [{ key: 'a' }, { key: 'b' }]
  }

  for await (const _ of readAhead(source, new AbortController().signal)) break
  is(abortReasons.length, 1)

  const stop = new AbortController()
  const items = readAhead(source, stop.signal)
  await items.next()
  stop.abort('enough')
  is(await items.next().catch((reason) => reason), 'enough')
  is(abortReasons[1], 'enough')
})

test.run()
