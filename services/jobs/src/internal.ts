// The `@quorate/jobs/internal` entry point is for Quorate's own packages, and may change in any release.

export type { StartedAttempt } from './machine/attempts.ts'
export type { PauseInput, PutInput, RemoveInput, RunInput } from './machine/jobs.ts'
export type { JobsReplica, ReportInput, StopInput } from './machine/machine.ts'
export { label } from './machine/nodes.ts'
export { outputOf } from './machine/output.ts'
export type { RejectionCode } from './machine/rejections.ts'
export type { AttemptInput, AttemptResult, Job, JobNode, JobsState, LockTurn, Run } from './machine/state.ts'
export type { Application, Applications, HandlerOutcome } from './runner/applications.ts'
export { jobKinds } from './runner/permissions.ts'
export { runJobs } from './runner/runner.ts'
export type { JobsNode } from './server/define.ts'
