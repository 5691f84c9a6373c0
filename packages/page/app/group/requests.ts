// The page's requests and streams. Each of them starts at the node in use, and `@quorate/client` continues it
// at the other nodes if that one fails.

import { effect, signal, untracked } from '@preact/signals'
import {
  type JobsOperations,
  type Live,
  type LiveSnapshot,
  type LocksOperations,
  type QueryOptions,
  ServiceError,
  type StoreOperations,
} from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { askMajority, connectAdmin, connectThrough, Node } from '@quorate/client/internal'

const openClients = (nodes: Nodes) => ({
  admin: connectAdmin(nodes),
  jobs: connectThrough<JobsOperations>(nodes, 'jobs'),
  locks: connectThrough<LocksOperations>(nodes, 'locks'),
  store: connectThrough<StoreOperations>(nodes, 'store'),
  /** For a user's service, whose types the page cannot know. */
  nodes,
})

/** Each call gets new clients, because the node in use, the other nodes and the token can all change. */
type Clients = ReturnType<typeof openClients>

/** Makes one call, as in `({ jobs }) => jobs.submit.run({ job })`. */
export type Call<Result> = (clients: Clients) => Promise<Result>

/** Selects a query, as in `({ jobs }) => jobs.query.get`. */
export type Query<Input, Result> = (
  clients: Clients,
) => (input: Input, options: QueryOptions) => Promise<Result>

/** Selects a live value, as in `({ jobs }) => jobs.live.output`. */
export type Watch<Input, Value> = (clients: Clients) => (input: Input) => Live<Value>

/** Returns a query that reads the node's own state, even without a majority. */
export const stale =
  <Input, Result>(query: Query<Input, Result>): Query<Input, Result> =>
  (clients) =>
  (input, options) =>
    query(clients)(input, { ...options, stale: true })

/** Timeout for the start of a response, and then for each further part of it. */
const responseTimeoutMs = 5_000

/** Pause before a request is repeated after a temporary error. */
export const retryMs = 2_000

/** True if the same request can succeed later. */
export const isTemporary = ({ code }: ServiceError): boolean => /^(unavailable$|too-many-)/.test(code)

export class Requests {
  /** Base URL of the node in use. */
  readonly url
  /** Access token of the user. */
  readonly token
  #others: readonly string[] = []
  /** Grows when the streams must restart. */
  readonly #restarts = signal(0)
  #isSearching = false
  /** The connection to each node, by URL. All calls and streams share it. */
  readonly #nodes = new Map<string, Node>()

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
    for (const node of this.#nodes.values()) node.reconnect()
    this.#nodes.clear()
    this.#restartStreams()
  }

  /**
   * Asks each node once at most. If none has a majority, returns the last state that the first responding
   * node knew.
   *
   * @throws {ServiceError} the query was rejected. `unavailable`: no node could serve it. If a node has said
   * why, its rejection is the `cause`
   */
  async query<Input, Result>(
    query: Query<Input, Result>,
    input: NoInfer<Input>,
    signal?: AbortSignal,
  ): Promise<Result> {
    const ask = (select: typeof query): Promise<Result> =>
      this.#call((clients) => select(clients)(input, { signal }), { isCommand: false })
    return ask(query).catch((error) => {
      if (!(error.cause instanceof ServiceError)) throw error
      return ask(stale(query)).catch(() => {
        throw error
      })
    })
  }

  /**
   * Repeats a command for some seconds. It takes effect only once.
   *
   * @param only URL of the only node that may receive the command. Default: it fails over
   * @throws {ServiceError} as `query`
   */
  submit<Result>(command: Call<Result>, only?: string): Promise<Result> {
    return this.#call(command, { isCommand: true, only })
  }

  /** Later requests go to the node that has responded to this one. */
  async #call<Result>(call: Call<Result>, options: CallOptions): Promise<Result> {
    const { isCommand, only } = options
    const first = this.url.peek()
    const urls = only === undefined ? this.#urls() : [only]
    const nodes = this.#openNodes({ deadlineMs: isCommand ? responseTimeoutMs : 0 }, urls)
    const moveToResponder = (): void => {
      // Meanwhile, another request may have moved the page to another node.
      if (only === undefined && this.url.peek() === first) this.use(nodes.current.url)
    }
    try {
      const result = await call(openClients(nodes))
      moveToResponder()
      return result
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error
      if (error.code !== 'unavailable') moveToResponder()
      throw reword(error, options)
    }
  }

  /**
   * Reports each snapshot of a live value, from whichever node responds. Returns a function that stops the
   * watch.
   *
   * @param listener `isFirst` is true for the first item of each stream. Items can be lost between two
   * streams
   * @param silenceMs how long the stream may send nothing. Every node sends something at least every 5 s
   */
  follow<Input, Value>(
    watch: Watch<Input, Value>,
    input: NoInfer<Input>,
    listener: (snapshot: LiveSnapshot<Value>, isFirst: boolean) => void,
    silenceMs = 12_000,
  ): () => void {
    return effect(() => {
      void this.#restarts.value
      const live = watch(openClients(this.#openNodes({ silenceMs })))(input)
      let wasLive = false
      const report = (): void => {
        const snapshot = live.getSnapshot()
        listener(snapshot, snapshot.isLive && !wasLive)
        wasLive = snapshot.isLive
      }
      untracked(report)
      return live.subscribe(report)
    })
  }

  #restartStreams(): void {
    this.#restarts.value = this.#restarts.peek() + 1
  }

  #urls(): string[] {
    return [...new Set([this.url.peek(), ...this.#others])]
  }

  #findNode(url: string): Node {
    const node = this.#nodes.get(url) ?? new Node(url, { token: this.token.peek() ?? undefined })
    this.#nodes.set(url, node)
    return node
  }

  /** The result needs no `close`, because it owns no connection. */
  #openNodes(
    options: { readonly silenceMs?: number; readonly deadlineMs?: number } = {},
    urls = this.#urls(),
  ): Nodes {
    return new Nodes(
      urls.map((url) => this.#findNode(url)),
      {
        responseTimeoutMs,
        deadlineMs: 0,
        ...options,
      },
    )
  }
}

interface CallOptions {
  readonly isCommand: boolean
  readonly only?: string | undefined
}

/** Replaces the client's list of what each node did by a sentence for the user. */
function reword(error: ServiceError, { isCommand, only }: CallOptions): ServiceError {
  const { code, outcome, cause } = error
  const isInDoubt = isCommand && outcome === 'unknown'
  if (code !== 'unavailable' && !isInDoubt) return error
  const silence = only === undefined ? 'No node responds.' : `The node does not respond at ${only}.`
  const rejection = cause instanceof ServiceError ? cause.message : silence
  const doubt = 'The change may have been made, but no node has confirmed it. Check before you try again.'
  return new ServiceError(code, isInDoubt ? doubt : rejection, { outcome, cause })
}
