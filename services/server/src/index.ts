// The public API to define and run a service. Helpers for hand-written routes are in `@quorate/server/http`.

export type { Identity } from '@quorate/client'
export { addGauges } from '@quorate/monitor'
export { Scope } from './access/prefixes.ts'
export type { Role } from './access/rules.ts'
export type { Authenticate, User } from './access/users.ts'
// These modules augment other types. The empty exports pull them into the published declarations.
export type {} from './adapters/http/access.ts'
export type {} from './adapters/http/hand-written.ts'
export { type ServiceCli, serve } from './cli/serve.ts'
export type { StartOptions } from './cli/start/options.ts'
export { type StartedNode, startNode } from './cli/start/start-node.ts'
export { RequestError } from './errors.ts'
export { DevGroup, type DevOptions } from './node/dev-group.ts'
export { type NodeOptions, type OpenNode, openNode } from './node/node.ts'
export { limitGarbage } from './overload/garbage.ts'
export type { Call, QueryCall, WatchCall } from './service/call.ts'
export { type CombinedService, combineServices } from './service/combine-services.ts'
export {
  type DefinedService,
  defineService,
  type Service,
  type ServiceDefinition,
} from './service/define-service.ts'
export {
  type Feed,
  type Operation,
  type OperationBuilder,
  operationsOf,
  type Since,
} from './service/operation.ts'
export { type PageEntry, pageFields, pageOf } from './service/pages.ts'
export type { FoundProblem } from './service/reports.ts'
export { ServiceNode } from './service/service-node.ts'
export { type Query, query } from './service/shorthand.ts'
