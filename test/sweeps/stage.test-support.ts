// The setup for the sweeps that send unusual values to every route: three nodes, with nginx in front of node
// 1 if it is installed. The stage records the values that reach the handlers, so that a test can check that
// they arrived intact.

import { subscribe } from 'node:diagnostics_channel'
import { JobClient, LockClient, StoreClient } from '@quorate/client'
import { hasNginx, Nginx } from '@quorate/test-support/nginx'
import { observeInputs } from '@quorate/test-support/observe-inputs'
import { waitUntil } from '@quorate/test-support/wait-until'
import { type Nodes, openNodes, timeouts, token } from '../../services/quorate/src/program.test-support.ts'

/** Returns all strings and numbers in a value, including the keys of its objects. */
function collectLeaves(value: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return [value]
  return Object.entries(value).flat().flatMap(collectLeaves)
}

/** Returns the values in a Fastify request's path, query, body and `If-Match` header. */
function collectRequestValues({ params, query, body, headers }: Record<string, unknown>): unknown[] {
  const bodyValues = Buffer.isBuffer(body) ? [body, body.toString()] : collectLeaves(body)

  // An entity tag is a number in double quotes.
  const { 'if-match': entityTag = '' } = headers as Record<string, string>
  const tagNumber = Number.parseFloat(entityTag.slice(1))

  return [...collectLeaves([params, query]), ...bodyValues, tagNumber]
}

/** A client for each built-in service, all with the operator's token. */
export class Clients implements AsyncDisposable {
  readonly options
  readonly store: StoreClient
  readonly locks: LockClient
  readonly jobs: JobClient

  constructor(...urls: string[]) {
    this.options = { urls, token, ...timeouts }
    this.store = new StoreClient(this.options)
    this.locks = new LockClient(this.options)
    this.jobs = new JobClient(this.options)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.store, this.locks, this.jobs].map((client) => client.close()))
  }
}

export class Stage {
  readonly nodes: Nodes

  /** URL of node 1. */
  readonly url: string

  /** The URLs of node 1, directly and through nginx, keyed by a description. */
  readonly ways: ReadonlyMap<string, string>

  /** Strings and numbers that operations and other routes have received. Empty it before a request. */
  readonly received: unknown[] = []

  readonly #nginx: Nginx | null
  #nameCount = 0

  private constructor(nodes: Nodes, nginx: Nginx | null) {
    this.nodes = nodes
    this.url = nodes.url(1)
    this.#nginx = nginx

    const urls = new Map([['directly', this.url]])
    if (nginx !== null) urls.set('through nginx', nginx.url)
    this.ways = urls

    observeInputs((input) => this.received.push(...collectLeaves(input)))
    subscribe('tracing:fastify.request.handler:start', (message) => {
      const { request } = message as { request: Record<string, unknown> }
      this.received.push(...collectRequestValues(request))
    })
  }

  static async open(): Promise<Stage> {
    const nodes = await openNodes()

    // With a path in `proxy_pass`, nginx decodes and normalizes the path of each request.
    const nginx = hasNginx ? await Nginx.open(`${nodes.url(1)}/`, '/quorate/') : null
    return new Stage(nodes, nginx)
  }

  /** Resolves when a route has received the value, or when the signal has fired. */
  untilReceived(value: unknown, signal: AbortSignal): Promise<void> {
    return waitUntil(() => signal.aborted || this.received.includes(value))
  }

  /** Returns a name that has not been used before. */
  newName(): string {
    this.#nameCount += 1
    return `sample${this.#nameCount}`
  }

  async close(): Promise<void> {
    await this.#nginx?.[Symbol.asyncDispose]()
    await this.nodes.close()
  }
}
