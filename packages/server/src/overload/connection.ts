// Decides when the bytes of a connection reach the HTTP parser: one request at a time, and only in the
// client's turn. Node.js by default parses all that has arrived, which can be thousands of requests, and
// makes all their responses together. Here, further requests stay bytes, most of them in the kernel.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { CallMemory, Holder } from './call-memory.ts'
import { nameStranger } from './clients.ts'
import type { FairScheduler } from './fair-scheduler.ts'

/**
 * Fields that Node.js adds to the socket of an HTTP connection, and does not document. No public interface
 * tells these things. bound-clients.test.ts fails if Node.js changes them, or the way in which its parser
 * listens to the socket.
 */
interface HttpSocket extends Socket {
  /**
   * True while Node.js waits for the client to read. It then accepts no bytes, and later resumes the socket.
   */
  readonly _paused?: boolean
  /** `null` once the connection no longer speaks HTTP. */
  readonly parser?: object | null
}

const endOfHead = Buffer.from('\r\n\r\n')

/**
 * On a busy node, a connection gives way to the next one after this many bytes. Otherwise, a few costly
 * connections would delay all new ones from the same address.
 */
const shareBytes = 1024

/**
 * Memory of one chunk of a body, apart from its content. Each chunk becomes a `Buffer`, even if it has one
 * byte.
 */
const chunkBytes = 400

const awaitsChunks = (request: IncomingMessage | null): boolean =>
  request?.complete === false && request.headers['transfer-encoding'] !== undefined

/** Returns the memory that a piece of an incomplete request takes once it is parsed. */
function estimateBytes(piece: Buffer, request: IncomingMessage | null): number {
  let lines = 0
  if (awaitsChunks(request)) for (const byte of piece) if (byte === 0x0a) lines += 1
  // Each piece starts a chunk, and so does every second line of a chunked body.
  return piece.length + (1 + lines / 2) * chunkBytes
}

/**
 * Returns the bytes from `start` to the end of the next head. A chunked body is cut shorter, because it is
 * slow to parse.
 */
function cutPiece(bytes: Buffer, start: number, request: IncomingMessage | null): Buffer {
  const within = awaitsChunks(request) ? bytes.subarray(0, start + shareBytes) : bytes
  const found = within.indexOf(endOfHead, start)
  const end = found === -1 ? within.length : found + endOfHead.length
  return end - start === bytes.length ? bytes : bytes.subarray(start, end)
}

export class Connection implements Holder {
  /** The client of the current or last request. It is a stranger until the request is admitted. */
  client: string
  /** See `Responder`. The node sees progress only when the client has read a third of the kernel's buffer. */
  readonly stalledMs = 10_000
  readonly #address: string
  readonly #socket: HttpSocket
  readonly #scheduler: FairScheduler
  readonly #memory: CallMemory
  readonly #parse: (bytes: Buffer) => void
  #request: IncomingMessage | null = null
  /** At most 2: the bytes that complete a body can include the head of the next request. */
  #pending = 0
  #awaitsTurn = false
  #isReleased = false
  /**
   * Bytes that the parser may receive even though other work waits. Positive only in this connection's turn.
   */
  #creditBytes = 0
  /** Bytes that the parser has received of a request that is not complete yet. */
  #partialBytes = 0
  #unreadBytes = 0
  #response: Buffer | null = null

  /** @param socket a new connection, on which the HTTP server already listens */
  constructor(socket: Socket, scheduler: FairScheduler, memory: CallMemory) {
    this.#address = nameStranger(socket.remoteAddress)
    this.client = this.#address
    this.#socket = socket
    this.#scheduler = scheduler
    this.#memory = memory
    // The server has just added its listener. Earlier ones belong to whoever accepted the connection.
    this.#parse = socket.listeners('data').at(-1) as (bytes: Buffer) => void
    // Once somebody listens to `data`, Node.js no longer passes the bytes directly to its parser.
    socket.off('data', this.#parse).on('data', this.#receive)
    socket.once('close', () => memory.delete(this))
  }

  /** Call this for each request that the parser reports. */
  begin(request: IncomingMessage, response: ServerResponse): void {
    this.client = this.#address
    this.#request = request
    this.#pending += 1
    response.on('close', this.#end)
  }

  /** Records what the node keeps of the current response. See `CallMemory.set`. */
  keep(bytes: number, response: Buffer | null = null): void {
    this.#unreadBytes = bytes
    this.#response = response
    this.#account()
  }

  /** True if the client waits for a response or for its turn, and has read all that there is. */
  get isWaiting(): boolean {
    return (this.#pending > 0 || this.#awaitsTurn) && this.#socket.writableLength === 0
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed
  }

  disconnect(): void {
    this.#socket.destroy()
  }

  /** Takes the socket away from the HTTP parser for good. */
  release(): void {
    this.#isReleased = true
    this.#socket.off('data', this.#receive).setTimeout(0)
    this.#memory.delete(this)
  }

  /** True if no response is due, or if the only open request lacks some of its body. */
  get #wantsBytes(): boolean {
    const { writable, parser, _paused } = this.#socket
    const isDue = this.#pending > (this.#request?.complete === false ? 1 : 0)
    return writable && parser !== null && _paused !== true && !isDue && !this.#isReleased
  }

  readonly #receive = (bytes: Buffer): void => {
    const socket = this.#socket
    // A plugin has taken over the connection, for example for a WebSocket.
    if (socket.parser === null) return
    let start = 0
    // Node.js also resumes the socket automatically. This must not let the connection overtake waiting work.
    while (start < bytes.length && this.#wantsBytes && (this.#creditBytes > 0 || this.#scheduler.isFree())) {
      const piece = cutPiece(bytes, start, this.#request)
      this.#feed(piece)
      start += piece.length
    }
    if (start < bytes.length) {
      if (socket.parser !== null) socket.pause()
      socket.unshift(bytes.subarray(start))
      this.#continue()
    }
    this.#account()
  }

  #feed(piece: Buffer): void {
    const before = this.#request
    const wasOpen = this.#request?.complete === false
    this.#creditBytes -= piece.length
    this.#parse(piece)
    const ended = wasOpen ? before?.complete : this.#request !== before && this.#request?.complete
    this.#partialBytes = ended ? 0 : this.#partialBytes + estimateBytes(piece, this.#request)
  }

  readonly #end = (): void => {
    this.#pending -= 1
    this.keep(0)
    if (this.#socket.isPaused()) this.#continue()
  }

  /** Reads on in the client's next turn, unless the connection waits for something else. */
  #continue(): void {
    if (this.#awaitsTurn || !this.#wantsBytes) return
    this.#awaitsTurn = true
    this.#scheduler.run(this.client, 'begin', () => {
      this.#awaitsTurn = false
      this.#creditBytes = shareBytes
      // `read` calls `#receive` immediately, which pauses the socket again if it leaves bytes.
      this.#socket.resume().read()
      this.#creditBytes = 0
    })
  }

  #account(): void {
    const { destroyed, readableLength } = this.#socket
    if (!destroyed && !this.#isReleased) {
      this.#memory.set(this, readableLength + this.#partialBytes + this.#unreadBytes, this.#response)
    }
  }
}
