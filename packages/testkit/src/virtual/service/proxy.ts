// A reverse proxy, as nginx or HAProxy in front of one node or of all. It chooses a node for each request, in turn. A
// WebSocket stays with its node.

import type { Tcp, VirtualSocket } from './tcp.ts'

const requestLine = /^(GET|HEAD|POST|PUT|PATCH|DELETE) \S+ HTTP\/1\.1\r\n/

export class ReverseProxy {
  readonly url: string
  /** While this is set, the proxy responds to each request with this status, and passes none on. */
  failure: number | null = null
  /** The ports of the nodes that have passed their last health check. If there are none, it uses all. */
  healthy: readonly number[]
  readonly #tcp: Tcp
  readonly #ports: readonly number[]
  readonly #clients = new Set<VirtualSocket>()
  #turn = 0

  constructor(tcp: Tcp, port: number, nodePorts: readonly number[]) {
    this.url = `http://127.0.0.1:${port}`
    this.#tcp = tcp
    this.#ports = nodePorts
    this.healthy = nodePorts
    tcp.createServer((client) => this.#serve(client)).listen(port)
  }

  /** Starts to fail, as after a wrong reload. This closes all connections. */
  fail(status: number): void {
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
      if (this.failure !== null) respond(client, this.failure)
    })
  }

  #forward(client: VirtualSocket, request: Buffer): VirtualSocket {
    const ports = this.healthy.length > 0 ? this.healthy : this.#ports
    const node = this.#tcp.connect(ports[this.#turn++ % ports.length] as number)
    node.on('error', () => {}).on('close', () => (node.bytesRead === 0 ? respond(client, 502) : client.end()))
    node.on('data', (bytes) => client.write(bytes))
    node.write(request)
    return node
  }
}

function respond(client: VirtualSocket, status: number): void {
  const page = `<h1>${status}</h1>`
  const head = `HTTP/1.1 ${status} Error\r\ncontent-type: text/html\r\ncontent-length: ${page.length}\r\nconnection: close`
  client.end(`${head}\r\n\r\n${page}`)
}
