// Exports of `@quorate/client/internal/shared`: the code that our own services share with their clients.

export { checkOptions } from './base/options.ts'
export { Output, type OutputPart, outputSizeMax } from './jobs/output.ts'
export { defaultGraceMs, renewalDelayMs, shortSessionWarning, termMs } from './locks/session-ttl.ts'
export { describeSource } from './settings.ts'
