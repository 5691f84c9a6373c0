// The messages of one gRPC call. Each is a flag for compression, four bytes of length, and its content. The status of
// the call follows the last answer, in the trailers.

import type { OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import type { Backlog, Holder } from '../bounds/backlog.ts'
import { partLength } from '../bounds/parts.ts'
import { RpcError } from './calls.ts'

const headBytes = 5

const never = Number.POSITIVE_INFINITY

export class Exchange implements Holder {
  /** Time since which the client owes the rest of a request, or has not read an answer. Infinite if it owes nothing. */
  stalledSinceMs = never
  isOver = false
  readonly #stream: ServerHttp2Stream
  readonly #connection: { readonly client: string }
  readonly #backlog: Backlog
  readonly #requestBytesMax: number
  readonly #cleanups: (() => void)[] = []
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
    connection: { readonly client: string },
    backlog: Backlog,
    bytesMax: number,
  ) {
    this.#stream = stream
    this.#connection = connection
    this.#backlog = backlog
    this.#requestBytesMax = bytesMax
    stream.on('data', (chunk: Buffer) => this.#receive(chunk))
    stream.on('end', () => {
      this.#isInputOver = true
      this.#wake?.()
    })
    stream.on('close', () => this.#end())
  }

  get client(): string {
    return this.#connection.client
  }

  /** Calls `cleanUp` when the stream has closed. */
  onEnd(cleanUp: () => void): void {
    if (this.isOver) cleanUp()
    else this.#cleanups.push(cleanUp)
  }

  /** Returns the next request; `null` if the client sends no more. @throws {RpcError} the request is not valid */
  async read(): Promise<Buffer | null> {
    for (;;) {
      const message = this.#takeMessage()
      if (message !== null) return message
      if (this.isOver || this.#isInputOver) return null
      this.#stream.resume()
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
      this.#wake = null
    }
  }

  /** Returns the request of a method that takes only one. */
  async readOnly(): Promise<Buffer> {
    this.stalledSinceMs = performance.now()
    const message = await this.read()
    this.stalledSinceMs = never
    if (message === null) throw new RpcError('cancelled', 'The call has ended without a request')
    return message
  }

  /** Sends an answer. Resolves when the client can receive the next one, or has gone. */
  async write(message: Uint8Array): Promise<void> {
    const frame = this.#frame(message)
    // Only after a whole part does the node notice that the client reads.
    for (let start = 0; frame !== null && start < frame.length && this.isOpen; start += partLength) {
      this.#keepUnsent(frame.length)
      await new Promise<void>((resolve) => {
        this.#written = resolve
        this.#stream.write(frame.subarray(start, start + partLength), () => resolve())
      })
    }
    if (this.isOpen) this.#keepUnsent(0)
  }

  /** Ends the call with success, perhaps after a last answer. */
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
    this.#stream.session?.destroy()
    this.#end()
  }

  /** True while the call can send answers. */
  get isOpen(): boolean {
    return !this.isOver && !this.#stream.destroyed && !this.#stream.closed && this.#trailers === null
  }

  #receive(chunk: Buffer): void {
    if (this.#trailers !== null) return
    // A request that arrives byte by byte would otherwise take a hundred times its size.
    const isShort = (this.#chunks.at(-1)?.length ?? never) + chunk.length < 4_096
    this.#chunks.push(isShort ? Buffer.concat([this.#chunks.pop() as Buffer, chunk]) : chunk)
    this.#chunkBytes += chunk.length
    this.#account()
    if (this.#wake !== null) this.#wake()
    else if (this.#chunkBytes > partLength) this.#stream.pause()
  }

  #takeMessage(): Buffer | null {
    if (this.#chunkBytes < headBytes) return null
    const first = this.#chunks[0] as Buffer
    const head = first.length >= headBytes ? first : Buffer.concat(this.#chunks, headBytes)
    if (head[0] !== 0) throw new RpcError('unimplemented', 'This node accepts no compressed requests')
    const end = headBytes + head.readUInt32BE(1)
    if (end - headBytes > this.#requestBytesMax)
      throw new RpcError(
        'resourceExhausted',
        `grpc: received message larger than max (${end - headBytes} vs. ${this.#requestBytesMax})`,
      )
    if (this.#chunkBytes < end) return null
    const all = this.#chunks.length === 1 ? first : Buffer.concat(this.#chunks)
    this.#chunks = all.length === end ? [] : [all.subarray(end)]
    this.#chunkBytes -= end
    this.#account()
    return all.subarray(headBytes, end)
  }

  /** Returns `null` if the call is over. Otherwise sends the headers, unless that has happened. */
  #frame(message: Uint8Array): Buffer | null {
    const stream = this.#stream
    if (!this.isOpen) return null
    if (!stream.headersSent) {
      stream.respond(answerHeaders, { waitForTrailers: true })
      stream.once('wantTrailers', () => stream.sendTrailers(this.#trailers as OutgoingHttpHeaders))
    }
    const frame = Buffer.allocUnsafe(headBytes + message.length)
    frame[0] = 0
    frame.writeUInt32BE(message.length, 1)
    frame.set(message, headBytes)
    return frame
  }

  #close(trailers: OutgoingHttpHeaders, last: Buffer | null): void {
    const stream = this.#stream
    if (!this.isOpen) return
    this.#trailers = trailers
    this.#chunks = []
    this.#chunkBytes = 0
    this.#keepUnsent(last?.length ?? 1)
    if (stream.headersSent) stream.end(last ?? undefined)
    else stream.respond({ ...answerHeaders, ...trailers }, { endStream: true })
    // The stream closes only when its input has been read.
    stream.resume()
  }

  #keepUnsent(bytes: number): void {
    this.#unsentBytes = bytes
    this.stalledSinceMs = bytes === 0 ? never : performance.now()
    this.#account()
  }

  #account(): void {
    if (!this.isOver) this.#backlog.set(this, this.#chunkBytes + this.#unsentBytes)
  }

  #end(): void {
    if (this.isOver) return
    this.isOver = true
    this.#chunks = []
    this.#chunkBytes = 0
    this.#backlog.delete(this)
    this.#wake?.()
    this.#written?.()
    for (const cleanUp of this.#cleanups.splice(0)) cleanUp()
  }
}

const answerHeaders = { ':status': 200, 'content-type': 'application/grpc' }
