// Keeps HTTP clients from exhausting a node, whatever they send and however slowly they read.
//
// Each step of a request waits for its client's turn in the `FairScheduler`: parsing (`Connection`), running
// the handler, reading the state (`ServiceNode`), encoding, and sending each part of the response (`Parts`).
// `CallMemory` limits the bytes that are buffered between these steps.
//
// All hooks are synchronous, so that they add almost nothing to a request while the node is not busy.

import type { Socket } from 'node:net'
import { Readable } from 'node:stream'
import type { Identity } from '@quorate/client'
import { addGauges } from '@quorate/monitor'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { Registry } from 'prom-client'
import type { Backpressure } from '../../overload/backpressure.ts'
import type { CallMemory } from '../../overload/call-memory.ts'
import { nameAdmitted } from '../../overload/clients.ts'
import { Connection } from '../../overload/connection.ts'
import { type FairScheduler, nobody, type Requester, type Stage } from '../../overload/fair-scheduler.ts'
import { measureBytes, Parts, partLength } from '../../overload/parts.ts'

declare module 'fastify' {
  interface FastifyReply {
    /**
     * Sends the result of `build` with backpressure: a long response waits while its client reads others.
     *
     * @param build returns the encoded response, or the object whose `toJSON` gives it. It runs in the
     *   client's turn, and again after a wait, so it must not have side effects
     */
    sendRepeatable(build: () => Promise<string | Buffer | { toJSON(): unknown }>): Promise<void>
  }
}

interface BoundClientsOptions {
  readonly scheduler: FairScheduler
  readonly memory: CallMemory
  readonly backpressure: Backpressure
  readonly metrics: Registry

  /** How long a client may go without reading its response before it is disconnected. */
  readonly unreadMs: number
}

/** The connection for each socket. Requests from `app.inject` have none. */
const connections = new WeakMap<Socket, Connection>()

/** Returns the client that the scheduler charges for a request. */
export const findClient = ({ raw }: FastifyRequest): Requester => connections.get(raw.socket) ?? nobody

/** Detaches a socket from HTTP so that another protocol can use it. `closeAllConnections` still closes it. */
export function releaseSocket(socket: Socket): Socket {
  connections.get(socket)?.release()
  return socket
}

/** Call this after adding the other hooks that change responses, and before adding routes. */
export function boundClients(app: FastifyInstance, options: BoundClientsOptions): void {
  addMemoryGauges(options)
  trackConnections(app, options)
  addSendRepeatable(app, options)
  chargeRequestsToIdentities(app)
  scheduleRequestSteps(app, options)
  sendResponsesInParts(app, options)
}

function addMemoryGauges({ metrics, memory }: BoundClientsOptions): void {
  addGauges(metrics, 'quorate_', {
    call_memory_bytes: [
      'Memory that this node keeps for calls: waits, streams, large inputs, calls on WebSockets and unread responses',
      () => memory.bytes,
    ],
    call_memory_limit_bytes: ['Limit of that memory, which follows from the heap', () => memory.bytesMax],
  })
}

function trackConnections(
  { server }: FastifyInstance,
  { scheduler, memory, unreadMs }: BoundClientsOptions,
): void {
  server.on('connection', (socket: Socket) => {
    connections.set(socket, new Connection(socket, scheduler, memory))
  })
  server.on('connection', () => scheduler.recordNewConnection())
  server.prependListener('request', (request, response) =>
    connections.get(request.socket)?.begin(request, response),
  )

  // This timeout must be long. We see progress only when the kernel accepts more data, which happens after
  // the client has read a third of a buffer of several megabytes. On a slow network, that takes many seconds.
  server.setTimeout(unreadMs, (socket: Socket) => {
    if (connections.get(socket)?.isWaiting !== true) socket.destroy()
  })
}

function addSendRepeatable(app: FastifyInstance, { scheduler, backpressure }: BoundClientsOptions): void {
  app.decorateReply('sendRepeatable', async function (this: FastifyReply, buildResponse) {
    const { raw, headers } = this.request
    const connection = connections.get(raw.socket)
    const client = findClient(this.request)

    const build = async (): Promise<string | Buffer> => {
      const response = await scheduler.call(client, 'handle', buildResponse)
      if (typeof response === 'string' || Buffer.isBuffer(response)) return response
      return scheduler.call(client, 'encode', () => JSON.stringify(response))
    }
    const send = (payload: string | Buffer): void => void this.send(payload)
    if (connection === undefined) return send(await build())

    const isChunked = headers['transfer-encoding'] !== undefined
    const requestBytes = Number(headers['content-length'] ?? (isChunked ? partLength : 0))
    await backpressure.respond(connection, { requestBytes, build, send })
  })
}

/**
 * Charges a request to its identity before the body is read. Otherwise, a large body could evict other
 * clients that share the same address.
 */
function chargeRequestsToIdentities(app: FastifyInstance): void {
  app.addHook('preParsing', (request, _, payload, done) => {
    const connection = connections.get(request.raw.socket)

    // Public routes have no identity.
    const identity = request.identity as Identity | undefined
    if (connection !== undefined && identity !== undefined) {
      connection.client = nameAdmitted(identity, request.raw.socket.remoteAddress)
    }
    done(null, payload)
  })
}

/** Makes the handler and the serialization of each request wait for the client's turn. */
function scheduleRequestSteps(app: FastifyInstance, { scheduler }: BoundClientsOptions): void {
  const scheduleStep = (request: FastifyRequest, stage: Stage, step: () => void): void =>
    scheduler.run(findClient(request), stage, () => {
      // Without this check, closed connections could pile up any amount of work.
      if (!isAbandonedRead(request)) step()
    })

  app.addHook('preHandler', (request, { raw: response }, done) => {
    const handle = (): void => scheduleStep(request, 'handle', done)

    // A pipelined response gets the socket once its predecessor has been sent. The predecessor closes one
    // tick later.
    if (response.socket === null) {
      response.once('socket', () => process.nextTick(handle))
    } else {
      handle()
    }
  })

  app.addHook('preSerialization', (request, _, payload, done) =>
    scheduleStep(request, 'encode', () => done(null, payload)),
  )
}

function isAbandonedRead(request: FastifyRequest): boolean {
  if (!request.raw.socket.destroyed) return false
  return request.method === 'GET' || request.method === 'HEAD' || request.routeOptions.config.isSafe === true
}

/** Splits streams and long responses into parts. A short response is sent whole, but its memory counts. */
function sendResponsesInParts(app: FastifyInstance, { scheduler }: BoundClientsOptions): void {
  app.addHook('onSend', ({ raw, method }, reply, payload, done) => {
    const connection = connections.get(raw.socket)

    // A response without a socket is a short rejection that is queued behind an earlier response.
    if (connection === undefined || method === 'HEAD' || reply.raw.socket === null) return done(null, payload)

    if (payload instanceof Readable) return done(null, new Parts(payload, connection, scheduler))
    if (typeof payload !== 'string' && !Buffer.isBuffer(payload)) return done(null, payload)

    if (payload.length <= partLength) {
      connection.setResponseMemory(measureBytes(payload))
      return done(null, payload)
    }

    reply.header('content-length', Buffer.byteLength(payload))
    return done(null, new Parts(payload, connection, scheduler))
  })
}
