import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { durationForm, formatDuration, formatRoughDuration, parseDuration } from './durations.ts'

test('a duration is the sum of its parts, and a bare number is seconds', () => {
  const inputs = ['250ms', '90s', '90', '1.001s', '1h', ' 1d 2 h 3m']
  equal(inputs.map(parseDuration), [250, 90_000, 90_000, 1_001, 3_600_000, 93_780_000])
})

test('an exact duration is formatted so that it parses to the same value', () => {
  const durationsMs = [0, 250, 1_500, 60_250, 300_000, 3_659_000, 93_780_001]

  const formatted = durationsMs.map(formatDuration)

  equal(formatted, ['0s', '250ms', '1.5s', '1m 0.25s', '5m', '1h 59s', '1d 2h 3m 0.001s'])
  equal(formatted.filter((text) => durationForm.test(text)).map(parseDuration), durationsMs)
})

test('a rough duration is rounded, and carries over into the next unit', () => {
  const durationsMs = [-5, 1.44, 27.4, 999.7, 1_240, 23_400, 59_999, 90_400, 3_599_999, 93_780_000]

  const formatted = durationsMs.map(formatRoughDuration)

  equal(formatted, ['0s', '1.4ms', '27ms', '1s', '1.2s', '23s', '1m', '1m 30s', '1h', '1d 2h'])
})

test.run()
