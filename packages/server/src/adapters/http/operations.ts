// The routes of operations. The body of each request is the input.

import { Readable } from 'node:stream'
import { typedJson } from '@quorate/client/internal'
import type { FastifyReply } from 'fastify'
import type { Dispatcher } from '../../dispatch/dispatcher.ts'
import type { Target } from '../../dispatch/services.ts'
import { strict } from '../../service/schemas.ts'
import { addJsonParser } from './read-requests.ts'
import { HttpPeer, readCall } from './requests.ts'
import type { Routes } from './schemas.ts'
import { hold, stale } from './schemas.ts'

/** These headers stop proxies from buffering a stream: nginx would delay events for minutes. */
const streamHeaders = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
} as const

export function addOperationRoutes(app: Routes, dispatcher: Dispatcher): void {
  addJsonParser(app, typedJson)
  for (const target of dispatcher.targets.values()) {
    const { kind, survivesCredential } = target.newest
    const isSafe = kind !== 'commands'
    const querystring = strict({ ...(kind === 'queries' && stale.shape), ...(target.waits && hold.shape) })
    const findUserSources = () => dispatcher.findUserSources(target)
    for (const method of isSafe && !target.needsInput ? (['POST', 'GET'] as const) : (['POST'] as const)) {
      app.route({
        method,
        url: target.path,
        bodyLimit: target.inputBytesMax,
        schema: { querystring },
        config: {
          ...target.rule,
          target,
          dispatchedAudit: target.audit,
          isSafe,
          survivesCredential,
          findUserSources,
        },
        handler: (_, reply) => respond(dispatcher, target, reply),
      })
    }
  }
}

async function respond(dispatcher: Dispatcher, target: Target, reply: FastifyReply): Promise<FastifyReply> {
  const { request } = reply
  const { kind } = target.newest
  const call = readCall(new HttpPeer(reply), request)
  request.isDispatched = true
  // A request can outlive its call, and only the inputs of open calls have a limit.
  request.body = undefined
  const run = dispatcher.prepare(target, call.peer, () => call)
  // Queries that wait share their responses, so they need no backpressure.
  if (kind === 'queries' && !target.waits) {
    await reply.type(call.codec.mediaType).sendRepeatable(run as () => Promise<string | Buffer>)
    return reply
  }
  // Without the empty stream, Fastify would send `content-length: 0`.
  const result = kind === 'watches' && request.method === 'HEAD' ? Readable.from([]) : await run()
  if (result instanceof Readable) request.eventStream = result
  return (kind === 'watches' ? reply.headers(streamHeaders) : reply.type(call.codec.mediaType)).send(result)
}
