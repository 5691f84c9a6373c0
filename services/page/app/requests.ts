// Requests to the nodes. Any node can answer any request. If a node fails, requests and streams move to another.

import { signal } from '@preact/signals'
import { protectNames } from '@quorate/client/base'
import { createParser } from 'eventsource-parser'

export interface RequestOptions {
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  /** Text, or an object that is sent as JSON. */
  readonly body?: string | object
  readonly signal?: AbortSignal
}

/** A request has failed. `status` is 0 if no node answered. */
export class RequestError extends Error {
  readonly status: number
  readonly code: string

  constructor(status: number, code: string, message: string) {
    super(message)
    this.status = status
    this.code = code
  }

  /** True if the same request can succeed later. */
  get isTemporary(): boolean {
    return isTemporary(this.status)
  }
}

/** A listener of server-sent events. */
export interface Follower {
  /** Called when the stream starts, and each time it restarts. Events can be lost at a restart. */
  open?(): void
  event(name: string, data: never): void
  /** Called if the nodes refuse the stream for good. The stream is then not restarted. */
  refused?(error: RequestError): void
}

interface NodesOptions {
  readonly fetch?: typeof fetch
  readonly token?: string | null
  /** Time limit for the beginning of an answer, and then for each further part of it. */
  readonly answerMs?: number
  /**
   * First pause before a stream is restarted. Each further pause is twice as long, up to `pauseMsMax`. After a stream
   * that lasted longer than `pauseMsMax`, the pauses begin again with this value.
   */
  readonly pauseMs?: number
}

export class Nodes {
  /** Base URL of the node in use. */
  readonly url
  /** Access token of the user. */
  readonly token
  #others: readonly string[] = []
  #streams = new AbortController()
  readonly #options: Required<Omit<NodesOptions, 'token'>>

  constructor(url: string, { token = null, ...options }: NodesOptions = {}) {
    this.url = signal(url)
    this.token = signal(token)
    const request: typeof fetch = (input, init) => fetch(input, init)
    this.#options = { fetch: request, answerMs: 5_000, pauseMs: 500, ...options }
  }

  /** Sets the nodes to try, in this order, when the node in use fails. */
  know(urls: readonly string[]): void {
    this.#others = urls
  }

  /** Sends all further requests to this node, and restarts all streams there. */
  use(url: string): void {
    if (url === this.url.peek()) return
    this.url.value = url
    this.#restartStreams()
  }

  /** Sends this token with all further requests, and restarts all streams with it. */
  authenticate(token: string): void {
    this.token.value = token
    this.#restartStreams()
  }

  #restartStreams(): void {
    this.#streams.abort()
    this.#streams = new AbortController()
  }

  /**
   * Returns the answer as JSON, or `undefined` if it is empty.
   *
   * @throws {RequestError} the request was refused, or no node answered
   */
  async ask<T>(path: string, options: RequestOptions = {}): Promise<T> {
    const answer = await this.#answer(path, options, whole)
    const text = await answer.text()
    if (answer.ok) return (text === '' ? undefined : JSON.parse(text)) as T
    throw refusal(answer.status, text)
  }

  /**
   * Sends the events of a stream to `follower`, from whichever node answers. Returns a function that ends the stream.
   *
   * @param silenceMs how long the stream may send nothing. Every node sends something at least every 5 s
   */
  follow(path: string, follower: Follower, silenceMs = 12_000): () => void {
    const end = new AbortController()
    void this.#follow(path, follower, silenceMs, end.signal)
    return () => end.abort()
  }

  /**
   * Asks one node after the other until one can serve the request. Later requests go to that node, too.
   *
   * @param receive waits for the whole answer, or only for its start. If it fails, the node counts as unavailable
   */
  async #answer(path: string, options: RequestOptions, receive: Receive): Promise<Response> {
    const first = this.url.peek()
    let unavailable: Response | undefined
    for (const url of [first, ...this.#others.filter((other) => other !== first)]) {
      const answer = await this.#attempt(url, path, options, receive)
      if (answer !== null && !isUnavailable(answer)) {
        // Meanwhile, another request may have moved the page to another node.
        if (this.url.peek() === first) this.use(url)
        return answer
      }
      // After 503, the command was certainly not applied. After other failures, a repetition could apply it twice.
      if (options.method !== undefined && answer?.status !== 503) throw lost(answer)
      unavailable ??= answer ?? undefined
    }
    if (unavailable === undefined) throw new RequestError(0, 'no-answer', 'No node answers.')
    return unavailable
  }

  /** Returns `null` if the node does not answer. */
  async #attempt(
    url: string,
    path: string,
    { signal, body, ...options }: RequestOptions,
    receive: Receive,
  ): Promise<Response | null> {
    const token = this.token.peek()
    const headers = {
      ...(typeof body === 'object' && { 'content-type': 'application/json' }),
      ...options.headers,
      ...(token !== null && { authorization: `Bearer ${token}` }),
    }
    const late = new AbortController()
    let timer: ReturnType<typeof setTimeout> | undefined
    const wait = (): void => {
      clearTimeout(timer)
      timer = setTimeout(() => late.abort(), this.#options.answerMs)
    }
    wait()
    const signals = signal === undefined ? [late.signal] : [late.signal, signal]
    try {
      const answer = await this.#options.fetch(new URL(protectNames(path), url), {
        ...options,
        ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
        headers,
        cache: 'no-store',
        signal: AbortSignal.any(signals),
      })
      return await receive(answer, wait)
    } catch {
      signal?.throwIfAborted()
      return null
    } finally {
      clearTimeout(timer)
    }
  }

  async #follow(path: string, follower: Follower, silenceMs: number, end: AbortSignal): Promise<void> {
    let pauseMs = this.#options.pauseMs
    while (!end.aborted) {
      const stream = AbortSignal.any([end, this.#streams.signal])
      // If no stream starts, the pauses continue to grow, however long the nodes take to answer.
      let startMs = Number.POSITIVE_INFINITY
      try {
        const answer = await this.#answer(path, { signal: stream }, async (begun) => begun)
        if (answer.ok) {
          startMs = performance.now()
          await this.#read(answer, follower, silenceMs, stream)
        } else if (!isTemporary(answer.status)) {
          follower.refused?.(refusal(answer.status, await answer.text()))
          return
        }
      } catch {
        // The connection has ended, or the page has moved to another node. The loop restarts the stream.
      }
      if (performance.now() - startMs > pauseMsMax) pauseMs = this.#options.pauseMs
      if (!stream.aborted) await new Promise((resolve) => setTimeout(resolve, pauseMs))
      pauseMs = Math.min(2 * pauseMs, pauseMsMax)
    }
  }

  /** Reads a stream until it ends or falls silent. */
  async #read({ body }: Response, follower: Follower, silenceMs: number, stream: AbortSignal): Promise<void> {
    follower.open?.()
    const parser = createParser({
      onEvent({ event = 'message', data }) {
        follower.event(event, JSON.parse(data) as never)
        // This node would report nothing until its majority is back. `#follow` opens a new stream, perhaps at another
        // node.
        if (event === 'no-quorum') cancel()
      },
    })
    const reader = (body as ReadableStream<BufferSource>).pipeThrough(new TextDecoderStream()).getReader()
    let timer: ReturnType<typeof setTimeout> | undefined
    const cancel = (): void => void reader.cancel().catch(() => undefined)
    stream.addEventListener('abort', cancel)
    try {
      for (;;) {
        timer = setTimeout(cancel, silenceMs)
        const { done, value } = await reader.read()
        clearTimeout(timer)
        if (done || stream.aborted) return
        parser.feed(value)
      }
    } finally {
      clearTimeout(timer)
      stream.removeEventListener('abort', cancel)
    }
  }
}

/** @param wait restarts the time limit */
type Receive = (answer: Response, wait: () => void) => Promise<Response>

/** Reads an answer to its end. */
async function whole(answer: Response, wait: () => void): Promise<Response> {
  const parts = new TransformStream({
    transform(part, output) {
      wait()
      output.enqueue(part)
    },
  })
  const text = await new Response(answer.body?.pipeThrough(parts)).text()
  return new Response(text || null, answer)
}

const pauseMsMax = 4_000

const isTemporary = (status: number): boolean => [0, 429, 502, 503, 504].includes(status)

const isUnavailable = ({ status }: Response): boolean => status >= 502 && status <= 504

const lost = (answer: Response | null): RequestError =>
  new RequestError(
    answer?.status ?? 0,
    'unknown',
    'The change may have been made, but no node has confirmed it. Check before you try again.',
  )

function refusal(status: number, text: string): RequestError {
  try {
    const { code, message } = JSON.parse(text).error
    return new RequestError(status, code, message)
  } catch {
    return new RequestError(status, 'bad-answer', `The node answered ${status}: ${text.slice(0, 200)}`)
  }
}
