export type { Identity } from '@quorate/client'
// The modules with an empty export add fields to the types of Fastify, which the published declarations would otherwise lack.
export type {} from './access/audit.ts'
export { describeRequest, writeAudit } from './access/audit.ts'
export type {} from './access/authenticate.ts'
export type { Identities, TokenOptions } from './access/identities.ts'
export { checkUnrestricted, type PrefixRule, Scope } from './access/prefixes.ts'
export { allow, checkRole, type Role } from './access/rules.ts'
export type { Authenticate, User } from './access/users.ts'
export type {} from './bounds/bound-clients.ts'
export { limitGarbage } from './bounds/garbage.ts'
export { main } from './command-line/index.ts'
export type { Call, Collector, WatchCall } from './derived/call.ts'
export {
  type DefinedService,
  defineService,
  type Query,
  query,
  type ServiceDefinition,
} from './derived/define-service.ts'
export { type Feed, type Operation, type OperationBuilder, operationsOf } from './derived/operation.ts'
export { type PageEntry, pageFields, pageLengthMax, pageOf } from './derived/pages.ts'
export { Topics } from './derived/topics.ts'
export type { AccessOptions, ServiceRoutes } from './http/app.ts'
export { condition, conditionOf, tagOf } from './http/conditions.ts'
export { type EventFeed, type EventStreams, eventText, type StreamOptions } from './http/event-streams.ts'
export { handleRejections, RequestError } from './http/failures.ts'
export { idempotencyHeaders } from './http/idempotency.ts'
export { type HttpLimits, hasShare, Quota, searchMs } from './http/limits.ts'
export { listen } from './http/listen.ts'
export type { Polls } from './http/polls.ts'
export {
  events,
  failures,
  hold,
  nothing,
  type Routes,
  stale,
  strict,
} from './http/schemas.ts'
export { addGauges, type Gauges } from './monitoring/metrics.ts'
export { DevGroup, type DevOptions } from './node/dev-group.ts'
export { type NodeOptions, type OpenNode, openNode, type Service } from './node/node.ts'
export { ServiceNode, type SharedConfig } from './node/service-node.ts'
export { logQuorum } from './operator/operator-messages.ts'
export { openOperatorSocket } from './operator/operator-socket.ts'
export { interruption, type ServiceCli, serve, serveCommand } from './program/program.ts'
export {
  type Calls,
  type RpcCall,
  RpcError,
  type RpcInterface,
  type RpcMetadata,
  type RpcMethod,
  rpcCodes,
} from './rpc/calls.ts'
export { checkQuota, type FindProblems, type FoundProblem, type ProblemOptions } from './status/problems.ts'
export type { NewEvent } from './status/timeline.ts'
export { findCa } from './tls/ca.ts'
export { Tls, type TlsPaths } from './tls/files.ts'
export { defaultVotersMax } from './voters/plan.ts'
export { changeVoters } from './voters/routes.ts'
