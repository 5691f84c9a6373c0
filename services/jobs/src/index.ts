// Public exports of the client library. It uses the service only through HTTP.

export { ServiceError } from '@quorate/client'
export {
  type ChangeOptions,
  JobClient,
  type JobClientOptions,
  type RunEvent,
  type RunFilter,
  type ScheduleOptions,
} from './client/client.ts'
export { type PreviewOptions, previewTimes } from './client/preview.ts'
export type { Handler, Work } from './client/work.ts'
export { type JobSpec, jobSpec, jobSpecs } from './machine/job-spec.ts'
export type {
  Changed,
  JobDetails,
  JobInfo,
  JobNodeInfo,
  RunInfo,
  RunStatus,
  Schedule,
} from './server/schemas.ts'
