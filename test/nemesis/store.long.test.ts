// Runs the store on three real daemons under 30 seconds of random faults (docs/internals/fault-testing.md).

import { ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { runAndCheck } from './program.ts'
import type { StoreStats } from './store/workload.ts'

const test = clusterTest('nemesis of the store')

test('the history is linearizable, and watches report exactly the changes of their keys', async () => {
  await runAndCheck<StoreStats>(['--service', 'store', '--balancer', '--minutes', '0.5'], (result, stderr) =>
    // Otherwise the run would prove nothing.
    ok(
      result.revision > 10 &&
        result.events > 10 &&
        result.notices > 0 &&
        result.leases > 0 &&
        result.watches > 10,
      stderr,
    ),
  )
})

test.run()
