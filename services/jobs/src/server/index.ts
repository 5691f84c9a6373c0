// Public exports for programs that run the service.

export type { Begun } from '../machine/attempts.ts'
export type { JobEvent } from '../machine/job-spec.ts'
export type { PauseInput, PutInput, RemoveInput, RunInput } from '../machine/jobs.ts'
export { type JobsReplica, jobs, type ReportInput, type StopInput } from '../machine/machine.ts'
export { label } from '../machine/nodes.ts'
export { outputOf } from '../machine/output.ts'
export type { RejectionCode } from '../machine/rejections.ts'
export type {
  AttemptInput,
  AttemptResult,
  Cause,
  Job,
  JobCause,
  JobNode,
  JobsState,
  LockTurn,
  Run,
  RunStatus,
} from '../machine/state.ts'
export type {
  Application,
  Applications,
  HandlerOutcome,
  HandlerRun,
  RunLease,
} from '../runner/applications.ts'
export type { DescribedCause } from '../runner/cause.ts'
export type { HeldLock, HoldLock } from '../runner/locks.ts'
export { type JobKind, jobKinds } from '../runner/permissions.ts'
export { type RunnerOptions, runJobs } from '../runner/runner.ts'
export { type JobsNode, jobRoutes } from './routes.ts'
