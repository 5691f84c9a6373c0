// The attempts of a run: retries, lost nodes, and runs that are stopped.

import type { JobSpec } from '@quorate/client'
import { suite } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { listAttempts } from './attempts.ts'
import { codeOf, Jobs } from './stage.test-support.ts'

const test = suite('attempts')

/** Returns a group in which run 1 of the job `a` waits for a node. */
function withWaitingRun(spec: JobSpec = {}): Jobs {
  const jobs = new Jobs()
  jobs.put('a', spec)
  jobs.run('a')
  return jobs
}

test('a run records its node, its fencing token and its outcome', () => {
  const jobs = withWaitingRun()
  is(jobs.get(1).status, 'waiting')

  jobs.begin(1, 2)
  const { status, node, token, startedMs } = jobs.get(1)
  equal([status, node, startedMs], ['running', 2, jobs.stage.nowMs])

  jobs.pass('5m')
  jobs.end(1, { message: 'Done' })
  const run = jobs.get(1)
  equal([run.status, run.node, run.exitCode, run.message], ['succeeded', 2, 0, 'Done'])
  is((run.endedMs as number) - (startedMs as number), 300_000)
  is(run.token, token)
  is(jobs.job('a').lastSuccessMs, run.endedMs)
})

test('a failed run has no retries by default', () => {
  const jobs = withWaitingRun()

  jobs.fail(1)

  equal([jobs.get(1).status, jobs.get(1).exitCode, jobs.get(1).message], ['failed', 1, 'Exit code 1'])
  equal(jobs.attempted, [])
})

test('the retry delay doubles, up to an hour', () => {
  const jobs = withWaitingRun({ retries: 4, retryAfter: '15m' })
  const waits: number[] = []

  for (let attempt = 1; attempt <= 4; attempt++) {
    jobs.fail(1)
    waits.push(((jobs.get(1).nextAttemptMs as number) - jobs.stage.nowMs) / 60_000)
    jobs.pass('1h')
  }

  equal(waits, [15, 30, 60, 60])

  jobs.end(1, { ok: false, isTimeout: true })
  equal([jobs.get(1).status, jobs.get(1).attempt], ['timed-out', 5])
})

test('a retry can succeed', () => {
  const jobs = withWaitingRun({ retries: 1 })

  jobs.fail(1)
  jobs.pass('10s')
  jobs.end(1)

  equal([jobs.get(1).status, jobs.get(1).attempt], ['succeeded', 2])
})

test('each attempt has a higher fencing token', () => {
  const jobs = withWaitingRun({ retries: 1 })

  jobs.begin(1)
  const { token } = jobs.get(1)
  jobs.fail(1)
  jobs.pass('10s')
  jobs.begin(1)

  is(jobs.get(1).token > token, true)
})

test('a run whose node is lost restarts immediately and keeps all its retries', () => {
  const jobs = withWaitingRun({ retries: 1 })

  jobs.begin(1)
  jobs.lose(1)
  equal(jobs.attempted, ['1'])

  jobs.fail(1)
  jobs.pass('10s')
  jobs.fail(1)
  equal([jobs.get(1).status, jobs.get(1).attempt], ['failed', 3])
})

test('with `whenLost: fail`, a run is lost with its node, even if it has retries', () => {
  const jobs = withWaitingRun({ whenLost: 'fail', retries: 5 })

  jobs.lose(1)
  jobs.pass('1s')
  equal(jobs.attempted, ['1'], 'The node had not begun it')

  jobs.begin(1)
  jobs.lose(1)
  is(jobs.get(1).status, 'lost')
})

test('a run is abandoned after it loses five nodes', () => {
  const jobs = withWaitingRun()

  for (let node = 1; node <= 5; node++) {
    jobs.begin(1)
    jobs.lose(1)
  }

  equal([jobs.get(1).status, jobs.get(1).attempt], ['lost', 5])
})

test('a run that has not started survives any number of lost nodes', () => {
  const jobs = withWaitingRun()

  for (let node = 1; node <= 10; node++) {
    jobs.lose(1)
    jobs.pass('1s')
  }

  is(jobs.begin(1), true)
})

test("losing a node before a run starts does not extend the run's start deadline", () => {
  const jobs = withWaitingRun({ missedFor: '1h' })

  for (const wait of ['30m', '29m']) {
    jobs.pass(wait)
    jobs.lose(1)
  }

  jobs.pass('59s')
  is(jobs.get(1).status, 'waiting')

  jobs.pass('1s')
  is(jobs.get(1).status, 'missed')
})

test('if a job is changed, a run that waits for a node uses the new definition', () => {
  const jobs = withWaitingRun({ tag: 'typo' })

  jobs.put('a', { tag: 'db' })
  jobs.pass('0s')
  match(jobs.get(1).message, 'labels command, tag db')

  jobs.put('a', {})
  jobs.stop(1)
  jobs.pass('0s')
  equal([jobs.get(1).status, jobs.attempted], ['stopped', []])
})

test('a run waits for a busy lock until its original deadline, however often it tries', () => {
  const jobs = withWaitingRun({ lock: 'a', missedFor: '1h' })

  for (const outcome of [{ status: 'lost' }, { status: 'done', result: null }] as const) {
    jobs.end(1, { ok: false, awaitsLockOn: 2 })
    is(jobs.get(1).message, "Waits for the lock 'a'")

    jobs.pass('25m')
    jobs.stage.endEffect(jobs.effect(1), outcome)
  }

  jobs.end(1, { ok: false, awaitsLockOn: 2 })
  jobs.pass('10m')

  const { status, attempt, failures, losses } = jobs.get(1)
  equal([status, attempt, failures, losses], ['missed', 1, 0, 0])
})

test('if a job is changed while its run waits for a lock, the run starts over', () => {
  const jobs = withWaitingRun({ lock: 'a' })

  jobs.stage.startEffect(jobs.effect(1))
  jobs.put('a', { lock: 'b' })
  is(jobs.begin(1), false)

  jobs.fail(1)
  match(jobs.get(1).message, "the lock 'b'")
  is(jobs.begin(1), true)

  jobs.end(1)
  is(jobs.get(1).status, 'succeeded')
})

test("changing a job's schedule or description does not restart a run that waits for a node", () => {
  const jobs = withWaitingRun()

  jobs.stage.startEffect(jobs.effect(1))
  jobs.put('a', { description: 'Backup', every: '1h', retries: 3, keepRuns: 5 })

  equal([jobs.get(1).stopAs, jobs.begin(1)], [null, true])
})

test('changing a job does not count as a lost node for its run', () => {
  const jobs = withWaitingRun()

  for (const tag of ['1', '2', '3', '4', '5']) {
    jobs.put('a', { tag })
    jobs.pass('0s')
  }

  jobs.begin(1)
  jobs.lose(1)

  is(jobs.get(1).status, 'waiting')
})

test('a run is missed if its node is lost before the start and no other node takes over in time', () => {
  const jobs = withWaitingRun()

  jobs.lose(1)

  // `missedFor` is one day by default.
  jobs.pass('1d 1s')

  is(jobs.get(1).status, 'missed')
})

test('if a job is changed, the next attempt of its run uses the new definition', () => {
  const jobs = withWaitingRun({ retries: 1 })

  jobs.fail(1)
  jobs.put('a', { retries: 0 })
  jobs.pass('10s')
  jobs.fail(1)

  is(jobs.get(1).status, 'failed')
  is(jobs.get(1).attempt, 2)
})

test('a run that no node can start in time is missed and never starts', () => {
  const jobs = withWaitingRun({ missedFor: '1h' })

  jobs.pass('1h')

  is(jobs.get(1).status, 'missed')
  equal(jobs.attempted, [])
})

test('`missedFor` does not apply to a run that has started', () => {
  const jobs = withWaitingRun({ missedFor: '1h' })

  jobs.begin(1)
  jobs.pass('10h')

  equal([jobs.get(1).status, jobs.get(1).stopAs], ['running', null])
})

test('setting the clocks forward does not expire a run that waits for a node', () => {
  const jobs = withWaitingRun({ missedFor: '1h' })

  jobs.setClocks('forward', '2h')

  is(jobs.get(1).status, 'waiting')
})

test('a run fails if no node can start its retry in time', () => {
  const jobs = withWaitingRun({ missedFor: '1h', retries: 1 })

  jobs.fail(1)
  jobs.pass('2h')

  is(jobs.get(1).status, 'failed')
})

test('a run that waits for a retry is stopped immediately', () => {
  const jobs = withWaitingRun({ retries: 1 })

  jobs.fail(1)
  jobs.stop(1)
  equal([jobs.get(1).status, jobs.get(1).message], ['stopped', 'Stopped by ann'])

  jobs.pass('1h')
  equal(jobs.attempted, [])
})

test('a started run counts as stopped only once its attempt is over, and is not retried', () => {
  const jobs = withWaitingRun({ retries: 5 })

  jobs.begin(1)
  jobs.stop(1)
  is(jobs.get(1).status, 'running')

  jobs.lose(1)
  equal([jobs.get(1).status, jobs.get(1).message], ['stopped', 'Stopped by ann'])
})

test('a run that still succeeds while it is being stopped counts as succeeded', () => {
  const jobs = withWaitingRun()

  jobs.begin(1)
  jobs.stop(1)
  jobs.end(1)

  is(jobs.get(1).status, 'succeeded')
})

test('a node cannot start an attempt that was stopped or lost, or that has an unexpected number', () => {
  const jobs = withWaitingRun()
  const { submit } = jobs.stage
  const reportStart = (attempt: number) =>
    submit.report({ begun: [{ run: 1, attempt, token: 5 }], output: [] }).begun

  // `reportStart` returns the ids of the runs that may start. Only attempt 1 is expected so far.
  equal(reportStart(2), [])
  equal(reportStart(0), [])

  jobs.lose(1)
  jobs.pass('1s')
  equal(reportStart(1), [])
  equal(reportStart(2), [1])
  equal(reportStart(2), [1], 'The answer may have been lost')

  jobs.lose(1)
  jobs.stage.startEffect(jobs.effect(1))
  jobs.stop(1)
  equal(reportStart(3), [])

  // There is no run 7.
  equal(submit.report({ begun: [{ run: 7, attempt: 1, token: 5 }], output: [] }).begun, [])
})

test('the runs of a deleted job leave no record once they finish', () => {
  const jobs = withWaitingRun({ overlap: 'allow' })

  jobs.end(1)
  jobs.run('a')
  jobs.run('a')
  jobs.begin(2)
  jobs.remove('a')
  equal(
    jobs.runs().map(({ id }) => id),
    [2, 3],
  )

  jobs.fail(2)
  jobs.fail(3)
  const { openRuns, specBytes, runs } = jobs.stage.state
  equal([openRuns, specBytes, runs.size], [0, 0, 0])
})

test('a job that is deleted and added again does not overlap with its old runs', () => {
  const jobs = withWaitingRun()

  jobs.begin(1)
  jobs.remove('a')
  jobs.put('a', {})
  is(
    codeOf(() => jobs.run('a')),
    'not-startable',
  )

  jobs.end(1)
  not(codeOf(() => jobs.run('a')))
  is(jobs.stage.state.openRuns, 1)
})

test('a run of a deleted job does not count for a new job with the same name', () => {
  const jobs = withWaitingRun()

  jobs.begin(1)
  jobs.remove('a')
  jobs.put('a', { overlap: 'queue' })
  jobs.put('next', { after: 'a' })
  jobs.run('a')
  jobs.end(1)

  equal([jobs.history('a'), jobs.history('next')], [['00:00 waiting'], []])
  equal([jobs.job('a').lastSuccessMs, jobs.attempted], [null, ['2']])
})

test('a run with an invalid result fails', () => {
  const jobs = withWaitingRun()

  jobs.stage.endEffect(jobs.effect(1), { status: 'done', result: null })

  equal([jobs.get(1).status, jobs.get(1).exitCode], ['failed', null])
})

test('each attempt records its node, its outcome and its part of the output', () => {
  const jobs = new Jobs()
  jobs.put('a', { retries: 1, retryAfter: '1s' })
  jobs.run('a')

  const summarize = (): unknown =>
    listAttempts(jobs.get(1)).map(({ attempt, node, status, exitCode, startedMs, endedMs, output }) => [
      `${attempt} on ${node}: ${status} ${exitCode}`,
      endedMs && endedMs - startedMs,
      jobs.output(1).slice(output.start, output.end),
    ])

  equal(summarize(), [])

  jobs.begin(1, 2)
  jobs.pass('5s')
  jobs.end(1, { ok: false, exitCode: 7, output: 'first' })
  const first = ['1 on 2: failed 7', 5_000, 'first']
  jobs.pass('1m')
  equal(summarize(), [first])

  jobs.begin(1, 3)
  equal(summarize(), [first, ['2 on 3: running null', null, '']])

  jobs.end(1, { output: 'second' })
  equal(summarize(), [first, ['2 on 3: succeeded 0', 0, 'second']])
})

test('a run keeps only its most recent attempts', () => {
  const jobs = new Jobs()
  jobs.put('a', { retries: 12, retryAfter: '1s' })
  jobs.run('a')

  for (let attempt = 1; attempt <= 13; attempt++) {
    while (jobs.get(1).attempt < attempt) jobs.pass('1m')
    jobs.begin(1)
    jobs.end(1, { ok: false, output: 'x' })
  }

  // The latest attempt and the ten before it are kept, which are attempts 3 to 13.
  const attempts = listAttempts(jobs.get(1))
  equal([attempts.length, attempts[0]?.attempt, attempts[0]?.output], [11, 3, { start: 2, end: 3 }])
})

test.run()
