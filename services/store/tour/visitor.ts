// The client of the tour. It sends requests to the nodes over HTTP, as any client does, and reports the answers.

import { setTimeout as sleep } from 'node:timers/promises'
import type { GroupEvent, KeyChange } from '@quorate/client'
import type { Body, Exchange, Tell } from './narrator.ts'
import type { Stage } from './tour.ts'

const patienceMs = 60_000
const pollMs = 20

export interface Question {
  readonly value?: string
  readonly headers?: Readonly<Record<string, string>>
}

/** Returns the question that sends the input of an operation. */
export const asJson = (input: object): Required<Question> => ({
  value: JSON.stringify(input),
  headers: { 'content-type': 'application/json' },
})

export class Visitor<Own extends Pick<Stage, 'url'> = Stage> {
  readonly stage: Own
  readonly tell: Tell
  readonly #signal: AbortSignal

  constructor(stage: Own, tell: Tell, signal: AbortSignal) {
    this.stage = stage
    this.tell = tell
    this.#signal = signal
  }

  chapter(title: string): void {
    this.tell({ event: 'chapter', title })
  }

  note(text: string): void {
    this.tell({ event: 'note', text })
  }

  /** Sends a request, such as `GET /keys/a`, and reports it with its answer. */
  async ask(node: number, request: string, question: Question = {}): Promise<Exchange> {
    const exchange = await this.askQuietly(node, request, question)
    this.tell(exchange)
    return exchange
  }

  async askQuietly(node: number, request: string, { value, headers = {} }: Question = {}): Promise<Exchange> {
    const [method = '', path = ''] = request.split(' ')
    const response = await this.#fetch(node, path, { method, headers, body: value ?? null })
    const body = (await response.json()) as Body
    return {
      event: 'request',
      node,
      method,
      path,
      headers,
      value: value ?? null,
      status: response.status,
      body,
    }
  }

  /** Yields the keys with `prefix` and then their changes, as a client of the node receives them. */
  watch(node: number, prefix: string): AsyncGenerator<Change, void, void> {
    return changes(this.stage.url(node), { prefix }, this.#signal)
  }

  async readTimeline(node: number): Promise<GroupEvent[]> {
    return (await (await this.#fetch(node, '/timeline')).json()) as GroupEvent[]
  }

  /**
   * Waits until a node has recorded a new event of the last of these kinds. Reports its new events of all of them.
   *
   * @param earlier the node's timeline before
   */
  async tellEvents(node: number, earlier: readonly GroupEvent[], ...kinds: readonly string[]): Promise<void> {
    const lastId = earlier.at(-1)?.id ?? 0
    for (
      const endMs = performance.now() + patienceMs;
      ;
      await sleep(pollMs, undefined, { signal: this.#signal })
    ) {
      const events = (await this.readTimeline(node)).filter(
        ({ id, kind }) => id > lastId && kinds.includes(kind),
      )
      if (events.some(({ kind }) => kind === kinds.at(-1))) {
        for (const { kind, message } of events) this.tell({ event: 'timeline', node, kind, message })
        return
      }
      if (performance.now() > endMs)
        throw new Error(`Node ${node} has recorded no event of the kind ${kinds.at(-1)}`)
    }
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
    const endMs = performance.now() + patienceMs
    for (const node of nodes) {
      while ((await this.#isHealthy(node)) !== healthy) {
        if (performance.now() > endMs) throw await this.#timeoutError(node, healthy)
        await sleep(pollMs, undefined, { signal: this.#signal })
      }
    }
  }

  #fetch(node: number, path: string, init: RequestInit = {}): Promise<Response> {
    const signal = AbortSignal.any([this.#signal, AbortSignal.timeout(patienceMs)])
    return fetch(`${this.stage.url(node)}${path}`, { ...init, signal })
  }

  /** Returns `undefined` if the node does not answer, for example while it starts. */
  async #isHealthy(node: number): Promise<boolean | undefined> {
    return this.#fetch(node, '/healthz').then(
      ({ ok }) => ok,
      () => undefined,
    )
  }

  async #timeoutError(node: number, healthy: boolean): Promise<Error> {
    const found = await this.#fetch(node, '/status').then(
      (response) => response.text(),
      (error: Error) => `no answer (${(error.cause as Error | undefined)?.message ?? error.message})`,
    )
    const expected = healthy ? 'healthy' : 'unhealthy'
    return new Error(`Node ${node} did not become ${expected} within ${patienceMs} ms: ${found}`)
  }
}

/** A change from the watch `changes`, or the event `no-quorum`. */
export interface Change {
  readonly change: string
  readonly data: {
    readonly key?: string
    readonly value?: string
    readonly version?: number
    readonly revision?: number
  }
}

/** Follows the watch `changes` at the node with this URL. Disconnects when the reader stops. */
export async function* changes(
  url: string,
  input: object,
  signal: AbortSignal,
): AsyncGenerator<Change, void, void> {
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

function parse(block: string): Change[] {
  const [, event, json = ''] = /^event: (.*)\ndata: (.*)$/.exec(block) ?? []
  if (event !== 'item') return event === undefined ? [] : [{ change: event, data: {} }]
  return (JSON.parse(json) as KeyChange[]).map(({ type, ...data }) => ({ change: type, data }))
}
