import type { Sample } from '@quorate/client'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { dropFailures, findCurrentValue, findLoneValues, listLineValues, markMissingSamples } from './gaps.ts'

const createSample = (p50: number | null, second: number): Sample => ({
  timeMs: second * 1_000,
  commitsPerSecond: 1,
  p50,
  p99: p50,
})

test('a line bridges an idle second, but not an outage', () => {
  const outage: null[] = Array(6).fill(null)
  const samples = [1, null, 2, ...outage, 900].map(createSample)

  const values = listLineValues(samples, ({ p50 }) => p50)

  equal(values, [1, undefined, 2, ...outage, 900])
  equal(findLoneValues(values), [9])
})

test('a line is interrupted where the page received no samples', () => {
  const samples = markMissingSamples([createSample(1, 0), createSample(1, 1), createSample(1, 30)])

  equal(
    listLineValues(samples, ({ commitsPerSecond }) => commitsPerSecond),
    [1, 1, null, 1],
  )
})

test('commands that time out during an outage draw no line, and are not the current latency', () => {
  const timeouts = [1, 3, 6].map((second) => ({ ...createSample(2_000, second), commitsPerSecond: 0 }))
  const samples = dropFailures([createSample(1, 0), ...timeouts])
  const read = ({ p50 }: Pick<Sample, 'p50'>): number | null => p50

  equal(listLineValues(samples, read), [1, null, null, null])
  is(findCurrentValue(samples.slice(0, 2), read), 1)
  is(findCurrentValue(samples, read), null)
})

test.run()
