// A schedule's final occurrence either runs, or is recorded as missed and triggers the alerts.

import type { JobSpec } from '@quorate/client'
import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import { jobSpec } from './job-spec.ts'
import { codeOf, Jobs } from './stage.test-support.ts'
import { isOpen } from './state.ts'

const test = suite('the final occurrence of a schedule')

const at = '2026-01-01T01:00:00Z'
const expires = '2026-01-01T01:30:00Z'

/** Schedules whose final occurrence is at 01:00. */
const schedules: readonly JobSpec[] = [
  { at, expires },
  { cron: '0 * * * *', expires },
  { every: '1h', expires },
]

/** Each function starts at 00:00 and obstructs the 01:00 run of job `a`. */
const obstacles: Readonly<Record<string, (jobs: Jobs) => void>> = {
  'an open run'(jobs) {
    jobs.begin(jobs.run('a')[0] as number)
    jobs.pass('1h')
  },
  'full memory'(jobs) {
    jobs.begin(jobs.run('a')[0] as number)
    jobs.stage.setMemoryFull(true)
    jobs.pass('1h')
  },
  'the limit of open runs'(jobs) {
    jobs.stage.submit.$settings({ openRunsPerJobMax: 1 })
    jobs.begin(jobs.run('a')[0] as number)
    jobs.pass('1h')
  },
  'a pause'(jobs) {
    jobs.pause('a')
    jobs.pass('1h')
  },
  'a pause while it waits for a node'(jobs) {
    jobs.pass('1h')
    jobs.pause('a')
  },
  'an expiry while it waits for a node': (jobs) => jobs.pass('1h 40m'),
  'an expiry during an outage': (jobs) => jobs.outage('1h 40m'),
}

function openWithAlert(): Jobs {
  const jobs = new Jobs()
  jobs.put('alert', { after: '*', on: 'failure' })
  return jobs
}

/** Lets each open run of job `a` succeed, unless the group stops it. */
function finishRuns(jobs: Jobs): void {
  for (const { id, job } of jobs.runs()) {
    const run = jobs.get(id)
    if (job !== 'a' || !isOpen(run)) continue

    const mayRun = run.stopAs === null && (run.status === 'running' || jobs.begin(id))
    if (mayRun) jobs.end(id)
    else jobs.stage.endEffect(jobs.effect(id), { status: 'stopped' })
    jobs.pass('0s')
  }
}

const policies: readonly JobSpec[] = [
  {},
  ...jobSpec.shape.overlap.unwrap().options.map((overlap) => ({ overlap })),
  ...jobSpec.shape.missed.unwrap().options.map((missed) => ({ missed })),
]

for (const [name, obstruct] of Object.entries(obstacles)) {
  test(`the final occurrence runs or alerts despite ${name}`, () => {
    for (const spec of schedules.flatMap((schedule) =>
      policies.map((policy) => ({ ...schedule, ...policy })),
    )) {
      const jobs = openWithAlert()
      jobs.put('a', spec)

      obstruct(jobs)
      finishRuns(jobs)

      const run = jobs.runs().find(({ cause }) => cause.type === 'schedule')
      const hasAlerted = jobs.history('alert').length > 0
      is(run?.status, hasAlerted ? 'missed' : 'succeeded', JSON.stringify(spec))
    }
  })
}

test('an occurrence that passed before the job was added is missed, and alerts only once', () => {
  const jobs = openWithAlert()

  jobs.pass('1h 61s')
  for (const description of ['first', 'second']) {
    jobs.put('a', { at, description })
    jobs.pass('1s')
  }

  equal([jobs.history('a'), jobs.history('alert').length], [['01:00 missed'], 1])
})

test('several one-off runs queue behind an open run, even across a restart', () => {
  const jobs = new Jobs()
  for (const hour of [1, 2, 3]) {
    jobs.put('a', { at: `2026-01-01T0${hour}:00:00Z` })
    jobs.pass('1h')
  }

  equal(jobs.attempted, ['1'])
  is(
    codeOf(() => jobs.run('a')),
    'not-startable',
  )

  jobs.stage.restart()
  finishRuns(jobs)
  equal(jobs.history('a'), ['01:00 succeeded', '02:00 succeeded', '03:00 succeeded'])
})

test('with `overlap: skip`, the final occurrence is missed, while earlier and expired ones are skipped', () => {
  for (const schedule of [{ cron: '*/20 * * * *' }, { every: '20m' }]) {
    const jobs = new Jobs()

    jobs.put('a', { ...schedule, expires, overlap: 'skip' })
    jobs.pass('2h')

    equal(jobs.history('a'), ['00:20 waiting', '00:40-01:00 skipped', '01:20 missed', '01:40-02:00 skipped'])
  }
})

test('an outage record that includes the final occurrence counts as missed', () => {
  for (const schedule of [{ cron: '*/20 * * * *' }, { every: '20m' }]) {
    const jobs = new Jobs()

    jobs.put('a', { ...schedule, expires })
    jobs.outage('2h')

    equal(jobs.history('a'), ['00:20-02:00 missed'])
  }
})

test('during an outage, a paused job misses its final occurrence but only skips earlier ones', () => {
  const outcomeAfter = (outage: string, schedule: JobSpec) => {
    const jobs = new Jobs()
    jobs.put('a', { ...schedule, expires })
    jobs.pause('a')
    jobs.outage(outage)
    return jobs.history('a')
  }

  for (const schedule of [{ cron: '*/20 * * * *' }, { every: '20m' }]) {
    equal(outcomeAfter('1h 25m', schedule), ['00:20-01:25 missed'])
    equal(outcomeAfter('1h 5m', schedule), ['00:20-01:05 skipped'])
  }

  // The machine knows only the next few times of a cron expression.
  equal(outcomeAfter('1h 25m', { cron: '1-20 * * * *' }), ['00:01-01:25 missed'])
})

test.run()
