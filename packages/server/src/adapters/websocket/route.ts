// `GET /websocket`: one connection for all calls of a client (docs/internals/websocket.md).
//
// The handshake is an ordinary route, so that it passes the checks and limits of HTTP. A listener for the
// event `upgrade` would bypass them, and would also take the requests of clients that only offer `h2c`, as
// Java's does.

import { frameLimits, webSocketPath } from '@quorate/client/internal'
import { QuorateError } from '@quorate/core'
import { WebSocketServer } from 'ws'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { PacedSocket } from '../../overload/paced-socket.ts'
import { allow } from '../http/access.ts'
import { releaseSocket } from '../http/bound-clients.ts'
import { denialOfForeignOrigin } from '../http/foreign-page.ts'
import { builtIn, failures, type Routes } from '../http/schemas.ts'
import type { WebSocketOptions } from './call.ts'
import { WebSocketConnection } from './connection.ts'

/** The parser receives this many bytes in one step. They can be hundreds of frames. */
const pieceBytes = 4 * 1024

export function addWebSocketRoute(app: Routes, options: WebSocketOptions): void {
  const { scheduler, memory, names, unreadMs } = options
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    autoPong: false,
    maxPayload: frameLimits.bytesMax,
    maxFragments: 256,
  })
  const connections = new Set<WebSocketConnection>()

  const summary = 'Opens a WebSocket for calls. Without an upgrade, responds as a sign of life'
  app.get(
    webSocketPath,
    { schema: { tags: builtIn, summary, response: { 200: z.object({}), ...failures } }, ...allow(null) },
    ({ raw: request }, reply) => {
      if (options.closing.aborted) throw new QuorateError('Closed', 'This node is shutting down')
      if (request.headers.upgrade?.toLowerCase() !== 'websocket') {
        return void reply.header('cache-control', 'no-store').send({})
      }
      // CORS does not apply to a WebSocket.
      const denial = denialOfForeignOrigin(request, names)
      if (denial !== null) throw new RequestError(403, 'forbidden', denial)
      reply.hijack()
      const socket = new PacedSocket(releaseSocket(request.socket), scheduler, memory, () => pieceBytes)
      server.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
        const connection = new WebSocketConnection({ webSocket, socket, request }, options)
        connections.add(connection)
        socket.once('close', () => connections.delete(connection))
      })
    },
  )

  const timer = setInterval(() => {
    for (const connection of connections) connection.checkHealth()
  }, unreadMs / 4).unref()
  options.closing.addEventListener('abort', () => {
    clearInterval(timer)
    for (const connection of connections) connection.close()
  })
}
