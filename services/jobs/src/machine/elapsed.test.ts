import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { formatElapsed } from './elapsed.ts'

test('elapsed time is shown in its two largest units, up to hours', () => {
  const times = [250, 1_001, 90_000, 3_600_000, 93_780_000]
  equal(times.map(formatElapsed), ['0.2s', '1.0s', '1m 30s', '1h 0m', '26h 3m'])
})

test.run()
