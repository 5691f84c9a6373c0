// Runs the nemesis on jobs on three real daemons: a single fault, and then 18 seconds of random faults.

import { ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import type { JobStats } from './jobs/workload.ts'
import { runAndCheck } from './program.ts'

const test = clusterTest('nemesis of jobs')

test('every job runs according to its policy', async () => {
  await runAndCheck<JobStats>(
    ['--service', 'jobs', '--balancer', '--minutes', '0.3'],
    ({ runs, handled, bystanders }, stderr) =>
      // If no job had succeeded, or no bystander was checked, the nemesis would prove nothing.
      ok((runs['succeeded'] ?? 0) > 0 && handled > 0 && bystanders.judged >= 4, stderr),
  )
})

test.run()
