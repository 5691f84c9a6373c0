// Public exports, for applications that run the service. Its client is in `@quorate/client`.

export { jobs } from './machine/machine.ts'
export type { JobKind } from './runner/permissions.ts'
export type { RunnerOptions } from './runner/runner.ts'
export { type JobService, jobService } from './server/service.ts'
