// The nodes that the sweeps talk to, and what their routes receive.

import { subscribe } from 'node:diagnostics_channel'
import { JobClient, LockClient, StoreClient } from '@quorate/client'
import { hasNginx, Nginx } from '@quorate/test-support/nginx'
import { observeInputs } from '@quorate/test-support/observe-inputs'
import { waitUntil } from '@quorate/test-support/wait-until'
import { type Nodes, openNodes, timeouts, token } from '../../services/quorate/src/program.test-support.ts'

/** Returns all strings and numbers in a value, including the keys of its objects. */
const collectLeaves = (value: unknown): unknown[] =>
  typeof value === 'object' && value !== null ? Object.entries(value).flat().flatMap(collectLeaves) : [value]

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
  #names = 0

  private constructor(nodes: Nodes, nginx: Nginx | null) {
    this.nodes = nodes
    this.url = nodes.url(1)
    this.#nginx = nginx
    this.ways = new Map([['directly', this.url], ...(nginx ? [['through nginx', nginx.url] as const] : [])])

    observeInputs((input) => this.received.push(...collectLeaves(input)))

    subscribe('tracing:fastify.request.handler:start', (message) => {
      const { params, query, body, headers } = (message as { request: Record<string, unknown> }).request
      const { 'if-match': tag = '' } = headers as Record<string, string>

      this.received.push(
        ...collectLeaves([params, query]),
        ...(Buffer.isBuffer(body) ? [body, body.toString()] : collectLeaves(body)),
        Number.parseFloat(tag.slice(1)),
      )
    })
  }

  static async open(): Promise<Stage> {
    const nodes = await openNodes()
    // With a path in `proxy_pass`, nginx decodes the path of each request, and simplifies it.
    return new Stage(nodes, hasNginx ? await Nginx.open(`${nodes.url(1)}/`, '/quorate/') : null)
  }

  /** Resolves when a route has received the value, or when the signal has fired. */
  untilReceived(value: unknown, signal: AbortSignal): Promise<void> {
    return waitUntil(() => signal.aborted || this.received.includes(value))
  }

  /** Returns a name that nothing has yet. */
  newName(): string {
    return `sample${++this.#names}`
  }

  async close(): Promise<void> {
    await this.#nginx?.[Symbol.asyncDispose]()
    await this.nodes.close()
  }
}
