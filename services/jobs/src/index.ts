// The public API, for applications that host the job service. The matching client is in `@quorate/client`.

export { jobs } from './machine/machine.ts'
export type { JobKind } from './runner/permissions.ts'
export type { RunnerOptions } from './runner/runner.ts'
export { type JobService, jobService } from './server/service.ts'
