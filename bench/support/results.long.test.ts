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

test('a ratio divides the medians, and has the range of the ratios within each trial', () => {
  const { value, operands, range } = ratioRow('ours', [2, 20, 3], [1, 10, 6])

  equal([value, operands], [0.5, [3, 6]])
  equal(range, [0.5, 2])
})

test.run()
