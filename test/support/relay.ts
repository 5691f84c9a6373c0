// A relay between a client and a node. It can hang and later continue, as a node can.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'

type Breaks = Record<'before' | 'during' | 'after', number>

/**
 * Returns the function that forwards a client's bytes to a node. At random, it breaks the connection: before
 * the node has the bytes, while it handles them, or after it has responded.
 */
export const breakSometimes =
  (client: Duplex, node: Duplex, ratio: () => number, breaks: Breaks) =>
  (bytes: Buffer): void => {
    const moment = (['before', 'during', 'after'] as const)[Math.floor((3 * Math.random()) / ratio())]
    const cut = (): void => {
      client.destroy()
      node.end()
    }
    if (moment !== 'before') node.write(bytes)
    if (moment === undefined) return
    breaks[moment] += 1
    if (moment === 'after') node.prependOnceListener('data', cut)
    else cut()
  }

export class Relay {
  readonly #server = createServer((client) => this.#connect(client))
  readonly #target: URL
  readonly #sockets = new Set<Socket>()
  /** Delay of each answer, in milliseconds. */
  delayMs = 0
  /** Probability that a connection breaks when the client sends something. See `breakSometimes`. */
  breakRatio = 0
  readonly breaks: Breaks = { before: 0, during: 0, after: 0 }
  #hangs = false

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
    this.#hangs = true
    for (const socket of this.#sockets) socket.pause()
  }

  /** Forwards what has arrived meanwhile, even from clients that have disconnected. */
  goOn(): void {
    this.#hangs = false
    for (const socket of this.#sockets) socket.resume()
  }

  /** Closes all connections and accepts no more, as if the node had died. */
  async close(): Promise<void> {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
    await once(this.#server, 'close')
  }

  /**
   * Connects a client to the node. If the client leaves, the node still receives what the client has sent.
   */
  #connect(client: Socket): void {
    const { hostname, port } = this.#target
    const node = connect({ host: hostname, port: Number(port) })
    client.on(
      'data',
      breakSometimes(client, node, () => this.breakRatio, this.breaks),
    )
    node.on('data', (bytes) => setTimeout(() => client.writable && client.write(bytes), this.delayMs))
    node.on('close', () => setTimeout(() => client.destroySoon(), this.delayMs))
    for (const socket of [client, node]) {
      this.#sockets.add(socket)
      socket.on('error', () => socket.destroy())
      socket.on('close', () => this.#sockets.delete(socket))
      if (this.#hangs) socket.pause()
    }
  }
}
