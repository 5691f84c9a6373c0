// Due times of jobs, including across changes to the clocks or the schedule.

import type { JobSpec } from '@quorate/client'
import { protocolVersions } from '@quorate/core/internal'
import { suite } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { codeOf, Jobs } from './stage.test-support.ts'

const test = suite('schedules')

/** Returns the times at which a job is due. It is added at `start`, and watched for `duration`. */
function dueTimes(spec: JobSpec, start: string, duration: string): string[] {
  const jobs = new Jobs(start)

  // No node starts the runs, so they keep waiting. `overlap` lets several runs wait at the same time, and
  // `missedFor` lets them wait until the end of the test.
  jobs.put('a', { overlap: 'allow', missedFor: '3000d', ...spec })
  jobs.pass(duration)

  return jobs.history('a').map((line) => line.replace(' waiting', ''))
}

test('a job with a cron expression is due at each of its times', () => {
  const times = dueTimes({ cron: '0 2,4 * * *' }, '2026-01-01T00:00:00Z', '1d 3h')
  equal(times, ['02:00', '04:00', '01-02 02:00'])
})

test('a job that is added a second before it is due runs on time', () => {
  equal(dueTimes({ cron: '0 2 * * *' }, '2026-01-01T01:59:59Z', '1s'), ['02:00'])
})

test('when Berlin sets its clocks forward, a job due in the skipped hour runs right after it', () => {
  const spec = { cron: '30 2 * * *', timeZone: 'Europe/Berlin' }
  // 01:00 UTC is 03:00 in Berlin, the first minute of summer time.
  equal(dueTimes(spec, '2026-03-28T00:00:00Z', '3d'), ['01:30', '03-29 01:00', '03-30 00:30'])
})

test('when Nuuk skips the last hour of a day, a job due in that hour runs at midnight', () => {
  const spec = { cron: '30 23 * * *', timeZone: 'America/Nuuk' }
  equal(dueTimes(spec, '2026-03-28T00:00:00Z', '3d'), ['01:30', '03-29 01:00', '03-30 00:30'])
})

/** Returns a group that stored a job under protocol version 3, and has switched to the latest version since. */
function storeBeforeUpgrade(spec: JobSpec): Jobs {
  const { highest } = protocolVersions
  Object.assign(protocolVersions, { highest: 3 })

  let jobs: Jobs
  try {
    jobs = new Jobs()
    jobs.put('a', spec)
  } finally {
    Object.assign(protocolVersions, { highest })
  }

  jobs.stage.setMembers([1, 2, 3])
  return jobs
}

test('a stored job with a misleading time zone survives a pause, an outage and a change, but no new job gets one', () => {
  const spec = { cron: '0 9 * * *', timeZone: 'BST', overlap: 'allow', missedFor: '30d' } as const
  const jobs = storeBeforeUpgrade(spec)
  throws(() => jobs.put('b', spec), /Bangladesh/)

  jobs.pause('a')
  jobs.pass('2d')
  jobs.pause('a', false)
  jobs.pass('1d')
  is(jobs.history('a').at(-1), '01-03 03:00 waiting')

  jobs.outage('10d')
  jobs.pass('1d')
  is(jobs.history('a').at(-1), '01-14 03:00 waiting')

  jobs.put('a', { ...spec, cron: '0 10 * * *' })
  jobs.pass('1d')
  is(jobs.history('a').at(-1), '01-15 04:00 waiting')
})

test('when Berlin sets its clocks back, a job due in the repeated hour runs only once', () => {
  const spec = { cron: '30 2 * * *', timeZone: 'Europe/Berlin' }
  equal(dueTimes(spec, '2026-10-24T00:00:00Z', '3d'), ['00:30', '10-25 00:30', '10-26 01:30'])
})

test('a half-hourly job keeps its interval while Berlin changes its clocks', () => {
  const spec = { cron: '*/30 * * * *', timeZone: 'Europe/Berlin' }
  const halfHours = ['00:30', '01:00', '01:30', '02:00', '02:30', '03:00']

  equal(dueTimes(spec, '2026-03-29T00:00:00Z', '3h'), halfHours)
  equal(dueTimes(spec, '2026-10-25T00:00:00Z', '3h'), halfHours)
})

test('a job due on the 29th of February runs in leap years only', () => {
  equal(dueTimes({ cron: '0 0 29 2 *' }, '2027-01-01T00:00:00Z', '2000d'), ['02-29 00:00', '02-29 00:00'])
})

test('`every` counts from the time at which the job was added, and does not drift', () => {
  equal(dueTimes({ every: '20m' }, '2026-01-01T00:05:00Z', '1h'), ['00:25', '00:45', '01:05'])
})

test('with `every`, a late run does not delay later runs, and no run is repeated', () => {
  const jobs = new Jobs()
  jobs.put('a', { every: '20m', overlap: 'allow' })

  jobs.outage('20m 30s')
  jobs.pass('20m')
  equal(jobs.history('a'), ['00:20 waiting', '00:40 waiting'])

  jobs.outage('1h')
  jobs.pass('20m')
  equal(jobs.history('a').slice(2), ['01:00-01:40:30 waiting', '02:00 waiting'])
})

test('a job with `at` runs once', () => {
  equal(dueTimes({ at: '2026-01-01T03:00:00+01:00' }, '2026-01-01T00:00:00Z', '3d'), ['02:00'])
})

test('a job whose `at` was during an outage runs after it, unless `missed` is `skip`', () => {
  const afterOutage = (spec: JobSpec) => {
    const jobs = new Jobs()
    jobs.put('a', { at: '2026-01-01T02:00:00Z', ...spec })
    jobs.outage('4h')
    return jobs.history('a')
  }

  equal(afterOutage({}), ['02:00 waiting'])
  equal(afterOutage({ missed: 'skip' }), ['02:00 missed'])
})

test('a job with `at` is missed if it is added more than a minute after its time', () => {
  equal(dueTimes({ at: '2026-01-01T02:00:00Z' }, '2026-01-01T02:00:10Z', '1m'), ['02:00'])
  equal(dueTimes({ at: '2026-01-01T02:00:00Z' }, '2026-01-01T04:00:00Z', '1m'), ['02:00 missed'])
})

test('no run is repeated when clocks are set back by an hour', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '*/20 * * * *', overlap: 'allow' })

  jobs.pass('50m')
  jobs.setClocks('back', '1h')
  jobs.pass('1h 10m')

  equal(jobs.history('a'), ['00:20 waiting', '00:40 waiting', '01:00 waiting'])
})

test('when clocks are set forward by an hour, one run makes up for all times in that hour', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '*/20 * * * *', overlap: 'allow' })

  jobs.pass('30m')
  jobs.setClocks('forward', '1h')
  jobs.pass('10m')

  equal(jobs.history('a'), ['00:20 waiting', '00:40-01:30 waiting', '01:40 waiting'])
})

test('a changed `every` counts from the change, and other changes do not affect the schedule', () => {
  const jobs = new Jobs()
  jobs.put('a', { every: '1h', overlap: 'allow' })

  jobs.pass('40m')
  jobs.put('a', { every: '1h', overlap: 'allow', description: 'The same schedule' })
  jobs.pass('20m')
  equal(jobs.history('a'), ['01:00 waiting'])

  jobs.put('a', { every: '30m', overlap: 'allow' })
  jobs.pass('30m')
  equal(jobs.history('a'), ['01:00 waiting', '01:30 waiting'])

  jobs.put('a', {})
  jobs.pass('1d')
  is(jobs.history('a').length, 2)
})

test('a schedule that changes after the clocks were set back does not repeat a time', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 * * * *', overlap: 'allow' })
  jobs.pass('1h 5m')

  jobs.setClocks('back', '30m')
  jobs.put('a', { cron: '0 0-12 * * *', overlap: 'allow' })
  jobs.pass('1h')

  equal(jobs.history('a'), ['01:00 waiting'])
})

test('a paused job runs only when it is started manually', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 * * * *' })

  jobs.pause('a')
  jobs.pass('3h 30m')
  equal(jobs.history('a'), ['01:00-03:00 skipped'])

  jobs.end(jobs.run('a')[0] as number)
  jobs.pause('a', false)
  jobs.pass('30m')
  equal(jobs.history('a'), ['01:00-03:00 skipped', '03:30 succeeded', '04:00 waiting'])
})

test('a run does not start if its job is paused during the delay', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 * * * *', delay: '50m' })

  jobs.pass('1h')
  jobs.pause('a')
  jobs.pass('50m')

  equal(jobs.history('a'), ['01:00 skipped'])
})

test('a run that waits for a node does not start once its job is paused or has expired', () => {
  const jobs = new Jobs()
  jobs.put('paused', { at: '2026-01-01T01:00:00Z' })
  jobs.put('expired', { at: '2026-01-01T01:00:00Z', expires: '2026-01-01T01:30:00Z' })

  jobs.pass('1h')
  jobs.pause('paused')
  jobs.pass('1h')
  equal([jobs.begin(1), jobs.begin(2)], [false, false])

  for (const run of [1, 2]) jobs.stage.endEffect(jobs.effect(run), { status: 'stopped' })
  jobs.pass('0s')
  equal([jobs.history('paused'), jobs.history('expired')], [['01:00 missed'], ['01:00 missed']])
})

test('an expired job starts no runs', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 * * * *', expires: '2026-01-01T02:30:00Z', overlap: 'allow' })

  jobs.pass('5h')

  equal(jobs.history('a'), ['01:00 waiting', '02:00 waiting', '03:00-05:00 skipped'])
  is(
    codeOf(() => jobs.run('a')),
    'not-startable',
  )
})

test('a run starts at a random time within its delay', () => {
  const jobs = new Jobs()
  for (let job = 0; job < 50; job++) jobs.put(`${job}`, { cron: '0 1 * * *', delay: '10m' })

  jobs.pass('1h')
  const delays = jobs.runs().map(({ nextAttemptMs, dueMs }) => (nextAttemptMs as number) - dueMs)
  ok(delays.every((ms) => ms > 0 && ms < 600_000))
  ok(new Set(delays).size > 40)
  is(jobs.attempted.length, 0)

  jobs.pass('10m')
  is(jobs.attempted.length, 50)
})

test('rewriting a schedule in an equivalent form neither repeats nor shifts a run', () => {
  const jobs = new Jobs()
  jobs.put('once', { at: '2026-01-01T00:30:00Z' })
  jobs.put('hourly', { every: '1h' })
  jobs.pass('30m 10s')
  jobs.end(1)

  jobs.put('once', { at: '2026-01-01T00:30:00+00:00' })
  jobs.put('hourly', { every: '60m' })
  jobs.pass('31m')

  equal([jobs.history('once'), jobs.history('hourly')], [['00:30 succeeded'], ['01:00 waiting']])
})

test.run()
