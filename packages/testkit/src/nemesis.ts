// This entry point is for Quorate's own nemesis (`npm run nemesis`), and for Quorate's tests on real
// clusters. Applications should not use it, because it can change with any version.

export { violationInOrder } from './checker/known-order.ts'
export { type Wait, waitFor } from './cluster/wait.ts'
export { type Fault, KillBudget, killsReplica } from './nemesis/faults.ts'
export { instantMs } from './nemesis/journal.ts'
export type {
  ClientInput,
  Register,
  RegisterKey,
  RegisterResult,
  ReplicaSettings,
  Report,
  StatusSummary,
} from './nemesis/registers.ts'
export { ReplicaProcess, ReplicaSlot } from './nemesis/replica-process.ts'
export { listCounts } from './nemesis/run.ts'
export { report, serveReplica } from './nemesis/serve-replica.ts'
export { overallTimeoutMs } from './nemesis/wait-budget.ts'
export { mixSeeds } from './simulate/world/random.ts'
