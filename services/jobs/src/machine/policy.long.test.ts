// A job's policy determines how it handles missed occurrences and overlapping runs.

import type { JobSpec } from '@quorate/client'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { concurrencyMax, decideWhenBusy, policyOf } from './policy.ts'
import { isFull } from './runs.ts'
import { defaultSettings } from './settings.ts'
import { codeOf, Jobs } from './stage.test-support.ts'
import { type Draft, initialState, type Job, type Run, saveRun } from './state.ts'

const test = suite('policies')

/** Returns an hourly job after an outage from 01:30 until 05:10. */
function afterOutage(spec: JobSpec): Jobs {
  const jobs = new Jobs('2026-01-01T01:30:00Z')
  jobs.put('a', { cron: '0 * * * *', ...spec })
  jobs.outage('3h 40m')
  return jobs
}

test('missed `once`: one run makes up for all occurrences during an outage', () => {
  const jobs = afterOutage({})
  equal(jobs.history('a'), ['02:00-05:10 waiting'])

  jobs.end(1)
  jobs.pass('50m')
  equal(jobs.history('a'), ['02:00-05:10 succeeded', '06:00 waiting'])
})

test('missed `skip`: the history shows which occurrences were missed', () => {
  const jobs = afterOutage({ missed: 'skip' })

  jobs.pass('50m')

  equal(jobs.history('a'), ['02:00-05:10 missed', '06:00 waiting'])
})

test('missed `skip`: a run that is less than a minute late is on time', () => {
  const jobs = new Jobs('2026-01-01T01:30:00Z')

  jobs.put('a', { cron: '0 * * * *', missed: 'skip' })
  jobs.outage('30m 50s')

  equal(jobs.history('a'), ['02:00 waiting'])
})

test('after a short outage, a once-per-second job gets no run with `skip` and one run with `once`', () => {
  for (const schedule of [{ cron: '* * * * * *' }, { every: '1s' }]) {
    for (const [outage, until, next] of [
      ['30s', '00:00:30', '00:00:31'],
      ['125s', '00:02:05', '00:02:06'],
    ] as const) {
      for (const [missed, status] of [
        ['skip', 'missed'],
        ['once', 'waiting'],
      ] as const) {
        const jobs = new Jobs()

        jobs.put('a', { ...schedule, missed, overlap: 'allow' })
        jobs.outage(outage)
        jobs.pass('1s')

        equal(jobs.history('a'), [`00:00:01-${until} ${status}`, `${next} waiting`])
      }
    }
  }
})

test('missed `all`: every occurrence runs, one after another', () => {
  const jobs = afterOutage({ missed: 'all' })
  equal(jobs.attempted, ['1'])

  for (const run of [1, 2, 3, 4]) jobs.end(run)
  equal(jobs.history('a'), ['02:00 succeeded', '03:00 succeeded', '04:00 succeeded', '05:00 succeeded'])
})

test('missed `all`: runs start concurrently if they may overlap', () => {
  const jobs = afterOutage({ missed: 'all', overlap: 'allow' })
  equal(jobs.attempted, ['1', '2', '3', '4'])
})

test('missed occurrences older than `missedFor` do not run', () => {
  const all = afterOutage({ missed: 'all', missedFor: '2h' })
  equal(all.history('a'), ['02:00-03:10 missed', '04:00 waiting', '05:00 waiting'])

  const once = afterOutage({ missedFor: '2h' })
  equal(once.history('a'), ['02:00-03:10 missed', '04:00-05:10 waiting'])
})

test('a job that runs each second does not start millions of runs after a long outage', () => {
  const jobs = new Jobs()

  jobs.put('a', { cron: '* * * * * *', missed: 'all', missedFor: '30d' })
  jobs.outage('30d')

  // The first 1,000 seconds, up to 00:16:40, use up `openRunsPerJobMax`. Two records cover all the rest.
  is(jobs.stage.state.openRuns, 1000)
  equal(jobs.history('a').slice(-2), ['00:16:41-01-30 23:59 missed', '01-30 23:59:01-01-31 00:00 skipped'])
})

/** Returns a job that was due at 01:00, 02:00 and 03:00, and whose 01:00 run is still in progress. */
function withBusyJob(spec: JobSpec): Jobs {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 * * * *', ...spec })
  jobs.pass('1h')
  jobs.begin(1)
  jobs.pass('2h')
  return jobs
}

test('overlap `skip`: no run starts while another is in progress', () => {
  const jobs = withBusyJob({})

  jobs.end(1)
  jobs.pass('1h')

  equal(jobs.history('a'), ['01:00 succeeded', '02:00-03:00 skipped', '04:00 waiting'])
  match(jobs.get(2).message, /^Run 1 has not finished\. .*overlap$/)
})

test('overlap `allow`: runs start on time while others are in progress', () => {
  equal(withBusyJob({ overlap: 'allow' }).attempted, ['1', '2', '3'])
})

test('overlap `allow`: runs beyond the limit wait, and none is skipped', () => {
  const jobs = new Jobs()
  jobs.put('failing', {})
  jobs.put('alert', { after: 'failing', on: 'failure' })

  for (let run = 0; run < 3 * concurrencyMax; run++) jobs.fail(jobs.run('failing')[0] as number)
  is(jobs.stage.state.openRuns, 3 * concurrencyMax)
  is(jobs.attempted.length, concurrencyMax)

  for (let run = 0; run < 3 * concurrencyMax; run++) jobs.end(Number(jobs.attempted[0]))
  is(jobs.stage.state.openRuns, 0)
})

test('overlap `allow`: runs that hang on one node do not delay runs on other nodes', () => {
  const jobs = new Jobs()
  jobs.put('a', { nodes: 'every', overlap: 'allow' })

  for (let time = 0; time <= concurrencyMax; time++) {
    const [, two, three] = jobs.run('a') as [number, number, number]
    jobs.end(two)
    jobs.end(three)
  }

  equal([jobs.stage.state.openRuns, jobs.attempted.length], [concurrencyMax + 1, concurrencyMax])
})

test('overlap `queue`: one run waits for the current run to finish', () => {
  const jobs = withBusyJob({ overlap: 'queue' })
  equal(jobs.history('a'), ['01:00 running', '02:00 waiting', '03:00 skipped'])
  equal(jobs.attempted, ['1'])

  jobs.end(1)
  equal(jobs.attempted, ['2'])
})

test('a queued run starts when the job is changed to allow overlap', () => {
  const jobs = new Jobs()
  jobs.put('a', { overlap: 'queue' })
  const runs = [...jobs.run('a'), ...jobs.run('a')]

  jobs.put('a', { overlap: 'allow' })

  equal(
    runs.map((run) => jobs.get(run).attempt),
    [1, 1],
  )
})

test('overlap `replace`: the next run starts once the current run has stopped', () => {
  const jobs = withBusyJob({ overlap: 'replace' })
  equal(jobs.attempted, ['1'])
  is(jobs.get(1).message, 'Replaced by run 2')

  jobs.end(1, { ok: false, exitCode: 143 })
  equal(jobs.history('a'), ['01:00 stopped', '02:00 stopped', '03:00 waiting'])
  equal(jobs.attempted, ['3'])
})

test('a catch-up run after an outage waits for the current run instead of being skipped', () => {
  const jobs = new Jobs()

  jobs.put('a', { cron: '0 * * * *', whenLost: 'fail' })
  jobs.pass('1h 30m')
  jobs.begin(1)
  jobs.outage('3h')
  jobs.lose(1)

  equal(jobs.history('a'), ['01:00 lost', '02:00-04:30 waiting'])
  equal(jobs.attempted, ['2'])
})

test('missed `all`: occurrences for which no node was available run later', () => {
  const jobs = new Jobs()

  jobs.put('a', { cron: '0 * * * *', missed: 'all', tag: 'db' })
  jobs.pass('2h')
  for (const run of [1, 2]) jobs.end(run)

  equal(jobs.history('a'), ['01:00 succeeded', '02:00 succeeded'])
})

test('missed `all`: an occurrence that was due before the current run started is not skipped', () => {
  const run = { dueMs: 20_000, cause: { type: 'schedule' } } as const
  const decide = (startedMs: number) =>
    decideWhenBusy(policyOf({ missed: 'all' }), run, [{ startedMs } as Run], 22_000)

  // The current run started either a second before or a second after the occurrence was due.
  equal([19_000, 21_000].map(decide), ['skip', 'wait'])
})

test('the limit of open runs is lower for a job with a large spec', () => {
  const jobs = new Jobs()

  // The open runs of a job share a million characters of spec, which allows 20 of this size.
  jobs.put('a', { command: 'x'.repeat(50_000), overlap: 'allow' })
  for (let run = 0; run < 20; run++) jobs.run('a')

  is(
    codeOf(() => jobs.run('a')),
    'not-startable',
  )
})

test('a job with many open runs leaves room for the runs of other jobs', () => {
  const state = { ...initialState(), settings: defaultSettings } as Draft

  for (let id = 1; id <= 200; id++) saveRun(state, { id, job: 'many', endedMs: null, account: null } as Run)

  // This leaves 5,000 free slots in the group. A job may have one open run for every 40 of them, which
  // is 125.
  state.openRuns = 45_000

  equal(
    ['many', 'none'].map((name) => isFull(state, { name, spec: {} } as Job)),
    [true, false],
  )
})

test('a busy job cannot be started manually, and the rejection leaves no record in the history', () => {
  const jobs = withBusyJob({})

  is(
    codeOf(() => jobs.run('a')),
    'not-startable',
  )
  is(jobs.history('a').length, 2)
})

test('a job on every node runs on each eligible node, and `overlap` applies per node', () => {
  const jobs = new Jobs()
  jobs.stage.from(3).announce({ labels: [], host: 'host3' })
  jobs.put('a', { cron: '0 * * * *', nodes: 'every' })

  jobs.pass('1h')
  equal(
    jobs.runs().map(({ target }) => target),
    [1, 2],
  )

  jobs.end(2)
  jobs.pass('1h')
  equal(jobs.history('a'), ['01:00 waiting', '01:00 succeeded', '02:00 skipped', '02:00 waiting'])
})

test('a job on every node is missed if no node can run it', () => {
  const jobs = new Jobs()

  jobs.put('a', { cron: '0 * * * *', nodes: 'every', tag: 'db' })
  jobs.pass('1h')

  equal(jobs.history('a'), ['01:00 missed'])
})

test.run()
