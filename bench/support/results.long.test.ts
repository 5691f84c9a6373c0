import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { medianRow, ratioRow } from './results.ts'

test('a result has the median and the range of its values', () => {
  equal(medianRow('write_us', [9, 3, 5], 'µs'), {
    name: 'write_us',
    value: 5,
    unit: 'µs',
    better: 'lower',
    range: [3, 9],
    trials: [9, 3, 5],
  })
})

test('a ratio compares values that were measured in the same trial of a benchmark', () => {
  // The ratios of the three trials are 2, 2 and 0.5. Dividing the medians would give 0.5 instead of 2.
  equal(ratioRow('ours', [2, 20, 2], [1, 10, 4]).range, [0.5, 2])
  equal(ratioRow('ours', [2, 20, 2], [1, 10, 4]).value, 2)
})

test.run()
