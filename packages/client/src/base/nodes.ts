// The nodes of a service, and the one loop that repeats requests. The client asks the same URL until that stops responding,
// and then the next. So each request must be harmless when it is applied twice, or go through `ExactlyOnce`.

import { pause } from '@quorate/lease/internal'
import { checkSignalOption } from './abort.ts'
import { type Channel, Interruption, Silence, type Timeouts } from './attempt.ts'
import { Credentials } from './credentials.ts'
import { checkDuration } from './encode.ts'
import {
  decideOutcome,
  describe,
  errorOf,
  hasResult,
  inDoubt,
  isFromNode,
  isUnavailable,
  ServiceError,
} from './errors.ts'
import { defaultSilenceMs, Node, type NodeOptions } from './node.ts'
import type { NodeResponse, Outcome, Request } from './request.ts'
import { type Ended, Retries } from './retries.ts'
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

/** The rules that a kind of call adds to `Nodes.ask`. */
export interface Policy extends RetryOptions, Pick<Timeouts, 'isUrgent' | 'movesOn'> {
  /** Replaces the client's `responseTimeoutMs`. */
  readonly responseTimeoutMs?: number | undefined
  /**
   * When the lease ends that the request renews. Attempts get shorter as this time nears, because a balancer can choose
   * the same hanging node several times in a row.
   */
  readonly dueMs?: number
  /** The only URL to ask. */
  readonly node?: Node
  /** The first attempt goes to the URL after this one, instead of the current one. */
  readonly after?: Node | undefined
  /** The outcome before the first attempt. Default: `unapplied`. */
  readonly outcome?: Outcome
  /** Decides what follows a node's rejection: by default, `done`. `again` asks the same node immediately. */
  readonly judge?: (rejection: FinalResponse) => 'done' | 'again' | 'elsewhere'
  /** Called whenever a node has failed to serve the request. The refresh of a token is no failure. */
  readonly onFailure?: () => void
}

/** The response with which `Nodes.ask` ends. */
export interface FinalResponse extends NodeResponse {
  readonly node: Node
  /** The connection on which the response has arrived. The node may already have a newer one. */
  readonly channel: Channel | undefined
  readonly outcome: Outcome
  /** When the attempt that got this response was sent, on the clock of `performance.now()`. */
  readonly sentAtMs: number
}

/** Returns the request for an attempt. @param isAfterDoubt whether the last attempt may still be applied */
type NextRequest = (isAfterDoubt: boolean) => Request | Promise<Request>

/** Pause after all nodes have failed. It doubles each time, up to `most`, or `searching` if they only point elsewhere. */
const pauseMs = { first: 50, searching: 200, most: 1_000 }

/** A node may be silent for one `responseTimeoutMs` at first, and after each pause for one more, up to this factor. */
const timeoutFactorMax = 5

/** An attempt gets this part of the time until `dueMs`, but at least `msMin`. */
const dueShare = { part: 1 / 4, msMin: 250 }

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
  #hasMetNode = false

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
   * Sends a request until a node's response says what became of it.
   *
   * @param next the request, or a function that returns it for each attempt. A late response counts only while the
   * request stays the same object
   * @throws {ServiceError} `unavailable`: no node could respond, or the client was closed. If a node has said why it
   * cannot serve the request, such as for lack of a majority, its rejection is the `cause`. `unexpected-response`: a URL
   * leads to something else
   */
  async ask(next: Request | NextRequest, policy: Policy = {}): Promise<FinalResponse> {
    checkSignalOption(policy)
    const { signal } = policy
    let request = typeof next === 'function' ? await next(false) : next
    const holdMs = request.call?.holdMs ?? 0
    const startMs = performance.now()
    const endMs = policy.untilMs ?? startMs + holdMs + this.deadlineMs
    const timer = this.#options.onWait && setTimeout(this.#reportWait, holdMs + longWaitMs)
    let { outcome = 'unapplied' } = policy
    let retries: Retries | undefined
    try {
      for (;;) {
        // The reason may be the rejection of another command, such as that which has ended a session.
        if (signal?.aborted) throw outcome === 'unknown' ? inDoubt(signal.reason) : signal.reason
        if (this.closed.aborted) throw (retries ?? new Retries()).toError(this.closed.reason, outcome)
        const ended = await this.#attempt(request, policy, endMs, retries)
        outcome = decideOutcome(ended.result, outcome, hasKey(request))
        const response = this.#accept(ended, outcome)
        const isInterrupted = ended.result instanceof Interruption && performance.now() < endMs
        const verdict = isInterrupted ? 'again' : response && judge(response, policy)
        const isRenewed = verdict !== 'again' && !retries?.hasRenewed && renewCredentials(ended)
        if (verdict === 'done' && !isRenewed) return response as FinalResponse
        retries ??= new Retries()
        retries.hasRenewed = isRenewed
        if (ended.result instanceof Silence) retries.awaitLate(ended)
        // An attempt that this client has aborted says nothing about the node.
        if (verdict !== 'again' && !isRenewed && !signal?.aborted && !this.closed.aborted) {
          const rounds = this.#moveOn(ended, verdict === 'elsewhere', retries, policy)
          if (this.#isOver(rounds, retries, startMs, endMs)) return response ?? this.#giveUp(retries, outcome)
          if (!(policy.isUrgent && ended.result instanceof Silence))
            await this.#pause(rounds, retries, signal)
        }
        if (typeof next !== 'function' || signal?.aborted) continue
        const following = await next(decideOutcome(ended.result) === 'unknown')
        if (following !== request) retries.close()
        request = following
      }
    } finally {
      clearTimeout(timer)
      retries?.close()
    }
  }

  async #attempt(
    request: Request,
    policy: Policy,
    endMs: number,
    retries: Retries | undefined,
  ): Promise<Ended> {
    const { isUrgent, movesOn, signal, dueMs = Number.POSITIVE_INFINITY } = policy
    const node = policy.node ?? (retries ? retries.next : this.#after(policy.after)) ?? this.current
    // If all nodes are slow, each gets more time when it is asked again.
    const rounds = isUrgent || retries === undefined ? 0 : Math.floor(retries.count / this.all.length)
    const responseTimeoutMs = Math.min(
      Math.min(1 + rounds, timeoutFactorMax) * (policy.responseTimeoutMs ?? this.responseTimeoutMs),
      Math.max(dueShare.msMin, (dueMs - performance.now()) * dueShare.part),
    )
    // A call without a deadline must not stay for ever at a node on which it is stuck.
    const leftMs = Math.min(endMs - performance.now() - (request.call?.holdMs ?? 0), this.deadlineMs)
    const limitMs = Math.max(responseTimeoutMs, leftMs)
    const attempt = node.send(request, {
      responseTimeoutMs,
      limitMs,
      silenceMs: this.silenceMs,
      isUrgent,
      movesOn,
      signal,
    })
    if (retries === undefined) return { node, attempt, result: await attempt.outcome }
    const ended = await Promise.race([
      retries.late,
      attempt.outcome.then((result) => ({ node, attempt, result })),
    ])
    if (ended.attempt !== attempt) attempt.abort('an earlier attempt has succeeded')
    return ended
  }

  /** Returns `null` unless a node has served the request, or has rejected it for a reason that all nodes may have. */
  #accept({ node, attempt, result }: Ended, outcome: Outcome): FinalResponse | null {
    if (result instanceof NoResponse || !isFromNode(result)) return null
    this.#hasMetNode = true
    // The credential of a fallback may expire, or permit less. That is no reason to give up the other nodes.
    if (isUnavailable(result.status) || (isDenial(result) && !this.#given.includes(node))) return null
    this.#problems.delete(node)
    // With the spread first, this line would take a tenth of the client's CPU time.
    return { node, channel: attempt.flight?.channel, outcome, sentAtMs: attempt.sentAtMs, ...result }
  }

  /** Chooses another connection, and if possible another URL. Returns how often all have been asked. */
  #moveOn(ended: Ended, isSentOn: boolean, retries: Retries, policy: Policy): number {
    const { node, attempt, result } = ended
    const urls = policy.node === undefined ? this.all.length : 1
    retries.add(ended, retries.count < urls || (policy.movesOn === true && node !== this.current))
    if (!(result instanceof NoResponse)) attempt.flight?.channel.retire()
    if (isSentOn || retries.next !== null) retries.next = this.#after(node) ?? null
    if (!isSentOn) this.leave(node, result instanceof NoResponse ? result.message : describe(result))
    policy.onFailure?.()
    return retries.count / urls
  }

  #after(node: Node | undefined, { all } = this): Node | undefined {
    return node && all[(all.indexOf(node) + 1) % all.length]
  }

  #isOver(rounds: number, { foreign, isStalled }: Retries, startMs: number, endMs: number): boolean {
    const isDeniedEverywhere = this.all.every((node) => isDenial(foreign.get(node)))
    const isMistyped = !this.#hasMetNode && foreign.size > 0
    const dueMs = isMistyped
      ? Math.min(endMs, startMs + this.deadlineMs)
      : endMs + (isStalled ? this.extensionMs : 0)
    return isDeniedEverywhere || (rounds >= 1 && performance.now() >= dueMs)
  }

  #giveUp(retries: Retries, outcome: Outcome): never {
    const [foreign] = retries.foreign.values()
    if (foreign !== undefined && (!this.#hasMetNode || isDenial(foreign)))
      throw errorOf({ ...foreign, outcome })
    throw retries.toError(
      { code: 'unavailable', message: `No node could respond. ${this.problems}` },
      outcome,
    )
  }

  /** Pauses after each round. */
  async #pause(rounds: number, { next, late }: Retries, signal: AbortSignal | undefined): Promise<void> {
    const ms = Math.min(pauseMs.first * 2 ** (rounds - 1), next === null ? pauseMs.most : pauseMs.searching)
    if (Number.isInteger(rounds)) await Promise.race([late, pause(ms, { signal })])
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

  /** Closes the connections. Open and later calls fail with the reason's code and message, each with its own outcome. */
  end(reason: ServiceError): void {
    this.#closing.abort(reason)
    for (const node of this.#given) node.close()
  }

  /** Switches to the next URL, together with the calls that wait for news. Has no effect if the client has already left. */
  leave(node: Node, problem: string): void {
    if (this.current !== node) return
    this.#problems.set(node, problem)
    if (this.all.length === 1) return
    this.#place = (this.#place + 1) % this.all.length
    node.abandon()
  }
}

const judge = (response: FinalResponse, policy: Policy): 'done' | 'again' | 'elsewhere' =>
  hasResult(response) || response.stream ? 'done' : (policy.judge?.(response) ?? 'done')

const hasKey = ({ call }: Request): boolean => (call?.client ?? call?.key) !== undefined

const isDenial = (response: NodeResponse | undefined): boolean =>
  response?.status === 401 || response?.status === 403

/** Returns whether a request has failed because of its credentials, and there are new ones. */
function renewCredentials({ node, attempt: { credentials: used }, result }: Ended): boolean {
  const isUnsent = result instanceof NoResponse && !result.mayHaveApplied
  const isDenied =
    !(result instanceof NoResponse) && (isFromNode(result) ? result.status === 401 : isDenial(result))
  return used !== null && (isUnsent || isDenied) && node.credentials.renew(used, isDenied)
}
