// A client for tests of the store. It sends requests to the nodes over HTTP, as any client does.

import type { KeyChange, KeyPage } from '@quorate/client'
import { waitUntil } from './wait-until.ts'

/** Fields that a response of the store may have. */
interface Body {
  readonly revision?: number
  readonly value?: string
  readonly result?: KeyPage
  readonly error?: { readonly code: string; readonly message: string }
}

type Health = 'healthy' | 'unhealthy'

const timeoutMs = 60_000

interface RequestOptions {
  /** The request body. */
  readonly value?: string

  readonly headers?: Readonly<Record<string, string>>
}

/** Returns the request options that send `input` as a JSON body. */
export const asJson = (input: object): Required<RequestOptions> => ({
  value: JSON.stringify(input),
  headers: { 'content-type': 'application/json' },
})

export class Visitor {
  readonly #group: { url(node: number): string }

  constructor(group: { url(node: number): string }) {
    this.#group = group
  }

  /** Sends a request, such as `GET /keys/a`. */
  async ask(node: number, request: string, { value, headers = {} }: RequestOptions = {}) {
    const [method = '', path = ''] = request.split(' ')
    const response = await this.#fetch(node, path, { method, headers, body: value ?? null })
    return { status: response.status, body: (await response.json()) as Body }
  }

  /** Yields the keys with `prefix` and then their changes, as a client of the node receives them. */
  watch(node: number, prefix: string): AsyncGenerator<WatchedChange, void, void> {
    return changes(this.#group.url(node), { prefix }, new AbortController().signal)
  }

  /** Waits until all of `nodes` are part of a majority. */
  untilHealthy(nodes: readonly number[]): Promise<void> {
    return this.#waitForHealth(nodes, 'healthy')
  }

  /** Waits until `node` has no majority. */
  untilUnhealthy(node: number): Promise<void> {
    return this.#waitForHealth([node], 'unhealthy')
  }

  async #waitForHealth(nodes: readonly number[], expected: Health): Promise<void> {
    for (const node of nodes) {
      await waitUntil(
        async () => (await this.#readHealth(node)) === expected,
        () => this.#describeTimeout(node, expected),
      )
    }
  }

  #fetch(node: number, path: string, init: RequestInit = {}): Promise<Response> {
    return fetch(`${this.#group.url(node)}${path}`, { ...init, signal: AbortSignal.timeout(timeoutMs) })
  }

  /** Returns `undefined` if the node does not respond, for example while it starts. */
  async #readHealth(node: number): Promise<Health | undefined> {
    return this.#fetch(node, '/healthz').then(
      ({ ok }): Health => (ok ? 'healthy' : 'unhealthy'),
      () => undefined,
    )
  }

  async #describeTimeout(node: number, expected: Health): Promise<string> {
    const status = await this.#fetch(node, '/queries/admin/status').then(
      (response) => response.text(),
      (error: Error) => `no response (${(error.cause as Error | undefined)?.message ?? error.message})`,
    )
    return `Node ${node} did not become ${expected}: ${status}`
  }
}

/** A change from the `changes` watch, or the event `no-quorum`. */
export interface WatchedChange {
  readonly change: string
  readonly data: {
    readonly key?: string
    readonly value?: string
    readonly revision?: number
  }
}

/** Follows the `changes` watch at the node with this URL. Disconnects when the reader stops. */
export async function* changes(
  url: string,
  input: object,
  signal: AbortSignal,
): AsyncGenerator<WatchedChange, void, void> {
  const { value, headers } = asJson(input)
  const { body } = await fetch(`${url}/watches/store/changes`, {
    method: 'POST',
    headers,
    body: value,
    signal,
  })
  if (body === null) throw new Error(`${url} did not return a stream`)

  // Server-sent events are separated by blank lines, and a chunk may stop in the middle of an event.
  let incomplete = ''
  for await (const chunk of body.pipeThrough(new TextDecoderStream())) {
    const blocks = (incomplete + chunk).split('\n\n')
    incomplete = blocks.pop() ?? ''
    yield* blocks.flatMap(parseEvent)
  }
}

function parseEvent(block: string): WatchedChange[] {
  const [, event, json = ''] = /^event: (.*)\ndata: (.*)$/.exec(block) ?? []
  if (event === undefined) return []
  if (event !== 'item') return [{ change: event, data: {} }]

  const keyChanges = JSON.parse(json) as KeyChange[]
  return keyChanges.map(({ type, ...data }) => ({ change: type, data }))
}
