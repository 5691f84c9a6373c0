import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { within } from './timeouts.ts'

test('`within` returns the fallback if the work takes too long', async () => {
  is(await within(1, new Promise(() => {}), () => 'late'), 'late')
})

test('`within` returns a result that arrived in time, even if it is read after the timeout', async () => {
  // After the loop, both the timeout and `work` are due. Because of `await turn()`, Node.js handles the
  // timeout first. `within` must still return the result of `work`.
  await turn()
  const work = turn('in time')
  const response = within(1, work, () => 'late')
  for (const endMs = performance.now() + 20; performance.now() < endMs;);

  is(await response, 'in time')
})

test.run()
