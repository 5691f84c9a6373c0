import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { Jobs } from '../machine/stage.test-support.ts'
import { isInState } from './job-info.ts'

test('a job that failed on one node counts as failed until it succeeds on every node', () => {
  const jobs = new Jobs()
  jobs.put('a', { nodes: 'every' })
  const isFailed = (): boolean => isInState('failed', jobs.job('a'), jobs.stage as never)

  const [one, two, three] = jobs.run('a') as [number, number, number]
  jobs.fail(one)
  jobs.end(two)
  jobs.end(three)
  const afterFailure = isFailed()

  jobs.pass('1m')
  for (const run of jobs.run('a')) jobs.end(run)

  equal([afterFailure, isFailed()], [true, false])
})

test.run()
