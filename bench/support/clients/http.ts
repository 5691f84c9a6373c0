// A minimal HTTP client for one Quorate node. It uses a keep-alive connection for each request in flight.

import { Agent, request } from 'node:http'
import { text } from 'node:stream/consumers'

export interface HttpResponse {
  readonly status: number
  readonly body: string
}

export class HttpClient {
  readonly host: string
  readonly port: number

  /** Keeps all idle connections open, where Node.js would keep only 256 by default. */
  readonly #agent = new Agent({ keepAlive: true, maxFreeSockets: Number.POSITIVE_INFINITY })

  constructor(url: string) {
    const { hostname, port } = new URL(url)
    this.host = hostname
    this.port = Number(port)
  }

  async send(method: string, path: string, json = ''): Promise<HttpResponse> {
    const headers =
      json === '' ? {} : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(json) }
    const options = { host: this.host, port: this.port, agent: this.#agent, method, path, headers }

    return new Promise((resolve, reject) => {
      const outgoing = request(options, (response) => {
        const status = response.statusCode ?? 0
        text(response).then((body) => resolve({ status, body }), reject)
      })
      outgoing.on('error', reject)
      outgoing.end(json)
    })
  }

  async isReady(): Promise<boolean> {
    const { status } = await this.send('GET', '/readyz')
    return status === 200
  }

  close(): void {
    this.#agent.destroy()
  }
}

export function assertOk({ status, body }: HttpResponse): void {
  if (status !== 200) throw new Error(`The response is ${status}: ${body}`)
}
