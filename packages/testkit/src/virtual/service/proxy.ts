// Simulates a reverse proxy, such as nginx or HAProxy, in front of one node or several.
//
// It does not really parse HTTP. A chunk that starts with a request line opens a new upstream connection to
// the next node, round robin. Any other chunk goes to the current upstream, so a WebSocket stays on its node.

import type { Tcp, VirtualSocket } from './tcp.ts'

const requestLinePattern = /^(GET|HEAD|POST|PUT|PATCH|DELETE) \S+ HTTP\/1\.1\r\n/
const requestLineBytesMax = 4096
const badGatewayStatus = 502

/** The proxy's own responses. Some gateways, such as Azure's, send errors that look much like a node's. */
const errorPages = {
  html: { type: 'text/html', body: '<h1>Error</h1>' },
  message: { type: 'application/json', body: '{"message":"Try again later"}' },
  code: { type: 'application/json', body: '{"error":{"code":"TooManyRequests"}}' },
  lookalike: { type: 'application/json', body: '{"error":{"code":"not-found","message":"No route"}}' },
  outcome: {
    type: 'application/json',
    body: '{"error":{"code":"denied","message":"No","outcome":"unapplied"}}',
  },
  text: { type: 'text/plain', body: 'ok' },
  result: { type: 'application/json', body: '{"result":0}' },
  stream: { type: 'text/event-stream', body: '' },
}

type ErrorFormat = keyof typeof errorPages

export class ReverseProxy {
  readonly url: string

  /** The formats that `fail` accepts. */
  readonly errorFormats: readonly ErrorFormat[] = Object.keys(errorPages) as ErrorFormat[]

  /** While this is set, the proxy responds to every request with this status instead of forwarding it. */
  failure: number | null = null

  /** While this is set, the proxy forwards new requests but replaces their responses with an error. */
  losesResponses = false

  /** Ports of the nodes that passed their last health check. If this is empty, all nodes are used. */
  healthy: readonly number[]

  readonly #tcp: Tcp
  readonly #nodePorts: readonly number[]
  readonly #clients = new Set<VirtualSocket>()
  #forwardedCount = 0
  #errorFormat: ErrorFormat = 'html'

  constructor(tcp: Tcp, port: number, nodePorts: readonly number[]) {
    this.url = `http://127.0.0.1:${port}`
    this.#tcp = tcp
    this.#nodePorts = nodePorts
    this.healthy = nodePorts

    tcp.createServer((client) => this.#serve(client)).listen(port)
  }

  /** Closes all connections and starts failing requests, as after a reload with a broken configuration. */
  fail(status: number, format: ErrorFormat = 'html'): void {
    this.#errorFormat = format
    this.failure = status
    for (const client of this.#clients) client.destroy()
  }

  #serve(client: VirtualSocket): void {
    let upstream: VirtualSocket | null = null
    const closeUpstream = (): void => {
      // Remove the listener first, or it would close the client's connection too.
      upstream?.removeAllListeners('close').destroy()
      upstream = null
    }

    this.#clients.add(client)
    client.on('error', ignoreError)
    client.on('close', () => {
      this.#clients.delete(client)
      closeUpstream()
    })

    client.on('data', (chunk: Buffer) => {
      if (!startsRequest(chunk)) {
        upstream?.write(chunk)
        return
      }

      closeUpstream()
      if (this.failure === null) {
        upstream = this.#forward(client, chunk)
      } else {
        this.#sendErrorPage(client, this.failure)
      }
    })
  }

  /** Sends a request to the next node and relays the response. Returns the new upstream connection. */
  #forward(client: VirtualSocket, request: Buffer): VirtualSocket {
    const ports = this.healthy.length > 0 ? this.healthy : this.#nodePorts
    const port = ports[this.#forwardedCount % ports.length] as number
    this.#forwardedCount += 1

    const upstream = this.#tcp.connect(port)
    upstream.on('error', ignoreError)
    upstream.on('close', () => {
      if (upstream.bytesRead === 0) {
        this.#sendErrorPage(client, badGatewayStatus)
      } else {
        client.end()
      }
    })

    if (this.losesResponses) {
      upstream.once('data', () => this.#sendErrorPage(client, badGatewayStatus))
    } else {
      upstream.on('data', (chunk) => client.write(chunk))
    }

    upstream.write(request)
    return upstream
  }

  #sendErrorPage(client: VirtualSocket, status: number): void {
    const { type, body } = errorPages[this.#errorFormat]
    const head = [
      `HTTP/1.1 ${status} Error`,
      `content-type: ${type}`,
      `content-length: ${body.length}`,
      'connection: close',
    ]

    client.end(`${head.join('\r\n')}\r\n\r\n${body}`)
  }
}

function startsRequest(chunk: Buffer): boolean {
  return requestLinePattern.test(chunk.toString('latin1', 0, requestLineBytesMax))
}

/** A socket error is always followed by `close`, which is where the proxy reacts. */
function ignoreError(): void {}
