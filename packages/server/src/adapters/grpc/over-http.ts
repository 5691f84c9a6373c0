// Methods of gRPC as hand-written routes, such as those of etcd's JSON gateway.

import type { FastifyContextConfig, FastifyReply } from 'fastify'
import { describeRequest } from '../http/access.ts'
import { HttpPeer } from '../http/requests.ts'
import { AdmittedCall, type RpcHost, type RpcRule, toAuditRule, toRule } from './calls.ts'

/** Like `allow`, for the route of a method. */
export const allowRpc = (method: RpcRule): { readonly config: FastifyContextConfig } => ({
  config: { ...toRule(method.role), dispatchedAudit: toAuditRule(method, method.role) },
})

/**
 * Starts the call of a request to such a route. From now on, the call writes the audit, and has the only copy
 * of its input.
 */
export function beginHttpCall(rpc: RpcHost, method: RpcRule, reply: FastifyReply): AdmittedCall {
  const { request } = reply
  const peer = new HttpPeer(reply)
  request.isDispatched = true
  request.body = undefined
  return new AdmittedCall(rpc, method, { ...describeRequest(request), identity: peer.identity }, peer)
}
