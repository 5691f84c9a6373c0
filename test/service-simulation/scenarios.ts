// Lists all scenarios. Each tests one client guarantee with the exact sequence of faults that once broke it.
//
// scenarios.slow.test.ts expects them to pass, while test/services/seeded-faults.all.test.ts expects them to
// fail on deliberately broken code. seeded-faults.ts and test/security/README.md refer to scenarios by title, so check
// both when you rename one.

import { expiryScenarios } from './expiry-scenarios.ts'
import { failoverScenarios } from './failover-scenarios.ts'
import { jobScenarios } from './job-scenarios.ts'
import { loginScenarios } from './login-scenarios.ts'
import { outageScenarios } from './outage-scenarios.ts'
import { outcomeScenarios } from './outcome-scenarios.ts'
import { overloadScenarios } from './overload-scenarios.ts'
import { ownSessionScenarios } from './own-session-scenarios.ts'
import type { Scenarios } from './scene.ts'
import { sessionScenarios } from './session-scenarios.ts'
import { slownessScenarios } from './slowness-scenarios.ts'
import { watchScenarios } from './watch-scenarios.ts'
import { withdrawalScenarios } from './withdrawal-scenarios.ts'

export const scenarios: Scenarios = {
  ...watchScenarios,
  ...slownessScenarios,
  ...loginScenarios,
  ...expiryScenarios,
  ...ownSessionScenarios,
  ...withdrawalScenarios,
  ...outageScenarios,
  ...outcomeScenarios,
  ...failoverScenarios,
  ...sessionScenarios,
  ...jobScenarios,
  ...overloadScenarios,
}
