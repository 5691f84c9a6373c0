// The URLs of a service, and which of them a client uses now. The client asks the same URL until that stops
// responding, and then the next. So each request must be harmless when it is applied twice, or go through
// `ExactlyOnce`.

import { checkSignalOption } from './abort.ts'
import { defaultSilenceMs, Node, type NodeOptions } from './channels/node.ts'
import { Credentials } from './credentials.ts'
import { checkDuration } from './encode.ts'
import { ServiceError } from './errors.ts'
import type { Request } from './request.ts'
import { type FinalResponse, type NextRequest, RetryLoop, type RetryOptions } from './retry/loop.ts'
import { type Policy, policies } from './retry/policies.ts'

/** Longest time to wait for a node. Timers fire immediately if they are set to more than 24 days. */
const dayMs = 86_400_000

export interface NodesOptions extends NodeOptions {
  /**
   * How long a node may be silent before the next one is asked, in milliseconds. A call may take longer, as
   * long as its node responds to probes. Default: 2,000.
   */
  readonly responseTimeoutMs?: number
  /** How long a call may take with all its attempts, in milliseconds. Default: 10,000. */
  readonly deadlineMs?: number
  /**
   * Replaces `deadlineMs` while a node says that its group is stalled, as it does until Corosync has excluded
   * a dead host. In milliseconds. Default: 60,000, or `deadlineMs` if that is given.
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
   * URLs of the nodes, such as `https://node1.example:8090`, the nearest first. The client asks the same node
   * until that node stops responding, and then the next. The operator's socket, `unix:PATH`, cannot be mixed
   * with HTTP URLs.
   */
  readonly urls: readonly string[]
}

/**
 * The group knows a command's number only together with its client's identity, and a socket has its own
 * identity (C4.8).
 */
function checkOneIdentity(urls: readonly string[]): void {
  const socket = urls.find((url) => `${url}`.startsWith('unix:'))
  const other = urls.find((url) => !`${url}`.startsWith('unix:'))
  if (socket === undefined || other === undefined) return
  throw new TypeError(
    `The URLs must not mix the operator's socket with HTTP (got ${socket} and ${other}), because a repeated command could be applied twice. Give either the socket, or only HTTP URLs`,
  )
}

export class Nodes {
  readonly responseTimeoutMs: number
  readonly deadlineMs: number
  /** Time by which a stall extends the deadline of a request, in milliseconds. */
  readonly extensionMs: number
  readonly silenceMs: number
  readonly #options: NodesOptions
  /** The nodes of `urls`. */
  readonly #given: readonly Node[]
  readonly #problems = new Map<Node, string>()
  #place = 0
  readonly #closing = new AbortController()
  /** False until a URL has responded as a node. Until then, they may all be mistyped. */
  hasMetNode = false

  /**
   * @param urls an entry can also be a node, whose connection this client then shares
   * @param defaultDeadlineMs the default of `deadlineMs`. Unlike the option, it does not change that of
   * `outageDeadlineMs`
   * @throws {TypeError} the list is empty, an entry is not a URL, or it has both sockets and other URLs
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
    checkOneIdentity(urls.map((each) => (each instanceof Node ? each.url : each)))
    checkDuration('responseTimeoutMs', responseTimeoutMs, 1, dayMs)
    checkDuration('deadlineMs', deadlineMs)
    checkDuration('outageDeadlineMs', outageDeadlineMs)
    checkDuration('silenceMs', silenceMs, 1, dayMs)
    this.silenceMs = silenceMs
    this.responseTimeoutMs = responseTimeoutMs
    this.deadlineMs = deadlineMs
    this.extensionMs = outageDeadlineMs > deadlineMs ? outageDeadlineMs - deadlineMs : 0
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
   * Sends a request until a node's response says what became of it. docs/internals/calls.md has the rules.
   *
   * @param next the request, or a function that returns it for each attempt
   * @throws {ServiceError} `unavailable`: no node could respond, or the client was closed. If a node has said
   * why it cannot serve the request, such as for lack of a majority, its rejection is the `cause`.
   * `unexpected-response`: a URL leads to something else
   */
  async ask(
    next: Request | NextRequest,
    options: RetryOptions = {},
    policy: Policy = policies.plain,
  ): Promise<FinalResponse> {
    checkSignalOption(options)
    const request = typeof next === 'function' ? await next(null) : next
    const timer =
      this.#options.onWait && setTimeout(this.#reportWait, (request.call?.holdMs ?? 0) + longWaitMs)
    try {
      return await new RetryLoop(this, request, options, policy).run(typeof next === 'function' ? next : null)
    } finally {
      clearTimeout(timer)
    }
  }

  isFallback(node: Node): boolean {
    return !this.#given.includes(node)
  }

  /** Called when a node has served or rejected a call. */
  clearProblem(node: Node): void {
    this.#problems.delete(node)
  }

  readonly #reportWait = (): void =>
    this.#options.onWait?.(`Waiting for ${this.problems ? `a node. ${this.problems}` : this.current.url}`)

  /** The node that is asked at present. */
  get current(): Node {
    const { all } = this
    return all[this.#place % all.length] as Node
  }

  /** Problem of each node that did not respond when it was last asked, in words. Empty if all responded. */
  get problems(): string {
    return [...this.#problems].map(([{ url }, problem]) => `${url}: ${problem}`).join('; ')
  }

  /** Fires when the client is closed, or its login ends. The reason is a `ServiceError`. */
  get closed(): AbortSignal {
    return this.#closing.signal
  }

  close(): void {
    this.end(new ServiceError('unavailable', 'The client was closed', { outcome: 'unapplied' }))
  }

  /**
   * Closes the connections. Open and later calls fail with the reason's code and message, each with its own
   * outcome.
   */
  end(reason: ServiceError): void {
    this.#closing.abort(reason)
    for (const node of this.#given) node.close()
  }

  /**
   * Switches to the next URL, together with the calls that wait for news. Has no effect if the client has
   * already left.
   */
  leave(node: Node, problem: string): void {
    if (this.current !== node) return
    this.#problems.set(node, problem)
    if (this.all.length === 1) return
    this.#place = (this.#place + 1) % this.all.length
    node.abandon()
  }
}
