// Lets a plain HTTP server stand in for a node.

import { once } from 'node:events'
import { createServer, type Server as HttpServer, type RequestListener } from 'node:http'
import type { AddressInfo, Server } from 'node:net'

/** Returns a server whose responses have the header by which clients recognize a node. */
export function createStandIn(respond: RequestListener): HttpServer {
  return createServer((request, response) => {
    response.setHeader('quorate-node', 1)
    respond(request, response)
  })
}

/** Listens on a free port, and returns the server's URL. */
export async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const { port } = server.address() as AddressInfo
  return `http://127.0.0.1:${port}`
}
