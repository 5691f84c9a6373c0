// The messages of one gRPC call. Each is a flag for compression, four bytes of length, and its content. The
// status of the call follows the last response, in the trailers.

import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import type { CallMemory, Holder } from '../../overload/call-memory.ts'
import { partLength } from '../../overload/parts.ts'
import { RpcError, type RpcPeer } from './calls.ts'

const headBytes = 5

/**
 * Memory of a call, apart from its headers and messages. A client can open a thousand with a few bytes each.
 */
const callBytes = 8 * 1024

/**
 * A connection reads longer requests one after the other. Otherwise, a few dozen concurrent ones would exceed
 * the memory for calls.
 */
const longBytes = 4 * partLength

/** The connection of a call. */
interface Shared {
  readonly paced: Holder
  /** The calls that receive a long request. Only the first one reads. */
  readonly uploads: Set<Exchange>
}

const never = Number.POSITIVE_INFINITY

export class Exchange implements Holder {
  /**
   * Time since which the client owes the rest of a request, or has not read a response. Infinite if it owes
   * nothing.
   */
  stalledSinceMs = never
  /** See `Responder`. The flow control of HTTP/2 shows the progress of each part. */
  readonly stalledMs = 1_000
  isOver = false
  readonly #stream: ServerHttp2Stream
  readonly #connection: Holder
  readonly #uploads: Set<Exchange>
  readonly #memory: CallMemory
  readonly #cleanups: (() => void)[] = []
  #closeListeners: (() => void)[] = []
  #ownBytes = callBytes
  #chunks: Buffer[] = []
  #chunkBytes = 0
  #unsentBytes = 0
  #isInputOver = false
  /** Wakes the caller of `read`. */
  #wake: (() => void) | null = null
  /** Wakes the caller of `write`. */
  #written: (() => void) | null = null
  /** The status of the call, once it is known. */
  #trailers: OutgoingHttpHeaders | null = null

  constructor(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    { paced, uploads }: Shared,
    memory: CallMemory,
  ) {
    this.#stream = stream
    this.#connection = paced
    this.#uploads = uploads
    this.#memory = memory
    for (const name in headers) this.#ownBytes += name.length + `${headers[name]}`.length
    stream.on('data', (chunk: Buffer) => this.#receive(chunk))
    stream.on('end', () => {
      this.#isInputOver = true
      this.#wake?.()
    })
    stream.on('close', () => this.#end())
    this.#account()
  }

  get client(): string {
    return this.#connection.client
  }

  /** Memory of the call, apart from its messages. */
  get ownBytes(): number {
    return this.#ownBytes
  }

  /** From now on, only the messages of this call count here, because it has reserved `ownBytes`. */
  exempt(): void {
    this.#ownBytes = 0
    this.#account()
  }

  /** Calls the listener when `isOpen` ends: once the call has its status, even if that is unread. */
  onClose(listener: () => void): () => void {
    this.#closeListeners.push(listener)
    return () => {
      this.#closeListeners = this.#closeListeners.filter((each) => each !== listener)
    }
  }

  /** Counts further bytes in the memory for calls, until the call sends its response. */
  keep(bytes: number): void {
    this.#unsentBytes = bytes
    this.#account()
  }

  /** Calls `cleanUp` when the stream has closed. */
  onEnd(cleanUp: () => void): void {
    if (this.isOver) cleanUp()
    else this.#cleanups.push(cleanUp)
  }

  /**
   * Returns the next request; `null` if the client sends no more.
   *
   * @throws {RpcError} the request is not valid
   */
  async read(bytesMax: number): Promise<Buffer | null> {
    for (;;) {
      const message = this.#takeMessage(bytesMax)
      if (message !== null) return message
      if (this.isOver || this.#isInputOver) return null
      const [first] = this.#uploads
      if (first === this || !this.#uploads.has(this)) this.#stream.resume()
      else this.#stream.pause()
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
      this.#wake = null
    }
  }

  /** Returns the request of a method that takes only one. */
  async readOnly(bytesMax: number): Promise<Buffer> {
    this.stalledSinceMs = performance.now()
    const message = await this.read(bytesMax)
    this.stalledSinceMs = never
    if (message === null) throw new RpcError('cancelled', 'The call has ended without a request')
    return message
  }

  /** Sends a response. Resolves when the client can receive the next one, or has gone. */
  async write(message: Uint8Array): Promise<void> {
    const stream = this.#stream
    // A copy of a long response would double its memory. So only its first part gets a head.
    const first = this.#frame(message.subarray(0, partLength), message.length)
    // Short responses from one turn of the event loop share a write, which costs more than all else that they
    // need.
    if (stream.writableLength === 0 && message.length < partLength) {
      stream.cork()
      setImmediate(() => stream.uncork())
    }
    // Only after a whole part does the node notice that the client reads.
    for (let start = 0; this.isOpen && (start === 0 || start < message.length); start += partLength) {
      this.#keepUnsent(stream.writableLength + headBytes + message.length)
      if (!this.isOpen) return
      const part = start === 0 ? first : message.subarray(start, start + partLength)
      if (stream.write(part, this.#noteWritten) && stream.writableCorked > 0) continue
      await new Promise<void>((resolve) => {
        this.#written = resolve
      })
    }
  }

  /** Ends the call with success, perhaps after a last response. */
  async finish(message: Uint8Array | null): Promise<void> {
    const isShort = message !== null && message.length < partLength
    if (message !== null && !isShort) await this.write(message)
    this.#close({ 'grpc-status': 0 }, isShort ? this.#frame(message) : null)
  }

  fail({ code, message }: RpcError): void {
    const escaped = message
      .slice(0, 1_000)
      .replace(/[^ -$&-~]+/g, (text) => Buffer.from(text).toString('hex').replace(/../g, '%$&'))
    this.#close({ 'grpc-status': code, 'grpc-message': escaped }, null)
  }

  disconnect(): void {
    // A stream that waits for room in its connection cannot even be reset.
    this.#connection.disconnect()
    this.#end()
  }

  /** True while the call can send responses. */
  get isOpen(): boolean {
    return !this.isOver && !this.#stream.destroyed && !this.#stream.closed && this.#trailers === null
  }

  readonly #noteWritten = (): void => {
    if (this.#stream.writableLength > 0 && this.isOpen) return
    if (this.isOpen) this.#keepUnsent(0)
    this.#written?.()
  }

  #receive(chunk: Buffer): void {
    if (this.#trailers !== null || this.isOver) return
    // A request that arrives byte by byte would otherwise take a hundred times its size.
    const isShort = (this.#chunks.at(-1)?.length ?? never) + chunk.length < 4_096
    // Without a copy, the chunk would keep all bytes that arrived with it.
    this.#chunks.push(Buffer.concat(isShort ? [this.#chunks.pop() as Buffer, chunk] : [chunk]))
    this.#chunkBytes += chunk.length
    this.#account()
    if (this.#wake !== null) this.#wake()
    else if (this.#chunkBytes > partLength) this.#stream.pause()
  }

  #takeMessage(bytesMax: number): Buffer | null {
    if (this.#chunkBytes < headBytes) return null
    const first = this.#chunks[0] as Buffer
    const head = first.length >= headBytes ? first : Buffer.concat(this.#chunks, headBytes)
    if (head[0] !== 0) throw new RpcError('unimplemented', 'This node accepts no compressed requests')
    const end = headBytes + head.readUInt32BE(1)
    if (end - headBytes > bytesMax) {
      throw new RpcError(
        'resourceExhausted',
        `grpc: received message larger than max (${end - headBytes} vs. ${bytesMax})`,
      )
    }
    if (this.#chunkBytes < end) {
      if (end > longBytes) this.#uploads.add(this)
      this.#account()
      return null
    }
    this.#endUpload()
    const all = this.#chunks.length === 1 ? first : Buffer.concat(this.#chunks)
    this.#chunks = all.length === end ? [] : [all.subarray(end)]
    this.#chunkBytes -= end
    this.#account()
    return all.subarray(headBytes, end)
  }

  #endUpload(): void {
    if (!this.#uploads.delete(this)) return
    const [next] = this.#uploads
    if (next !== undefined) next.#wake?.()
  }

  /** Returns `null` if the call is over. Otherwise sends the headers, unless that has happened. */
  #frame(message: Uint8Array, length = message.length): Buffer | null {
    const stream = this.#stream
    if (!this.isOpen) return null
    if (!stream.headersSent) {
      stream.respond(responseHeaders, { waitForTrailers: true })
      stream.once('wantTrailers', () => stream.sendTrailers(this.#trailers as OutgoingHttpHeaders))
    }
    const frame = Buffer.allocUnsafe(headBytes + message.length)
    frame[0] = 0
    frame.writeUInt32BE(length, 1)
    frame.set(message, headBytes)
    return frame
  }

  #close(trailers: OutgoingHttpHeaders, last: Buffer | null): void {
    const stream = this.#stream
    if (!this.isOpen) return
    this.#trailers = trailers
    this.#notifyClosed()
    this.#endUpload()
    this.#chunks = []
    this.#chunkBytes = 0
    // A call that has given back its reservation stays until its client has read the end.
    this.#ownBytes ||= callBytes
    this.#keepUnsent(stream.writableLength + (last?.length ?? 1))
    if (this.isOver) return
    if (stream.headersSent) stream.end(last ?? undefined)
    else stream.respond({ ...responseHeaders, ...trailers }, { endStream: true })
    // The stream closes only when its input has been read.
    stream.resume()
  }

  #keepUnsent(bytes: number): void {
    this.#unsentBytes = bytes
    this.stalledSinceMs = bytes === 0 ? never : performance.now()
    this.#account()
  }

  #account(): void {
    // A stream that is paused still receives a window of bytes.
    const windowBytes = this.#uploads.has(this) ? partLength : 0
    if (!this.isOver) {
      this.#memory.set(this, this.#ownBytes + this.#chunkBytes + this.#unsentBytes + windowBytes)
    }
  }

  #end(): void {
    if (this.isOver) return
    this.isOver = true
    this.#endUpload()
    this.#chunks = []
    this.#chunkBytes = 0
    this.#memory.delete(this)
    this.#wake?.()
    this.#written?.()
    this.#notifyClosed()
    for (const cleanUp of this.#cleanups.splice(0)) cleanUp()
  }

  #notifyClosed(): void {
    for (const listener of this.#closeListeners.splice(0)) listener()
  }
}

/** The client of an exchange, as its call sees it. */
export class ExchangePeer implements RpcPeer {
  readonly client: Exchange

  constructor(exchange: Exchange) {
    this.client = exchange
  }

  get bytes(): number {
    return this.client.ownBytes
  }

  get isClosed(): boolean {
    return !this.client.isOpen
  }

  onClose(listener: () => void): () => void {
    return this.client.onClose(listener)
  }

  disconnect(): void {
    this.client.disconnect()
  }

  noteHold(): void {
    this.client.exempt()
  }
}

const responseHeaders = { ':status': 200, 'content-type': 'application/grpc' }
