// Exports for Quorate's own packages. They are not part of the public API, and may change in any release.

export { type CheckFailure, checkHealth, checkReadiness, shareScrapes } from './checks.ts'
export { EventLog, type LogEvent, truncateMessage } from './event-log.ts'
export { measureReplica } from './metrics.ts'
export { hasOwnEvents, recordReplica, toProblemEvent } from './replica-events.ts'
export { SharedReads } from './shared-reads.ts'
export { isInMajority, SilenceWatch } from './silence.ts'
