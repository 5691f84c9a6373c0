// The nodes of a service. The client asks the same node until that node stops responding, and then the next. A request
// that a node has not responded to is sent again to another node. So each request must be harmless when it is applied
// twice, or go through `exactlyOnce`.

import { allowManyListeners } from '@quorate/lease/internal'
import type { Timeouts } from './attempt.ts'
import { Credentials } from './credentials.ts'
import { checkDuration } from './encode.ts'
import { describe, failureOf } from './errors.ts'
import { ExactlyOnce } from './exactly-once.ts'
import { FailedAttempts, Unavailable } from './failed-attempts.ts'
import { isUnavailable } from './http-channel.ts'
import { defaultSilenceMs, Node, type NodeOptions, type NodeResponse, type Request } from './node.ts'
import { NoResponse } from './transport.ts'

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

/** A node may be silent for one `responseTimeoutMs` at first, and after each pause for one more, up to this factor. */
const timeoutFactorMax = 5

/** Longest time to wait for a node. Timers fire immediately if they are set to more than 24 days. */
const dayMs = 86_400_000

export interface NodesOptions extends NodeOptions {
  /**
   * How long a node may be silent before the next one is asked, in milliseconds. A call may take longer, as long as its
   * node responds to probes. Default: 2,000.
   */
  readonly responseTimeoutMs?: number
  /** How long a call may take with all its attempts, in milliseconds. Default: 10,000. */
  readonly deadlineMs?: number
  /**
   * Replaces `deadlineMs` while a node says that its group is stalled, as it does until Corosync has excluded a dead
   * host. In milliseconds. Default: 60,000, or `deadlineMs` if that is given.
   */
  readonly outageDeadlineMs?: number
  /** How long a stream or a backup may be silent before it is given up, in milliseconds. Default: 15,000. */
  readonly silenceMs?: number
  /** Returns further nodes, which have their own credentials. They are tried after those of `urls`. */
  readonly fallbacks?: (() => readonly Node[]) | undefined
  /** Called with a message for people if a request has had no response for five seconds. */
  readonly onWait?: ((message: string) => void) | undefined
}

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
  readonly exactlyOnce: ExactlyOnce = new ExactlyOnce(this)
  /** Time by which a stall extends the deadline of a request, in milliseconds. */
  readonly #extensionMs: number
  readonly #silenceMs: number
  readonly #options: NodesOptions
  /** The nodes of `urls`. */
  readonly #given: readonly Node[]
  readonly #problems = new Map<Node, string>()
  #place = 0
  #isClosed = false

  /**
   * @param urls an entry can also be a node, whose connection this client then shares
   * @param defaultDeadlineMs the default of `deadlineMs`. Unlike the option, it does not change that of `outageDeadlineMs`
   * @throws {TypeError} the list is empty, or an entry is not a URL
   * @throws {ServiceError} `bad-request`: a duration is out of range
   */
  constructor(urls: readonly (string | Node)[], options: NodesOptions, defaultDeadlineMs = 10_000) {
    const {
      responseTimeoutMs = 2_000,
      deadlineMs = defaultDeadlineMs,
      silenceMs = defaultSilenceMs,
    } = options
    const { outageDeadlineMs = options.deadlineMs ?? 60_000 } = options
    if (urls.length === 0) throw new TypeError('Give the URL of at least one node')
    checkDuration('responseTimeoutMs', responseTimeoutMs, 1, dayMs)
    checkDuration('deadlineMs', deadlineMs)
    checkDuration('outageDeadlineMs', outageDeadlineMs)
    checkDuration('silenceMs', silenceMs, 1, dayMs)
    this.#silenceMs = silenceMs
    this.responseTimeoutMs = responseTimeoutMs
    this.deadlineMs = deadlineMs
    this.#extensionMs = outageDeadlineMs > deadlineMs ? outageDeadlineMs - deadlineMs : 0
    this.#options = options
    const credentials = new Credentials(options)
    this.#given = urls.map((url) => (url instanceof Node ? url : new Node(url, options, credentials)))
  }

  /** The nodes in the order in which they are tried. */
  get all(): readonly Node[] {
    const { fallbacks } = this.#options
    return fallbacks === undefined ? this.#given : [...this.#given, ...fallbacks()]
  }

  /**
   * Sends a request until a response says what became of it.
   *
   * @param next the request, or a function that creates it for each attempt
   * @throws {ServiceError} `unavailable`: no node could respond, or the client was closed. If a node has said why it
   * cannot serve the request, such as for lack of a majority, its rejection is the `cause`
   */
  async ask(next: Request | (() => Request), { signal, untilMs }: RetryOptions = {}): Promise<NodeResponse> {
    const create = typeof next === 'function' ? next : null
    let request = create?.() ?? (next as Request)
    const holdMs = request.call?.holdMs ?? 0
    const endMs = untilMs ?? performance.now() + holdMs + this.deadlineMs
    const timer = this.#options.onWait && setTimeout(this.#reportWait, holdMs + longWaitMs)
    let failed: FailedAttempts | undefined
    try {
      for (; ; request = create?.() ?? request) {
        signal?.throwIfAborted()
        const node = this.current
        const timeouts = this.#chooseTimeouts(request, endMs, failed)
        // A stream continues after this loop, and must keep the caller's signal.
        const stop = (create === null && failed?.signal) || signal
        const outcome = this.#isClosed ? closed : this.#judge(await node.send(request, timeouts, stop))
        if (!(outcome instanceof NoResponse)) return outcome
        if (outcome.mayHaveApplied) request.onNoResponse?.()
        failed ??= new FailedAttempts(signal, create === null)
        failed.add(node, outcome, failed.count < this.all.length)
        // An attempt that this client has aborted says nothing about the node.
        signal?.throwIfAborted()
        await this.#prepareRetry(node, outcome, failed, endMs)
        if (failed.lateResponse !== null) return failed.lateResponse
      }
    } finally {
      clearTimeout(timer)
      failed?.close()
    }
  }

  #chooseTimeouts(request: Request, endMs: number, failed: FailedAttempts | undefined): Timeouts {
    // If all nodes are slow, each gets more time when it is asked again.
    const factor =
      failed === undefined ? 1 : Math.min(1 + Math.floor(failed.count / this.all.length), timeoutFactorMax)
    const responseTimeoutMs = factor * (request.responseTimeoutMs ?? this.responseTimeoutMs)
    // A call without a deadline must not stay for ever at a node on which it is stuck.
    const leftMs = Math.min(endMs - performance.now() - (request.call?.holdMs ?? 0), this.deadlineMs)
    return { responseTimeoutMs, limitMs: Math.max(responseTimeoutMs, leftMs), silenceMs: this.#silenceMs }
  }

  /** Switches to the next node, and pauses after each round. @throws {ServiceError} `unavailable`: the time is over */
  async #prepareRetry(
    node: Node,
    { message }: NoResponse,
    failed: FailedAttempts,
    endMs: number,
  ): Promise<void> {
    if (failed.lateResponse !== null) return
    if (this.#isClosed) throw failed.toError('The client was closed')
    this.leave(node, message)
    const rounds = failed.count / this.all.length
    if (rounds >= 1 && performance.now() >= endMs + (failed.isStalled ? this.#extensionMs : 0))
      throw failed.toError(`No node could respond. ${this.problems}`)
    if (Number.isInteger(rounds))
      await pause(Math.min(pauseMs.first * 2 ** (rounds - 1), pauseMs.most), failed.signal)
  }

  readonly #reportWait = (): void =>
    this.#options.onWait?.(`Waiting for ${this.problems ? `a node. ${this.problems}` : this.current.url}`)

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

  /** Makes one attempt with a fixed timeout. */
  async attempt(node: Node, request: Request, signal?: AbortSignal): Promise<NodeResponse | NoResponse> {
    if (this.#isClosed) return closed
    const { responseTimeoutMs = this.responseTimeoutMs } = request
    return this.#judge(await node.attempt({ ...request, responseTimeoutMs, signal }, this.#silenceMs))
  }

  /** A response after which another node should be asked also counts as `NoResponse`. */
  #judge(response: NodeResponse | NoResponse): NodeResponse | NoResponse {
    if (response instanceof NoResponse) return response
    const { node, status } = response
    // The credential of a fallback may expire, or permit less. That is no reason to give up the other nodes.
    if ((status === 401 || status === 403) && !this.#given.includes(node))
      return new NoResponse(describe(response), false)
    if (isUnavailable(status)) return new Unavailable(response)
    this.#problems.delete(node)
    return response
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

const closed = new NoResponse('the client was closed', false)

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
