// Lets a plain HTTP server stand in for a node.

import { once } from 'node:events'
import { createServer, type Server as HttpServer, type RequestListener } from 'node:http'
import type { AddressInfo, Server } from 'node:net'

/** Returns a server whose responses have the header by which clients recognize a node. */
export const createStandIn = (respond: RequestListener): HttpServer =>
  createServer((request, response) => respond(request, response.setHeader('quorate-node', 1)))

/** Listens at a free port, and returns the server's URL. */
export async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}
