// Lets a service expose its gRPC methods as hand-written HTTP routes, as etcd's JSON gateway does.

import type { FastifyContextConfig, FastifyReply } from 'fastify'
import { describeRequest } from '../http/access.ts'
import { HttpPeer } from '../http/requests.ts'
import { AdmittedCall, type RpcHost, type RpcRule, toAuditRule, toRule } from './calls.ts'

/** Like `allow`, but takes the route's access and audit rules from a gRPC method. */
export const allowRpc = (method: RpcRule): { readonly config: FastifyContextConfig } => ({
  config: { ...toRule(method.role), dispatchedAudit: toAuditRule(method, method.role) },
})

/** Turns a request to an `allowRpc` route into an RPC call. This clears `request.body`, so read it first. */
export function startHttpCall(rpc: RpcHost, method: RpcRule, reply: FastifyReply): AdmittedCall {
  const { request } = reply
  const peer = new HttpPeer(reply)

  // From here on, the call writes the audit log and holds the only copy of its input.
  request.isDispatched = true
  request.body = undefined

  return new AdmittedCall(rpc, method, { ...describeRequest(request), identity: peer.identity }, peer)
}
