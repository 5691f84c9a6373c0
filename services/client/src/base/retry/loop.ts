// The retry loop behind every call. It sends one attempt after another, asks the pure function `decide` what
// to do after each, and performs the side effects: refreshing credentials, failing over and backing off. Rule
// numbers refer to docs/internals/calls.md.

import { pause } from '@quorate/util'
import { type Channel, Silence, type Timeouts } from '../channels/attempt.ts'
import type { Node } from '../channels/node.ts'
import { NoResponse } from '../channels/transport.ts'
import {
  decideOutcome,
  describeResponse,
  errorOf,
  type Failure,
  failureOf,
  inDoubt,
  isFromNode,
  ServiceError,
  type ServiceErrorOptions,
} from '../errors.ts'
import type { Nodes } from '../nodes.ts'
import type { NodeResponse, Outcome, Request } from '../request.ts'
import { withJitter } from './backoff.ts'
import {
  type AttemptResult,
  type CallTerms,
  createRetryState,
  type Decision,
  decide,
  findNodeResponse,
  type RetryState,
} from './decide.ts'
import { type EndedAttempt, LateResults } from './late-results.ts'
import { leaseFractionPerStep, type Policy } from './policies.ts'

/** The limits that a caller sets for one call. */
export interface RetryOptions {
  /** Aborts the attempts. The call then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined

  /**
   * Time after which a failed attempt is not repeated, on the clock of `performance.now()`. Each node is
   * asked at least once, even if that takes longer. Default: `deadlineMs` from now.
   */
  readonly untilMs?: number | undefined

  /** Overrides the client's `responseTimeoutMs`. */
  readonly responseTimeoutMs?: number | undefined
}

/** The response with which a call ends. */
export interface FinalResponse extends NodeResponse {
  readonly node: Node

  /** The connection on which the response arrived. The node may already have a newer one. */
  readonly channel: Channel | undefined

  readonly outcome: Outcome

  /** When the attempt that got this response was sent, on the clock of `performance.now()`. */
  readonly sentAtMs: number
}

/** Describes the attempt that is about to be retried. */
export interface PreviousAttempt {
  /** False if the call only repeats its request, with a correction or with new credentials. */
  readonly hasMovedOn: boolean

  /** The outcome of that attempt alone. */
  readonly outcome: Outcome

  /** The rejection that the next request must correct, if the policy reacts with `repeat` or `renumber`. */
  readonly correction: Failure | null
}

/**
 * Returns the request for the next attempt. Returning a different object than before discards the earlier
 * attempts, so that their late results no longer count (C3.5).
 */
export type NextRequest = (previous: PreviousAttempt | null) => Request | Promise<Request>

/** The silence timeout grows by `responseTimeoutMs` per round of URLs, up to this multiple (C2.3). */
const timeoutFactorMax = 5

/** The silence timeout of a renewal shrinks as its lease runs out, down to this minimum (C2.4). */
const renewalTimeoutMsMin = 250

export class RetryLoop {
  readonly #nodes: Nodes
  readonly #options: RetryOptions
  #request: Request
  #state: RetryState

  /** The attempts that went silent but may still succeed; `null` if there are none. */
  #lateResults: LateResults | null = null

  constructor(nodes: Nodes, request: Request, options: RetryOptions, policy: Policy) {
    const { call } = request
    const defaultUntilMs = performance.now() + nodes.deadlineMs
    const { untilMs = defaultUntilMs + (call?.holdMs ?? 0) } = options

    this.#nodes = nodes
    this.#options = options
    this.#request = request
    this.#state = createRetryState({
      policy,
      idempotency: classifyIdempotency(request),
      untilMs,
      stalledUntilMs: untilMs + nodes.extensionMs,
      mistypedUntilMs: Math.min(untilMs, defaultUntilMs),
    })
  }

  /** Runs the call to completion. Pass `null` if all attempts send the same request. */
  async run(next: NextRequest | null): Promise<FinalResponse> {
    try {
      for (;;) {
        this.#throwIfStopped()
        const ended = await this.#sendAttempt()
        const decision = this.#processAttempt(ended)
        if (decision.action === 'return') return this.#finish(ended)

        // An attempt that this client has aborted says nothing about the node.
        this.#throwIfStopped()
        if (decision.action === 'give-up') return this.#giveUp(ended, decision)
        if (decision.action === 'move-on') await this.#moveOn(ended, decision)

        this.#throwIfStopped()
        if (next !== null) {
          const request = await next(summarizeAttempt(ended, decision))
          this.#replaceRequest(request)
        }
      }
    } finally {
      this.#lateResults?.abort()
    }
  }

  #throwIfStopped(): void {
    const { signal } = this.#options
    const { closed } = this.#nodes

    // The abort reason may be another command's rejection, such as the one that ended a session, so its
    // outcome says nothing about this call (C4.6).
    if (signal?.aborted) throw this.#state.outcome === 'unknown' ? inDoubt(signal.reason) : signal.reason
    if (closed.aborted) {
      throw new ServiceError(closed.reason.code, closed.reason.message, this.#errorOptions())
    }
  }

  /** Sends an attempt, and waits until it ends or an earlier attempt succeeds late. */
  async #sendAttempt(): Promise<EndedAttempt> {
    const node = this.#chooseNode()
    const attempt = node.send(this.#request, this.#chooseTimeouts())
    if (this.#lateResults === null) return { node, attempt, reply: await attempt.outcome }

    const currentAttempt = attempt.outcome.then((reply) => ({ node, attempt, reply }))
    const ended = await Promise.race([this.#lateResults.firstSuccess, currentAttempt])
    if (ended.attempt !== attempt) attempt.abort('an earlier attempt has succeeded')
    return ended
  }

  #chooseNode(): Node {
    const { route } = this.#state
    if (route.name === 'following') return this.#nodes.current
    if (route.name === 'pinned') return route.node

    const { all } = this.#nodes
    return all[(all.indexOf(route.node) + 1) % all.length] as Node
  }

  #chooseTimeouts(): Timeouts & Pick<RetryOptions, 'signal'> {
    const { terms } = this.#state
    const nowMs = performance.now()
    const responseTimeoutMs = this.#chooseResponseTimeoutMs(nowMs)

    // C2.2: the cap keeps a call without a deadline from being stuck at one node forever.
    const holdMs = this.#request.call?.holdMs ?? 0
    const remainingMs = Math.min(terms.untilMs - nowMs - holdMs, this.#nodes.deadlineMs)

    return {
      kind: terms.policy.kind,
      responseTimeoutMs,
      limitMs: Math.max(responseTimeoutMs, remainingMs),
      silenceMs: this.#nodes.silenceMs,
      signal: this.#options.signal,
    }
  }

  #chooseResponseTimeoutMs(nowMs: number): number {
    const { terms, failures } = this.#state
    const { responseTimeoutMs = this.#nodes.responseTimeoutMs } = this.#options

    if (terms.policy.kind === 'renewal') {
      const leaseShareMs = (terms.policy.leaseEndMs - nowMs) * leaseFractionPerStep
      return Math.min(responseTimeoutMs, Math.max(renewalTimeoutMsMin, leaseShareMs))
    }

    const round = 1 + Math.floor(failures / this.#nodes.all.length)
    return responseTimeoutMs * Math.min(round, timeoutFactorMax)
  }

  /**
   * Records how an attempt ended, and returns the next step. That step is `renew-credentials` only if the
   * credentials were actually renewed.
   */
  #processAttempt(ended: EndedAttempt): Decision {
    const { node, attempt, reply } = ended
    const nodes = this.#nodes
    const result: AttemptResult = {
      node,
      reply,
      sentAtMs: attempt.sentAtMs,
      isFallback: nodes.isFallback(node),
      client: nodes,
    }

    if (reply instanceof Silence) {
      this.#lateResults ??= new LateResults()
      this.#lateResults.add(ended)
    }
    if (!(reply instanceof NoResponse) && isFromNode(reply)) nodes.hasMetNode = true
    if (findNodeResponse(result) !== null) nodes.clearProblem(node)

    let decision = decide(this.#state, result, performance.now())
    if (decision.action === 'renew-credentials') {
      const usedCredentials = attempt.credentials
      const isRenewed =
        usedCredentials === null ? false : node.credentials.renew(usedCredentials, decision.isDenied)
      if (!isRenewed) decision = decide(decision.state, result, performance.now())
    }

    this.#state = decision.state
    return decision
  }

  #finish({ node, attempt, reply }: EndedAttempt): FinalResponse {
    const { outcome, slowNode } = this.#state
    if (slowNode !== null && slowNode !== node) {
      this.#nodes.leave(slowNode, 'another node has renewed a lease sooner')
    }

    // Keep the spread last. With the spread first, this object would cost a tenth of the client's CPU time.
    return {
      node,
      channel: attempt.inFlight?.channel,
      outcome,
      sentAtMs: attempt.sentAtMs,
      ...(reply as NodeResponse),
    }
  }

  async #moveOn(
    ended: EndedAttempt,
    { leavesNode, pauseMs }: Decision & { action: 'move-on' },
  ): Promise<void> {
    this.#retireChannel(ended)
    if (leavesNode) this.#leaveNode(ended)
    if (pauseMs === 0) return

    // A late result cuts the backoff short.
    const paused = pause(withJitter(pauseMs), { signal: this.#options.signal })
    await (this.#lateResults === null ? paused : Promise.race([this.#lateResults.firstSuccess, paused]))
  }

  #giveUp(ended: EndedAttempt, { leavesNode, response }: Decision & { action: 'give-up' }): FinalResponse {
    this.#retireChannel(ended)
    if (leavesNode) this.#leaveNode(ended)

    if (response === null) {
      throw this.#nodes.unavailableError('No node could respond', this.#errorOptions())
    }
    if (!isFromNode(response)) throw errorOf({ ...response, outcome: this.#state.outcome })
    return this.#finish(ended)
  }

  /**
   * Forces a new connection, which is the only way to reach another node behind a load balancer. A silent
   * connection is retired by the attempt itself.
   */
  #retireChannel({ attempt, reply }: EndedAttempt): void {
    if (!(reply instanceof NoResponse)) attempt.inFlight?.channel.retire()
  }

  #leaveNode({ node, attempt, reply }: EndedAttempt): void {
    if (reply instanceof NoResponse) {
      this.#nodes.leave(node, reply.message, attempt.hasTimedOut ? 'timeout' : reply.kind)
    } else {
      this.#nodes.leave(node, describeResponse(reply))
    }
  }

  #replaceRequest(request: Request): void {
    if (request === this.#request) return

    this.#request = request
    this.#lateResults?.abort()
    this.#lateResults = null
  }

  #errorOptions(): ServiceErrorOptions {
    const { outcome, cause } = this.#state
    return cause === null ? { outcome } : { outcome, cause: errorOf(cause) }
  }
}

function classifyIdempotency({ call }: Request): CallTerms['idempotency'] {
  if (call?.key !== undefined) return 'key'
  if (call?.client !== undefined) return 'number'
  return 'none'
}

function summarizeAttempt({ reply }: EndedAttempt, { action }: Decision): PreviousAttempt {
  const needsCorrection = action === 'repeat' && !(reply instanceof NoResponse)
  return {
    hasMovedOn: action === 'move-on',
    outcome: decideOutcome(reply),
    correction: needsCorrection ? failureOf(reply) : null,
  }
}
