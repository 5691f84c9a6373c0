// Tests the sampling of command rates and latencies.

import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { Load } from './load.ts'

test('a sample counts the commands since the previous sample, and is 0 if the replica has started over', () => {
  const load = new Load(100)

  for (const commands of [100, 150, 150, 10]) load.sample(commands)
  equal(
    load.samples.map(({ commitsPerSecond }) => commitsPerSecond > 0),
    [false, true, false, false],
  )

  // Only ten minutes' worth of samples are kept.
  for (let count = 0; count < 1_000; count++) load.sample(10)
  is(load.samples.length, 600)
})

test('latencies include failed commands, and remain visible for a few seconds', async () => {
  const load = new Load(0)

  is(await load.time(async () => 2), 2)

  load.sample(0)
  const { p50 = 0, p99 = 0 } = load.latencyMs ?? {}
  ok(p50 > 0 && p99 >= p50)

  // A sample without commands has no latency, but the last known latency is shown for ten samples.
  load.sample(0)
  equal([load.samples[1]?.p50, load.latencyMs], [null, { p50, p99 }])

  for (let count = 0; count < 10; count++) load.sample(0)
  is(load.latencyMs, null)

  is(
    await load.time(() => Promise.reject(new Error('rejected'))).catch(({ message }: Error) => message),
    'rejected',
  )
  load.sample(0)
  ok(load.latencyMs !== null)
})

test.run()
