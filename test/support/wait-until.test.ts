import { rejects } from 'node:assert/strict'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { waitUntil } from './wait-until.ts'

test('returns the first truthy value', async () => {
  const values = [undefined, false, null, 'found']
  is(await waitUntil(async () => values.shift()), 'found')
})

test('throws on timeout, and reports the condition and the last observed state', async () => {
  let calls = 0

  const timeoutMs = 20
  const waiting = waitUntil(
    () => ++calls < 0,
    () => `${calls} calls`,
    timeoutMs,
  )

  // The message quotes the condition's source, from which the compiler may have removed the spaces.
  await rejects(
    waiting,
    ({ message }: Error) => /calls ?< ?0/.test(message) && message.endsWith(`\n${calls} calls`),
  )
})

test('an error in the condition stops the wait', async () => {
  await rejects(
    waitUntil(() => Promise.reject(new Error('broken'))),
    /broken/,
  )
})

test.run()
