import type { Sample } from '@quorate/client'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { findLoneValues, listLineValues, markMissingSamples } from './gaps.ts'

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

test.run()
