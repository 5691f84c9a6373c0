// Generates the HTTP routes for operations: commands, queries and watches. Every operation accepts a POST
// with its input as the body. Queries and watches that need no input also accept GET.

import { Readable } from 'node:stream'
import { typedJson } from '@quorate/client/internal'
import type { FastifyReply } from 'fastify'
import type { Dispatcher } from '../../dispatch/dispatcher.ts'
import { explainTooLarge, type Target } from '../../dispatch/services.ts'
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
  for (const target of dispatcher.targets.values()) addTargetRoutes(app, dispatcher, target)
}

function addTargetRoutes(app: Routes, dispatcher: Dispatcher, target: Target): void {
  const { kind } = target.newest
  const isSafe = kind !== 'commands'
  const querystring = strict({ ...(kind === 'queries' && stale.shape), ...(target.waits && hold.shape) })
  const findUserSources = () => dispatcher.findUserSources(target)

  const methods = isSafe && !target.needsInput ? ['POST', 'GET'] : ['POST']
  for (const method of methods) {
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
        findUserSources,
        explainTooLarge: () => explainTooLarge(target),
      },
      handler: (_, reply) => respond(dispatcher, target, reply),
    })
  }
}

async function respond(dispatcher: Dispatcher, target: Target, reply: FastifyReply): Promise<FastifyReply> {
  const { request } = reply
  const { kind } = target.newest
  const call = readCall(new HttpPeer(reply), request)
  request.isDispatched = true

  // Drop the body, because the request can outlive its call and an input's memory only counts while the call
  // is open.
  request.body = undefined
  const run = dispatcher.prepare(target, call.peer, () => call)

  // Backpressure may run the call twice, which is safe only for queries. Long polls do not need it, because
  // they share their responses.
  if (kind === 'queries' && !target.waits) {
    await reply.type(call.codec.mediaType).sendRepeatable(run as () => Promise<string | Buffer>)
    return reply
  }

  // A HEAD request does not open the watch. It gets an empty stream, or Fastify would send
  // `content-length: 0`.
  const result = kind === 'watches' && request.method === 'HEAD' ? Readable.from([]) : await run()
  if (result instanceof Readable) request.eventStream = result

  if (kind === 'watches') return reply.headers(streamHeaders).send(result)
  return reply.type(call.codec.mediaType).send(result)
}
