import type { JobSpec } from '@quorate/client'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { describePlacement, describeRules, describeSchedule, nextTimes } from './job-words.ts'

const schedules: readonly (readonly [JobSpec, string])[] = [
  [{ cron: '0 2 * * *', timeZone: 'Europe/Berlin' }, 'Every day at 02:00, Europe/Berlin'],
  [{ cron: '30 8 * * MON-FRI' }, 'At 08:30, Monday through Friday, UTC'],
  [{ every: '1h' }, 'Every 1h'],
  [{ every: '1h 30m' }, 'Every 1h 30m'],
  [{ after: 'backup' }, 'After backup has succeeded'],
  [{ after: '*', on: 'broken' }, 'After any job has started to fail'],
  [{}, 'Only by hand'],
]

for (const [spec, description] of schedules) {
  test(`${JSON.stringify(spec)} means: ${description}`, () => {
    is(describeSchedule(spec), description)
  })
}

test("upcoming run times follow the job's time zone", () => {
  const beforeSummer = Date.parse('2027-03-27T12:00:00Z')

  const times = nextTimes({ cron: '0 9 * * *', timeZone: 'Europe/Berlin' }, beforeSummer, 2)

  equal(times, [Date.parse('2027-03-28T07:00:00Z'), Date.parse('2027-03-29T07:00:00Z')])
})

test('a time in the past is not listed as upcoming', () => {
  const spec = { at: '2027-01-01T02:00:00Z' }
  equal(nextTimes(spec, Date.parse('2027-01-01T01:00:00Z'), 1), [Date.parse(spec.at)])
  equal(nextTimes(spec, Date.parse('2027-01-01T03:00:00Z'), 1), [])
})

test('an invalid schedule is rejected', () => {
  // The nodes reject cron seconds in time zones other than UTC, and fractional durations.
  const withSeconds = { cron: '0 0 2 * * *', timeZone: 'Europe/Berlin' }
  for (const spec of [{ cron: '0 2 *' }, withSeconds, { every: 'soon' }, { every: '1.5ms' }]) {
    throws(() => nextTimes(spec, 0, 1), undefined, JSON.stringify(spec))
  }
  throws(() => nextTimes({ cron: '0 2 * * *', timeZone: 'Berlin' }, 0, 1), /^The time zone .*'Berlin'/)
})

test("`describePlacement` names a job's tag and user", () => {
  is(
    describePlacement({ nodes: 'every', tag: 'db', user: 'backup' }),
    'On every node with the tag db, as backup',
  )
})

test('`describeRules` says how many runs are kept', () => {
  equal(describeRules({ keepRuns: 1 }), ['Keeps only the last run.'])
  equal(describeRules({ keepRuns: 20 }), ['Keeps the last 20 runs.'])
})

test('a duration above 3,660 days counts as 3,660 days, as on the nodes', () => {
  const [next = 0] = nextTimes({ every: '999999999999d' }, Date.UTC(2027, 0), 1)
  is(new Date(next).toISOString(), '2037-01-08T00:00:00.000Z')
})

test.run()
