// Exports of `@quorate/jobs/internal/spec`, which check a job without asking the service. Importing them does
// not load the server.

export { findChainProblem, type Links } from '../machine/chains.ts'
export { formatElapsed } from '../machine/elapsed.ts'
export { jobSpec, jobSpecs } from '../machine/job-spec.ts'
export { type PreviewOptions, previewTimes } from './preview.ts'
