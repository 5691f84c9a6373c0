export type { Identity } from '@quorate/client'
// These two modules add fields to the types of Fastify, which the published declarations would otherwise lack.
export type {} from './access/audit.ts'
export { describeRequest, writeAudit } from './access/audit.ts'
export type {} from './access/authenticate.ts'
export type { Identities, TokenOptions } from './access/identities.ts'
export { checkUnrestricted, type PrefixRule, Scope } from './access/prefixes.ts'
export { allow, checkRole, type Role } from './access/rules.ts'
export type { Authenticate, User } from './access/users.ts'
export type { AccessOptions, ServiceRoutes } from './app.ts'
export { readBackup } from './backup.ts'
export { limitGarbage } from './bounds/garbage.ts'
export { main } from './command-line/index.ts'
export { conditionOf, tagOf } from './conditions.ts'
export { defineService, type Query, query, type ServiceDefinition } from './derived/define-service.ts'
export { DevGroup, type DevOptions } from './dev-group.ts'
export { type EventFeed, type EventStreams, eventText, type StreamOptions } from './event-streams.ts'
export { answerRejections, RequestError } from './failures.ts'
export type { HeldLock, HoldLock } from './held-lock.ts'
export { idempotencyHeaders } from './idempotency.ts'
export { type HttpLimits, hasShare, Quota, searchMs } from './limits.ts'
export { listen } from './listen.ts'
export { addGauges, type Gauges } from './metrics.ts'
export { type NodeOptions, type OpenNode, openNode, type Service } from './node.ts'
export { logQuorum } from './operator-messages.ts'
export { openOperatorSocket } from './operator-socket.ts'
export type { Polls } from './polls.ts'
export { interruption, type ServiceProgram, serve, serveCommand } from './program.ts'
export {
  type Calls,
  type RpcCall,
  RpcError,
  type RpcInterface,
  type RpcMetadata,
  type RpcMethod,
  rpcCodes,
} from './rpc/calls.ts'
export {
  type Describes,
  events,
  failure,
  failures,
  hold,
  nothing,
  type Routes,
  stale,
  strict,
} from './schemas.ts'
export { ServiceNode, type SharedConfig } from './service-node.ts'
export { checkQuota, type FindProblems, type FoundProblem, type ProblemOptions } from './status/problems.ts'
export type { NewEvent } from './status/timeline.ts'
export { findAuthority } from './tls/authority.ts'
export { Tls, type TlsPaths } from './tls/files.ts'
export { changeVoters } from './voters/routes.ts'
