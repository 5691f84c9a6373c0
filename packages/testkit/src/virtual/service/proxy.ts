// A reverse proxy, as nginx or HAProxy in front of one node or of all. It chooses a node for each request, in
// turn. A WebSocket stays with its node.

import type { Tcp, VirtualSocket } from './tcp.ts'

const requestLine = /^(GET|HEAD|POST|PUT|PATCH|DELETE) \S+ HTTP\/1\.1\r\n/

/** The bodies of a proxy's own responses. Those of some gateways, such as Azure's, look like a node's. */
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
  /** While this is set, the proxy responds to each request with this status, and passes none on. */
  failure: number | null = null
  /** While this is set, the proxy passes new requests on, but replaces their responses by an error. */
  losesResponses = false
  /** The ports of the nodes that have passed their last health check. If there are none, it uses all. */
  healthy: readonly number[]
  readonly #tcp: Tcp
  readonly #ports: readonly number[]
  readonly #clients = new Set<VirtualSocket>()
  #turn = 0
  #format: ErrorFormat = 'html'

  constructor(tcp: Tcp, port: number, nodePorts: readonly number[]) {
    this.url = `http://127.0.0.1:${port}`
    this.#tcp = tcp
    this.#ports = nodePorts
    this.healthy = nodePorts
    tcp.createServer((client) => this.#serve(client)).listen(port)
  }

  /** Starts to fail, as after a wrong reload. This closes all connections. */
  fail(status: number, format: ErrorFormat = 'html'): void {
    this.#format = format
    this.failure = status
    for (const client of this.#clients) client.destroy()
  }

  #serve(client: VirtualSocket): void {
    let node: VirtualSocket | null = null
    const leaveNode = (): void => void node?.removeAllListeners('close').destroy()
    this.#clients.add(client)
    client
      .on('error', () => {})
      .on('close', () => {
        this.#clients.delete(client)
        leaveNode()
      })
    client.on('data', (bytes: Buffer) => {
      if (!requestLine.test(bytes.toString('latin1', 0, 4096))) return void node?.write(bytes)
      leaveNode()
      node = this.failure === null ? this.#forward(client, bytes) : null
      if (this.failure !== null) respond(client, this.failure, this.#format)
    })
  }

  #forward(client: VirtualSocket, request: Buffer): VirtualSocket {
    const ports = this.healthy.length > 0 ? this.healthy : this.#ports
    const node = this.#tcp.connect(ports[this.#turn++ % ports.length] as number)
    node
      .on('error', () => {})
      .on('close', () => (node.bytesRead === 0 ? respond(client, 502, this.#format) : client.end()))
    if (this.losesResponses) node.once('data', () => respond(client, 502, this.#format))
    else node.on('data', (bytes) => client.write(bytes))
    node.write(request)
    return node
  }
}

function respond(client: VirtualSocket, status: number, format: ErrorFormat): void {
  const { type, body } = errorPages[format]
  const head = `HTTP/1.1 ${status} Error\r\ncontent-type: ${type}\r\ncontent-length: ${body.length}\r\nconnection: close`
  client.end(`${head}\r\n\r\n${body}`)
}
