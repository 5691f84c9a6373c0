// The operator's socket is a Unix socket that serves the same requests as the TCP port. Only root and the
// service's user can open it, so every client on it is treated as an operator.

import { createServer } from 'node:net'
import type { FastifyInstance } from 'fastify'
import { trust } from '../../access/admission.ts'
import { listenPrivately } from './listen.ts'
import { servePlain } from './port.ts'

/**
 * Serves the application on the Unix socket at `path` until the returned object is disposed.
 *
 * @throws {Error} for the same reasons as `listenPrivately`
 */
export async function openOperatorSocket(
  { server }: FastifyInstance,
  path: string,
): Promise<AsyncDisposable> {
  const listener = createServer((connection) => {
    trust(connection)

    // Ignore errors, which close the connection and affect only its client.
    connection.on('error', () => {})

    // A connection that sends nothing must not keep the process alive.
    connection.unref().once('data', () => connection.ref())
    servePlain(server, connection)
  })

  const close = await listenPrivately(listener, path).catch((error) => {
    throw explainListenError(error, path)
  })
  return { [Symbol.asyncDispose]: async () => close() }
}

/** Rewords a system error, whose message would name a temporary path that the operator has never seen. */
function explainListenError(cause: NodeJS.ErrnoException, path: string): Error {
  if (cause.syscall === undefined) return cause

  const advice = 'Create its folder for this user, remove another file of this name, or choose another path'
  return new Error(`Cannot create the operator's socket ${path} (${cause.code}). ${advice}`, { cause })
}
