// Sends the page's requests and opens its streams. Each of them starts at the current node, and
// `@quorate/client` fails over to the fallback nodes if necessary. The node that responds to a request
// becomes the new current node. While the user has chosen a node, there is no failover.

import { effect, signal, untracked } from '@preact/signals'
import {
  type Identity,
  type JobsOperations,
  type Live,
  type LiveSnapshot,
  type LocksOperations,
  type QueryOptions,
  ServiceError,
  type StoreOperations,
} from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { askMajority, connectAdmin, connectThrough, isExposedUrl, Node } from '@quorate/client/internal'

function openClients(nodes: Nodes) {
  return {
    admin: connectAdmin(nodes),
    jobs: connectThrough<JobsOperations>(nodes, 'jobs'),
    locks: connectThrough<LocksOperations>(nodes, 'locks'),
    store: connectThrough<StoreOperations>(nodes, 'store'),
    /** For a user's service, whose types the page cannot know. */
    nodes,
  }
}

/** Each call gets new clients, because the current node, the other nodes and the token can all change. */
type Clients = ReturnType<typeof openClients>

/** Makes one call, as in `({ jobs }) => jobs.submit.run({ job })`. */
export type Call<Result> = (clients: Clients) => Promise<Result>

/** Selects a query, as in `({ jobs }) => jobs.query.get`. */
export type Query<Input, Result> = (
  clients: Clients,
) => (input: Input, options: QueryOptions) => Promise<Result>

/** Selects a live value, as in `({ jobs }) => jobs.live.output`. */
export type Watch<Input, Value> = (clients: Clients) => (input: Input) => Live<Value>

/** A node that the user has chosen. */
export interface NodeChoice {
  readonly node: number
  readonly url: string
}

interface CallOptions {
  readonly isCommand: boolean

  /** URL of the only node that may receive the call. */
  readonly pinnedUrl?: string | undefined
}

interface Timeouts {
  readonly silenceMs?: number
  readonly deadlineMs?: number
}

/** Timeout for the start of a response, and then for each further part of it. */
const responseTimeoutMs = 5_000

/** How long a stream may stay silent by default. Every node sends something at least every 5 s. */
const defaultSilenceMs = 12_000

/** Delay before a request is retried after a temporary error. */
export const retryMs = 2_000

/** Returns a variant of the query that reads the node's local state, even without a majority. */
export function stale<Input, Result>(query: Query<Input, Result>): Query<Input, Result> {
  return (clients) => (input, options) => query(clients)(input, { ...options, stale: true })
}

/** Returns whether the same request may succeed later. */
export function isTemporary({ code }: ServiceError): boolean {
  return /^(unavailable$|too-many-)/.test(code)
}

export class Requests {
  /** Base URL of the current node. */
  readonly url

  /** The user's access token. */
  readonly token

  /** The only node that may receive requests; `null` while the page may use any node. */
  readonly choice = signal<NodeChoice | null>(null)

  /** URL of the node that served the page, or of a playground's first node. */
  readonly #initialUrl: string

  /**
   * True if the user opened the page over plain HTTP from another host. The group then has no TLS, and the
   * network could already read the token by changing the page. Any other page, such as one behind an SSH tunnel
   * or an HTTPS proxy, must not expose the token to a URL that it learns from a node.
   */
  readonly #allowsTokenOverHttp: boolean

  #fallbackUrls: readonly string[] = []
  #isSeekingMajority = false

  /** Incrementing this signal restarts all streams. */
  readonly #streamGeneration = signal(0)

  /** One connection per URL, shared by all calls and streams. */
  readonly #connections = new Map<string, Node>()

  constructor(url: string, token: string | null) {
    this.url = signal(url)
    this.token = signal(token)
    this.#initialUrl = url
    this.#allowsTokenOverHttp = isExposedUrl(new URL(url))
  }

  /** Returns whether the page may send requests to a node, which it may not if that would expose the token. */
  canUse(url: string): boolean {
    if (!this.token.peek() || this.#allowsTokenOverHttp) return true
    return !isExposedUrl(new URL(url, this.#initialUrl))
  }

  /** Sets the nodes to try, in this order, when the current node fails. */
  setFallbacks(urls: readonly string[]): void {
    const knownUrls = this.#listUrls()
    this.#fallbackUrls = urls

    // A stream can only fail over to the nodes that were known when it started.
    if (this.#listUrls().some((url) => !knownUrls.includes(url))) this.#restartStreams()
  }

  /** Sends all further requests to this node alone, whatever happens to it. `null` allows any node again. */
  choose(choice: NodeChoice | null): void {
    if (choice !== null && !this.canUse(choice.url)) return

    this.choice.value = choice
    if (choice !== null) this.url.value = choice.url
    this.#restartStreams()
  }

  /** Makes this node the current one, and restarts all streams there, unless the user has chosen a node. */
  switchTo(url: string): void {
    if (this.choice.peek() !== null || url === this.url.peek() || !this.canUse(url)) return

    this.url.value = url
    this.#restartStreams()
  }

  /** Switches to a node that is part of a majority, if there is one. */
  async switchToMajority(): Promise<void> {
    if (this.#isSeekingMajority) return

    this.#isSeekingMajority = true
    const startUrl = this.url.peek()
    const found = await askMajority(this.#openNodes())
    this.#isSeekingMajority = false

    if (found !== null && this.url.peek() === startUrl) this.switchTo(found.node.url)
  }

  /**
   * Asks the nodes whose token this is, without affecting any other request.
   *
   * @throws {ServiceError} in the same cases as `query`
   */
  async identify(token: string): Promise<Identity> {
    const trial = new Requests(this.#initialUrl, token)
    trial.setFallbacks(this.#fallbackUrls)
    trial.switchTo(this.url.peek())
    trial.choose(this.choice.peek())

    try {
      return await trial.query(({ admin }) => admin.query.identity, undefined)
    } finally {
      trial.#disconnect()
    }
  }

  /** Sends this token, or none, with all further requests, and restarts all streams with it. */
  authenticate(token: string | null): void {
    this.token.value = token
    if (!this.canUse(this.url.peek())) {
      this.choice.value = null
      this.url.value = this.#initialUrl
    }

    this.#disconnect()
    this.#restartStreams()
  }

  /**
   * Runs a query, trying each node at most once. If no node has a majority, it falls back to a stale read
   * from the first node that responds.
   *
   * @throws {ServiceError} if the query was rejected, or with the code `unavailable` if no node could serve
   * it. If a node gave a reason, its rejection is the `cause`
   */
  async query<Input, Result>(
    query: Query<Input, Result>,
    input: NoInfer<Input>,
    signal?: AbortSignal,
  ): Promise<Result> {
    const send = (variant: Query<Input, Result>): Promise<Result> =>
      this.#call((clients) => variant(clients)(input, { signal }), { isCommand: false })

    return send(query).catch((error) => {
      if (!(error.cause instanceof ServiceError)) throw error

      return send(stale(query)).catch(() => {
        throw error
      })
    })
  }

  /**
   * Submits a command and retries it for a few seconds. It takes effect at most once.
   *
   * @param pinnedUrl URL of the only node that may receive the command. By default, the command fails over
   * @throws {ServiceError} in the same cases as `query`
   */
  submit<Result>(command: Call<Result>, pinnedUrl?: string): Promise<Result> {
    return this.#call(command, { isCommand: true, pinnedUrl })
  }

  /**
   * Reports each snapshot of a live value, from whichever node responds. Returns a function that stops it.
   *
   * @param listener receives `isFirst` for the first item of each stream. Items may be lost between streams
   * @param silenceMs how long the stream may stay silent before it is reopened
   */
  follow<Input, Value>(
    watch: Watch<Input, Value>,
    input: NoInfer<Input>,
    listener: (snapshot: LiveSnapshot<Value>, isFirst: boolean) => void,
    silenceMs = defaultSilenceMs,
  ): () => void {
    return effect(() => {
      // Reading the signal subscribes this effect to it.
      void this.#streamGeneration.value

      const clients = openClients(this.#openNodes({ silenceMs }))
      const live = watch(clients)(input)
      let wasLive = false

      const report = (): void => {
        const snapshot = live.getSnapshot()
        listener(snapshot, snapshot.isLive && !wasLive)
        wasLive = snapshot.isLive
      }

      // Signals that the listener reads must not restart the stream.
      untracked(report)
      return live.subscribe(report)
    })
  }

  async #call<Result>(call: Call<Result>, options: CallOptions): Promise<Result> {
    const { isCommand, pinnedUrl } = options
    const startUrl = this.url.peek()
    const choice = this.choice.peek()
    const urls = pinnedUrl === undefined ? this.#listUrls() : [pinnedUrl]
    const nodes = this.#openNodes({ deadlineMs: isCommand ? responseTimeoutMs : 0 }, urls)

    const switchToResponder = (): void => {
      // Another request may have switched nodes in the meantime.
      if (pinnedUrl === undefined && this.url.peek() === startUrl) this.switchTo(nodes.current.url)
    }

    try {
      const result = await call(openClients(nodes))
      switchToResponder()
      return result
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error

      if (error.code !== 'unavailable') switchToResponder()
      throw toUserError(error, options, choice)
    }
  }

  #disconnect(): void {
    for (const connection of this.#connections.values()) connection.reconnect()
    this.#connections.clear()
  }

  #restartStreams(): void {
    this.#streamGeneration.value = this.#streamGeneration.peek() + 1
  }

  #listUrls(): string[] {
    const fallbackUrls = this.choice.peek() === null ? this.#fallbackUrls : []
    return [...new Set([this.url.peek(), ...fallbackUrls])].filter((url) => this.canUse(url))
  }

  #ensureConnection(url: string): Node {
    const existing = this.#connections.get(url)
    if (existing !== undefined) return existing

    const connection = new Node(url, {
      token: this.token.peek() ?? undefined,
      allowTokenOverHttp: this.#allowsTokenOverHttp,
    })
    this.#connections.set(url, connection)
    return connection
  }

  /** The result does not need to be closed, because it only borrows the connections. */
  #openNodes(timeouts: Timeouts = {}, urls = this.#listUrls()): Nodes {
    const connections = urls.map((url) => this.#ensureConnection(url))
    return new Nodes(connections, { responseTimeoutMs, deadlineMs: 0, ...timeouts })
  }
}

/** Replaces the client's node-by-node account of a failure with a short message for the user. */
function toUserError(
  error: ServiceError,
  { isCommand, pinnedUrl }: CallOptions,
  choice: NodeChoice | null,
): ServiceError {
  const { code, outcome, cause } = error
  const withMessage = (message: string): ServiceError => new ServiceError(code, message, { outcome, cause })

  if (isCommand && outcome === 'unknown') {
    return withMessage(
      'The change may have been made, but no node has confirmed it. Check before you try again.',
    )
  }
  if (code !== 'unavailable') return error

  if (cause instanceof ServiceError) return withMessage(cause.message)
  if (pinnedUrl !== undefined) return withMessage(`The node does not respond at ${pinnedUrl}.`)
  if (choice !== null) return withMessage(`Node ${choice.node} does not respond.`)
  return withMessage('No node responds.')
}
