import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { Jobs } from '../machine/stage.test-support.ts'
import { findLastRuns } from './last-runs.ts'

/** Advances an hour and finishes the new runs. The run on node 1 fails, succeeds or keeps running. */
function passHour(jobs: Jobs, onNode1: 'fail' | 'end' | null): void {
  jobs.pass('1h')
  for (const { id, target } of jobs.runs().filter(({ status }) => status === 'waiting')) {
    jobs.begin(id, target ?? 1)
    if (target !== 1) jobs.end(id)
    else if (onNode1 !== null) jobs[onNode1](id)
  }
}

/** Returns the status of the last run, and the statuses of the recent runs, oldest first. */
function summarize(jobs: Jobs): unknown {
  const { last, recent } = findLastRuns(jobs.stage.state, jobs.job('a'))
  return [last?.status, recent.map(({ status }) => status)]
}

test('a job on every node counts as failed if it failed on any node', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 * * * *', nodes: 'every' })

  passHour(jobs, 'fail')
  passHour(jobs, 'fail')
  equal(summarize(jobs), ['failed', ['failed', 'failed']])
  is(jobs.job('a').isBroken, true)

  passHour(jobs, 'end')
  equal(summarize(jobs), ['succeeded', ['failed', 'failed', 'succeeded']])
  is(jobs.job('a').isBroken, false)
})

test('later successes on other nodes do not hide a slow run that fails', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 * * * *', nodes: 'every' })

  for (const _ of [1, 2, 3]) passHour(jobs, null)
  jobs.fail(1)

  equal(summarize(jobs), ['failed', ['failed', 'succeeded', 'succeeded']])
})

test('a single-node job shows its newest run', () => {
  const jobs = new Jobs()
  jobs.put('a', {})

  for (const finish of ['fail', 'end'] as const) {
    const [run = 0] = jobs.run('a')
    jobs.begin(run)
    jobs[finish](run)
  }

  equal(summarize(jobs), ['succeeded', ['failed', 'succeeded']])
})

test.run()
