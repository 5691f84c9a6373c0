// Exports of `@quorate/server/internal`. They are for Quorate's own packages, and may change in any release.

export type { TokenOptions } from './access/identities.ts'
export {
  type RpcCall,
  RpcError,
  type RpcMetadata,
  type RpcMethod,
  type RpcRule,
  rpcCodes,
  type StreamItem,
} from './adapters/grpc/calls.ts'
export { allowRpc, startHttpCall } from './adapters/grpc/over-http.ts'
export { listen } from './adapters/http/listen.ts'
export { openOperatorSocket } from './adapters/http/operator-socket.ts'
export { findCa } from './adapters/tls/ca.ts'
export { Tls, type TlsPaths } from './adapters/tls/files.ts'
export { changeVoters } from './admin/members/voters.ts'
export { interruption, serveCommand } from './cli/serve.ts'
export { writeAudit } from './dispatch/audit.ts'
export { Dispatcher } from './dispatch/dispatcher.ts'
export { failAfterChange } from './dispatch/failures.ts'
export { eventText } from './dispatch/open-calls/event-streams.ts'
export { CommandWindow } from './overload/command-window.ts'
export { FairScheduler } from './overload/fair-scheduler.ts'
export { measureJson } from './overload/json-values.ts'
export { type HttpLimits, Quota, searchMs } from './overload/limits.ts'
export { phraseForCli } from './service/cli-name.ts'
export { defineStatelessService, type ServicePart } from './service/define-service.ts'
export type { NewEvent } from './service/reports.ts'
export { type Wait, Waits } from './service/waits.ts'
