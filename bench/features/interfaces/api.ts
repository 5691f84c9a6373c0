// Calls the operations of Quorate's services by their paths, such as `queries/store/get`, either over plain
// HTTP or through the layer on which all our clients are built.

import { once } from 'node:events'
import { Agent, type IncomingMessage, request } from 'node:http'
import { buffer, json, text } from 'node:stream/consumers'
import type { ClientOptions } from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { ServiceCalls } from '@quorate/client/internal'
import { createParser } from 'eventsource-parser'

// biome-ignore lint/suspicious/noExplicitAny: the benchmark reads any field of a response.
export type Json = any

export interface Api {
  /** Returns the result of a command or a query. */
  call(path: string, input?: unknown): Promise<Json>

  /** Yields the values of a watch. Leaving the loop closes it. */
  watch(path: string, input?: unknown): AsyncGenerator<Json>
}

/** The events of a watch that carry a value. */
const valueEvents = ['item', 'change', 'value', 'event']

export class HttpApi implements Api {
  readonly #port: number
  readonly #headers: Readonly<Record<string, string>>
  readonly #agent = new Agent({ keepAlive: true })

  constructor(port: number, token: string) {
    this.#port = port
    this.#headers = { authorization: `Bearer ${token}` }
  }

  async call(path: string, input?: unknown): Promise<Json> {
    const { result }: Json = await json(await this.#open('POST', path, JSON.stringify(input)))
    return result
  }

  /** Calls any route, and returns the response's body. */
  async send(method: string, path: string, body?: string | Uint8Array): Promise<Buffer> {
    return buffer(await this.#open(method, path, body))
  }

  async *watch(path: string, input?: unknown): AsyncGenerator<Json> {
    yield* await this.startWatch('POST', path, input)
  }

  /** Like `watch`, but resolves once the stream has started. */
  async startWatch(method: string, path: string, input?: unknown): Promise<AsyncGenerator<Json>> {
    return readValues(await this.#open(method, path, JSON.stringify(input)))
  }

  async #open(method: string, path: string, body: string | Uint8Array | undefined): Promise<IncomingMessage> {
    const headers =
      body === undefined ? this.#headers : { ...this.#headers, 'content-type': 'application/json' }
    const options = {
      host: '127.0.0.1',
      port: this.#port,
      agent: this.#agent,
      method,
      path: `/${path}`,
      headers,
    }
    const [response] = (await once(request(options).end(body), 'response')) as [IncomingMessage]

    const status = response.statusCode as number
    if (status < 300) return response

    throw new Error(`The response to ${method} /${path} is ${status}: ${await text(response)}`)
  }
}

async function* readValues(response: IncomingMessage): AsyncGenerator<Json> {
  const values: Json[] = []
  const parser = createParser({
    onEvent({ event = '', data }) {
      if (valueEvents.includes(event)) values.push(JSON.parse(data))
    },
  })

  for await (const chunk of response.setEncoding('utf8')) {
    parser.feed(chunk)
    yield* values.splice(0)
  }
}

export class ClientApi implements Api {
  readonly #calls: ServiceCalls

  constructor({ urls, ...options }: ClientOptions) {
    this.#calls = new ServiceCalls(new Nodes(urls, options))
  }

  call(path: string, input?: unknown): Promise<Json> {
    const name = dropKind(path)
    return path.startsWith('commands/') ? this.#calls.submit(name, input) : this.#calls.query(name, input)
  }

  async *watch(path: string, input?: unknown): AsyncGenerator<Json> {
    for await (const { value } of this.#calls.stream(dropKind(path), () => input)) yield value
  }
}

const dropKind = (path: string): string => path.slice(path.indexOf('/') + 1)

/** Reads all pages of a list, and returns the number of their items. */
export async function countPages(api: Api, path: string, input: object): Promise<number> {
  let count = 0
  let cursor: string | undefined

  do {
    const page = await api.call(path, { ...input, limit: 1_000, cursor })
    count += page.items.length
    cursor = page.cursor ?? undefined
  } while (cursor !== undefined)
  return count
}
