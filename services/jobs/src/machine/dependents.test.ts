// Jobs that run after others, and alerts.

import { suite } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { jobEvent } from './job-spec.ts'
import { codeOf, Jobs } from './stage.test-support.ts'

const test = suite('dependent jobs')

test('a job runs after another job succeeds, and records the run that triggered it', () => {
  const jobs = new Jobs()
  jobs.put('backup', {})
  jobs.put('copy', { after: 'backup' })

  jobs.run('backup')
  jobs.fail(1)
  jobs.run('backup')
  jobs.end(2, { message: '5 files' })

  equal(jobs.history('copy'), ['00:00 waiting'])
  equal(jobs.get(3).cause, {
    type: 'job',
    job: 'backup',
    on: 'success',
    run: 2,
    message: '5 files',
    node: null,
    host: null,
    output: '',
  })
})

test("an alert keeps the failed run's host and last lines, even after that run is deleted", () => {
  const jobs = new Jobs()
  jobs.put('a', { keepRuns: 1 })
  jobs.put('alert', { after: '*', on: 'failure' })

  const line = `${'x'.repeat(399)}\n`

  // Pairs of an output and the part that an alert keeps: at most 1,000 characters, in whole lines if
  // possible.
  const expected = [
    ['short', 'short'],
    [line.repeat(3), line.repeat(2)],
    [`${'y'.repeat(2_000)}\n`, `${'y'.repeat(999)}\n`],
  ]

  for (const [output] of expected) {
    const [run] = jobs.run('a') as [number]
    jobs.begin(run, 2)
    jobs.end(run, { ok: false, output: output as string })
  }

  equal(
    jobs
      .runs()
      .flatMap(({ cause }) => (cause.type === 'job' ? [[cause.node, cause.host, cause.output]] : [])),
    expected.map(([, output]) => [2, 'host2', output]),
  )
})

test('only alerts are retried by default', () => {
  for (const on of jobEvent.options) {
    for (const retries of [undefined, 0]) {
      const jobs = new Jobs()

      jobs.put('alert', { after: '*', on, retries })
      jobs.fail(jobs.run('alert')[0] as number)

      is(jobs.get(1).status, on === 'success' || retries === 0 ? 'failed' : 'waiting', on)
    }
  }
})

test('an alert runs after the last retry has failed, and after lost and missed runs', () => {
  const jobs = new Jobs()
  jobs.put('retried', { retries: 1, keepRuns: 1 })
  jobs.put('alert', { after: 'retried', on: 'failure' })
  const causes = () => jobs.runs().flatMap(({ cause }) => (cause.type === 'job' ? cause.run : []))

  jobs.run('retried')
  jobs.fail(1)
  equal(causes(), [])

  jobs.pass('10s')
  jobs.fail(1)
  equal(causes(), [1])

  jobs.put('retried', { whenLost: 'fail', missedFor: '1h' })
  const [lost] = jobs.run('retried') as [number]
  jobs.begin(lost)
  jobs.lose(lost)
  const [missed] = jobs.run('retried') as [number]
  jobs.pass('1h')
  const [stopped] = jobs.run('retried') as [number]
  jobs.stop(stopped)
  equal(causes(), [1, lost, missed])
})

test('`broken` follows only the first failure, and `recovered` only the first success', () => {
  const jobs = new Jobs()
  jobs.put('a', { overdueAfter: '2h' })
  for (const on of jobEvent.options) jobs.put(on, { after: 'a', on })

  /** Runs the job, and returns the events that start other jobs. */
  const runAndListEvents = (ok: boolean): string[] => {
    const [run] = jobs.run('a') as [number]
    jobs.end(run, { ok })
    return jobs.runs().flatMap(({ id, cause }) => (id > run && cause.type === 'job' ? cause.on : []))
  }

  equal(runAndListEvents(false), ['failure', 'broken'])
  equal(runAndListEvents(false), ['failure'])
  equal(runAndListEvents(true), ['success', 'recovered'])
  equal(runAndListEvents(true), ['success'])
  equal(runAndListEvents(false), ['failure', 'broken'])
  equal(runAndListEvents(true), ['success', 'recovered'])

  // The job becomes overdue, so its next success also counts as a recovery.
  jobs.pass('2h')
  equal(runAndListEvents(true), ['success', 'recovered'])
})

test('jobs that run after every job (`*`) do not start each other, not even through other jobs', () => {
  const jobs = new Jobs()
  jobs.put('a', {})
  jobs.put('log', { after: '*' })
  jobs.put('count', { after: '*' })
  jobs.put('compress', { after: 'log' })

  jobs.run('a')
  for (let run = 1; run <= 4; run++) jobs.end(run)

  equal(
    jobs.runs().map(({ job }) => job),
    ['a', 'count', 'log', 'compress'],
  )
  equal(jobs.attempted, [])
})

test('an alert is sent for each of several jobs that fail at the same time', () => {
  const jobs = new Jobs()
  jobs.put('alert', { after: '*', on: 'failure' })
  for (const name of ['a', 'b', 'c']) jobs.put(name, {})

  for (const name of ['a', 'b', 'c']) jobs.fail(jobs.run(name)[0] as number)

  equal(jobs.history('alert'), ['00:00 waiting', '00:00 waiting', '00:00 waiting'])
})

test('a job cannot run after itself, not even through other jobs', () => {
  const jobs = new Jobs()
  jobs.put('a', { after: 'c' })
  jobs.put('b', { after: 'a' })

  is(
    codeOf(() => jobs.put('c', { after: 'b' })),
    'cycle',
  )
  is(
    codeOf(() => jobs.put('d', { after: 'd' })),
    'cycle',
  )
})

test('the error for a cycle names only the jobs of the cycle', () => {
  const jobs = new Jobs()
  jobs.put('a', { after: 'first' })
  jobs.put('b', { after: 'a' })

  throws(() => jobs.put('a', { after: 'b' }), /: a after b after a$/)
})

test('a job is overdue once no run has succeeded for the given time', () => {
  const jobs = new Jobs()
  jobs.put('a', { overdueAfter: '2h' })
  jobs.put('alert', { after: 'a', on: 'overdue' })

  jobs.pass('1h')
  jobs.end(jobs.run('a')[0] as number)
  jobs.pass('1h 59m')
  is(jobs.job('a').isOverdue, false)

  jobs.pass('1m')
  is(jobs.job('a').isOverdue, true)
  equal(jobs.history('alert'), ['03:00 waiting'])

  jobs.end(jobs.run('a')[0] as number)
  is(jobs.job('a').isOverdue, false)
})

test('a job is not overdue if it has expired, or no longer has `overdueAfter`', () => {
  const jobs = new Jobs()
  jobs.put('a', { overdueAfter: '2h', expires: '2026-01-01T01:00:00Z' })
  jobs.put('b', { overdueAfter: '2h' })

  jobs.pass('3h')
  equal([jobs.job('a').isOverdue, jobs.job('b').isOverdue], [false, true])

  jobs.put('b', {})
  is(jobs.job('b').isOverdue, false)
})

test('an expired job becomes overdue after its `expires` is extended', () => {
  const jobs = new Jobs()
  jobs.put('a', { overdueAfter: '2h', expires: '2026-01-01T01:00:00Z' })
  jobs.pass('3h')

  jobs.put('a', { overdueAfter: '2h', expires: '2026-01-02T00:00:00Z' })
  jobs.pass('2h')

  is(jobs.job('a').isOverdue, true)
})

test('extending `expires` early does not delay when a job that never succeeded becomes overdue', () => {
  const jobs = new Jobs()
  jobs.put('a', { overdueAfter: '2h', expires: '2026-01-02T00:00:00Z' })

  jobs.pass('1h')
  jobs.put('a', { overdueAfter: '2h', expires: '2026-01-03T00:00:00Z' })
  jobs.pass('1h')

  is(jobs.job('a').isOverdue, true)
})

test('an overdue job is not reported again when its `expires` changes', () => {
  const jobs = new Jobs()
  jobs.put('alert', { after: 'a', on: 'overdue' })
  jobs.put('a', { overdueAfter: '2h' })
  jobs.end(jobs.run('a')[0] as number)

  jobs.pass('3h')
  jobs.put('a', { overdueAfter: '2h', expires: '2026-01-02T00:00:00Z' })
  jobs.pass('1s')

  equal(jobs.history('alert'), ['02:00 waiting'])
})

test('setting the clocks forward or back does not change when a job becomes overdue', () => {
  for (const direction of ['forward', 'back'] as const) {
    const jobs = new Jobs()
    jobs.put('a', { overdueAfter: '2h' })
    jobs.end(jobs.run('a')[0] as number)

    jobs.setClocks(direction, '1d')
    jobs.pass('1h 59m')
    is(jobs.job('a').isOverdue, false)

    jobs.pass('1m')
    is(jobs.job('a').isOverdue, true)
  }
})

test('a new `overdueAfter` applies even if a clock change put the last success in the future', () => {
  const jobs = new Jobs()
  jobs.put('a', {})
  jobs.end(jobs.run('a')[0] as number)

  jobs.setClocks('back', '1d')
  jobs.put('a', { overdueAfter: '2h' })
  jobs.pass('2h')

  is(jobs.job('a').isOverdue, true)
})

test('an outage makes jobs overdue', () => {
  const jobs = new Jobs()
  jobs.put('a', { overdueAfter: '2h' })

  jobs.outage('3h')

  is(jobs.job('a').isOverdue, true)
})

test('a job on every node triggers `success` once all runs succeed, and `failure` for each failed run', () => {
  const jobs = new Jobs()
  jobs.put('a', { nodes: 'every' })
  jobs.put('next', { after: 'a' })
  jobs.put('alert', { after: 'a', on: 'failure' })
  const countRuns = (name: string) => jobs.runs().filter(({ job }) => job === name).length

  const [one, two, three] = jobs.run('a') as [number, number, number]
  jobs.end(two)
  jobs.end(one)
  is(countRuns('next'), 0)

  jobs.end(three)
  is(countRuns('next'), 1)

  jobs.pass('1s')
  const again = jobs.run('a')
  jobs.fail(again[0] as number)
  jobs.end(again[1] as number)
  jobs.end(again[2] as number)
  equal([countRuns('next'), countRuns('alert')], [1, 1])
})

test('a cycle of 51 jobs is rejected as a cycle, and a cycle of 151 jobs as too long a chain', () => {
  const jobs = new Jobs()
  for (let job = 150; job > 0; job--) jobs.put(`${job}`, { after: `${job - 1}` })

  is(
    codeOf(() => jobs.put('0', { after: '50' })),
    'cycle',
  )
  is(
    codeOf(() => jobs.put('0', { after: '150' })),
    'full',
  )
})

test('a paused job does not become overdue, and its deadline restarts when it is resumed', () => {
  const jobs = new Jobs()
  jobs.put('backup', { overdueAfter: '1h' })
  jobs.put('alert', { after: 'backup', on: 'overdue' })

  jobs.pause('backup')
  jobs.pass('2h')
  jobs.pause('backup', false)
  jobs.pass('59m')
  equal(jobs.history('alert'), [])

  jobs.pass('2m')
  equal(jobs.history('alert'), ['03:00 waiting'])

  // Another spelling of the same duration does not repeat the alert.
  jobs.put('backup', { overdueAfter: '60m' })
  jobs.pass('2h')
  equal(jobs.history('alert'), ['03:00 waiting'])
})

test.run()
