// A minimal gRPC client, which also lets tests misbehave.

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

export class Call {
  readonly stream: ClientHttp2Stream
  readonly #method: Method
  readonly #chunks: AsyncIterator<Buffer>
  #bytes: Buffer = Buffer.alloc(0)
  #error = 'reset'

  constructor(session: ClientHttp2Session, name: string, metadata: OutgoingHttpHeaders) {
    const [service = '', method = ''] = name.split('/')
    const definition = readEtcdProtocol().lookupService(service)
    this.#method = definition.methods[method] as Method

    const path = `/${definition.fullName.slice(1)}/${method}`
    this.stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      ...metadata,
    })

    const recordStatus = (headers: OutgoingHttpHeaders): void => {
      if ('grpc-status' in headers) this.#error = decodeURIComponent(`${headers['grpc-message'] ?? 'ended'}`)
    }
    this.stream.on('response', recordStatus).on('trailers', recordStatus)
    this.#chunks = this.stream.on('error', () => {})[Symbol.asyncIterator]()
  }

  /** @param request its byte fields are Buffers or base64 strings */
  send(request: object): this {
    const type = this.#method.resolvedRequestType as Type
    const bytes = type.encode(type.fromObject(request)).finish()
    const header = Buffer.alloc(5)
    header.writeUInt32BE(bytes.length, 1)

    this.stream.write(Buffer.concat([header, bytes]))
    if (!this.#method.requestStream) this.stream.end()
    return this
  }

  /** Returns the next response, or `{ error }` once the stream is closed. Nothing is read between calls. */
  async next(): Promise<Message> {
    if (!(await this.#fill(5)) || !(await this.#fill(5 + this.#bytes.readUInt32BE(1)))) {
      return { error: this.#error }
    }

    const type = this.#method.resolvedResponseType as Type
    const end = 5 + this.#bytes.readUInt32BE(1)
    const message = type.decode(this.#bytes.subarray(5, end))
    this.#bytes = this.#bytes.subarray(end)
    return type.toObject(message, { longs: Number })
  }

  /** Reads until `wanted` bytes are buffered. Returns false if the stream closes first. */
  async #fill(wanted: number): Promise<boolean> {
    const chunks = [this.#bytes]

    for (let length = this.#bytes.length; length < wanted; ) {
      const { done, value } = await this.#chunks.next().catch(() => ({ done: true, value: null }) as const)
      if (done) return false
      chunks.push(value)
      length += value.length
    }

    this.#bytes = Buffer.concat(chunks)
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

  /** @param method such as `KV/Put` */
  open(method: string): Call {
    return new Call(this.session, method, this.#metadata)
  }

  ask(method: string, request: object = {}): Promise<Message> {
    return this.open(method).send(request).next()
  }

  [Symbol.dispose](): void {
    this.session.destroy()
  }
}
