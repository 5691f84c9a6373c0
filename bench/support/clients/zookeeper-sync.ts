// Adds ZooKeeper's `sync` request to node-zookeeper-client, which defines its opcode but cannot send it.
//
// An ordinary read may return stale data, whereas a read that follows a `sync` sees everything that the
// leader had at the time of the `sync`.

import { createRequire } from 'node:module'
import type { Client } from 'node-zookeeper-client'

interface Request {
  toBuffer(): Buffer
}

interface Header {
  type: number
}

/** The library's internal module for Jute, ZooKeeper's wire format. */
interface Jute {
  readonly OP_CODES: { readonly SYNC: number; readonly DELETE: number }
  readonly protocol: {
    readonly RequestHeader: new () => Header

    /** A payload with only a path, which is also what `sync` needs. */
    readonly GetACLRequest: new () => { path: string }
  }
  readonly Request: new (header: Header, payload: object) => Request
}

/** A part of the client that its types do not declare. */
interface ClientInternals {
  readonly connectionManager: { queue(request: Request, done: (error: Error | null) => void): void }
}

const { OP_CODES, protocol, Request }: Jute = createRequire(import.meta.url)('node-zookeeper-client/lib/jute')

export function sync(client: Client, path: string): Promise<void> {
  const header = new protocol.RequestHeader()
  const payload = new protocol.GetACLRequest()
  payload.path = path
  const request = new Request(header, payload)

  // The library closes the connection when it gets a response to a request type that it does not know, but it
  // ignores the body of a response to a delete. We therefore serialize the request as a sync, and let the
  // library remember it as a delete.
  const serialize = request.toBuffer.bind(request)
  request.toBuffer = () => {
    header.type = OP_CODES.SYNC
    const bytes = serialize()
    header.type = OP_CODES.DELETE
    return bytes
  }

  return new Promise((resolve, reject) => {
    const { connectionManager } = client as unknown as ClientInternals
    connectionManager.queue(request, (error) => (error ? reject(error) : resolve()))
  })
}
