// The operator's socket. It is a file that only root and the user of the service can open, so everybody who
// uses it counts as an operator. It serves the same requests as the port.

import { createServer } from 'node:net'
import type { FastifyInstance } from 'fastify'
import { trust } from '../../access/admission.ts'
import { listenPrivately } from './listen.ts'
import { servePlain } from './port.ts'

/**
 * Lets an application also serve requests at the socket file `path`, until the returned object is disposed.
 *
 * @throws {Error} as `listenPrivately`
 */
export async function openOperatorSocket(
  { server }: FastifyInstance,
  path: string,
): Promise<AsyncDisposable> {
  const socket = createServer((connection) => {
    trust(connection)
    // An error closes the socket, and concerns only its client.
    connection.on('error', () => {})
    // A connection that sends nothing would keep the process alive.
    connection.unref().once('data', () => connection.ref())
    servePlain(server, connection)
  })
  const close = await listenPrivately(socket, path).catch((cause: NodeJS.ErrnoException) => {
    // The system's message names a temporary path.
    if (cause.syscall === undefined) throw cause
    const advice = 'Create its folder for this user, remove another file of this name, or choose another path'
    throw new Error(`Cannot create the operator's socket ${path} (${cause.code}). ${advice}`, { cause })
  })
  return { [Symbol.asyncDispose]: async () => close() }
}
