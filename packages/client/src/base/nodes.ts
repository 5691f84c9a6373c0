// The nodes of a service. The client asks the same node until that node stops responding, and then the next. A request
// that a node has not responded to is sent again to another node. So each request must be harmless when it is applied
// twice, or be sent with `askOnce`.

import { allowManyListeners } from '@quorate/lease/internal'
import { SendAlone } from './batches.ts'
import { checkDuration } from './encode.ts'
import { describe, errorOf, failureOf, isFromService, ServiceError } from './errors.ts'
import { dayMs, Node, type NodeOptions, type NodeRequest, type NodeResponse } from './node.ts'
import { NoResponse } from './transport.ts'

export interface Request
  extends Pick<NodeRequest, 'method' | 'path' | 'headers' | 'body' | 'stays' | 'batchable'> {
  /** How long the service may delay the response while there is no news. Default: not at all. */
  readonly holdMs?: number
  /** How long to wait for the response of a node, in milliseconds. Default: `Nodes.responseTimeoutMs`. */
  readonly responseTimeoutMs?: number
  /** Called after an attempt without a response, if the node may have applied the request or may still apply it. */
  onNoResponse?(): void
}

export interface RetryOptions {
  /** Aborts the attempts. The call then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /**
   * Time after which a failed attempt is not repeated, on the clock of `performance.now()`. Each node is asked at least
   * once, even if that takes longer. Default: `deadlineMs` from now.
   */
  readonly untilMs?: number
}

/** Guides the choice of a node for an event stream. */
interface Choice {
  /** Node whose stream has just ended. It is asked after all others. */
  readonly last: Node | undefined
  readonly tryOthersOn: readonly string[]
}

/** Pause after all nodes have failed to respond. It doubles each time, up to `most`. */
const pauseMs = { first: 50, most: 1_000 }

/**
 * Longest time for an attempt, as a multiple of `responseTimeoutMs`. At first, an attempt may take one `responseTimeoutMs`. After each
 * pause, it may take one more.
 */
const timeoutFactorMax = 5

/** Time that a group gets after a stall to find its majority again, in milliseconds. */
const handshakeMs = 5_000

export interface NodesOptions extends NodeOptions {
  /** How long to wait for a node before the next one is asked, in milliseconds. Default: 2,000. */
  readonly responseTimeoutMs?: number
  /** How long to try all nodes while none responds, in milliseconds. Default: 10,000. */
  readonly deadlineMs?: number
  /**
   * Replaces `deadlineMs` while a node says that its group is stalled, as it does until Corosync has excluded a dead
   * host. In milliseconds. Default: 60,000, or `deadlineMs` if that is given.
   */
  readonly outageDeadlineMs?: number
  /**
   * Reads the credentials again. It is called when a node rejects them or does not respond. If they have changed, the
   * client retries with the new ones.
   */
  readonly reload?: (() => Credentials) | undefined
  /** Returns further nodes, which have their own credentials. They are tried after those of `urls`. */
  readonly fallbacks?: (() => readonly Node[]) | undefined
  /** Called with a message for people if a request has had no response for five seconds. */
  readonly onWait?: ((message: string) => void) | undefined
}

/** The options with which a client and the nodes authenticate each other. */
export type Credentials = Pick<NodeOptions, 'token' | 'ca' | 'cert' | 'key'>

/** A wait becomes worth a message after this time, in milliseconds. */
export const longWaitMs = 5_000

export interface ClientOptions extends NodesOptions {
  /**
   * URLs of the nodes, such as `https://node1.example:8090`, the nearest first. The client asks the same node until
   * that node stops responding, and then the next.
   */
  readonly urls: readonly string[]
}

export class Nodes {
  readonly responseTimeoutMs: number
  readonly deadlineMs: number
  /** Time by which a stall extends the deadline of a request, in milliseconds. */
  readonly #extensionMs: number
  #options: NodesOptions
  /** The nodes of `urls`. */
  #given: readonly Node[]
  readonly #problems = new Map<Node, string>()
  #place = 0
  #isClosed = false

  /**
   * @param defaultDeadlineMs the default of `deadlineMs`. Unlike the option, it does not change that of `outageDeadlineMs`
   * @throws {TypeError} the list is empty, or an entry is not a URL
   * @throws {ServiceError} `bad-request`: a duration is out of range
   */
  constructor(urls: readonly string[], options: NodesOptions, defaultDeadlineMs = 10_000) {
    const { responseTimeoutMs = 2_000, deadlineMs = defaultDeadlineMs } = options
    const { outageDeadlineMs = options.deadlineMs ?? 60_000 } = options
    if (urls.length === 0) throw new TypeError('Give the URL of at least one node')
    checkDuration('responseTimeoutMs', responseTimeoutMs, 1, dayMs)
    checkDuration('deadlineMs', deadlineMs)
    checkDuration('outageDeadlineMs', outageDeadlineMs)
    this.responseTimeoutMs = responseTimeoutMs
    this.deadlineMs = deadlineMs
    this.#extensionMs = outageDeadlineMs > deadlineMs ? outageDeadlineMs - deadlineMs : 0
    this.#options = options
    this.#given = urls.map((url) => new Node(url, options))
  }

  /** The nodes in the order in which they are tried. */
  get all(): readonly Node[] {
    const { fallbacks } = this.#options
    return fallbacks === undefined ? this.#given : [...this.#given, ...fallbacks()]
  }

  /**
   * Sends a request until a response says what became of it.
   *
   * @param next creates the request for each attempt
   * @throws {ServiceError} `unavailable`: no node could respond, or the client was closed. If a node has said why it
   * cannot serve the request, such as for lack of a majority, its rejection is the `cause`
   */
  ask(next: () => Request, retry?: RetryOptions): Promise<NodeResponse> {
    const { onWait } = this.#options
    if (onWait === undefined) return this.#ask(next, retry)
    let timer: ReturnType<typeof setTimeout> | undefined
    const report = (): void =>
      onWait(`Waiting for ${this.problems ? `a node. ${this.problems}` : this.current.url}`)
    const timed = (): Request => {
      const request = next()
      timer ??= setTimeout(report, (request.holdMs ?? 0) + longWaitMs)
      return request
    }
    return this.#ask(timed, retry).finally(() => clearTimeout(timer))
  }

  async #ask(
    next: () => Request,
    { signal, untilMs = performance.now() + this.deadlineMs }: RetryOptions = {},
  ): Promise<NodeResponse> {
    let mayHaveApplied = false
    let rejection: ServiceError | undefined
    // The nodes that seem to be stalled, with the time of the last sign of it.
    const waiting = new Map<Node, number>()
    for (let failures = 1, isFirst = true; ; isFirst = false) {
      signal?.throwIfAborted()
      if (this.#isClosed) throw unavailable('The client was closed', mayHaveApplied)
      const request = next()
      const node = this.current
      // If all nodes are slow, each gets more time when it is asked again.
      const timeoutFactor = Math.min(Math.ceil(failures / this.all.length), timeoutFactorMax)
      const responseTimeoutMs = (request.responseTimeoutMs ?? this.responseTimeoutMs) * timeoutFactor
      // A call that is repeated goes alone, so that nothing else in a batch can make it fail again.
      const batchable = isFirst && request.batchable
      const response = await this.attempt(node, { ...request, responseTimeoutMs, batchable }, signal)
      if (!(response instanceof NoResponse)) return response
      if (response.mayHaveApplied) request.onNoResponse?.()
      // An attempt that this client has aborted says nothing about the node.
      signal?.throwIfAborted()
      mayHaveApplied ||= response.mayHaveApplied
      if (response instanceof SendAlone) continue
      if (response instanceof Unavailable) rejection ??= errorOf(response.response)
      this.leave(node, response.message)
      // A first attempt may end before the node can say why it waits. A node that stays silent hangs.
      if (
        response instanceof Unavailable ? response.isStalled : response.mayHaveApplied && timeoutFactor === 1
      )
        waiting.set(node, performance.now())
      else if (!mayBeHandshake(response, waiting.get(node))) waiting.delete(node)
      const endMs = untilMs + (waiting.size > 0 ? this.#extensionMs : 0)
      if (failures >= this.all.length && performance.now() >= endMs)
        throw unavailable(`No node could respond. ${this.problems}`, mayHaveApplied, rejection)
      const rounds = failures++ / this.all.length
      if (Number.isInteger(rounds))
        await pause(Math.min(pauseMs.first * 2 ** (rounds - 1), pauseMs.most), signal)
    }
  }

  /**
   * Opens an event stream. If the current node rejects it with `too-many-streams` or a code in `tryOthersOn`, asks the
   * others. If none serves it, returns the first rejection. The client's other requests stay with the current node.
   */
  async openStream(
    next: () => Request,
    retry: RetryOptions,
    { last, tryOthersOn }: Choice,
  ): Promise<NodeResponse> {
    const rejection = await this.ask(next, retry)
    const code = failureOf(rejection)?.code ?? ''
    if (code !== 'too-many-streams' && !tryOthersOn.includes(code)) return rejection
    const first = this.all.indexOf(last ?? rejection.node) + 1
    for (const node of [...this.all.slice(first), ...this.all.slice(0, first)]) {
      const response = await this.attempt(node, next(), retry.signal)
      retry.signal?.throwIfAborted()
      if (!(response instanceof NoResponse) && failureOf(response) === null) return response
    }
    return rejection
  }

  /** The node that is asked at present. */
  get current(): Node {
    const { all } = this
    return all[this.#place % all.length] as Node
  }

  /** Makes one attempt. A response after which another node should be asked also counts as `NoResponse`. */
  async attempt(node: Node, request: Request, signal?: AbortSignal): Promise<NodeResponse | NoResponse> {
    if (this.#isClosed) return new NoResponse('the client was closed', false)
    const { path, holdMs = 0, responseTimeoutMs = this.responseTimeoutMs, ...rest } = request
    const held = holdMs === 0 ? path : `${path}${path.includes('?') ? '&' : '?'}holdMs=${holdMs}`
    const response = await node.attempt({
      ...rest,
      path: held,
      signal,
      responseTimeoutMs: holdMs + responseTimeoutMs,
    })
    if (response instanceof NoResponse || response.status === 401) {
      this.#reload()
      if (!this.all.includes(node))
        return new SendAlone(response instanceof NoResponse && response.mayHaveApplied)
      if (response instanceof NoResponse) return response
    }
    // The credential of a fallback may expire, or permit less. That is no reason to give up the other nodes.
    if ([401, 403].includes(response.status) && !this.#given.includes(node))
      return new NoResponse(describe(response), false)
    if (isUnavailable(response)) return new Unavailable(response)
    this.#problems.delete(node)
    return response
  }

  /** Replaces all connections if the credentials have changed. */
  #reload(): void {
    const before = this.#options
    const options = { ...before, ...before.reload?.() }
    const isSame = (['token', 'ca', 'cert', 'key'] as const).every(
      (name) => `${options[name]}` === `${before[name]}`,
    )
    if (isSame || this.#isClosed) return
    const replaced = this.#given
    this.#given = replaced.map(({ url }) => new Node(url, options))
    this.#options = options
    this.#problems.clear()
    for (const node of replaced) node.close()
  }

  /** Problem of each node that did not respond when it was last asked, in words. Empty if all responded. */
  get problems(): string {
    return [...this.#problems].map(([{ url }, problem]) => `${url}: ${problem}`).join('; ')
  }

  close(): void {
    this.#isClosed = true
    for (const node of this.#given) node.close()
  }

  /**
   * Switches to the next node, and aborts what the old one has not responded to, except for requests with `stays`. Has
   * no effect if the client has already left that node.
   */
  leave(node: Node, problem: string): void {
    if (this.current !== node) return
    this.#problems.set(node, problem)
    if (this.all.length === 1) return
    this.#place = (this.#place + 1) % this.all.length
    node.abortAttempts()
  }
}

const unavailable = (message: string, mayHaveApplied: boolean, cause?: ServiceError): ServiceError =>
  new ServiceError('unavailable', message, {
    outcome: mayHaveApplied ? 'unknown' : 'unapplied',
    ...(cause && { cause }),
  })

/** A response after which another node is asked. Only a node's own 503 proves that the request was not applied. */
class Unavailable extends NoResponse {
  readonly response: NodeResponse

  constructor(response: NodeResponse) {
    // A proxy may return 503 after it has passed the request on.
    super(describe(response), response.status !== 503 || !isFromService(response))
    this.response = response
  }

  /**
   * True if the node has waited for its group in vain. A node without a majority rejects requests immediately instead.
   */
  get isStalled(): boolean {
    return this.response.status === 504 || failureOf(this.response)?.code === 'deadline-exceeded'
  }
}

/** A stall ends with a new view. Until the members have ended their handshake, no node has a majority. */
const mayBeHandshake = (response: NoResponse, stalledAtMs = Number.NEGATIVE_INFINITY): boolean =>
  response instanceof Unavailable &&
  failureOf(response.response)?.code === 'no-quorum' &&
  performance.now() < stalledAtMs + handshakeMs

const isUnavailable = ({ status }: NodeResponse): boolean => [502, 503, 504].includes(status)

/** Resolves after `ms`, or earlier when the signal fires. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', end)
      resolve()
    }
    const timer = setTimeout(end, Math.max(0, ms))
    if (signal !== undefined) allowManyListeners(signal)
    signal?.addEventListener('abort', end)
  })
}
