// Jobs with `nodes: every`, while a node is draining or away.

import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { Jobs } from './stage.test-support.ts'

const targetsOf = (jobs: Jobs, runs: readonly number[]) => runs.map((run) => jobs.get(run).target)

/** Triggers job `a` and lets its runs on nodes 1 and 2 succeed. Returns the nodes that got a run. */
function runOnHealthy(jobs: Jobs): unknown[] {
  const runs = jobs.run('a')
  const targets = targetsOf(jobs, runs)

  for (const run of runs.slice(0, 2)) jobs.end(run)
  jobs.pass('1s')
  return targets
}

test('a node that left while draining gets runs for `missedFor`, and a lost node gets none', () => {
  const jobs = new Jobs()
  jobs.put('a', { nodes: 'every', overlap: 'allow', missedFor: '10m' })

  jobs.stage.setMembers([1, 2])
  equal(runOnHealthy(jobs), [1, 2])

  jobs.stage.setDraining(3, true)
  equal(runOnHealthy(jobs), [1, 2, 3])

  jobs.pass('10m')
  equal(runOnHealthy(jobs), [1, 2])
})

test('while a run waits for a draining node, later runs still trigger dependent jobs', () => {
  const jobs = new Jobs()
  jobs.put('a', { nodes: 'every' })
  jobs.put('b', { after: 'a' })

  jobs.stage.setDraining(3, true)

  // The first round lacks node 3's result, so `b` does not start. The second omits node 3, and starts `b`.
  equal([runOnHealthy(jobs), jobs.history('b').length], [[1, 2, 3], 0])
  equal([runOnHealthy(jobs), jobs.history('b').length], [[1, 2], 1])
})

test('the runs that wait for a draining node leave room for the other nodes', () => {
  const jobs = new Jobs()

  // The large spec limits the job to 35 open runs, and a draining node may take only half of them.
  jobs.put('a', { nodes: 'every', overlap: 'allow', command: 'x'.repeat(29_000) })

  jobs.stage.setDraining(3, true)

  for (let round = 0; round < 40; round++) equal(runOnHealthy(jobs).slice(0, 2), [1, 2])
  ok(jobs.stage.state.openRuns > 10)
  is(runOnHealthy(jobs).length, 2)
})

test.run()
