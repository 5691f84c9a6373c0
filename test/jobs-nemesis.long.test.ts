// Runs the nemesis on jobs on three real daemons: a single fault, and then 18 seconds of random faults.

import { ok } from 'uvu/assert'
import type { JobsNemesisResult } from '../services/jobs/nemesis/run-nemesis.ts'
import { clusterTest } from './support/cluster-test.ts'
import { runAndJudge } from './support/nemesis-run.ts'

const test = clusterTest('nemesis of jobs')

test('every job runs as its policy says', async () => {
  await runAndJudge<JobsNemesisResult>(
    ['--service', 'jobs', '--minutes', '0.3'],
    ({ runs, bystanders }, stderr) =>
      // If no job had succeeded, or no bystander was judged, the nemesis would prove nothing.
      ok((runs['succeeded'] ?? 0) > 0 && bystanders.judged >= 4, stderr),
  )
})

test.run()
