// Implements a service's `routes` option. Routes are normally generated from operations, but a service can
// write its own when the paths and formats are defined elsewhere, as with etcd's API.

import type { Machine } from '@quorate/core'
import type { FastifyReply } from 'fastify'
import type { Dispatcher, DispatcherOptions } from '../../dispatch/dispatcher.ts'
import type { Instance } from '../../dispatch/services.ts'
import { countOldState } from '../../overload/call-sizes.ts'
import type { Call } from '../../service/call.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import type { RpcHost } from '../grpc/calls.ts'
import { HttpPeer, readCall } from './requests.ts'
import type { Routes } from './schemas.ts'

declare module '../../service/define-service.ts' {
  interface AdapterOptions<M extends Machine, Context> {
    /**
     * Adds hand-written routes, as a Fastify plugin whose hooks and parsers apply only to them. Prefer
     * operations. During an upgrade, a node has only the routes of the newest version.
     */
    readonly routes?: (app: Routes, host: RouteHost<M, Context>) => unknown
  }
}

/** A service on one node, as its hand-written routes see it. */
export interface RouteHost<M extends Machine = Machine, Context = unknown> {
  readonly node: ServiceNode<M>

  /** The result of the service's `setup`. */
  readonly context: Context

  /**
   * Remote procedure calls. To speak gRPC, set `rpc.served` before `routes` returns. Otherwise the node
   * accepts no HTTP/2.
   */
  readonly rpc: RpcHost

  /**
   * Runs `code` as if it were an operation, which applies the caller's identity, the `Idempotency-Key`
   * header, `?stale` and the service's `statuses`. The input of each command must depend only on the request.
   */
  run<Result>(reply: FastifyReply, code: (call: Call<M, Context>) => Result): Promise<Awaited<Result>>

  /**
   * Call this if a long response keeps the current state until it is sent. Data that later commands replace
   * then counts against the node's memory for calls, and the client may be disconnected.
   */
  keepState(reply: FastifyReply): void
}

/** Registers each service's routes as a separate plugin, which isolates its hooks and parsers. */
export async function addHandWrittenRoutes(
  app: Routes,
  dispatcher: Dispatcher,
  { rpc, memory, replica }: DispatcherOptions & Pick<RouteHost, 'rpc'>,
): Promise<void> {
  const keepState: RouteHost['keepState'] = (reply) => countOldState(memory, replica, new HttpPeer(reply))

  for (const { instances } of dispatcher.services) {
    const newest = instances[0] as Instance
    const { version, node, context } = newest
    const run: RouteHost['run'] = (reply, code) =>
      dispatcher.runCode(newest, readCall(new HttpPeer(reply), reply.request), code)

    await app.register(async (scope: Routes) => {
      await version.routes?.(scope, { node, context, rpc, run, keepState })
    })
  }
}
