import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { Jobs } from '../machine/stage.test-support.ts'
import { createJobChecker } from './problems.ts'

test('jobs are checked again only after a job or a node has changed', () => {
  const jobs = new Jobs()
  const checkJobs = createJobChecker()
  const listUnrunnable = () => checkJobs(jobs.stage.state).unrunnable.map(({ subject }) => subject?.name)
  jobs.put('parent', {})
  jobs.put('child', { after: 'parent' })

  const first = checkJobs(jobs.stage.state)
  jobs.pass('1m')
  is(checkJobs(jobs.stage.state), first)
  equal(listUnrunnable(), [])

  jobs.put('tagged', { tag: 'unknown' })
  equal(listUnrunnable(), ['tagged'])
})

test.run()
