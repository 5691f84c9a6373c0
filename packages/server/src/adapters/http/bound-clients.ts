// Keeps clients from exhausting a node, whatever they send and however slowly they read. Each step of a
// request waits for its client's turn (fair-scheduler.ts): parsing (connection.ts), the handler, the
// selection from the state (`ServiceNode`), the encoding, and each part of the response (parts.ts).
// call-memory.ts limits the bytes that wait between these steps.
//
// All hooks are synchronous, so that they add almost nothing to a request while the node is not busy.

import type { Socket } from 'node:net'
import { Readable } from 'node:stream'
import type { Identity } from '@quorate/client'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { Registry } from 'prom-client'
import type { Backpressure } from '../../overload/backpressure.ts'
import type { CallMemory } from '../../overload/call-memory.ts'
import { nameAdmitted } from '../../overload/clients.ts'
import { Connection } from '../../overload/connection.ts'
import { type FairScheduler, nobody, type Requester, type Stage } from '../../overload/fair-scheduler.ts'
import { measureBytes, Parts, partLength } from '../../overload/parts.ts'
import { addGauges } from '../../service/metrics.ts'

declare module 'fastify' {
  interface FastifyReply {
    /**
     * Sends the result of `build` with backpressure: a long response waits while its client is reading
     * others.
     *
     * @param build returns the encoded response, or the object whose `toJSON` gives it. It runs in the
     *   client's turn, and again after a wait, so it must change nothing
     */
    sendRepeatable(build: () => Promise<string | Buffer | { toJSON(): unknown }>): Promise<void>
  }
}

/** Requests from `app.inject` have no connection. */
const connections = new WeakMap<Socket, Connection>()

/** Returns the client in whose turns a request is handled. */
export const findClient = ({ raw }: FastifyRequest): Requester => connections.get(raw.socket) ?? nobody

/** Returns a socket for another protocol. `closeAllConnections` still closes it. */
export function releaseSocket(socket: Socket): Socket {
  connections.get(socket)?.release()
  return socket
}

/**
 * Call this after adding the other hooks that change responses, and before adding routes.
 *
 * @param unreadMs how long a client may read nothing of a response, in milliseconds
 */
export function boundClients(
  app: FastifyInstance,
  scheduler: FairScheduler,
  memory: CallMemory,
  backpressure: Backpressure,
  metrics: Registry,
  unreadMs: number,
): void {
  const { server } = app
  addGauges(metrics, 'quorate_', {
    call_memory_bytes: [
      'Memory that this node keeps for calls: waits, streams, large inputs, calls on WebSockets and unread responses',
      () => memory.bytes,
    ],
    call_memory_limit_bytes: ['Limit of that memory, which follows from the heap', () => memory.bytesMax],
  })
  server.on('connection', (socket: Socket) => {
    connections.set(socket, new Connection(socket, scheduler, memory))
  })
  server.on('connection', () => scheduler.noteConnection())
  server.prependListener('request', (request, response) =>
    connections.get(request.socket)?.begin(request, response),
  )
  // The process sees progress only when the kernel takes more data. The kernel buffers megabytes, and takes
  // more only after the client has read a third of them. Over a slow network, this takes many seconds, so the
  // time must be long.
  server.setTimeout(unreadMs, (socket: Socket) => {
    if (connections.get(socket)?.isWaiting !== true) socket.destroy()
  })

  app.decorateReply('sendRepeatable', async function (this: FastifyReply, make) {
    const { raw, headers } = this.request
    const connection = connections.get(raw.socket)
    const client = findClient(this.request)
    const build = async (): Promise<string | Buffer> => {
      const made = await scheduler.call(client, 'handle', make)
      if (typeof made === 'string' || Buffer.isBuffer(made)) return made
      return scheduler.call(client, 'encode', () => JSON.stringify(made))
    }
    const send = (payload: string | Buffer): void => void this.send(payload)
    if (connection === undefined) return send(await build())
    const isChunked = headers['transfer-encoding'] !== undefined
    const requestBytes = Number(headers['content-length'] ?? (isChunked ? partLength : 0))
    await backpressure.respond(connection, { requestBytes, build, send })
  })

  /**
   * Skips the steps of a read whose client has left. Otherwise, closed connections could pile up any amount
   * of work.
   */
  const runUnlessLeft = (request: FastifyRequest, stage: Stage, step: () => void): void =>
    scheduler.run(findClient(request), stage, () => {
      const isRead = request.method === 'GET' || request.method === 'HEAD'
      if (!(request.raw.socket.destroyed && (isRead || request.routeOptions.config.isSafe))) step()
    })

  // The body already counts for the identity. Otherwise, it could displace other clients that have the same
  // address.
  app.addHook('preParsing', (request, _, payload, done) => {
    const connection = connections.get(request.raw.socket)
    // Public routes have no identity.
    const identity = request.identity as Identity | undefined
    if (connection !== undefined && identity !== undefined) {
      connection.client = nameAdmitted(identity, request.raw.socket.remoteAddress)
    }
    done(null, payload)
  })
  app.addHook('preHandler', (request, { raw: response }, done) => {
    const handle = (): void => runUnlessLeft(request, 'handle', done)
    // A response gets the socket when the one before it has been sent, and that one closes in the next tick.
    if (response.socket === null) response.once('socket', () => process.nextTick(handle))
    else handle()
  })
  app.addHook('preSerialization', (request, _, payload, done) =>
    runUnlessLeft(request, 'encode', () => done(null, payload)),
  )
  app.addHook('onSend', ({ raw, method }, reply, payload, done) => {
    const connection = connections.get(raw.socket)
    // Without a socket, this is a short rejection that waits for the response before it.
    if (connection === undefined || method === 'HEAD' || reply.raw.socket === null) return done(null, payload)
    if (payload instanceof Readable) return done(null, new Parts(payload, connection, scheduler))
    if (typeof payload !== 'string' && !Buffer.isBuffer(payload)) return done(null, payload)
    if (payload.length <= partLength) {
      connection.keep(measureBytes(payload))
      return done(null, payload)
    }
    reply.header('content-length', Buffer.byteLength(payload))
    return done(null, new Parts(payload, connection, scheduler))
  })
}
