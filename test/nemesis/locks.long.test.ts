// Runs the lock service on three real daemons with a single fault, and then 15 seconds of random faults
// (docs/internals/fault-testing.md).

import { ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import type { LockStats } from './locks/workload.ts'
import { runAndCheck } from './program.ts'

const test = clusterTest('nemesis of the lock service')

test('no two clients hold a lock at the same time, stale tokens are rejected, and no lock gets stuck', async () => {
  const args = ['--service', 'locks', '--balancer', '--minutes', '0.25']
  await runAndCheck<LockStats>(args, ({ grants, accesses, bystanders }, stderr) =>
    // A run without grants or bystanders would prove nothing.
    ok(grants > 0 && accesses > 0 && bystanders.judged >= 4, stderr),
  )
})

test.run()
