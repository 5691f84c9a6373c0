// Decides when the bytes of a connection reach the HTTP parser: one request at a time, and only in the client's turn.
// Node.js by itself parses all that has arrived, which can be thousands of requests, and makes all their answers at once.
// Here, further requests stay bytes, most of them in the kernel.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Backlog, Holder } from './backlog.ts'
import type { Turns } from './turns.ts'

/** The fields that Node.js adds to the socket of an HTTP connection. */
interface HttpSocket extends Socket {
  /** True while Node.js waits for the client to read. It then accepts no bytes, and later resumes the socket. */
  readonly _paused?: boolean
  /** `null` once the connection no longer speaks HTTP. */
  readonly parser?: object | null
}

const endOfHead = Buffer.from('\r\n\r\n')

/** Memory of one chunk of a body, apart from its content. Each chunk becomes a `Buffer`, even if it has one byte. */
const chunkBytes = 400

/** Returns the memory that a piece of an incomplete request takes once it is parsed. */
function estimateBytes(piece: Buffer, request: IncomingMessage | null): number {
  if (request?.headers['transfer-encoding'] === undefined) return piece.length
  let lines = 0
  for (const byte of piece) if (byte === 0x0a) lines += 1
  // A chunk has two lines.
  return piece.length + (lines / 2) * chunkBytes
}

export class Connection implements Holder {
  /** The proven identity of the present or last request, or otherwise the address. */
  client: string
  readonly #address: string
  readonly #socket: HttpSocket
  readonly #turns: Turns
  readonly #backlog: Backlog
  readonly #parse: (bytes: Buffer) => void
  #request: IncomingMessage | null = null
  /** At most 2: the bytes that complete a body can include the head of the next request. */
  #unanswered = 0
  #turn: 'none' | 'awaited' | 'now' = 'none'
  /** Bytes that the parser has received of a request that is not complete yet. */
  #partialBytes = 0
  #unreadBytes = 0
  #answer: Buffer | null = null

  /** @param socket a new connection, on which the HTTP server already listens */
  constructor(socket: Socket, turns: Turns, backlog: Backlog) {
    this.#address = `address ${socket.remoteAddress}`
    this.client = this.#address
    this.#socket = socket
    this.#turns = turns
    this.#backlog = backlog
    this.#parse = socket.listeners('data')[0] as (bytes: Buffer) => void
    // Once somebody listens to `data`, Node.js no longer passes the bytes directly to its parser.
    socket.off('data', this.#parse).on('data', this.#receive)
    socket.once('close', () => backlog.delete(this))
  }

  /** Call this for each request that the parser reports. */
  begin(request: IncomingMessage, response: ServerResponse): void {
    this.client = this.#address
    this.#request = request
    this.#unanswered += 1
    response.on('close', this.#end)
  }

  /** Records what the node keeps of the present answer. See `Backlog.set`. */
  keep(bytes: number, answer: Buffer | null = null): void {
    this.#unreadBytes = bytes
    this.#answer = answer
    this.#account()
  }

  /** True if the client waits for an answer or for its turn, and has read all that there is. */
  get isWaiting(): boolean {
    return (this.#unanswered > 0 || this.#turn === 'awaited') && this.#socket.writableLength === 0
  }

  disconnect(): void {
    this.#socket.destroy()
  }

  /** True if no answer is due, or if the only open request lacks some of its body. */
  get #wantsBytes(): boolean {
    const { writable, parser, _paused } = this.#socket
    const isDue = this.#unanswered > (this.#request?.complete === false ? 1 : 0)
    return writable && parser !== null && _paused !== true && !isDue
  }

  readonly #receive = (bytes: Buffer): void => {
    const socket = this.#socket
    // A plugin has taken over the connection, for example for a WebSocket.
    if (socket.parser === null) return
    let start = 0
    while (start < bytes.length && this.#wantsBytes && this.#mayWork()) {
      const found = bytes.indexOf(endOfHead, start)
      const end = found === -1 ? bytes.length : found + endOfHead.length
      this.#feed(bytes.subarray(start, end))
      start = end
    }
    if (start < bytes.length) {
      socket.pause().unshift(bytes.subarray(start))
      this.#continue()
    }
    this.#account()
  }

  /** Node.js also resumes the socket by itself. This must not let the connection overtake waiting work. */
  #mayWork(): boolean {
    return this.#turn === 'now' ? this.#turns.hasTime() : this.#turns.isFree()
  }

  #feed(piece: Buffer): void {
    const [before, wasOpen] = [this.#request, this.#request?.complete === false]
    this.#parse(piece)
    const ended = wasOpen ? before?.complete : this.#request !== before && this.#request?.complete
    this.#partialBytes = ended ? 0 : this.#partialBytes + estimateBytes(piece, this.#request)
  }

  readonly #end = (): void => {
    this.#unanswered -= 1
    this.keep(0)
    if (this.#socket.isPaused()) this.#continue()
  }

  /** Reads on in the client's next turn, unless the connection waits for something else. */
  #continue(): void {
    if (this.#turn === 'awaited' || !this.#wantsBytes) return
    this.#turn = 'awaited'
    this.#turns.run(this.client, 'begin', () => {
      this.#turn = 'now'
      // `read` calls `#receive` at once, which pauses the socket again if it leaves bytes.
      this.#socket.resume().read()
      if (this.#turn === 'now') this.#turn = 'none'
    })
  }

  #account(): void {
    const { destroyed, readableLength } = this.#socket
    if (!destroyed)
      this.#backlog.set(this, readableLength + this.#partialBytes + this.#unreadBytes, this.#answer)
  }
}
