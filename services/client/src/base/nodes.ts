// The nodes that a client knows, and failover between them.
//
// Calls go to the current node until it stops responding, and are then retried at the next one. Every request
// must therefore either be safe to apply twice or go through `ExactlyOnce`. Rule numbers such as C4.8 refer
// to docs/internals/calls.md.

import type { OptionNames } from '@quorate/util'
import { defaultSilenceMs, Node, type NodeOptions } from './channels/node.ts'
import type { FailureKind } from './channels/transport.ts'
import { Credentials } from './credentials.ts'
import { checkDuration } from './encode.ts'
import { ServiceError, type ServiceErrorOptions } from './errors.ts'
import { checkOptions } from './options.ts'
import type { Request } from './request.ts'
import { type FinalResponse, type NextRequest, RetryLoop, type RetryOptions } from './retry/loop.ts'
import { type Policy, policies } from './retry/policies.ts'

/** Timeouts are capped at a day, because a timer set to more than 24 days fires immediately. */
const timeoutMsMax = 86_400_000

const defaultResponseTimeoutMs = 2_000
const defaultOutageDeadlineMs = 60_000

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

  /** How long a stream or a backup may be silent before it times out, in milliseconds. Default: 15,000. */
  readonly silenceMs?: number

  /** Returns further nodes, which have their own credentials. They are tried after those of `urls`. */
  readonly fallbacks?: (() => readonly Node[]) | undefined

  /** Called with a human-readable message when a request has had no response for five seconds. */
  readonly onWait?: ((message: string) => void) | undefined
}

/** Calls that take the URLs as an argument accept `urls` too, so that one object can serve all clients. */
export const clientOptionNames: OptionNames<ClientOptions> = {
  urls: true,
  token: true,
  allowTokenOverHttp: true,
  ca: true,
  cert: true,
  key: true,
  reloadTls: true,
  responseTimeoutMs: true,
  deadlineMs: true,
  outageDeadlineMs: true,
  silenceMs: true,
  webSocket: true,
  fallbacks: true,
  warn: true,
  onWait: true,
}

const retryOptionNames: OptionNames<RetryOptions> = { signal: true, untilMs: true, responseTimeoutMs: true }

/** How long a request may wait before the user is told about it. */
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
 * Rejects URLs that would give the client two identities. The group recognizes a sequence number only
 * together with the client's identity, and the operator's socket has a separate identity (C4.8).
 */
function checkOneIdentity(urls: readonly string[]): void {
  const socketUrl = urls.find((url) => `${url}`.startsWith('unix:'))
  const httpUrl = urls.find((url) => !`${url}`.startsWith('unix:'))
  if (socketUrl === undefined || httpUrl === undefined) return

  throw new TypeError(
    `The URLs must not mix the operator's socket with HTTP (got ${socketUrl} and ${httpUrl}), because a repeated command could be applied twice. Give either the socket, or only HTTP URLs`,
  )
}

/** Why the last request to a node failed. */
interface NodeProblem {
  readonly url: string
  readonly kind: FailureKind
  readonly message: string
}

/** Returns the problems that led to an `unavailable` error. The list is empty if the client was closed. */
export function listNodeProblems({ details }: ServiceError): readonly NodeProblem[] {
  return (details['nodeProblems'] ?? []) as readonly NodeProblem[]
}

export class Nodes {
  readonly responseTimeoutMs: number
  readonly deadlineMs: number

  /** Time by which a stall extends the deadline of a request, in milliseconds. */
  readonly extensionMs: number

  readonly silenceMs: number

  /** True once a node has responded at any URL. Until then, all the URLs may be mistyped. */
  hasMetNode = false

  readonly #options: NodesOptions

  /** The nodes from `urls`, as opposed to the fallbacks. */
  readonly #primaryNodes: readonly Node[]

  readonly #problems = new Map<Node, NodeProblem>()
  #currentIndex = 0
  readonly #closing = new AbortController()

  /**
   * @param urls an entry can also be an existing `Node`, whose connection is then shared
   * @param defaultDeadlineMs default for `deadlineMs`. Unlike that option, it does not affect the default for
   * `outageDeadlineMs`
   * @throws {TypeError} if the list is empty, mixes sockets with other URLs, or has a URL that is invalid or
   * would expose the token
   * @throws {ServiceError} `bad-request` if an option is unknown, or a duration is out of range
   */
  constructor(urls: readonly (string | Node)[], options: NodesOptions, defaultDeadlineMs = 10_000) {
    checkOptions(options, clientOptionNames)
    const {
      responseTimeoutMs = defaultResponseTimeoutMs,
      deadlineMs = defaultDeadlineMs,
      silenceMs = defaultSilenceMs,
      outageDeadlineMs = options.deadlineMs ?? defaultOutageDeadlineMs,
    } = options

    if (urls.length === 0) throw new TypeError('Give the URL of at least one node')
    checkOneIdentity(urls.map((entry) => (entry instanceof Node ? entry.url : entry)))
    checkDuration('responseTimeoutMs', responseTimeoutMs, 1, timeoutMsMax)
    checkDuration('deadlineMs', deadlineMs)
    checkDuration('outageDeadlineMs', outageDeadlineMs)
    checkDuration('silenceMs', silenceMs, 1, timeoutMsMax)

    this.silenceMs = silenceMs
    this.responseTimeoutMs = responseTimeoutMs
    this.deadlineMs = deadlineMs
    this.extensionMs = outageDeadlineMs > deadlineMs ? outageDeadlineMs - deadlineMs : 0
    this.#options = options

    const credentials = new Credentials(options)
    this.#primaryNodes = urls.map((url) => (url instanceof Node ? url : new Node(url, options, credentials)))
  }

  /** The nodes in the order in which they are tried. */
  get all(): readonly Node[] {
    const { fallbacks } = this.#options
    return fallbacks === undefined ? this.#primaryNodes : [...this.#primaryNodes, ...fallbacks()]
  }

  /**
   * Sends a request, and retries it according to `policy` until a node gives a final response.
   *
   * @param next the request, or a function that returns it for each attempt
   * @throws {ServiceError} `unavailable` if no node could respond or the client was closed. If a node
   * explained why it could not serve the request, for example for lack of a majority, that error is the
   * `cause`. The code is `unexpected-response` if a URL does not lead to a node
   */
  async ask(
    next: Request | NextRequest,
    options: RetryOptions = {},
    policy: Policy = policies.plain,
  ): Promise<FinalResponse> {
    checkOptions(options, retryOptionNames)
    const request = typeof next === 'function' ? await next(null) : next
    const nextRequest = typeof next === 'function' ? next : null

    const reportAfterMs = (request.call?.holdMs ?? 0) + longWaitMs
    const timer = this.#options.onWait ? setTimeout(this.#reportWait, reportAfterMs) : undefined
    try {
      return await new RetryLoop(this, request, options, policy).run(nextRequest)
    } finally {
      clearTimeout(timer)
    }
  }

  isFallback(node: Node): boolean {
    return !this.#primaryNodes.includes(node)
  }

  /** Forgets a node's last problem, once the node has served or rejected a call again. */
  clearProblem(node: Node): void {
    this.#problems.delete(node)
  }

  readonly #reportWait = (): void => {
    const { problems } = this
    const message = problems ? `Waiting for a node. ${problems}` : `Waiting for ${this.current.url}`
    this.#options.onWait?.(message)
  }

  /** The node that calls currently go to. */
  get current(): Node {
    const { all } = this
    return all[this.#currentIndex % all.length] as Node
  }

  /** Describes the problem of each node whose last request failed. Empty if there is no such node. */
  get problems(): string {
    return [...this.#problems.values()].map(({ url, message }) => `${url}: ${message}`).join('; ')
  }

  /** Creates an `unavailable` error, which lists the nodes' problems both after `summary` and as details. */
  unavailableError(summary: string, options: Omit<ServiceErrorOptions, 'details'> = {}): ServiceError {
    const details = { nodeProblems: [...this.#problems.values()] }
    return new ServiceError('unavailable', `${summary}. ${this.problems}`, { ...options, details })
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
    for (const node of this.#primaryNodes) node.close()
  }

  /**
   * Fails over from `node` to the next URL, taking along the calls that are waiting for changes. Has no
   * effect if `node` is no longer the current node.
   */
  leave(node: Node, message: string, kind: FailureKind = 'other'): void {
    if (this.current !== node) return

    this.#problems.set(node, { url: node.url, kind, message })
    if (this.all.length === 1) return

    this.#currentIndex = (this.#currentIndex + 1) % this.all.length
    node.abandon()
  }
}
