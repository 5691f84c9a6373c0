import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { Jobs } from '../machine/stage.test-support.ts'
import { listRelatedJobs } from './related-jobs.ts'

const allNames = { has: () => true }

function createFamily(): Jobs {
  const jobs = new Jobs()
  jobs.put('root', {})
  jobs.put('parent', { after: 'root' })
  jobs.put('job', { after: 'parent' })
  jobs.put('sibling', { after: 'parent' })
  jobs.put('child', { after: 'job' })
  jobs.put('grandchild', { after: 'child' })
  jobs.put('orphan', { after: 'deleted' })
  return jobs
}

function listNames(...args: Parameters<typeof listRelatedJobs>): string[] {
  return listRelatedJobs(...args).map(([name]) => name)
}

test('a name is related to its ancestors and its direct dependents, even if its job does not exist', () => {
  const { state } = createFamily().stage

  equal(listNames(state, ['job'], allNames, {}), ['child', 'job', 'parent', 'root'])
  equal(listNames(state, ['deleted', 'root'], allNames, {}), ['orphan', 'parent', 'root'])
  equal(listNames(state, ['job'], allNames, { cursor: 'job' }), ['parent', 'root'])
  equal(listNames(state, ['job'], allNames, { prefix: 'p' }), ['parent'])
})

test('a job outside the scope is not listed, and does not reveal which job it runs after', () => {
  const { state } = createFamily().stage
  const scope = { has: (name: string) => name !== 'parent' && name !== 'child' }

  equal(listNames(state, ['job', 'parent'], scope, {}), ['job', 'sibling'])
})

test.run()
