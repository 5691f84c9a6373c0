// A minimal gRPC client for the etcd API. It exposes its HTTP/2 session and streams, and reads only on
// demand, so that tests can play a client that misbehaves.

import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type OutgoingHttpHeaders,
} from 'node:http2'
import type { Method, Type } from 'protobufjs'
import { readEtcdProtocol } from './protocol.ts'

// biome-ignore lint/suspicious/noExplicitAny: messages have many shapes.
export type Message = any

/** Each gRPC message starts with a compression flag of one byte, followed by its length in four bytes. */
const header = { bytes: 5, lengthOffset: 1 }

/** A single gRPC call, either unary or streaming. */
export class Call {
  readonly stream: ClientHttp2Stream
  readonly #method: Method
  readonly #chunks: AsyncIterator<Buffer>
  #buffered: Buffer = Buffer.alloc(0)

  /**
   * Why the stream closed: the server's status message, `ended` for a status without one, or `reset` if no
   * status arrived.
   */
  #closeReason = 'reset'

  constructor(session: ClientHttp2Session, name: string, metadata: OutgoingHttpHeaders) {
    const [service = '', method = ''] = name.split('/')
    const definition = readEtcdProtocol().lookupService(service)
    this.#method = definition.methods[method] as Method

    // In protobufjs, a full name starts with a dot.
    const path = `/${definition.fullName.slice(1)}/${method}`
    this.stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      ...metadata,
    })

    // The status normally arrives in the trailers, but is in the headers of a response without messages.
    const recordStatus = (headers: OutgoingHttpHeaders): void => {
      if (!('grpc-status' in headers)) return
      this.#closeReason = decodeURIComponent(`${headers['grpc-message'] ?? 'ended'}`)
    }
    this.stream.on('response', recordStatus).on('trailers', recordStatus)
    this.#chunks = this.stream.on('error', () => {})[Symbol.asyncIterator]()
  }

  /** Sends a request, whose byte fields may be Buffers or base64 strings. */
  send(request: object): this {
    const type = this.#method.resolvedRequestType as Type
    const bytes = type.encode(type.fromObject(request)).finish()
    const prefix = Buffer.alloc(header.bytes)
    prefix.writeUInt32BE(bytes.length, header.lengthOffset)

    this.stream.write(Buffer.concat([prefix, bytes]))
    if (!this.#method.requestStream) this.stream.end()
    return this
  }

  /** Returns the next response, or `{ error }` once the stream is closed. Nothing is read between calls. */
  async next(): Promise<Message> {
    const hasHeader = await this.#fill(header.bytes)
    if (!hasHeader) return { error: this.#closeReason }

    const end = header.bytes + this.#buffered.readUInt32BE(header.lengthOffset)
    const hasMessage = await this.#fill(end)
    if (!hasMessage) return { error: this.#closeReason }

    const type = this.#method.resolvedResponseType as Type
    const message = type.decode(this.#buffered.subarray(header.bytes, end))
    this.#buffered = this.#buffered.subarray(end)
    return type.toObject(message, { longs: Number })
  }

  /** Reads until `wanted` bytes are buffered. Returns false if the stream closes first. */
  async #fill(wanted: number): Promise<boolean> {
    const chunks = [this.#buffered]
    let length = this.#buffered.length

    while (length < wanted) {
      const { done, value } = await this.#chunks.next().catch(() => ({ done: true, value: null }) as const)
      if (done) return false

      chunks.push(value)
      length += value.length
    }

    this.#buffered = Buffer.concat(chunks)
    return true
  }
}

export class GrpcClient implements Disposable {
  readonly session: ClientHttp2Session
  readonly #metadata: OutgoingHttpHeaders

  constructor(url: string, metadata: OutgoingHttpHeaders = {}) {
    this.session = connect(url, { maxSessionMemory: 1_000 }).on('error', () => {})
    this.#metadata = metadata
  }

  /** Starts a call to a method such as `KV/Put`. */
  open(method: string): Call {
    return new Call(this.session, method, this.#metadata)
  }

  /** Sends one request, and returns the first response. */
  ask(method: string, request: object = {}): Promise<Message> {
    return this.open(method).send(request).next()
  }

  [Symbol.dispose](): void {
    this.session.destroy()
  }
}
