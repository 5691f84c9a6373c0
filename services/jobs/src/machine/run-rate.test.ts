import { timesOfCron } from '@quorate/core/cron'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { countRunsPerMinute } from './run-rate.ts'

test('the rate of a cron expression is the number of times it fires in a minute', () => {
  const seconds = ['*', '7', '*/7', '*/59', '10-30', '10-30/4', '1,2,40-50/5', '*,*', ' \t*/2']
  const withSeconds = seconds.flatMap((field) => [`${field} * * * * *`, `${field}\t0 0 1 1 * 2030`])
  const startMs = Date.UTC(2030, 0)

  for (const cron of ['* * * * *', ' 0 0 * * * ', '@hourly', ...withSeconds]) {
    const times = timesOfCron(cron, { after: startMs - 1, max: 61 })
    is(countRunsPerMinute({ cron }), times.filter((ms) => ms < startMs + 60_000).length, cron)
  }
})

test('an unrecognized seconds field counts as every second', () => {
  for (const seconds of ['?', '5/2', '50-10', '*/0', '1-0/0', ',']) {
    is(countRunsPerMinute({ cron: `${seconds} * * * * *` }), 60, seconds)
  }
})

test('the rate of an interval is rounded up, and a job that does not repeat has a rate of zero', () => {
  const specs = [{ every: '1s' }, { every: '45s' }, { every: '7d' }, { at: '2030-01-01T00:00:00Z' }, {}]
  equal(specs.map(countRunsPerMinute), [60, 2, 1, 0, 0])
})

test.run()
