// ZooKeeper's `sync` request. A read after a `sync` sees everything that the leader had at the time of the
// `sync`. Other reads can return old data. node-zookeeper-client has a constant for this request
// (`OP_CODES.SYNC`), but no function that sends it.

import { createRequire } from 'node:module'
import type { Client } from 'node-zookeeper-client'

interface Request {
  toBuffer(): Buffer
}

interface Header {
  type: number
}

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
interface Connected {
  readonly connectionManager: { queue(request: Request, done: (error: Error | null) => void): void }
}

const { OP_CODES, protocol, Request }: Jute = createRequire(import.meta.url)('node-zookeeper-client/lib/jute')

export function sync(client: Client, path: string): Promise<void> {
  const header = new protocol.RequestHeader()
  const payload = new protocol.GetACLRequest()
  payload.path = path
  const request = new Request(header, payload)
  const toBuffer = request.toBuffer.bind(request)
  // The client closes the connection if it receives an answer to a request of an unknown kind. It ignores the
  // content of an answer to a delete. So this request is sent as a sync, but the client remembers it as a
  // delete.
  request.toBuffer = () => {
    header.type = OP_CODES.SYNC
    const bytes = toBuffer()
    header.type = OP_CODES.DELETE
    return bytes
  }
  return new Promise((resolve, reject) => {
    const { connectionManager } = client as unknown as Connected
    connectionManager.queue(request, (error) => (error ? reject(error) : resolve()))
  })
}
