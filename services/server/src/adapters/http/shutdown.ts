// Closes the HTTP connections gracefully when a node shuts down. Left to itself, Node.js would wait for
// clients that keep their connection open or never read their response.

import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { setTimeout as sleep, setImmediate as yieldToEventLoop } from 'node:timers/promises'
import type { FastifyInstance } from 'fastify'
import type { DispatcherOptions } from '../../dispatch/dispatcher.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import type { Port } from './port.ts'

/**
 * How long idle connections stay open after the shutdown starts. A request may already be in flight on such a
 * connection, and without a response its client could not know whether it was applied.
 */
const lingerMs = 100

/**
 * When the application closes, gives open requests up to the node's `deadlineMs` to finish, and closes each
 * connection once it is idle.
 */
export function drainConnectionsOnClose(
  app: FastifyInstance,
  node: ServiceNode,
  port: Port,
  { openCalls }: DispatcherOptions,
): void {
  const { server } = app
  const unusedSockets = trackUnusedSockets(server)
  let phase: 'serving' | 'lingering' | 'draining' = 'serving'

  const closeIdleConnections = (): void => {
    port.closeArrivals()
    server.closeIdleConnections()
    for (const socket of unusedSockets) socket.destroy()
  }

  app.addHook('preClose', async () => {
    phase = 'lingering'
    openCalls.end()

    // This timer is never cancelled, because connections to the operator's socket can outlive the port.
    setTimeout(() => server.closeAllConnections(), node.limits.deadlineMs).unref()
    await Promise.race([port.close(), linger()])

    // If the process was paused, let Node.js read the requests that arrived in the meantime.
    await yieldToEventLoop()

    phase = 'draining'
    closeIdleConnections()
  })

  app.addHook('onSend', (_, reply, payload, done) => {
    if (phase !== 'serving') reply.header('connection', 'close')
    done(null, payload)
  })

  // The hook above misses event streams, which sent their headers before the shutdown started.
  app.addHook('onResponse', (_request, _reply, done) => {
    if (phase === 'draining') setImmediate(closeIdleConnections)
    done()
  })
}

/** Returns a live set of the connections without any request so far, which Node.js does not count as idle. */
function trackUnusedSockets(server: Server): ReadonlySet<Socket> {
  const sockets = new Set<Socket>()

  server.on('connection', (socket: Socket) => {
    sockets.add(socket)
    socket.once('close', () => sockets.delete(socket))
  })
  server.on('request', ({ socket }) => sockets.delete(socket))

  return sockets
}

/**
 * Waits in steps, so that one long turn of the event loop cannot use up the time while requests are waiting
 * to be read.
 */
async function linger(): Promise<void> {
  const steps = 10
  for (let step = 0; step < steps; step++) await sleep(lingerMs / steps)
}
