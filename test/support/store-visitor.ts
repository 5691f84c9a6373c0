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

const timeoutMs = 60_000

interface Question {
  readonly value?: string
  readonly headers?: Readonly<Record<string, string>>
}

/** Returns the question that sends the input of an operation. */
export const asJson = (input: object): Required<Question> => ({
  value: JSON.stringify(input),
  headers: { 'content-type': 'application/json' },
})

export class Visitor {
  readonly #group: { url(node: number): string }

  constructor(group: { url(node: number): string }) {
    this.#group = group
  }

  /** Sends a request, such as `GET /keys/a`. */
  async ask(node: number, request: string, { value, headers = {} }: Question = {}) {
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
    return this.#until(nodes, true)
  }

  /** Waits until `node` has no majority. */
  untilUnhealthy(node: number): Promise<void> {
    return this.#until([node], false)
  }

  async #until(nodes: readonly number[], healthy: boolean): Promise<void> {
    for (const node of nodes) {
      await waitUntil(
        async () => (await this.#isHealthy(node)) === healthy,
        () => this.#describe(node, healthy),
      )
    }
  }

  #fetch(node: number, path: string, init: RequestInit = {}): Promise<Response> {
    return fetch(`${this.#group.url(node)}${path}`, { ...init, signal: AbortSignal.timeout(timeoutMs) })
  }

  /** Returns `undefined` if the node does not answer, for example while it starts. */
  async #isHealthy(node: number): Promise<boolean | undefined> {
    return this.#fetch(node, '/healthz').then(
      ({ ok }) => ok,
      () => undefined,
    )
  }

  async #describe(node: number, healthy: boolean): Promise<string> {
    const found = await this.#fetch(node, '/queries/admin/status').then(
      (response) => response.text(),
      (error: Error) => `no answer (${(error.cause as Error | undefined)?.message ?? error.message})`,
    )
    const expected = healthy ? 'healthy' : 'unhealthy'
    return `Node ${node} did not become ${expected}: ${found}`
  }
}

/** A change from the watch `changes`, or the event `no-quorum`. */
export interface WatchedChange {
  readonly change: string
  readonly data: {
    readonly key?: string
    readonly value?: string
    readonly revision?: number
  }
}

/** Follows the watch `changes` at the node with this URL. Disconnects when the reader stops. */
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
  let text = ''
  for await (const part of body.pipeThrough(new TextDecoderStream())) {
    const blocks = (text + part).split('\n\n')
    text = blocks.pop() ?? ''
    yield* blocks.flatMap(parse)
  }
}

function parse(block: string): WatchedChange[] {
  const [, event, json = ''] = /^event: (.*)\ndata: (.*)$/.exec(block) ?? []
  if (event !== 'item') return event === undefined ? [] : [{ change: event, data: {} }]
  return (JSON.parse(json) as KeyChange[]).map(({ type, ...data }) => ({ change: type, data }))
}
