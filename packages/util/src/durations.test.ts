import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { parseDuration } from './durations.ts'

test('a duration is the sum of its parts, and a bare number is seconds', () => {
  const inputs = ['250ms', '90s', '90', '1.001s', '1h', ' 1d 2 h 3m']
  equal(inputs.map(parseDuration), [250, 90_000, 90_000, 1_001, 3_600_000, 93_780_000])
})

test.run()
