// An exchange reads and writes the messages of one gRPC call on an HTTP/2 stream, and reports the bytes that
// it buffers to `CallMemory`. Each message has a prefix, which consists of a compression flag and a four-byte
// length. The call's status follows the last response, in the trailers.
//
// An exchange is open until `finish` or `fail` sets the status. It then still uses memory until the client
// has read everything and the stream closes, at which point it is disposed. Any report to `CallMemory` can
// also dispose of it, if the node is over its limit.

import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import type { CallMemory, Holder } from '../../overload/call-memory.ts'
import { copyChunks, partLength } from '../../overload/parts.ts'
import { RpcError, type RpcPeer } from './calls.ts'

const responseHeaders = { ':status': 200, 'content-type': 'application/grpc' }

const prefixBytes = 5
const lengthOffset = 1
const uncompressedFlag = 0

const statusMessageLengthMax = 1_000

/** Smaller incoming chunks are merged, or a request sent byte by byte would take a hundred times its size. */
const mergedChunkBytes = 4_096

/**
 * Memory of a call without its headers and messages. It matters because a client can open a thousand calls by
 * sending only a few bytes for each.
 */
const callOverheadBytes = 8 * 1024

/**
 * A request above this size is an upload. A connection reads its uploads one at a time, because a few dozen
 * concurrent ones would exceed the memory for calls.
 */
const uploadThresholdBytes = 4 * partLength

/** The state that all exchanges on one connection share. */
interface ExchangeConnection {
  readonly paced: Holder

  /** The queue of exchanges with an upload in progress. Only the first one may read. */
  readonly uploads: Set<Exchange>
}

const notStalled = Number.POSITIVE_INFINITY

export class Exchange implements Holder {
  /** When we started waiting for the client to complete a request or read a response, or `notStalled`. */
  stalledSinceMs = notStalled

  /** See `Responder`. The flow control of HTTP/2 shows the progress of each part. */
  readonly stalledMs = 1_000

  isDisposed = false

  readonly #stream: ServerHttp2Stream
  readonly #connection: Holder
  readonly #uploads: Set<Exchange>
  readonly #memory: CallMemory
  readonly #cleanups: (() => void)[] = []
  #closeListeners: (() => void)[] = []
  #overheadBytes = callOverheadBytes

  /** Request bytes that have arrived but have not been returned by `read` yet. */
  #chunks: Buffer[] = []

  #chunkBytes = 0

  #unsentBytes = 0
  #hasInputEnded = false

  /** Wakes the caller of `read`. */
  #wakeReader: (() => void) | null = null

  /** Wakes the caller of `write`. */
  #wakeWriter: (() => void) | null = null

  /** The status of the call, once it is known. */
  #trailers: OutgoingHttpHeaders | null = null

  constructor(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    { paced, uploads }: ExchangeConnection,
    memory: CallMemory,
  ) {
    this.#stream = stream
    this.#connection = paced
    this.#uploads = uploads
    this.#memory = memory
    for (const name in headers) this.#overheadBytes += name.length + `${headers[name]}`.length

    stream.on('data', (chunk: Buffer) => this.#receive(chunk))
    stream.on('end', () => {
      this.#hasInputEnded = true
      this.#wakeReader?.()
    })
    stream.on('close', () => this.#dispose())

    this.#reportMemory()
  }

  get client(): string {
    return this.#connection.client
  }

  /** Memory of the call, apart from its messages. */
  get overheadBytes(): number {
    return this.#overheadBytes
  }

  /** Call this once `overheadBytes` has been reserved elsewhere. Only the messages then count here. */
  stopCountingOverhead(): void {
    this.#overheadBytes = 0
    this.#reportMemory()
  }

  /** Calls the listener once the exchange is no longer open, even if the client has not read the status. */
  onClose(listener: () => void): () => void {
    this.#closeListeners.push(listener)
    return () => {
      this.#closeListeners = this.#closeListeners.filter((other) => other !== listener)
    }
  }

  /** Charges these bytes to `CallMemory` until the response replaces them. */
  setResponseMemory(bytes: number): void {
    this.#unsentBytes = bytes
    this.#reportMemory()
  }

  /** Calls `cleanUp` when the stream has closed. */
  onDispose(cleanUp: () => void): void {
    if (this.isDisposed) {
      cleanUp()
    } else {
      this.#cleanups.push(cleanUp)
    }
  }

  /**
   * Returns the next request; `null` if the client sends no more.
   *
   * @throws {RpcError} if the request is compressed or too large
   */
  async read(bytesMax: number): Promise<Buffer | null> {
    for (;;) {
      const message = this.#shiftMessage(bytesMax)
      if (message !== null) return message
      if (this.isDisposed || this.#hasInputEnded) return null

      const [activeUpload] = this.#uploads
      const mayRead = activeUpload === this || !this.#uploads.has(this)
      if (mayRead) {
        this.#stream.resume()
      } else {
        this.#stream.pause()
      }

      await new Promise<void>((resolve) => {
        this.#wakeReader = resolve
      })
      this.#wakeReader = null
    }
  }

  /** Reads the single request of a unary call. */
  async readSingle(bytesMax: number): Promise<Buffer> {
    this.stalledSinceMs = performance.now()
    const message = await this.read(bytesMax)
    this.stalledSinceMs = notStalled

    if (message === null) throw new RpcError('cancelled', 'The call has ended without a request')
    return message
  }

  /** Sends a response. Resolves when the client can receive the next one, or has disconnected. */
  async write(message: Uint8Array): Promise<void> {
    const stream = this.#stream

    // Only the first part is copied behind the prefix, as copying a long response would double its memory.
    const firstPart = this.#startMessage(message.subarray(0, partLength), message.length)

    // The write is the main cost of a short response, so batch those from one turn of the event loop.
    if (stream.writableLength === 0 && message.length < partLength) {
      stream.cork()
      setImmediate(() => stream.uncork())
    }

    // Write in parts, because only a completed write shows that the client is reading. An empty message still
    // needs one part, for its prefix.
    const partCount = Math.max(1, Math.ceil(message.length / partLength))
    for (let index = 0; index < partCount && this.isOpen; index++) {
      this.#setUnsentBytes(stream.writableLength + prefixBytes + message.length)
      if (!this.isOpen) return

      const start = index * partLength
      const part = index === 0 ? firstPart : message.subarray(start, start + partLength)
      const hasRoom = stream.write(part, this.#onWritten)
      if (hasRoom && stream.writableCorked > 0) continue

      await new Promise<void>((resolve) => {
        this.#wakeWriter = resolve
      })
    }
  }

  /** Completes the call successfully, after sending `message` if there is one. */
  async finish(message: Uint8Array | null): Promise<void> {
    if (message !== null && message.length < partLength) {
      this.#close({ 'grpc-status': 0 }, this.#startMessage(message))
      return
    }

    if (message !== null) await this.write(message)
    this.#close({ 'grpc-status': 0 }, null)
  }

  fail({ code, message }: RpcError): void {
    const encoded = percentEncode(message.slice(0, statusMessageLengthMax))
    this.#close({ 'grpc-status': code, 'grpc-message': encoded }, null)
  }

  disconnect(): void {
    // Drop the whole connection, because a stream that is blocked on it cannot even be reset.
    this.#connection.disconnect()
    this.#dispose()
  }

  /** True while the call can send responses. */
  get isOpen(): boolean {
    return !this.isDisposed && !this.#stream.destroyed && !this.#stream.closed && this.#trailers === null
  }

  readonly #onWritten = (): void => {
    if (this.#stream.writableLength > 0 && this.isOpen) return

    if (this.isOpen) this.#setUnsentBytes(0)
    this.#wakeWriter?.()
  }

  #receive(chunk: Buffer): void {
    if (this.#trailers !== null || this.isDisposed) return

    const previous = this.#chunks.at(-1)
    if (previous !== undefined && previous.length + chunk.length < mergedChunkBytes) {
      this.#chunks[this.#chunks.length - 1] = copyChunks(previous, chunk)
    } else {
      this.#chunks.push(copyChunks(chunk))
    }
    this.#chunkBytes += chunk.length
    this.#reportMemory()

    if (this.#wakeReader !== null) {
      this.#wakeReader()
    } else if (this.#chunkBytes > partLength) {
      this.#stream.pause()
    }
  }

  /** Removes the next request from the buffer and returns it, or returns `null` if it is still incomplete. */
  #shiftMessage(bytesMax: number): Buffer | null {
    if (this.#chunkBytes < prefixBytes) return null

    const firstChunk = this.#chunks[0] as Buffer
    const prefix = firstChunk.length >= prefixBytes ? firstChunk : Buffer.concat(this.#chunks, prefixBytes)
    const end = prefixBytes + parseMessageLength(prefix, bytesMax)

    if (this.#chunkBytes < end) {
      if (end > uploadThresholdBytes) this.#uploads.add(this)
      this.#reportMemory()
      return null
    }
    this.#leaveUploadQueue()

    const buffered = this.#chunks.length === 1 ? firstChunk : Buffer.concat(this.#chunks)
    this.#chunks = buffered.length === end ? [] : [buffered.subarray(end)]
    this.#chunkBytes -= end
    this.#reportMemory()

    return buffered.subarray(prefixBytes, end)
  }

  #discardInput(): void {
    this.#leaveUploadQueue()
    this.#chunks = []
    this.#chunkBytes = 0
  }

  #leaveUploadQueue(): void {
    const wasQueued = this.#uploads.delete(this)
    if (!wasQueued) return

    const [next] = this.#uploads
    if (next !== undefined) next.#wakeReader?.()
  }

  /**
   * Sends the response headers if necessary, and returns `firstPart` with the message's prefix. Returns
   * `null` if the exchange is no longer open.
   */
  #startMessage(firstPart: Uint8Array, messageLength = firstPart.length): Buffer | null {
    if (!this.isOpen) return null

    const stream = this.#stream
    if (!stream.headersSent) {
      stream.respond(responseHeaders, { waitForTrailers: true })
      stream.once('wantTrailers', () => stream.sendTrailers(this.#trailers as OutgoingHttpHeaders))
    }
    return addPrefix(firstPart, messageLength)
  }

  #close(trailers: OutgoingHttpHeaders, lastMessage: Buffer | null): void {
    if (!this.isOpen) return

    this.#trailers = trailers
    this.#notifyClosed()
    this.#discardInput()

    // Closing released any reservation, but the call uses memory until its client has read the status.
    if (this.#overheadBytes === 0) this.#overheadBytes = callOverheadBytes

    // Count at least one byte, so that a client that never reads the status is seen as stalled.
    const stream = this.#stream
    this.#setUnsentBytes(stream.writableLength + (lastMessage?.length ?? 1))
    if (this.isDisposed) return

    if (stream.headersSent) {
      stream.end(lastMessage ?? undefined)
    } else {
      stream.respond({ ...responseHeaders, ...trailers }, { endStream: true })
    }

    // The stream closes only when its input has been read.
    stream.resume()
  }

  #setUnsentBytes(bytes: number): void {
    this.#unsentBytes = bytes
    this.stalledSinceMs = bytes === 0 ? notStalled : performance.now()
    this.#reportMemory()
  }

  #reportMemory(): void {
    // Even a paused upload receives as many bytes as its flow-control window allows.
    const windowBytes = this.#uploads.has(this) ? partLength : 0
    if (!this.isDisposed) {
      this.#memory.set(this, this.#overheadBytes + this.#chunkBytes + this.#unsentBytes + windowBytes)
    }
  }

  #dispose(): void {
    if (this.isDisposed) return

    this.isDisposed = true
    this.#discardInput()
    this.#memory.delete(this)

    this.#wakeReader?.()
    this.#wakeWriter?.()
    this.#notifyClosed()
    for (const cleanUp of this.#cleanups.splice(0)) cleanUp()
  }

  #notifyClosed(): void {
    for (const listener of this.#closeListeners.splice(0)) listener()
  }
}

/** @throws {RpcError} if the message is compressed or longer than `bytesMax` */
function parseMessageLength(prefix: Buffer, bytesMax: number): number {
  if (prefix[0] !== uncompressedFlag) {
    throw new RpcError('unimplemented', 'This node accepts no compressed requests')
  }

  const length = prefix.readUInt32BE(lengthOffset)
  if (length > bytesMax) {
    throw new RpcError(
      'resourceExhausted',
      `grpc: received message larger than max (${length} vs. ${bytesMax})`,
    )
  }
  return length
}

function addPrefix(firstPart: Uint8Array, messageLength: number): Buffer {
  const prefixed = Buffer.allocUnsafe(prefixBytes + firstPart.length)
  prefixed[0] = uncompressedFlag
  prefixed.writeUInt32BE(messageLength, lengthOffset)
  prefixed.set(firstPart, prefixBytes)
  return prefixed
}

/** Escapes `%` and everything outside printable ASCII, as the `grpc-message` trailer requires. */
function percentEncode(message: string): string {
  return message.replace(/[^ -$&-~]+/g, (unsafe) => Buffer.from(unsafe).toString('hex').replace(/../g, '%$&'))
}

/** Presents an exchange to `AdmittedCall` as the call's peer. */
export class ExchangePeer implements RpcPeer {
  readonly client: Exchange

  constructor(exchange: Exchange) {
    this.client = exchange
  }

  get bytes(): number {
    return this.client.overheadBytes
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

  onReserved(): void {
    this.client.stopCountingOverhead()
  }
}
