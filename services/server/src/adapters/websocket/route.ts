// `GET /websocket` opens a connection that carries all of a client's calls (docs/reference/http.md).
//
// The handshake is an ordinary route, so that the usual HTTP checks and limits apply to it. An `upgrade`
// listener would bypass them, and would also capture plain requests from clients that merely offer `h2c`, as
// Java's does.

import { frameLimits, webSocketPath } from '@quorate/client/internal'
import { QuorateError } from '@quorate/core'
import { WebSocketServer } from 'ws'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { PacedSocket } from '../../overload/paced-socket.ts'
import { allow } from '../http/access.ts'
import { releaseSocket } from '../http/bound-clients.ts'
import { findForeignOriginDenial } from '../http/foreign-page.ts'
import { builtIn, failures, type Routes } from '../http/schemas.ts'
import type { WebSocketOptions } from './call.ts'
import { WebSocketConnection } from './connection.ts'

/** Bytes that the parser receives in one scheduler step. Even this few can hold hundreds of frames. */
const pieceBytes = 4 * 1024

const healthChecksPerTimeout = 4

export function addWebSocketRoute(app: Routes, options: WebSocketOptions): void {
  const { scheduler, memory, names } = options
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    // The outbox responds to pings itself, so that pongs cannot pile up in the socket's buffer.
    autoPong: false,
    maxPayload: frameLimits.bytesMax,
    maxFragments: 256,
  })
  const connections = new Set<WebSocketConnection>()

  const summary = 'Opens a WebSocket for calls. Without an upgrade, responds as a sign of life'
  const schema = { tags: builtIn, summary, response: { 200: z.object({}), ...failures } }

  app.get(webSocketPath, { schema, ...allow(null) }, ({ raw: request }, reply) => {
    if (options.closing.aborted) throw new QuorateError('Closed', 'This node is shutting down')

    if (request.headers.upgrade?.toLowerCase() !== 'websocket') {
      reply.header('cache-control', 'no-store').send({})
      return
    }

    // CORS does not apply to WebSockets, so the server has to check the origin.
    const denial = findForeignOriginDenial(request, names)
    if (denial !== null) throw new RequestError(403, 'forbidden', denial)

    reply.hijack()
    const socket = new PacedSocket(releaseSocket(request.socket), scheduler, memory, () => pieceBytes)
    server.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
      const connection = new WebSocketConnection({ webSocket, socket, request }, options)
      connections.add(connection)
      socket.once('close', () => connections.delete(connection))
    })
  })

  superviseConnections(connections, options)
}

/** Checks the connections' health periodically, and closes them when the node shuts down. */
function superviseConnections(
  connections: ReadonlySet<WebSocketConnection>,
  { unreadMs, closing }: WebSocketOptions,
): void {
  const timer = setInterval(() => {
    for (const connection of connections) connection.checkHealth()
  }, unreadMs / healthChecksPerTimeout).unref()

  closing.addEventListener('abort', () => {
    clearInterval(timer)
    for (const connection of connections) connection.close()
  })
}
