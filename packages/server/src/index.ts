export type { Identity } from '@quorate/client'
export type {} from './access/admission.ts'
export type { Identities, TokenOptions } from './access/identities.ts'
export { checkUnrestricted, type PrefixRule, Scope } from './access/prefixes.ts'
export { allow, checkRole, type Role } from './access/rules.ts'
export type { Authenticate, User } from './access/users.ts'
export {
  type Calls,
  type RpcCall,
  RpcError,
  type RpcInterface,
  type RpcMetadata,
  type RpcMethod,
  rpcCodes,
} from './adapters/grpc/calls.ts'
export type { AccessOptions, ServiceRoutes } from './adapters/http/app.ts'
export type {} from './adapters/http/bound-clients.ts'
export { condition, conditionOf, tagOf } from './adapters/http/conditions.ts'
export { handleRejections, RequestError } from './adapters/http/failures.ts'
export { idempotencyHeaders } from './adapters/http/idempotency.ts'
export { listen } from './adapters/http/listen.ts'
export {
  events,
  failures,
  hold,
  nothing,
  type Routes,
  stale,
  strict,
} from './adapters/http/schemas.ts'
export { findCa } from './adapters/tls/ca.ts'
export { Tls, type TlsPaths } from './adapters/tls/files.ts'
export { openOperatorSocket } from './admin/members/force.ts'
export { defaultVotersMax } from './admin/members/plan.ts'
export { changeVoters } from './admin/members/voters.ts'
export { addGauges, type Gauges } from './admin/monitoring/metrics.ts'
export { logQuorum } from './admin/status/operator-messages.ts'
export {
  checkQuota,
  type FindProblems,
  type FoundProblem,
  type ProblemOptions,
} from './admin/status/problems.ts'
export type { NewEvent } from './admin/status/timeline.ts'
export { main } from './cli/command-line/index.ts'
export { interruption, type ServiceCli, serve, serveCommand } from './cli/serve.ts'
// The modules with an empty export add fields to the types of Fastify, which the published declarations would otherwise lack.
export type {} from './dispatch/audit.ts'
export { describeRequest, writeAudit } from './dispatch/audit.ts'
export type { Call, Collector, WatchCall } from './dispatch/call.ts'
export {
  type EventFeed,
  type EventStreams,
  eventText,
  type StreamOptions,
} from './dispatch/event-streams.ts'
export type { Polls } from './dispatch/polls.ts'
export { DevGroup, type DevOptions } from './node/dev-group.ts'
export { type NodeOptions, type OpenNode, openNode, type Service } from './node/node.ts'
export { limitGarbage } from './overload/garbage.ts'
export { type HttpLimits, hasShare, Quota, searchMs } from './overload/limits.ts'
export {
  type DefinedService,
  defineService,
  type Query,
  query,
  type ServiceDefinition,
} from './service/define-service.ts'
export { type Feed, type Operation, type OperationBuilder, operationsOf } from './service/operation.ts'
export { type PageEntry, pageFields, pageLengthMax, pageOf } from './service/pages.ts'
export { ServiceNode, type SharedConfig } from './service/service-node.ts'
export { Topics } from './service/topics.ts'
