import { unlessSample } from '@quorate/test-support/sample'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { RandomStream } from './random-stream.ts'

function createStream(seed: number, index: number, position: number): RandomStream {
  const random = new RandomStream()
  random.seed(seed, index, position)
  return random
}

test('the random numbers for a given seed, index and position never change', () => {
  const random = createStream(2 ** 52 + 7, 12, 3)
  assert.equal(
    [random.fraction(), random.uuid()],
    [0.27055219734468905, '2256f520-0c0c-895d-97bf-92aa57568942'],
  )
})

test('a different seed, index or position produces different numbers', () => {
  const inputs = [
    [1, 1, 0],
    [1, 1, 1],
    [1, 2, 0],
    [1, 2 ** 32 + 1, 0],
    [2, 1, 0],
    [2 ** 32 + 1, 1, 0],
  ] as const

  const ids = inputs.map(([seed, index, position]) => createStream(seed, index, position).uuid())

  assert.is(new Set(ids).size, inputs.length)
})

test('fractions are spread evenly from 0 to 1', () => {
  const tenths = new Array<number>(10).fill(0)

  for (let index = 1; index <= 10_000; index++) {
    const fraction = createStream(99, index, 0).fraction()
    tenths[Math.floor(fraction * 10)] = (tenths[Math.floor(fraction * 10)] ?? 0) + 1
  }

  // Each tenth expects 1,000 draws. The bounds are four standard deviations away.
  for (const count of tenths) assert.ok(count > 880 && count < 1120, String(tenths))
})

unlessSample(test)('ids are unique version 8 UUIDs', () => {
  const ids = new Set<string>()

  for (let index = 1; index <= 150_000; index++) {
    const random = createStream(5, index, index % 7)
    const id = random.uuid()

    if (index % 100 === 0) {
      assert.match(id, /^[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/)
    }

    ids.add(id)
  }

  assert.is(ids.size, 150_000)
})

test.run()
