// A TCP proxy between clients and a node, which can delay responses, break connections, or hang and resume.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'

/** A connection can break before the node receives a request, while it handles it, or after it responds. */
const moments = ['before', 'during', 'after'] as const
type Moment = (typeof moments)[number]

/** Number of connections that were broken at each moment. */
type Breaks = Record<Moment, number>

/** Returns a random moment with the given probability, and otherwise `undefined`. */
function drawMoment(probability: number): Moment | undefined {
  const index = Math.floor((moments.length * Math.random()) / probability)
  return moments[index]
}

/**
 * Returns a listener that forwards a client's bytes to a node. For each chunk, it breaks the connection with
 * a probability of `ratio()`, and counts that in `breaks`.
 */
export function breakSometimes(
  client: Duplex,
  node: Duplex,
  ratio: () => number,
  breaks: Breaks,
): (bytes: Buffer) => void {
  const disconnect = (): void => {
    client.destroy()
    node.end()
  }

  return (bytes) => {
    const moment = drawMoment(ratio())
    if (moment !== 'before') node.write(bytes)
    if (moment === undefined) return

    breaks[moment] += 1
    if (moment === 'after') node.prependOnceListener('data', disconnect)
    else disconnect()
  }
}

export class Relay {
  readonly #server = createServer((client) => this.#connect(client))
  readonly #target: URL
  readonly #sockets = new Set<Socket>()

  /** Delay of each response, in milliseconds. */
  delayMs = 0

  /** Probability that a connection breaks when the client sends something. See `breakSometimes`. */
  breakRatio = 0

  readonly breaks: Breaks = { before: 0, during: 0, after: 0 }
  #isHanging = false

  private constructor(target: string) {
    this.#target = new URL(target)
  }

  static async open(target: string): Promise<Relay> {
    const relay = new Relay(target)
    relay.#server.listen(0, '127.0.0.1')
    await once(relay.#server, 'listening')
    return relay
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** Accepts data, but forwards nothing. */
  hang(): void {
    this.#isHanging = true
    for (const socket of this.#sockets) socket.pause()
  }

  /** Resumes after `hang`. Forwards the data that arrived meanwhile, even from clients that disconnected. */
  goOn(): void {
    this.#isHanging = false
    for (const socket of this.#sockets) socket.resume()
  }

  /** Closes all connections and accepts no more, as if the node had died. */
  async close(): Promise<void> {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
    await once(this.#server, 'close')
  }

  /** Connects a client to the node. If the client leaves, the node still receives what it sent. */
  #connect(client: Socket): void {
    const { hostname, port } = this.#target
    const node = connect({ host: hostname, port: Number(port) })

    const forwardToNode = breakSometimes(client, node, () => this.breakRatio, this.breaks)
    const forwardToClient = (bytes: string | Buffer): void => {
      if (client.writable) client.write(bytes)
    }
    client.on('data', forwardToNode)
    node.on('data', (bytes) => setTimeout(() => forwardToClient(bytes), this.delayMs))
    node.on('close', () => setTimeout(() => client.destroySoon(), this.delayMs))

    for (const socket of [client, node]) {
      this.#sockets.add(socket)
      socket.on('error', () => socket.destroy())
      socket.on('close', () => this.#sockets.delete(socket))
      if (this.#isHanging) socket.pause()
    }
  }
}
