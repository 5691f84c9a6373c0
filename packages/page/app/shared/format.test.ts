import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { formatDuration, formatInterval } from './format.ts'

test('a duration is shown in its two largest units, and an interval exactly', () => {
  const times = [250, 1_001, 90_000, 3_600_000, 93_780_000]

  equal(times.map(formatDuration), ['0 s', '1 s', '1 min 30 s', '1 h', '1 d 2 h'])
  equal(times.map(formatInterval), [
    '250 milliseconds',
    '1001 milliseconds',
    '90 seconds',
    'hour',
    '1563 minutes',
  ])
})

test.run()
