// The `@quorate/jobs/internal/spec` entry point, for validating and previewing a job without contacting the
// service. Importing it does not load the server.

export { findChainProblem, type Links } from '../machine/chains.ts'
export { jobSpec, jobSpecs } from '../machine/job-spec.ts'
export { type PreviewOptions, previewTimes } from './preview.ts'
