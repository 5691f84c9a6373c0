// Sits between a socket and Node.js's HTTP/1 parser, and feeds the parser one request at a time, in the
// client's turn of the `FairScheduler`.
//
// By default, Node.js parses everything that has arrived, which can be thousands of pipelined requests, and
// builds all their responses concurrently. Here, later requests remain unparsed bytes, most of them in the
// kernel's buffer.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { CallMemory, Holder } from './call-memory.ts'
import { nameOutsider } from './clients.ts'
import type { FairScheduler } from './fair-scheduler.ts'
import { WriteLimit } from './write-limit.ts'

/**
 * Undocumented fields that Node.js adds to the socket of an HTTP connection, and for which there is no public
 * API. bound-clients.test.ts fails if Node.js changes them, or changes how its parser listens to the socket.
 */
interface HttpSocket extends Socket {
  /** True while Node.js waits for the client to read. It accepts no bytes, and later resumes the socket. */
  readonly _paused?: boolean

  /** `null` once the connection no longer speaks HTTP. */
  readonly parser?: object | null
}

const lineFeed = 0x0a
const endOfHeaders = Buffer.from('\r\n\r\n')

/**
 * On a busy node, a connection yields to the next one after this many bytes. Otherwise, a few costly
 * connections would delay all new ones from the same address.
 */
const bytesPerTurn = 1024

/** Every chunk of a body becomes a `Buffer`, which has this overhead even if it holds a single byte. */
const chunkOverheadBytes = 400

const isReadingChunkedBody = (request: IncomingMessage | null): boolean =>
  request?.complete === false && request.headers['transfer-encoding'] !== undefined

/** Returns the memory that a piece of an incomplete request takes once it is parsed. */
function estimateBytes(piece: Buffer, request: IncomingMessage | null): number {
  let lines = 0
  if (isReadingChunkedBody(request)) {
    for (const byte of piece) {
      if (byte === lineFeed) lines += 1
    }
  }

  // Each piece starts a chunk, and so does every second line of a chunked body.
  const chunks = 1 + lines / 2
  return piece.length + chunks * chunkOverheadBytes
}

/**
 * Returns the next piece for the parser, which runs from `start` to the end of the next request's headers. A
 * chunked body is cut into shorter pieces, because it is slow to parse.
 */
function cutPiece(bytes: Buffer, start: number, request: IncomingMessage | null): Buffer {
  const searchable = isReadingChunkedBody(request) ? bytes.subarray(0, start + bytesPerTurn) : bytes
  const matchIndex = searchable.indexOf(endOfHeaders, start)
  const end = matchIndex === -1 ? searchable.length : matchIndex + endOfHeaders.length

  return end - start === bytes.length ? bytes : bytes.subarray(start, end)
}

export class Connection implements Holder {
  /** The client of the current or last request. It is an outsider until the request is admitted. */
  client: string

  /** See `Responder`. The node sees progress only when the client has read a third of the kernel's buffer. */
  readonly stalledMs = 10_000

  readonly #outsiderName: string
  readonly #socket: HttpSocket
  readonly #scheduler: FairScheduler
  readonly #memory: CallMemory
  readonly #parse: (bytes: Buffer) => void

  #request: IncomingMessage | null = null

  /** At most 2: the bytes that complete a body can include the headers of the next request. */
  #openRequests = 0

  #isReadScheduled = false
  #isReleased = false

  /** Bytes that may be parsed even if other work is queued. Positive only during this connection's turn. */
  #creditBytes = 0

  /** Estimated memory of the request that has been partly parsed. */
  #partialBytes = 0

  #unreadBytes = 0
  #response: Buffer | null = null

  /** @param socket a new connection, on which the HTTP server already listens */
  constructor(socket: Socket, scheduler: FairScheduler, memory: CallMemory) {
    this.#outsiderName = nameOutsider(socket.remoteAddress)
    this.client = this.#outsiderName
    this.#socket = socket
    this.#scheduler = scheduler
    this.#memory = memory

    // The server has just added its listener. Earlier ones belong to whoever accepted the connection.
    this.#parse = socket.listeners('data').at(-1) as (bytes: Buffer) => void

    // Adding a `data` listener stops Node.js from passing the bytes directly to its parser.
    socket.off('data', this.#parse).on('data', this.#onData)
    socket.once('close', () => memory.delete(this))
  }

  /** Call this for each request that the parser reports. */
  begin(request: IncomingMessage, response: ServerResponse): void {
    this.client = this.#outsiderName
    this.#request = request
    this.#openRequests += 1
    response.on('close', this.#onResponseClosed)
  }

  /** Records how much memory the current response holds. See `CallMemory.set`. */
  setResponseMemory(bytes: number, response: Buffer | null = null): void {
    this.#unreadBytes = bytes
    this.#response = response
    this.#reportMemory()
  }

  /** Returns a limit on the queued writes of the current response. */
  createWriteLimit(onRoom: () => void): WriteLimit {
    return new WriteLimit(this.#socket, onRoom)
  }

  /** True if the client has read everything that was sent, and is waiting for a response or for its turn. */
  get isWaiting(): boolean {
    return (this.#openRequests > 0 || this.#isReadScheduled) && this.#socket.writableLength === 0
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed
  }

  disconnect(): void {
    this.#socket.destroy()
  }

  /** Permanently detaches the socket from the HTTP parser. */
  release(): void {
    this.#isReleased = true
    this.#socket.off('data', this.#onData).setTimeout(0)
    this.#memory.delete(this)
  }

  /** True if the parser can take more bytes, and no complete request is waiting for its response. */
  get #wantsBytes(): boolean {
    const { writable, parser, _paused } = this.#socket
    if (this.#isReleased || !writable || parser === null || _paused === true) return false

    const incompleteRequests = this.#request?.complete === false ? 1 : 0
    return this.#openRequests <= incompleteRequests
  }

  readonly #onData = (bytes: Buffer): void => {
    const socket = this.#socket

    // A plugin has taken over the connection, for example for a WebSocket.
    if (socket.parser === null) return

    let start = 0
    while (start < bytes.length && this.#wantsBytes) {
      // Node.js also resumes the socket on its own, which must not let the connection overtake queued work.
      if (this.#creditBytes <= 0 && !this.#scheduler.isFree()) break

      const piece = cutPiece(bytes, start, this.#request)
      this.#feed(piece)
      start += piece.length
    }

    // Put the remaining bytes back for a later turn.
    if (start < bytes.length) {
      if (socket.parser !== null) socket.pause()
      socket.unshift(bytes.subarray(start))
      this.#scheduleRead()
    }
    this.#reportMemory()
  }

  #feed(piece: Buffer): void {
    const previous = this.#request
    const wasIncomplete = previous?.complete === false

    // If the piece starts a new request, the parser reports it synchronously and `begin` replaces `#request`.
    this.#creditBytes -= piece.length
    this.#parse(piece)

    const current = this.#request
    const completesRequest = wasIncomplete ? previous.complete : current !== previous && current?.complete
    if (completesRequest) {
      this.#partialBytes = 0
    } else {
      this.#partialBytes += estimateBytes(piece, current)
    }
  }

  readonly #onResponseClosed = (): void => {
    this.#openRequests -= 1
    this.setResponseMemory(0)
    if (this.#socket.isPaused()) this.#scheduleRead()
  }

  /** Resumes reading in the client's next turn, unless the connection is waiting for something else. */
  #scheduleRead(): void {
    if (this.#isReadScheduled || !this.#wantsBytes) return

    this.#isReadScheduled = true
    this.#scheduler.run(this.client, 'begin', () => {
      this.#isReadScheduled = false
      this.#creditBytes = bytesPerTurn

      // `read` calls `#onData` synchronously, which pauses the socket again if bytes are left over.
      this.#socket.resume().read()
      this.#creditBytes = 0
    })
  }

  #reportMemory(): void {
    const { destroyed, readableLength } = this.#socket
    if (destroyed || this.#isReleased) return

    this.#memory.set(this, readableLength + this.#partialBytes + this.#unreadBytes, this.#response)
  }
}
