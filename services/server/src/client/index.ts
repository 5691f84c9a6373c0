// Public exports of `@quorate/server/client`, on which the clients of all services are built. Importing them does not
// load the server.

export type { Identity } from '../access.ts'
export type { DrainAnswer } from '../drains.ts'
export type { Change, ChangePage, LogPage, LogRecord, StatePart } from '../log/schemas.ts'
export type { Drain, NodeReport, Sample, Standing, Status } from '../status/schemas.ts'
export { downloadBackup } from './backup.ts'
export { type Condition, headersOf, orNull } from './conditions.ts'
export { checkDuration, checkText, encodeJson, encodeName, encodeQuery } from './encode.ts'
export { errorOf, failureOf, reasonOf, resultOf, ServiceError } from './errors.ts'
export { follow, type ServiceEvent } from './event-stream.ts'
export { type Answer, NoAnswer, Node } from './node.ts'
export { Nodes, type NodesOptions, type Patience, pause, type Request } from './nodes.ts'
export { readAhead } from './read-ahead.ts'
export { systemTrust } from './system-trust.ts'
