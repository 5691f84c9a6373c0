// One call of a batch, in the form that fastify knows: a request and a response of `node:http`. So a call passes the
// same hooks, schemas and handlers as a request of its own. `app.inject` does this too, but costs more than HTTP itself.

import { EventEmitter } from 'node:events'
import { type IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { FastifyRequest } from 'fastify'

export interface Call {
  readonly method: string
  readonly url: string
  readonly headers: Readonly<Record<string, string | undefined>>
  readonly body: Buffer | undefined
}

/** The part of `IncomingMessage` that fastify uses. A real stream would take three more ticks to hand over the body. */
export class CallRequest extends EventEmitter {
  readonly batch: FastifyRequest
  readonly socket: Socket
  readonly method: string
  readonly url: string
  readonly headers: Record<string, string | undefined>
  readonly httpVersionMajor = 1
  readonly httpVersionMinor = 1
  readonly aborted = false
  readonly #body: Buffer | undefined

  constructor(batch: FastifyRequest, { method, url, headers, body }: Call) {
    super()
    this.batch = batch
    this.socket = batch.raw.socket
    this.method = method
    this.url = url
    this.headers = { 'content-length': `${body?.length ?? 0}`, ...headers }
    this.#body = body
  }

  resume(): this {
    if (this.#body !== undefined) this.emit('data', this.#body)
    this.emit('end')
    return this
  }
}

/** Returns the batch to which a request belongs; `null` if it has come alone. */
export const findBatch = ({ raw }: FastifyRequest): FastifyRequest | null =>
  raw instanceof CallRequest ? raw.batch : null

/** Hands a status and a body to a function. The headers are dropped. */
export class CallResponse extends ServerResponse {
  readonly #answer: (status: number, body: string) => void
  #body = ''

  constructor(request: CallRequest, answer: (status: number, body: string) => void) {
    super(request as unknown as IncomingMessage)
    this.#answer = answer
  }

  override writeHead(status: number): this {
    this.statusCode = status
    return this
  }

  override write(part: unknown): boolean {
    this.#body += `${part ?? ''}`
    return true
  }

  override end(last?: unknown): this {
    if (this.finished) return this
    this.write(last)
    this.finished = true
    this.emit('finish')
    this.#answer(this.statusCode, this.#body)
    return this
  }
}
