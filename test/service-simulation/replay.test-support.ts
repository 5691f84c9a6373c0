// Runs the same short simulation for every seed, and records the state digest as an event, so that a test can
// check that the simulation is deterministic.

import { simulateService } from '@quorate/testkit/service'
import { LockWorkload } from './lock-callers.ts'
import { createBuilds } from './service.ts'

export default () =>
  simulateService(createBuilds(async () => {}).service, {
    seed: 2,
    durationMs: 10_000,
    callers: new LockWorkload().callers,
    check(_, run) {
      const { digest } = run.cluster.service(1).replica.admin.inspect(0)
      run.count(`digest ${digest}`)
    },
  })
