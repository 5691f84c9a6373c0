// The page's requests and streams. Each of them starts at the node in use, and `@quorate/client` continues it at the
// other nodes if that one fails.

import { signal } from '@preact/signals'
import { ServiceError } from '@quorate/client'
import { askMajority, askOnce, follow, Nodes, pause, type Request, resultOf } from '@quorate/client/base'

/** The default method is GET, and POST for an operation. */
export interface RequestOptions extends Partial<Pick<Request, 'method' | 'headers' | 'body'>> {
  readonly signal?: AbortSignal
  /** URL of the only node that may receive the request. Default: the request fails over. */
  readonly only?: string
}

/** A listener of server-sent events. */
export interface Follower {
  /** Called when the stream starts, and each time it restarts. Events can be lost at a restart. */
  open?(): void
  /** @param url the node that has sent the event */
  event(name: string, data: never, url: string): void
  /** Called if the nodes reject the stream for good. The stream is then not restarted. */
  rejected?(error: ServiceError): void
}

/** Timeout for the start of a response, and then for each further part of it. */
const responseTimeoutMs = 5_000

/** Pause before a request or stream is repeated after a temporary error. */
export const retryMs = 2_000

/** True if the same request can succeed later. */
export const isTemporary = ({ code }: ServiceError): boolean => /^(unavailable$|too-many-)/.test(code)

export class Requests {
  /** Base URL of the node in use. */
  readonly url
  /** Access token of the user. */
  readonly token
  #others: readonly string[] = []
  #streams = new AbortController()
  #isSearching = false

  constructor(url: string, token: string | null) {
    this.url = signal(url)
    this.token = signal(token)
  }

  /** Sets the nodes to try, in this order, when the node in use fails. */
  know(urls: readonly string[]): void {
    const known = this.#urls()
    this.#others = urls
    // A stream moves only between the nodes that were known at its start.
    if (urls.some((url) => !known.includes(url))) this.#restartStreams()
  }

  /** Sends all further requests to this node, and restarts all streams there. */
  use(url: string): void {
    if (url === this.url.peek()) return
    this.url.value = url
    this.#restartStreams()
  }

  /** Switches to another node that is part of a majority, if there is one. */
  async followMajority(): Promise<void> {
    if (this.#isSearching) return
    this.#isSearching = true
    const first = this.url.peek()
    const found = await askMajority(this.#openNodes())
    this.#isSearching = false
    if (found !== null && this.url.peek() === first) this.use(found.node.url)
  }

  /** Sends this token with all further requests, and restarts all streams with it. */
  authenticate(token: string): void {
    this.token.value = token
    this.#restartStreams()
  }

  /**
   * Returns the response as JSON. A read asks each node once at most. A command is repeated for some seconds, and
   * applied only once. Later requests go to the node that has responded.
   *
   * @throws {ServiceError} the request was rejected. `unavailable`: no node could serve it. If a node has said why, its
   * rejection is the `cause`
   */
  async ask<T>(target: string, { signal, only, ...options }: RequestOptions = {}): Promise<T> {
    const first = this.url.peek()
    const request = { ...toRequest(target), ...options }
    const isCommand = request.method !== 'GET' && !target.startsWith('queries/')
    const urls = only === undefined ? this.#urls() : [only]
    const asked = isCommand
      ? askOnce(this.#openNodes({ deadlineMs: responseTimeoutMs }, urls), request, { signal })
      : this.#openNodes({}, urls).ask(() => request, { signal })
    const response = await asked.catch((error) => {
      throw error instanceof ServiceError ? reword(error, isCommand, only) : error
    })
    // Meanwhile, another request may have moved the page to another node.
    if (only === undefined && this.url.peek() === first) this.use(response.node.url)
    return target.includes('#') ? resultOf<{ readonly result: T }>(response).result : resultOf(response)
  }

  /**
   * Sends the events of a stream to `follower`, from whichever node responds. Returns a function that ends the stream.
   *
   * @param silenceMs how long the stream may send nothing. Every node sends something at least every 5 s
   */
  follow(path: string, follower: Follower, silenceMs = 12_000): () => void {
    const end = new AbortController()
    void this.#follow(path, follower, silenceMs, end.signal)
    return () => end.abort()
  }

  async #follow(path: string, follower: Follower, silenceMs: number, end: AbortSignal): Promise<void> {
    const options = { untilMs: Number.POSITIVE_INFINITY, onOpen: () => follower.open?.() }
    while (!end.aborted) {
      const stream = AbortSignal.any([end, this.#streams.signal])
      try {
        const events = follow<never>(this.#openNodes({ silenceMs }), () => toRequest(path), stream, options)
        for await (const { event, data, node } of events) {
          if (stream.aborted) break
          // Followers learn from `open` that they may have missed events.
          if (event !== 'missed') follower.event(event, data, node.url)
        }
      } catch (error) {
        if (stream.aborted) continue
        if (!(error instanceof ServiceError)) throw error
        if (!isTemporary(error)) return follower.rejected?.(error)
        await pause(retryMs, stream)
      }
    }
  }

  #restartStreams(): void {
    this.#streams.abort()
    this.#streams = new AbortController()
  }

  #urls(): string[] {
    return [...new Set([this.url.peek(), ...this.#others])]
  }

  /** In a browser, this costs nothing and needs no `close`: the browser owns the connections. */
  #openNodes(
    options: { readonly silenceMs?: number; readonly deadlineMs?: number } = {},
    urls = this.#urls(),
  ): Nodes {
    return new Nodes(urls, {
      token: this.token.peek() ?? undefined,
      responseTimeoutMs,
      deadlineMs: 0,
      ...options,
    })
  }
}

/** @param target a path, or a target of operations.ts */
function toRequest(target: string): Request {
  const [, path, body] = /^([^#]*)(?:#(.*))?$/s.exec(target) ?? []
  if (body === undefined) return { method: 'GET', path: `/${path}` }
  return { method: 'POST', path: `/${path}`, headers: { 'content-type': 'application/json' }, body }
}

/** Replaces the client's list of what each node did by a sentence for the user. */
function reword(error: ServiceError, isCommand: boolean, only: string | undefined): ServiceError {
  const { code, outcome, cause } = error
  if (code !== 'unavailable' && outcome !== 'unknown') return error
  const silence = only === undefined ? 'No node responds.' : `The node does not respond at ${only}.`
  const rejection = cause instanceof ServiceError ? cause.message : silence
  const doubt = 'The change may have been made, but no node has confirmed it. Check before you try again.'
  return new ServiceError(code, isCommand && outcome === 'unknown' ? doubt : rejection, { outcome, cause })
}
