// An HTTP client with keep-alive connections, one for each request in flight.

import { Agent, request } from 'node:http'
import { text } from 'node:stream/consumers'

export interface HttpResponse {
  readonly status: number
  readonly body: string
}

export class HttpClient {
  /** Keeps all idle connections. By default, Node.js keeps only 256. */
  readonly #agent = new Agent({ keepAlive: true, noDelay: true, maxFreeSockets: Number.POSITIVE_INFINITY })
  readonly #host: string
  readonly #port: number

  constructor(host: string, port: number) {
    this.#host = host
    this.#port = port
  }

  async ask(method: string, path: string, body = '', type = 'application/json'): Promise<HttpResponse> {
    const host = this.#host
    const port = this.#port
    const agent = this.#agent
    const headers = body === '' ? {} : { 'content-type': type, 'content-length': Buffer.byteLength(body) }
    return new Promise((resolve, reject) => {
      request({ host, port, agent, method, path, headers }, (response) => {
        text(response).then((body) => resolve({ status: response.statusCode ?? 0, body }), reject)
      })
        .on('error', reject)
        .end(body)
    })
  }

  close(): void {
    this.#agent.destroy()
  }
}

/**
 * Returns the body of an answer.
 *
 * @throws {Error} the status is not one of `wanted`
 */
export function expect({ status, body }: HttpResponse, ...wanted: readonly number[]): string {
  if (wanted.includes(status)) return body
  throw new Error(`The response is ${status}: ${body}`)
}
