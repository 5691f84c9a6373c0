import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { formatDuration, formatElapsed, formatInterval, parseDuration } from './durations.ts'

for (const [text, ...expected] of [
  ['250ms', 250, '0 s', '0.2s', '250 milliseconds'],
  ['90s', 90_000, '1 min 30 s', '1m 30s', '90 seconds'],
  ['90', 90_000, '1 min 30 s', '1m 30s', '90 seconds'],
  ['1.001s', 1_001, '1 s', '1.0s', '1001 milliseconds'],
  ['1h', 3_600_000, '1 h', '1h 0m', 'hour'],
  [' 1d 2 h 3m', 93_780_000, '1 d 2 h', '26h 3m', '1563 minutes'],
] as const) {
  test(`'${text}' is parsed, and shown in each form`, () => {
    const ms = parseDuration(text)
    equal([ms, formatDuration(ms), formatElapsed(ms), formatInterval(ms)], expected)
  })
}

test.run()
