import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { type Point, Series, slopePerMinute } from './series.ts'

function seriesOf(bytesByNode: Readonly<Record<number, readonly number[]>>): Series {
  const series = new Series()

  for (const [nodeid, bytes] of Object.entries(bytesByNode)) {
    bytes.forEach((sample, minute) => {
      series.add(Number(nodeid), minute, sample)
    })
  }

  return series
}

const values = (series: Series) => series.rows('heap').map(({ name, value }) => [name, value])

test('the rows describe the process that grows fastest, in megabytes', () => {
  const series = seriesOf({ 1: [9e6, 8e6, 7e6], 2: [1e6, 3e6, 5e6], 3: [50e6, 51e6, 52e6] })
  equal(values(series), [
    ['heap_first_mb', 1],
    ['heap_last_mb', 5],
    ['heap_mb_per_min', 2],
  ])
})

test('`latest` has the last value of each node', () => {
  is(seriesOf({ 1: [1e6, 2.5e6], 2: [4e6] }).latest, '2.5, 4.0 MB')
})

test('too few samples are an error', () => {
  throws(() => new Series().rows('heap'), RangeError)
  throws(() => seriesOf({ 1: [1e6, 2e6], 2: [1e6] }).rows('heap'), RangeError)
})

const line = (valueAt: (minute: number) => number): Point[] =>
  Array.from({ length: 60 }, (_, index) => ({ minute: index / 2, value: valueAt(index / 2) }))

test('the slope of a line does not depend on its first value', () => {
  is(slopePerMinute(line((minute) => 100 + 3 * minute)), 3)
  is(slopePerMinute(line((minute) => 100 - 3 * minute)), -3)
})

test('a constant has slope 0', () => is(slopePerMinute(line(() => 42)), 0))

test('points may be unevenly spaced and unsorted', () => {
  is(slopePerMinute([7, 0, 1, 30].map((minute) => ({ minute, value: 2 * minute }))), 2)
})

test('outliers do not change the slope', () => {
  const outliers = line((minute) => (minute % 6 === 0 ? 1000 : minute))

  const slope = slopePerMinute(outliers)

  ok(Math.abs(slope - 1) < 0.01, `${slope}`)
})

test('a sawtooth has nearly no slope', () => {
  const slope = slopePerMinute(line((minute) => 20 * (minute % 2)))
  ok(Math.abs(slope) < 0.5, `${slope}`)
})

test('a slope needs points at different instants', () => {
  throws(() => slopePerMinute([]), RangeError)
  throws(() => slopePerMinute([1, 2].map((value) => ({ minute: 1, value }))), RangeError)
})

test.run()
