import type { RunInfo } from '@quorate/client'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { formatRunTable } from './output.ts'

test('the duration of a run is rounded', () => {
  const formatDuration = (endedMs: number): string | undefined => {
    const times = { dueMs: 0, startedMs: 0, endedMs, nextAttemptMs: null, untilMs: null }
    const run = { id: 1, job: 'a', status: 'succeeded', attempt: 1, message: '', ...times }

    // The duration is the fifth column of the row below the header.
    return formatRunTable([run as RunInfo])
      .split('\n')[1]
      ?.split(/ {2,}/)[4]
  }

  equal([1_250, 59_999, 60_000, 3_599_999, 7_260_000].map(formatDuration), [
    '1.3s',
    '1m',
    '1m',
    '1h',
    '2h 1m',
  ])
})

test.run()
